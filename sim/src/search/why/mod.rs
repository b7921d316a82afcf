//! `trial why`: explains why a scenario fails, and which changes would prevent the failure.
//!
//! [`analysis`] asks the simulator for the causes and the events that led to the failure. [`variations`] reruns the
//! scenario with each behaviour of a later release, and without each step. [`chances`] estimates the probability of the
//! failure at each point of the run. [`report`] formats the results.

pub mod analysis;
pub mod chances;
pub mod report;
pub mod variations;
