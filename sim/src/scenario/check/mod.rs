//! All that can be known of a scenario before it runs: names, settings, assignments, eras, rules, sizes, and whether anything can
//! come of each step. [`validate`] asks for it in order.

pub(in crate::scenario) mod effects;
pub mod eras;
pub mod given;
pub(in crate::scenario) mod members;
pub(in crate::scenario) mod mentions;
pub mod names;
mod notes;
pub mod order;
pub mod settings;
pub(in crate::scenario) mod size;
pub(in crate::scenario) mod steps;
pub mod validate;
mod warnings;
pub(in crate::scenario) mod worlds;
