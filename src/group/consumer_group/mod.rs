//! Consumer groups: the groups of the rebalance protocol of KIP-848 (`ConsumerGroup`, `GroupMetadataManager`).
//!
//! The coordinator computes the assignment, and each member moves towards it in its own heartbeats. Three epochs order
//! this:
//!
//! 1. The *group epoch* rises when the members, their subscriptions or the subscribed topics change.
//! 2. The next heartbeat computes a *target assignment* for it. The *assignment epoch* is then the group epoch.
//! 3. A member first revokes the partitions that are not in its target. Its *member epoch* is then the assignment
//!    epoch, and it gets each further partition as soon as no other member has it.
//!
//! A group changes only by replaying its records, so a loaded group equals the one that wrote them.
//!
//! | file        | contents                                                     |
//! |-------------|--------------------------------------------------------------|
//! | `state`     | a group and its members, and the replay of a record          |
//! | `records`   | the records in `__consumer_offsets`                          |
//! | `operation` | the context of a request or timer, which collects its records |
//! | `heartbeat` | ConsumerGroupHeartbeat                                       |
//! | `epochs`    | raising the group epoch, and computing the target assignment |
//! | `reconcile` | the next assignment of one member                            |
//! | `patterns`  | subscriptions by regular expression                          |
//! | `removal`   | members that leave or time out                               |
//! | `classic`   | members that use the classic protocol                        |
//! | `migration` | the conversions between a classic group and a consumer group |
//! | `offsets`   | who may commit and fetch offsets                             |
//! | `describe`  | ConsumerGroupDescribe                                        |

mod classic;
mod describe;
mod epochs;
mod heartbeat;
mod invariants;
mod migration;
mod offsets;
mod operation;
mod patterns;
mod reconcile;
pub mod records;
mod removal;
mod state;

pub(super) use classic::ClassicReply;
pub use operation::Timeout;
pub(super) use operation::{Operation, Refusal, Task, TimerKey, UNKNOWN_MEMBER};
pub use state::{
    Assignment, ClassicProtocols, ConsumerGroup, ConsumerGroupState, ConsumerMember, Matches, MemberState,
    Owned, Partitions, Subscription,
};
pub(super) use state::{Inconsistent, by_topic};
