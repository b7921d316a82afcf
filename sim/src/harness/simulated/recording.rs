//! The [`Recording`] of a simulated cluster, which answers each question with a replay.

use super::file::{Ending, SessionFile};
use super::journal::Journal;
use super::lift::lift;
use super::traffic;
use crate::harness::backend::Input;
use crate::harness::observe::fault_spans::Faults;
use crate::harness::run_history::Recording;
use crate::harness::run_history::traffic::{FaultSpan, Followed, Traffic};
use kafka::time::Time;
use simulator::causes::attribution::causes;
use simulator::causes::failure::Failure;
use simulator::history::accounts::external::ApplicationReport;
use simulator::runner::RunResult;
use std::cell::OnceCell;
use std::path::PathBuf;

impl Recording for Journal {
    fn traffic(&self, followed: &Followed) -> Option<Traffic> {
        traffic::collect(self, followed)
    }

    fn faults(&self) -> Vec<FaultSpan> {
        let mut faults = Faults::default();
        self.replay_observed(&mut |world, observed| traffic::note_faults(&mut faults, world, observed)).ok();
        faults.into_spans()
    }

    fn reports(&self) -> Vec<(Time, ApplicationReport)> {
        let reports = self.inputs.iter().filter_map(|(at, input)| match input {
            Input::Report { json } => Some((*at, ApplicationReport::parse(json).ok()?)),
            _ => None,
        });
        reports.collect()
    }

    fn known_causes(&self, failure: &Failure) -> Vec<String> {
        // Recorded requests cannot react to a changed cluster, so causes are searched in a scenario.
        let Ok(case) = lift(self, failure) else { return Vec::new() };
        let names = |result: &RunResult| Failure::in_verdict(result).iter().map(Failure::name).collect();
        let attribution = causes(&case, &[failure.name()], &names);
        attribution.causes().iter().map(|cause| format!("{} ({})", cause.name(), cause.source())).collect()
    }
}

/// One cluster in a session file, which is read when it is needed.
pub(crate) struct InFile {
    path: PathBuf,
    /// The index of the cluster.
    cluster: usize,
    /// The faults, once a replay has shown them.
    faults: OnceCell<Vec<FaultSpan>>,
}

impl InFile {
    pub fn new(path: PathBuf, cluster: usize) -> InFile {
        InFile { path, cluster, faults: OnceCell::new() }
    }

    fn journal(&self) -> Option<Journal> {
        let recorded = SessionFile::read(&self.path).ok()?.clusters.into_iter().nth(self.cluster)?;
        // The file of a cluster that is still running has all its inputs so far.
        (recorded.ending != Ending::Limit).then_some(recorded.journal)
    }
}

impl Recording for InFile {
    fn traffic(&self, followed: &Followed) -> Option<Traffic> {
        let traffic = self.journal()?.traffic(followed)?;
        self.faults.get_or_init(|| traffic.faults.clone());
        Some(traffic)
    }

    fn faults(&self) -> Vec<FaultSpan> {
        self.faults.get_or_init(|| self.journal().map_or(Vec::new(), |journal| journal.faults())).clone()
    }

    fn reports(&self) -> Vec<(Time, ApplicationReport)> {
        self.journal().map_or(Vec::new(), |journal| journal.reports())
    }

    fn known_causes(&self, failure: &Failure) -> Vec<String> {
        self.journal().map_or(Vec::new(), |journal| journal.known_causes(failure))
    }
}
