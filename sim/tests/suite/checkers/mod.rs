//! Tests the checkers on running clusters.

pub mod checker_worlds;
pub mod false_alarms;
pub mod final_state;
pub mod lasting_faults;
pub mod moved_brokers;
pub mod planted;
pub mod reused_offsets;
pub mod running;
pub mod second_account;
pub mod spliced;
