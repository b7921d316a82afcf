//! The state of share groups (KIP-932) that is not in the group coordinator.
//!
//! The members of a share group read the same partitions. The leader of a partition decides which member gets which
//! record, and keeps a state for each record that is in flight ([`SharePartition`]):
//!
//! ```text
//!              fetched: the delivery count rises          accepted
//!   Available -----------------------------------> Acquired ---------> Acknowledged
//!       ^                                           |    |
//!       +-------------------------------------------+    +-----------> Archived
//!        released, the lock expires, the session ends     rejected, or released at the delivery limit
//! ```
//!
//! An acquisition exists only in the leader's memory. Every other change is written to a share coordinator
//! ([`ShareCoordinator`]), from which the next leader loads the state.
//!
//! | file          | contents                                                     |
//! |---------------|--------------------------------------------------------------|
//! | `partition`   | a share-partition: loading, its start offset, and its writes |
//! | `acquire`     | what a fetch acquires                                        |
//! | `acknowledge` | acknowledgements, the end of a session, and expiring locks   |
//! | `coordinator` | the share coordinator                                        |
//! | `records`     | the records of `__share_group_state`                         |
//! | `changes`     | the changes of one step, for the simulator                   |
//!
//! `broker/share/` connects both to requests and logs, and `group/share/` has the membership.
//!
//! Left out: dead-letter topics (KIP-1191).

mod acknowledge;
mod acquire;
mod changes;
mod coordinator;
mod invariants;
mod partition;
pub mod records;

pub use crate::common::SHARE_STATE_TOPIC;
pub use crate::common::share::*;
pub(crate) use acquire::Read;
pub use changes::{Change, Commit, PartitionChange};
pub use coordinator::ShareCoordinator;
pub(crate) use partition::Context;
pub use partition::{InFlight, SharePartition};
