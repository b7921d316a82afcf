//! Replays retention and compaction test cases that were recorded from Kafka's own log and cleaner classes, for `trial
//! compare FILE.jsonl`.
//!
//! A test case is a sequence of operations on one log: appends, clock changes, retention checks and rounds of
//! compaction. The replay runs no broker, but calls the same functions of `kafka::log` that a simulated broker calls.
//! Files named `quota-*` and `wheel-*` instead hold test cases of quotas and of the timing wheel.
//! `sim/lab/recordings.md` describes the file format.

mod case;
mod file;
mod play;
mod quota;
mod state;
mod wheel;

pub(crate) use file::CaseFile;
