//! Replays what a real group coordinator answered and wrote, request by request, for `trial compare`.
//!
//! The replay runs no cluster. It calls the coordinator of a simulated broker, commits each write at once, and lets a
//! timer fire only when a step says so. `sim/lab/recordings.md` describes the file format.

mod bench;
mod file;
mod names;
mod play;
mod records;
mod replay;

pub(crate) use replay::GroupCase;
