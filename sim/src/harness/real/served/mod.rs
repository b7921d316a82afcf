//! A real cluster that serves the user's programs.
//!
//! `session` implements the harness's `Cluster`. `relay` carries the requests of the programs, `frames` reads and
//! changes them, and `state` follows the brokers with the help of `committed`. `recording` and `audit` complete the
//! history.

mod audit;
mod committed;
mod frames;
#[cfg(test)]
mod frames_tests;
mod recording;
mod relay;
mod session;
mod state;

pub(crate) use session::RealSession;
