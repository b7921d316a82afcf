//! Tests the facts and the accounts of a run.

pub mod clocks;
pub mod consumption_rebalances;
pub mod external_frameworks;
pub mod external_record_id;
pub mod external_reused_sequences;
pub mod external_skipped;
pub mod outages;
pub mod shared_index;
pub mod shared_list;
pub mod spans;
