//! Release-dependent behaviour of transactions: the decisions of the transaction coordinator, and of the brokers and
//! producers that use it.

pub mod adjacent_producer_ids;
pub mod batch_fails_in_commit;
pub mod coordinator_reload;
pub mod coordinators_abort;
pub mod earlier_start;
pub mod ended_meanwhile;
pub mod failed_expiry;
pub mod failed_fence;
pub mod last_epoch;
pub mod last_start_time;
pub mod late_marker;
pub mod lost_verification;
pub mod marker_acl;
pub mod marker_answer;
pub mod marker_only;
pub mod missing_transactional_id;
pub mod offsets_marker_timeout;
pub mod offsets_of_members;
pub mod offsets_while_loading;
pub mod older_coordinator;
pub mod pending_transition;
pub mod refused_offsets;
pub mod removed_coordinator;
pub mod replaced_pending_offset;
pub mod several_producers;
pub mod timed_out_transaction;
pub mod transaction_flush;
pub mod transaction_log_order;
pub mod uncommitted_transaction_state;
pub mod unhosted_marker;
pub mod unknown_partition;
pub mod verification;
pub mod verified_epoch;
pub mod verified_sequence;
