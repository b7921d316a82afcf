//! The phases of a run: when faults may begin, how the cluster recovers from them, and when the run ends.

mod conductor;
mod recovery;

pub(super) use conductor::{Action, Busy, Conductor, endless};
pub(super) use recovery::{Recovered, Recovery, Wait};
