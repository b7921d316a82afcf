//! Derives the history of a run from its messages, its logs and its steps, for any cluster.
//!
//! `observer`, `system_observer` and `tail` follow a service while it runs. `traffic`, `tallies` and `fault_spans`
//! collect what the explanation of one record needs.

pub(super) mod fault_spans;
pub(super) mod observer;
mod system_observer;
mod tail;
mod tallies;
pub(super) mod traffic;
