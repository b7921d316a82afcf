//! `trial compare`: replays recordings of real Kafka clusters in the simulator.
//!
//! A recording is a list of steps. Each step has the operations that were performed on a real cluster. It also has the
//! cluster's state once that stopped changing. The script that makes a recording is called the recording script, or
//! recorder.
//!
//! 1. The modules [`mod@file`] and `then` parse the recording. They convert the recorded state into text values that
//!    can be compared: see [`facts`].
//! 2. The module `play` runs the same operations on a simulated cluster of the same Kafka release. It waits as the
//!    recording script did.
//! 3. The module `observe` reads the same state values from the simulated cluster.
//! 4. The module [`comparison`] compares the values.
//!
//! Some values depend on races in the real cluster, such as which fetch arrives first: see the module `race`. The
//! comparison searches for a timing that gives the recorded outcome of each race. It reports the timing changes that it
//! needed. Any other difference is a mismatch.

pub(crate) mod answers;
mod checkpoints;
mod cluster;
pub mod comparison;
pub mod facts;
pub mod file;
pub(crate) mod group_cases;
mod groups;
pub(crate) mod log_cases;
mod metadata_log;
mod missing;
mod nulls;
mod observe;
mod observe_quorum;
mod observe_transactions;
pub mod operation;
pub mod operation_transactions;
mod play;
mod play_clients;
mod play_groups;
mod play_quorum;
mod play_transactions;
mod race;
mod race_candidates;
mod race_quorum;
mod race_transactions;
mod read_answers;
mod read_operations;
pub mod read_topics;
mod read_transactions;
mod reader;
pub mod report;
mod seen;
pub(crate) mod share_cases;
mod then;
mod then_quorum;
mod then_transactions;
mod transaction_facts;
mod transaction_state;
