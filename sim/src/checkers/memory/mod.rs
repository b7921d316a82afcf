//! What was seen so far: replicas, the ghost of each partition, groups, transactions.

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
