//! Release-dependent behaviour of retention and log compaction.

pub mod cleanable_end;
pub mod cleanable_start;
pub mod cleaned_aborts;
pub mod cleaned_transactions;
pub mod cleaner_buffer;
pub mod cleaner_failure;
pub mod cleaner_index;
pub mod compacted_start;
pub mod last_batch;
pub mod log_size;
pub mod marker_key;
pub mod policy_change;
pub mod retention_bound;
pub mod retention_order;
pub mod time_index_entry;
pub mod tombstone_expiry;
