//! The simulated cluster. No other module of the harness names the simulator's `World`.
//!
//! A `Setup` and a sequence of `Input`s, each at its virtual time, determine a *session* and its hash.
//!
//! | files | contents |
//! |---|---|
//! | `session`, `front`, `heartbeats` | a session, which its owner steps |
//! | `live`, `page`, `state`, `story` | a session as the harness's `Cluster`, and the answers of the control API |
//! | `snapshot`, `audit`, `inspect` | the history of a session |
//! | `file`, `record`, `journal`, `replay` | session files, and their replay |
//! | `recording`, `traffic` | what a replay shows about one record |
//! | `failure`, `why`, `shrink`, `lift` | `trial why` and `trial shrink` for a session |

mod audit;
pub(super) mod facts;
pub(crate) mod failure;
pub(crate) mod file;
mod front;
#[cfg(test)]
mod fuzz_tests;
mod heartbeats;
mod inspect;
pub(crate) mod journal;
pub(crate) mod lift;
mod live;
mod page;
pub(crate) mod record;
mod recording;
pub(crate) mod replay;
mod session;
pub(crate) mod shrink;
mod snapshot;
mod state;
pub(crate) mod story;
mod traffic;
mod ways_in;
pub(crate) mod why;

pub(super) use live::Simulated;
pub(super) use recording::InFile;
pub(crate) use snapshot::Snapshot;
