//! The harness: runs the user's programs against a cluster, for `trial test` and `trial serve`.
//!
//! A [`run`] turns a [`plan`], a schedule of [`faults`] and a seed into a [`history`]. [`checks`] and [`explain`] read
//! only that history, and [`search`] runs many seeds. [`serve`] has the one run of `trial serve`. The [`server`] has
//! the loop of a run. It reaches the cluster through the trait in [`cluster`], which [`simulated`] and [`real`]
//! implement. Both give their messages and logs to `observe`. The
//! parts of a [`system`] besides its services take their turns in that loop, `system_file` reads their file,
//! `processes` starts and signals the instances, and `phases` decides when a run ends.
//!
//! [`confirm`] compares a run on the simulated cluster with one on real Kafka, for `trial confirm`.

pub(crate) mod checks;
mod cluster;
pub(crate) mod confirm;
pub(crate) mod explain;
pub(crate) mod faults;
pub(crate) mod history;
mod observe;
mod phases;
pub(crate) mod plan;
pub(crate) mod processes;
pub(crate) mod real;
pub(crate) mod run;
pub(crate) mod search;
pub(crate) mod serve;
pub(crate) mod server;
pub(crate) mod simulated;
mod system;
pub mod system_file;
