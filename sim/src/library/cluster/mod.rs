//! Tests that drive a cluster from Rust, step by step. [`crate::cluster()`] returns their builder.
//!
//! - `builder` configures the cluster, and calls the test for each seed.
//! - `driver` has [`Cluster`], which executes steps and ends the test at a failure. `steps` has its typed steps.
//! - `state` and `names` have the read-only types.
//! - `expected` compares a run with what the test expects, and `report` describes and saves a failure.

mod builder;
mod driver;
mod expected;
mod names;
mod report;
mod setup;
mod state;
mod steps;

pub use builder::ClusterCheck;
pub use driver::Cluster;
pub use names::{Node, Record};
pub use state::{Replica, State};
