//! The accounts of a run: what was sent, committed and read, and what has become of each record.

pub mod anomalies;
pub mod audit;
pub mod client_side;
pub mod consumed;
pub mod external;
pub(crate) mod last_event;
pub mod ledger;
pub(crate) mod numbering;
pub mod positions;
mod reader_progress;
mod reported_records;
pub(crate) mod retried_batches;
pub(crate) mod rewritten_batches;
pub mod share_account;
pub mod share_fates;
pub mod spans;
pub mod transactions;
mod unanswered;
pub(crate) mod unread;
pub mod view;

use kafka::command::SendId;

/// The lowest id of an external client's batch. The `send()` calls of simulated producers have lower ids.
pub(crate) const FIRST_EXTERNAL: SendId = SendId(1 << 62);
