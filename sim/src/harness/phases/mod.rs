//! The phases of a run: when faults may begin, how the cluster recovers from them, and when the run ends.

mod backlog;
mod capacity;
mod catch_up;
mod conductor;
mod last_round;
mod limits;
mod overdue;
mod probing;
mod recovery;
mod storm;
mod suspicion;
mod warm_up;
mod watch;

pub(super) use catch_up::history_with;
pub(super) use conductor::{Action, Busy, Conductor};
pub(super) use limits::endless;
pub(super) use recovery::{Recovered, Recovery, Wait};
