//! A running cluster of real Kafka, and what can be observed of it from outside.
//!
//! `cluster` owns the processes, and `network` carries their messages, with the `retransmissions` of TCP. The state of
//! the cluster comes from four sources: the reports of the drivers (`clients`), the files (`log_files`, `metadata`),
//! relayed messages (`exchanges`), and requests that change nothing (`probes`).

pub(super) mod clients;
pub(super) mod clocks;
pub(super) mod cluster;
mod exchanges;
pub(super) mod log_files;
pub(super) mod metadata;
pub(super) mod network;
#[cfg(test)]
mod network_tests;
pub(super) mod probes;
mod quorum_log;
mod retransmissions;
pub(super) mod shares;
mod slow_logs;
mod zookeeper_log;
