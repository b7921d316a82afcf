//! The checks that run before a scenario starts. They cover names, settings, replica assignments, Kafka releases,
//! overrides of release-dependent behaviour, sizes, and whether each step can have an effect. [`validate`] runs them in
//! order.

mod client_kinds;
mod client_quotas;
pub(in crate::scenario) mod deployments;
pub(in crate::scenario) mod effects;
pub mod eras;
pub mod given;
pub(in crate::scenario) mod log_dirs;
pub(in crate::scenario) mod members;
pub(in crate::scenario) mod mentions;
pub mod names;
mod notes;
pub mod order;
pub(in crate::scenario) mod posted;
pub mod settings;
pub(in crate::scenario) mod several;
pub(in crate::scenario) mod size;
pub(in crate::scenario) mod steps;
pub(in crate::scenario) mod threads;
mod throttles;
pub mod validate;
mod warnings;
pub(in crate::scenario) mod worlds;
