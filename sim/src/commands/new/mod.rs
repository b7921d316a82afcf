//! Makes the scenario of `trial new`: the user's cluster, with a common incident.
//!
//! 1. `sources/` reads the user's files into nodes and topics, and `options` has what the command line adds.
//! 2. `description` combines both, with the modules for the release, the brokers, the controllers, the topics, the
//!    clients and the network. `import` decides about each of Kafka's settings, and `librdkafka/` translates that
//!    library's.
//! 3. `template` adds the steps of a template, and runs the scenario once for its verdict.
//!
//! `init/` makes the system file of `trial init` with the same readers. `compose/` reads Compose files for both.

mod brokers;
mod clients;
pub mod cluster_size;
mod compose;
mod controllers;
pub mod description;
mod import;
pub mod init;
mod librdkafka;
mod listeners;
mod network;
mod notes;
pub mod options;
mod release;
mod servers;
mod sources;
pub mod template;
mod topics;

pub use template::{NOTE, RISK, random_keys};
