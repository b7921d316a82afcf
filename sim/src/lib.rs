//! Trial: a deterministic Kafka simulator. A whole cluster runs in one process from one seed, with any fault at any
//! moment, and every guarantee is checked.
//!
//! ```no_run
//! // In a test:
//! trial::cluster().topic("orders", 1, 3).seeds(0..100).check(|cluster| {
//!     cluster.produce("orders-0", "m1");
//!     cluster.kill("leader of orders-0");
//!     cluster.expect_no_send_failed();
//! });
//! trial::explore("everything").era("3.9").trials(200).check();
//! trial::scenario("scenarios/my-story.json").seeds(0..100).check();
//! ```
//!
//! [`service()`] tests an unchanged service with its real Kafka client. [`cluster()`] lets a test drive a cluster step
//! by step, and run its own code there with [`clients`], which the feature `tokio` puts on Tokio. [`fn@explore`] runs
//! random trials, and [`fn@scenario`] runs a scenario file. The feature `proptest` adds `strategies`, for properties of
//! your own. The same scenario, release and seed always give the same run:
//!
//! ```
//! let run = || trial::scenario("truncation/high-watermark").era("0.10.2").seeds(7..8).run().unwrap();
//! let (once, again) = (run().remove(0).result, run().remove(0).result);
//! assert_eq!(once.verdict.loses, ["m2"]);
//! assert_eq!(once.hash, again.hash);
//! ```
//!
//! The default feature `cli` has the command line, and `test` for code that uses a real client.
//! A library user can turn it off with `default-features = false`, and then compiles fewer dependencies.

#![cfg_attr(
    not(feature = "cli"),
    allow(dead_code, reason = "some private items serve only the command line")
)]

// The parts, from the lowest to the highest. A part imports only from those before it.
#[cfg(not(target_family = "wasm"))]
mod formats;

mod migration;

mod input;

mod output;

mod commands;

#[cfg(not(target_family = "wasm"))]
mod aiming;

#[cfg(not(target_family = "wasm"))]
mod test_link;

#[cfg(feature = "stories")]
mod access;

#[cfg(feature = "cli")]
mod host;

#[cfg(feature = "cli")]
mod gateway;

#[cfg(feature = "cli")]
mod harness;

#[cfg(feature = "stories")]
mod cli;

#[cfg(not(target_family = "wasm"))]
pub mod library;

#[doc(hidden)]
pub mod internal;

#[cfg(not(target_family = "wasm"))]
pub use library::modules::*;
#[cfg(all(feature = "proptest", not(target_family = "wasm")))]
pub use library::strategies;
#[cfg(feature = "cli")]
#[doc(inline)]
pub use library::test;
#[cfg(not(target_family = "wasm"))]
#[doc(inline)]
pub use library::{Cluster, clients, cluster, explore, scenario, service, service_fn};
