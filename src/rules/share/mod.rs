//! The rules of share groups: of the leader of a share-partition, of the coordinators, and of the share consumer.

pub mod aborted_window;
pub mod added_share_partition;
pub mod first_start;
pub mod lag_after_reset;
pub mod lock_during_write;
pub mod lock_limit;
pub mod lost_share_session;
pub mod moved_share_partition;
pub mod new_share_session;
pub mod planted;
pub mod pruned_state;
pub mod removed_gap;
pub mod repeated_initialization;
pub mod session_end_count;
pub mod session_release;
pub mod share_leader_epoch;
pub mod start_within_batch;
pub mod stored_start;
pub mod suspect_records;
