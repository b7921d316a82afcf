//! The state that the checkers have observed: replicas, the committed log of each partition, groups and transactions.

pub mod agreements;
mod allowed_loss;
pub(in crate::observers::checkers) mod cleanup;
pub(in crate::observers::checkers) mod clocks;
pub mod committed_log;
mod consumer_groups_seen;
pub(in crate::observers::checkers) mod contents;
mod deleted_topics;
pub(in crate::observers::checkers) mod groups_seen;
pub mod history;
pub(in crate::observers::checkers) mod logical_log;
mod logs;
pub(in crate::observers::checkers) mod quorum_seen;
pub(in crate::observers::checkers) mod reused_offsets;
pub(in crate::observers::checkers) mod seen;
pub mod shared_index;
pub mod shared_list;
pub mod transactions;
