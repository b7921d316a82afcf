//! What the harness needs of a cluster, which is simulated or real.
//!
//! `interface` has the inputs and the outputs. `state` has what a cluster shows of its brokers, and the answers that
//! follow from that.

mod interface;
mod state;

pub(crate) use interface::*;
pub(crate) use state::{ClusterState, GroupOffsets, Health, Leading, Replication, ServerHealth};
