//! What producers and consumers share: connections to brokers, requests in flight, metadata (`NetworkClient`).
//!
//! A client knows a few brokers to begin with (`bootstrap.servers`). It asks one of them for metadata, and from the
//! first answer on knows the brokers named in it and no others. If all of them are dead it goes back to the first list from
//! 4.0 on, and in 3.8 and 3.9 if it is told to (KIP-899); before, never.
//!
//! 1. [`network`]: one connection per broker, and one to a group's coordinator, opened when it is needed, closed when a request times out.
//! 2. [`connections`]: what state a connection is in, and when to try again (`ClusterConnectionStates`).
//! 3. [`metadata`]: who leads what, and when to ask again (`Metadata`).
//! 4. [`topic_pattern`]: topics that are wanted by their names, whenever they come.
//! 5. [`fetch_session`]: what a broker that is fetched from knows already (`FetchSessionHandler`); followers have it, too.
//! 6. [`backoff`]: how long to wait (`ExponentialBackoff`).
//! 7. [`awaited`]: what a client waits for, for stories.
//! 8. `idle_topics`: when a producer forgets a topic (`ProducerMetadata`).
//!
//! Left out: throttling. The ApiVersions request: a client learns a broker's release when it connects, or when a frozen
//! broker resumes. DNS. Separate bootstrap connections for consumers and transactional producers.

pub mod awaited;
pub mod backoff;
pub mod connections;
pub mod fetch_session;
mod idle_topics;
pub mod metadata;
pub mod network;
#[cfg(test)]
pub mod testing;

pub use crate::common::topic_pattern;
pub use awaited::Awaited;
pub use backoff::ExponentialBackoff;
pub use connections::Route;
pub use fetch_session::FetchSessionHandler;
pub use metadata::{Leader, Metadata};
pub use network::{ClientSettings, NetworkClient, Readiness};
