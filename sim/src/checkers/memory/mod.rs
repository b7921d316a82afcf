//! The state that the checkers have observed: replicas, the committed log of each partition, groups and transactions.

pub mod agreements;
mod deleted_topics;
pub mod ghost;
pub(in crate::checkers) mod groups_seen;
pub mod history;
mod logs;
pub(in crate::checkers) mod quorum_seen;
pub(in crate::checkers) mod seen;
pub mod shared_index;
pub mod shared_list;
pub mod transactions;

use super::*;
