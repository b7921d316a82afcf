//! Derives the history of a run from its messages, its logs and its steps, for any cluster.
//!
//! `observer`, `system_observer` and `tail` follow a service while it runs. `traffic`, `waiting` and `fault_spans`
//! collect what the explanation of a failure needs.

pub(super) mod background;
pub(super) mod fault_spans;
pub(super) mod observer;
mod ownership;
mod system_observer;
mod tail;
pub(super) mod traffic;
mod waiting;
