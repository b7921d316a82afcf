//! The checks that run before a scenario starts. They cover names, settings, replica assignments, Kafka releases,
//! overrides of release-dependent behaviour, sizes, and whether each step can have an effect. [`validate`] runs them in
//! order.

pub mod broker_settings;
pub mod challenge;
pub mod claims;
pub mod client_kinds;
mod client_quotas;
pub mod deployments;
mod destinations;
pub(crate) mod effects;
pub mod eras;
pub mod given;
mod given_fields;
pub mod internal_topics;
pub(crate) mod log_dirs;
pub(crate) mod members;
pub(crate) mod mentions;
pub mod mistakes;
pub mod names;
pub(crate) mod next_step;
pub(crate) mod node_lists;
pub mod notes;
pub mod order;
pub mod plan;
pub(crate) mod posted;
mod refusals;
pub(crate) mod security;
pub mod settings;
pub mod several;
pub(crate) mod size;
pub mod steps;
pub(crate) mod threads;
mod throttles;
pub mod topics;
mod undeclared;
mod valid;
pub mod validate;
pub mod verbs;
mod warnings;
pub(crate) mod worlds;
