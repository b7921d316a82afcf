//! Replication from leaders to this broker's follower replicas (`ReplicaFetcherManager`).

pub(in crate::broker) mod fetch_state;
mod fetcher_fetch;
pub mod fetcher_manager;
pub(in crate::broker) mod fetcher_truncation;
pub mod follower_log;
mod invariants;
pub mod replica_fetcher;
#[cfg(test)]
mod replica_fetcher_tests;
