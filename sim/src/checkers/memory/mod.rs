//! The state that the checkers have observed: replicas, the committed log of each partition, groups and transactions.

pub mod agreements;
mod allowed_loss;
pub(in crate::checkers) mod clocks;
pub(in crate::checkers) mod contents;
mod deleted_topics;
pub mod ghost;
pub(in crate::checkers) mod groups_seen;
pub mod history;
pub(in crate::checkers) mod log_life;
pub(in crate::checkers) mod logical_log;
mod logs;
pub(in crate::checkers) mod quorum_seen;
pub(in crate::checkers) mod reused_offsets;
pub(in crate::checkers) mod seen;
pub mod shared_index;
pub mod shared_list;
pub mod transactions;

use super::*;
