//! Plays the steps of a scenario on a real cluster.
//!
//! `player` lets time pass, and gives each step to `applications`, `operator` or `faults`. `boot` comes before the
//! first step, and `outcome` after the last.

mod applications;
mod boot;
mod conditions;
mod faults;
mod operator;
mod outcome;
pub(super) mod player;
mod replica_conditions;
mod traffic;
