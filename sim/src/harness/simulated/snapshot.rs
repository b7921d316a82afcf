//! The state of a session at its end, and the history that follows from it.

use super::audit;
use crate::harness::run_history::coverage::Coverage;
use crate::harness::run_history::{ClusterHistory, ServiceHistory};
use simulator::causes::failure::Failure;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::file::DeclaredLoss;
use simulator::runner::RunResult;

/// The property that an application violates if its group commits past a record that it has not processed.
pub(super) const AT_LEAST_ONCE: &str = "at-least-once";

/// The scenario of a session, and the result that the session would have if it ended now.
pub(crate) struct Snapshot {
    pub ready: ValidScenario,
    pub result: RunResult,
    pub(super) service: Option<ServiceHistory>,
}

impl Snapshot {
    /// Returns the history of the session. Only the session's owner can add its random faults and its recording.
    pub fn history(&self) -> ClusterHistory {
        let RunResult { world, era, hash, ended, .. } = &self.result;
        let effects = world.effects_on_messages();
        ClusterHistory {
            era: era.clone(),
            hash: *hash,
            ended: *ended,
            audit: audit::of(&self.result),
            unmodelled: self.result.unmodelled.clone(),
            kafka_failures: Failure::in_verdict(&self.result).into_iter().filter(is_of_kafka).collect(),
            service: self.service.clone(),
            incidents: world.programs.incidents.clone(),
            faults: Vec::new(),
            coverage: Coverage::default(),
            missed_faults: (effects.added - effects.applied) as u64,
            is_simulated: true,
            missed_steps: world.programs.missed_steps.clone(),
            applied_faults: effects.applied as u64,
            recording: None,
        }
    }
}

/// Returns false for a failure that is the result of the application or of its settings.
fn is_of_kafka(failure: &Failure) -> bool {
    match failure {
        Failure::Violates(property) => *property != AT_LEAST_ONCE,
        Failure::Loses(DeclaredLoss::PowerLoss) => true,
        Failure::Expects(_) | Failure::NotReached(_) | Failure::Damage(_) => false,
        Failure::Loses(DeclaredLoss::AcksNone | DeclaredLoss::AcksLeader | DeclaredLoss::UncleanElection) => {
            false
        }
    }
}
