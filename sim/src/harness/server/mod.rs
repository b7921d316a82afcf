//! The loop of a run. It lets the host's programs and the cluster take turns, and injects the faults.

mod clients;
mod clusters;
mod main_loop;
mod memory_limit;
mod options;
mod pace;

pub(crate) use clusters::{serve, serve_once};
pub(crate) use options::{Event, Options, Reached, Stopped};
