//! The transactions as their applications see them: which `send()` call belongs to which transaction, and how each
//! transaction ended.
//!
//! An application makes its calls in sequence, and its producer processes them in that order. So a `send()` call
//! belongs to the last transaction that was started before it. Likewise, a result belongs to the oldest pending call of
//! its kind. A `beginTransaction()` that throws starts no transaction, so later calls belong to the previous
//! transaction, if there is one.
//!
//! [`decided`] computes each transaction's outcome separately, from the markers in the log. The `whole-transaction`
//! checker compares the two outcomes.

mod calls;
mod coordinator_logs;
mod external;
mod markers;
mod of_clients;
mod transaction;

pub use calls::{Count, Input, Transactions};
pub(crate) use coordinator_logs::CoordinatorLogs;
pub use markers::{Decided, decided};
pub(crate) use markers::{Written, written};
pub(crate) use of_clients::TransactionKey;
pub use transaction::{End, Transaction};
