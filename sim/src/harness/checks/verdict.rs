//! The verdict of one cluster. `GET /verdict` returns it as JSON.

use super::service::ServiceVerdict;
use super::summary;
use crate::harness::run_history::ClusterHistory;
use crate::harness::run_history::audit::Audit;
use serde::Serialize;
use simulator::language::syntax::problem::Problem;
use simulator::runner::compare::NOT_JUDGED;

#[derive(Clone, Debug, Serialize)]
pub(crate) struct SessionVerdict {
    /// Whether no property was violated, and neither the application, its client library nor a step has failed. A loss
    /// that the settings allow, such as with `acks=1`, counts only if the application reported the record as
    /// acknowledged.
    #[serde(rename = "ok")]
    pub is_ok: bool,
    /// The verdict as lines for a terminal, with losses and violations first.
    pub summary: Vec<String>,
    /// Why a stored file is not judged.
    #[serde(skip_serializing_if = "Option::is_none")]
    unmodelled: Option<String>,
    #[serde(flatten)]
    audit: Audit,
    /// The results for the command that a `service` step has started.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub service: Option<ServiceVerdict>,
}

impl SessionVerdict {
    pub fn of(cluster: &ClusterHistory) -> SessionVerdict {
        if let Some(reason) = &cluster.unmodelled {
            return SessionVerdict::not_judged(reason);
        }
        let audit = cluster.audit.clone();
        let service = cluster.service.as_ref().map(|service| ServiceVerdict::of(service, cluster));
        let is_ok = audit.violations.is_empty()
            && audit.failed_steps.is_empty()
            && audit.records.dropped_as_duplicates == 0
            && audit.application.as_ref().is_none_or(|application| !application.fails)
            && service.as_ref().is_none_or(|service| service.failures.is_empty());
        let summary = summary::lines(&audit, service.as_ref(), is_ok);
        SessionVerdict { is_ok, summary, unmodelled: None, audit, service }
    }

    /// Returns the verdict of a run that may not be Kafka's. It has no findings.
    fn not_judged(reason: &Problem) -> SessionVerdict {
        SessionVerdict {
            is_ok: false,
            summary: vec![format!("verdict: {NOT_JUDGED}: {}", reason.what)],
            unmodelled: Some(reason.to_string()),
            audit: Audit::default(),
            service: None,
        }
    }

    /// Returns the lines about the records that Kafka has lost, and about violated properties.
    pub fn damage(&self) -> Vec<String> {
        summary::damage(&self.audit)
    }
}
