//! The [`Ledger`] stores every `send()` call of the producers. With each call it stores the result that the application
//! received, and the batch that holds the call's records.
//!
//! A run has one `Ledger`. It is maintained even when no property is checked, because scenario conditions, printed
//! output and metrics also use it. In that case it holds only what the applications know.
//!
//! When a broker acknowledges a call, `acked_batches.rs` looks its batch up by offset. With `acks=0` there is no
//! response, so `unanswered.rs` finds the batch by its CRC.

mod acked_batches;
mod attempts;
mod calls;
mod external;
mod names;
pub(crate) mod send;
mod waits;

pub(crate) use acked_batches::recover_batch;
pub use calls::Ledger;
pub(crate) use external::Acknowledged;
pub(crate) use names::Names;
pub use names::acks_name;
pub use send::{Order, Outcome, Send};
