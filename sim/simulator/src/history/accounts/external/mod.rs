//! The accounts of external clients: real programs that connect to `trial serve`.
//!
//! The state of an external client is invisible, so this module derives from its requests and responses the facts that
//! simulated clients report, and enters them into the same ledger. A response counts when it reaches the client.
//! Records are decoded only to read their ids ([`RecordId`]).
//!
//! One node stands for all processes with the same `client.id`. So nothing is concluded from the node alone.

mod application;
pub(crate) mod application_account;
pub(crate) mod calls;
pub(crate) mod clients;
mod consumers;
mod fail_on;
mod failed_transactions;
mod forget;
pub mod frameworks;
pub(super) mod log_records;
mod producers;
mod reads;
pub mod record_id;
pub(super) mod reports;
pub mod reused_sequences;
pub mod skipped;
pub(crate) mod traffic;
mod writes;

pub use application_account::{ApplicationAccount, ApplicationLoss, Origin, Place, RecordList};
pub use calls::Exchange;
pub use fail_on::FailOn;
pub use log_records::{RecordState, log_records};
pub use record_id::{RecordId, SystemIds, field_of};
pub use reports::ApplicationReport;
pub use reused_sequences::{DroppedBatch, TransactionalBatches};
pub use skipped::Skipped;
