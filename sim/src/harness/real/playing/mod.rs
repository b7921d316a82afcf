//! Plays the steps of a scenario on a real cluster.
//!
//! `lists` lets time pass, and gives each step to `applications`, `operator`, `faults`, `restarts`, `security` or
//! `service`. `boot` comes before the first step, and `outcome` after the last.

mod applications;
mod boot;
mod client_expectations;
mod client_faults;
mod conditions;
mod deletions;
mod faults;
mod lists;
mod operator;
mod outcome;
pub(super) mod player;
mod quiet;
mod replica_conditions;
mod restarts;
mod security;
mod service;
pub(super) mod service_state;
mod throttles;
mod traffic;
mod transforms;
