//! Decides whether a run of `trial test` has passed.

use super::service::{Kind, ServiceFailure};
use super::verdict::Verdict;
use crate::harness::history::{ClusterHistory, History};

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Outcome {
    Passed,
    Failed(Failure),
    NotJudged(Unjudged),
}

/// How a run has failed. Two runs with the same value count as having the same failure.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Failure {
    Service(Kind),
    /// A step has failed, or the application's reports show a failure.
    Other,
}

/// Why a run says nothing about the user's program.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Unjudged {
    /// The service's records are wrong, but Kafka has broken a guarantee of its own.
    KafkaFailed,
    NoRequest,
}

impl Outcome {
    pub fn is_failure(self) -> bool {
        matches!(self, Outcome::Failed(_))
    }

    fn of(cluster: &ClusterHistory, verdict: &Verdict) -> Outcome {
        let has_kafka_failed = !cluster.kafka_failures.is_empty();
        let failures = verdict.service.as_ref().map_or(&[][..], |service| &service.failures);
        // What happened to records does not count if Kafka has broken a guarantee.
        let counts = |kind: &Kind| {
            !has_kafka_failed
                || matches!(kind, Kind::NeverConnected | Kind::KeepsCrashing | Kind::CommandFailed)
        };
        if let Some(kind) = failures.iter().map(|failure| failure.kind).find(counts) {
            Outcome::Failed(Failure::Service(kind))
        } else if !cluster.audit.failed_steps.is_empty() || !has_kafka_failed && !verdict.is_ok {
            Outcome::Failed(Failure::Other)
        } else if !failures.is_empty() {
            Outcome::NotJudged(Unjudged::KafkaFailed)
        } else if !cluster.audit.has_requests {
            Outcome::NotJudged(Unjudged::NoRequest)
        } else {
            Outcome::Passed
        }
    }
}

/// The outcome of a run, which is that of its first cluster that has failed, or else of its last one.
pub(crate) struct Judged {
    pub outcome: Outcome,
    /// The index of that cluster.
    pub cluster: usize,
    pub verdict: Verdict,
}

impl Judged {
    pub fn of(history: &History) -> Judged {
        for (index, cluster) in history.clusters.iter().enumerate() {
            let verdict = Verdict::of(cluster);
            let outcome = Outcome::of(cluster, &verdict);
            if outcome.is_failure() || index + 1 == history.clusters.len() {
                return Judged { outcome, cluster: index, verdict };
            }
        }
        unreachable!("a run has a cluster")
    }

    /// Returns the failure of the service that has decided the outcome.
    pub fn service_failure(&self) -> Option<&ServiceFailure> {
        let Outcome::Failed(Failure::Service(kind)) = self.outcome else { return None };
        self.verdict.service.as_ref()?.failures.iter().find(|failure| failure.kind == kind)
    }
}
