//! Types that the base modules (messages, reported events, commands, settings, release rules) share with the modules
//! that implement brokers, controllers and clients.
//!
//! These types are defined here so that the base modules do not have to import from the broker, controller or client
//! modules. Each public type is re-exported by the module that it belongs to, and other crates use the type through
//! that re-export.

mod application;
mod assignor;
mod component;
mod controller_states;
mod coordinator_states;
mod internal_topics;
mod quorum;
pub mod rebalance_event;
pub mod topic_pattern;
pub mod znode;

pub use application::{Commits, Processing, RecordRange};
pub use assignor::{Assignor, CustomAssignment, CustomAssignor};
pub(crate) use component::Component;
pub use controller_states::{PartitionState, ReplicaState};
pub use coordinator_states::{Reason, TransactionState};
pub use internal_topics::{OFFSETS_TOPIC, TRANSACTION_STATE_TOPIC, is_internal};
pub use quorum::{OffsetAndEpoch, QuorumConfig, Voter};
