//! The failure of a session that `trial shrink` keeps and `trial why` explains.

use crate::scenario::problem::Problem;
use crate::scenario::run::RunResult;
use crate::why::failure::Failure;
use kafka::ids::TopicPartition;
use std::fmt;

/// A violated property or a loss of records.
#[derive(Clone, Debug)]
pub(crate) enum SessionFailure {
    /// A failure of the cluster, which a scenario can also produce. For a violated property, the second field is the
    /// partition of the first violation.
    Cluster(Failure, Option<TopicPartition>),
    /// The user's application has lost the record with this id, according to its reports.
    Application { id: Box<str>, cause: String },
}

impl SessionFailure {
    /// Returns the failure `asked`, or else the most severe failure of a session.
    ///
    /// # Errors
    /// If the session has no failure, or not the one in `asked`.
    pub fn of(result: &RunResult, asked: Option<&Failure>) -> Result<SessionFailure, Problem> {
        let all = Failure::all(result);
        if let Some(failure) = all.iter().find(|failure| asked.is_none_or(|asked| asked == *failure)) {
            let first = result.violations.iter().find(|violation| violation.property == failure.name());
            return Ok(SessionFailure::Cluster(failure.clone(), first.map(|violation| violation.partition)));
        }
        let Some(asked) = asked else {
            let lost = application_losses(result).next();
            let failure =
                lost.map(|(id, cause)| SessionFailure::Application { id: id.into(), cause: cause.into() });
            return failure.ok_or_else(|| {
                Problem::new("this session does not fail: no property is violated and no record is lost")
            });
        };
        let names: Vec<&str> = all.iter().map(Failure::name).collect();
        Err(Problem::new(format!("this session does not have the failure {asked}")).help(
            match names.is_empty() {
                true => "no property is violated, and the cluster has lost no record".to_owned(),
                false => format!("the session's failures are: {}", names.join(", ")),
            },
        ))
    }

    /// Returns whether another session has the same failure.
    pub fn is_in(&self, result: &RunResult) -> bool {
        match self {
            SessionFailure::Cluster(failure, None) => failure.is_in(result),
            SessionFailure::Cluster(failure, Some(partition)) => result
                .violations
                .iter()
                .any(|violation| violation.property == failure.name() && violation.partition == *partition),
            SessionFailure::Application { id, cause } => {
                application_losses(result).any(|lost| lost == (&**id, cause.as_str()))
            }
        }
    }

    /// Returns the name of the failure in JSON output.
    pub fn name(&self) -> &'static str {
        match self {
            SessionFailure::Cluster(failure, _) => failure.name(),
            SessionFailure::Application { .. } => "application-loss",
        }
    }
}

/// Returns the id of each record that the application has lost, with the cause.
fn application_losses(result: &RunResult) -> impl Iterator<Item = (&str, &str)> {
    let losses = result.audit.application.iter().flat_map(|account| &account.lost);
    losses.map(|loss| (&*loss.id, loss.cause.as_str()))
}

impl fmt::Display for SessionFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SessionFailure::Cluster(failure, _) => failure.fmt(f),
            SessionFailure::Application { id, cause } => {
                write!(f, "the application has lost the record `{id}`: {cause}")
            }
        }
    }
}
