//! What the owner of a server gives it, and gets from it.

use crate::gateway::Addresses;
use crate::harness::backend::ServiceEvent;
use crate::harness::processes::Program;
use crate::harness::run_history::ClusterHistory;
use crate::harness::schedules::Generator;
use crate::harness::system::Scope;
use kafka::time::Time;
use std::path::PathBuf;
use std::process::ExitStatus;

/// How far the current cluster has come.
#[derive(Copy, Clone, Default)]
pub(crate) struct Reached {
    pub time: Time,
    pub random_faults: usize,
    /// Whether the faults have ended, and the run only waits for the service.
    pub is_catching_up: bool,
}

pub(crate) struct Options<'a> {
    /// The resident memory, in bytes, at which new records and partitions are refused.
    pub memory: u64,
    /// The file to which the session is written.
    pub record: Option<PathBuf>,
    /// The size of that file, in bytes, at which recording stops.
    pub record_limit: u64,
    /// The command that the scenario's `service` step starts.
    pub program: Option<&'a Program>,
    pub scope: Scope,
    /// The events that tell each cluster what earlier runs of that command have shown.
    pub groundwork: &'a dyn Fn() -> Vec<ServiceEvent>,
    /// The random faults, which begin anew with each cluster.
    pub faults: Option<Generator>,
    /// Whether the feed ends as soon as the output suggests a failure.
    pub may_end_early: bool,
    pub on_turn: &'a dyn Fn(Reached),
    /// Gets the history of a cluster whose output is overdue, as if it ended now. Returns whether it does.
    pub on_overdue: &'a dyn Fn(ClusterHistory) -> bool,
    /// Returns whether the server must stop.
    pub is_cancelled: &'a dyn Fn() -> bool,
}

/// What the server reports while it runs.
pub(crate) enum Event<'a> {
    /// The first cluster is up and accepts clients.
    Ready(&'a Addresses),
    Warning(String),
    /// A cluster has ended, because of a reset or because the server stops.
    Ended {
        history: Box<ClusterHistory>,
        /// The line with which a replay of the cluster's session ends.
        hash_line: String,
        is_reset: bool,
    },
}

/// Why the server has stopped.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Stopped {
    /// The process has received a signal, or the run was cancelled.
    Interrupted,
    /// The foreground command has ended.
    Command(ExitStatus),
    /// The run of the service or test is over. Its result is in the history.
    Service,
}
