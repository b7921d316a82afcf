//! Divides a wait into consecutive parts, each with its cause and with the setting that decides its length.
//!
//! A run is repeated to follow a [`Wait`]. After each event, the state of the nodes says what the wait depends on
//! at that moment. The parts therefore add up to the wait, whatever the scenario.
//!
//! Several things can be missing at once. The cause is then the one that is farthest from the client: while a partition
//! has no leader, the producer's back-off does not matter.
//!
//! | file | finds the cause in |
//! |---|---|
//! | `partitions.rs` | the controller, the leader and the ISR |
//! | `connections.rs` | a client's connections and metadata |
//! | `network.rs` | TCP, addresses, listeners and DNS |
//! | `writes.rs` | a producer and its transaction coordinator |
//! | `reads.rs` | a consumer and its application |
//! | `groups.rs` | a group and its coordinator |
//! | `real_clients.rs` | the broker that has a request of a real client |
//!
//! Left out: the waits of share groups and of admin tools.

mod cause;
mod connections;
mod groups;
mod network;
mod partitions;
mod reads;
mod real_clients;
mod scene;
mod sentences;
mod settings;
mod trace;
mod wait;
mod writes;

pub use cause::CauseKind;
pub use real_clients::Awaited;
pub(crate) use real_clients::MemberProcess;
pub(crate) use scene::Scene;
pub use settings::Setting;
pub(crate) use trace::WaitTrace;
pub use trace::{DividedWait, Intervention, WaitPart};
pub use wait::{Wait, WaitKind, Waiter};
