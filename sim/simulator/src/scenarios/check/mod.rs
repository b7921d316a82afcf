//! The checks that run before a scenario starts. They cover names, settings, replica assignments, Kafka releases,
//! overrides of release-dependent behaviour, sizes, and whether each step can have an effect. [`validate`] runs them in
//! order.

pub mod broker_settings;
pub mod challenge;
pub mod claims;
pub mod client_kinds;
mod client_quotas;
pub(in crate::scenarios) mod deployments;
mod destinations;
pub(in crate::scenarios) mod effects;
pub mod eras;
pub mod given;
mod given_fields;
pub mod internal_topics;
pub(in crate::scenarios) mod log_dirs;
pub(in crate::scenarios) mod members;
pub(in crate::scenarios) mod mentions;
pub mod mistakes;
pub mod names;
pub(in crate::scenarios) mod next_step;
pub(in crate::scenarios) mod node_lists;
pub mod notes;
pub mod order;
pub mod plan;
pub(in crate::scenarios) mod posted;
pub(crate) mod security;
pub mod settings;
pub mod several;
pub(in crate::scenarios) mod size;
pub mod steps;
pub(in crate::scenarios) mod threads;
mod throttles;
pub mod topics;
mod undeclared;
mod valid;
pub mod validate;
pub mod verbs;
mod warnings;
pub(in crate::scenarios) mod worlds;
