//! The broker side of consumer groups (`GroupCoordinator`, `GroupMetadataManager`).
//!
//! A group maps to one partition of `__consumer_offsets` by the hash of its id. The leader of that partition is its
//! coordinator.
//!
//! 1. Members send JoinGroup. The first request starts a *rebalance*: the coordinator waits until every member has
//!    joined, or until the rebalance timeout ([`rebalance`]). Then a new generation starts. Each member gets a
//!    response, and one of them is the leader.
//! 2. Each member sends SyncGroup, and the leader's request contains the assignment for all. The assignment is appended
//!    to the log. When it is committed, all members get their response and the group is stable.
//! 3. Members send heartbeats. A member that sends none for `session.timeout.ms` is removed, and a rebalance starts.
//! 4. Members commit offsets, which are appended to the same log. The response is sent when the records are committed
//!    ([`offsets`]).
//! 5. When the leadership of the partition moves, the new leader loads the state from its log ([`loading`]), and the
//!    old leader drops it.
//!
//! ```text
//!            first member               all have joined, or a timeout           leader's assignment is committed
//!   Empty ----------------> Preparing ---------------------------> Completing ---------------------> Stable
//!     ^                     Rebalance <--------------------------- Rebalance                           |
//!     |                      |    ^       a member joins or leaves                                     |
//!     +----------------------+    +--------------------------------------------------------------------+
//!        no members left               a member joins, leaves, or changes its subscription
//! ```
//!
//! | file             | contents                                                                  |
//! |------------------|---------------------------------------------------------------------------|
//! | [`metadata`]     | the state of a group and its members (`GroupMetadata`, `MemberMetadata`)  |
//! | [`coordinator`]  | the coordinator; Heartbeat, LeaveGroup, timers                            |
//! | `table`          | the groups of a coordinator, and the index of their timers                |
//! | [`join`]         | JoinGroup                                                                 |
//! | [`sync`]         | SyncGroup, and the responses after the assignment is committed            |
//! | [`rebalance`]    | the transition from one generation to the next                            |
//! | [`offsets`]      | OffsetCommit, OffsetFetch                                                 |
//! | [`transactions`] | offsets that are committed in a transaction                               |
//! | [`loading`]      | loading groups from the log                                               |
//! | [`expiry`]       | the expiration of offsets and groups                                      |
//! | `admin`          | describing, listing and deleting groups; OffsetDelete                     |
//! | [`records`]      | the record format of `__consumer_offsets`                                 |
//!
//! The coordinator does not read or write a log itself. It queues writes ([`coordinator::Store`]), and the broker
//! reports their results. In Kafka each group has a lock and its callbacks run on many threads; here a step is atomic.
//!
//! Left out: `group.max.size` (KIP-389), authorization, quotas, the newer protocol (KIP-848).

mod admin;
pub mod coordinator;
pub mod expiry;
pub mod join;
pub mod loading;
pub mod metadata;
pub mod offsets;
pub mod rebalance;
pub mod records;
pub mod sync;
mod table;
#[cfg(test)]
pub(crate) mod tests;
pub mod transactions;

pub use crate::common::OFFSETS_TOPIC;
use std::sync::Arc;

pub use crate::coordinator::partition_for;

/// A group id, member id or other name, as a shared string that is cheap to clone.
type Name = Arc<str>;
