//! Decides whether a run of `trial test` has passed.

use super::excuse::Damage;
use super::failure::{Kind, ServiceFailure};
use super::service::limit_reached;
use super::verdict::SessionVerdict;
use crate::harness::run_history::audit::{Application, Loss};
use crate::harness::run_history::{Check, ClusterHistory, RunHistory};

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum SeedOutcome {
    Passed,
    Failed(SeedFailure),
    NotJudged(Unjudged),
}

/// How a run has failed. Two runs with the same value count as having the same failure.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum SeedFailure {
    Service(Kind),
    /// A step has failed, a client has lost records, or the application's reports show a failure.
    Other,
}

/// Why a run says nothing about the user's program.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Unjudged {
    /// A test has passed, but Trial has refused its records for this reason.
    AtLimit(&'static str),
    NoRequest,
}

impl SeedOutcome {
    pub fn is_failure(self) -> bool {
        matches!(self, SeedOutcome::Failed(_))
    }

    fn of(cluster: &ClusterHistory, verdict: &SessionVerdict) -> SeedOutcome {
        let audit = &cluster.audit;
        let limit = cluster.service.as_ref().and_then(limit_reached);
        let has_lost = audit.records.dropped_as_duplicates > 0
            || audit.application.as_ref().is_some_and(|application| is_to_blame(application, cluster));
        if let Some(failure) = verdict.service.as_ref().and_then(|service| service.failures.first()) {
            SeedOutcome::Failed(SeedFailure::Service(failure.kind))
        } else if !audit.failed_steps.is_empty() || has_lost {
            SeedOutcome::Failed(SeedFailure::Other)
        } else if let Some(reason) = limit {
            SeedOutcome::NotJudged(Unjudged::AtLimit(reason))
        } else if !audit.has_requests
            && !cluster.service.as_ref().is_some_and(|service| service.plan.is_system())
        {
            SeedOutcome::NotJudged(Unjudged::NoRequest)
        } else {
            SeedOutcome::Passed
        }
    }
}

/// Returns whether the application's reports show a failure that Kafka's own failures do not explain.
fn is_to_blame(application: &Application, cluster: &ClusterHistory) -> bool {
    let damage = Damage::of(cluster);
    let is_excused = |loss: &Loss| match (&loss.topic, loss.partition, loss.offset) {
        (Some(topic), Some(partition), Some(offset)) => {
            damage.has_lost(topic, &loss.id)
                || loss.group.is_some() && damage.has_hidden((topic, partition), offset)
        }
        _ => false,
    };
    !application.losses.iter().all(is_excused)
        || application.aborted_count > 0 && !damage.has_misread()
        || !cluster.audit.unknown_names.is_empty()
        || application.fail_on.values().any(|check| *check == Check::Failed)
}

/// The outcome of a run, which is that of its first cluster that has failed, or else of its last one.
pub(crate) struct Judged {
    pub outcome: SeedOutcome,
    /// The index of that cluster.
    pub cluster: usize,
    pub verdict: SessionVerdict,
}

impl Judged {
    pub fn of(history: &RunHistory) -> Judged {
        for (index, cluster) in history.clusters.iter().enumerate() {
            let verdict = SessionVerdict::of(cluster);
            let outcome = SeedOutcome::of(cluster, &verdict);
            if outcome.is_failure() || index + 1 == history.clusters.len() {
                return Judged { outcome, cluster: index, verdict };
            }
        }
        unreachable!("a run has a cluster")
    }

    /// Returns the failure of the service that has decided the outcome.
    pub fn service_failure(&self) -> Option<&ServiceFailure> {
        let SeedOutcome::Failed(SeedFailure::Service(kind)) = self.outcome else { return None };
        self.verdict.service.as_ref()?.failures.iter().find(|failure| failure.kind == kind)
    }
}
