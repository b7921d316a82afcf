//! Trial: a deterministic Kafka simulator. This crate has the simulated world that runs the cluster of [`kafka`], and
//! the tools that check and report on it.
//!
//! In reading order:
//!
//! 1. [`world`] is the cluster under test, with a method for every fault. [`kernel`] has its event queue, clock,
//!    randomness and hash. [`net`] and [`disk`] are the simulated network and disks.
//! 2. [`checkers`] checks correctness properties and the final state of each record. [`trace`] prints a run's events.
//! 3. [`mod@scenario`] parses, validates and runs scenario files, and reports their results. [`recording`] compares
//!    recordings of real clusters with the simulator. [`cli`] is the command line.
//! 4. [`mod@explore`] runs random trials. [`why`] explains why a scenario fails and what would fix it. [`shrink`] finds
//!    the smallest scenario with the same failure. [`museum`] is the catalogue of Kafka bugs that random trials find.
//! 5. [`upgrade`] reports how two releases differ. [`view`] renders a run as an HTML page or as data.
//! 6. [`playground`] handles requests from a browser.
//! 7. [`library`] has the two functions for using Trial in your own tests.
//!
//! The default feature `cli` has the command line, upgrade reports and log output. A library user can turn it off with
//! `default-features = false`, and then compiles fewer dependencies.
//!
//! ```no_run
//! // In a test:
//! trial::explore("everything").era("3.9").trials(200).check();
//! trial::scenario("scenarios/my-story.json").seeds(0..100).check();
//! ```
//!
//! See [`fn@explore`] and [`fn@scenario`]. The lower-level functions are public too. The same scenario, release and
//! seed always give the same run, with the same hash:
//!
//! ```
//! use trial::scenario::{parse::parse, run::run, source::Source, validate::validate};
//!
//! let text = r#"{
//!   "title": "An acknowledged record survives the failure of its leader",
//!   "cluster": { "brokers": 3, "topics": { "orders": { "assignment": [[0, 1, 2]] } } },
//!   "steps": [
//!     { "produce": { "to": "orders-0", "value": "m1", "acks": "all" } },
//!     { "run_until": { "acked": "m1" } },
//!     { "kill": "leader of orders-0" },
//!     { "run_until": { "leader": { "of": "orders-0", "is": "broker-1" } } }
//!   ],
//!   "verdicts": { "2.8": "holds" }
//! }"#;
//! let ready = validate(parse(Source::of("example.json", text)).unwrap(), None, &[]).unwrap();
//! let once = run(&ready, &ready.eras[0], 7, false).unwrap();
//! let again = run(&ready, &ready.eras[0], 7, false).unwrap();
//! assert!(once.unmet.is_none() && once.verdict.holds());
//! assert_eq!(once.hash, again.hash);
//! ```

#![cfg_attr(
    not(feature = "cli"),
    allow(dead_code, reason = "some private items serve only the command line")
)]

mod base;
#[cfg(feature = "cli")]
pub mod cli;
mod compat;
mod engine;
#[cfg(not(target_family = "wasm"))]
pub mod library;
mod observers;
mod scenarios;
mod search;
#[cfg(feature = "cli")]
mod serve;
mod simulation;
mod tools;

pub use compat::*;
/// The simulated Kafka: brokers, controllers and clients.
pub use kafka;
#[cfg(all(feature = "proptest", not(target_family = "wasm")))]
pub use library::strategies;
#[cfg(not(target_family = "wasm"))]
pub use library::{explore, scenario};
