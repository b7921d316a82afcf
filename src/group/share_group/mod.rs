//! The membership of share groups (KIP-932), in the group coordinator of Kafka 4.1 and later (`ShareGroup`).
//!
//! Epochs work as in a consumer group, but several members can have the same partition, so nothing is revoked. A
//! partition is assigned only when the share coordinator has *initialized* its state. A share group never expires.
//!
//! | file        | contents                                                    |
//! |-------------|-------------------------------------------------------------|
//! | `state`     | a group and its members, and the replay of a record         |
//! | `records`   | the records in `__consumer_offsets`                         |
//! | `heartbeat` | ShareGroupHeartbeat, and the removal of members             |
//! | `assignor`  | the assignor `simple`                                       |
//! | `offsets`   | initializing, altering and deleting the state of partitions |

mod assignor;
mod heartbeat;
mod offsets;
pub(super) mod records;
mod state;

pub(crate) use offsets::StateWork;
pub use state::{ShareGroup, ShareMember, ShareSubscription};
