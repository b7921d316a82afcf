//! The failure of a session that `trial shrink` keeps and `trial why` explains.

use crate::observers::checkers::external::ApplicationLoss;
use crate::scenarios::problem::Problem;
use crate::scenarios::run::RunResult;
use crate::search::why::failure::Failure;
use kafka::ids::TopicPartition;
use std::collections::BTreeSet;
use std::fmt;

/// The property that an application violates if its group commits past a record that it has not processed.
const AT_LEAST_ONCE: &str = "at-least-once";

/// A violated property or a loss of records.
#[derive(Clone, Debug)]
pub(crate) enum SessionFailure {
    /// A failure of the cluster, which a scenario can also produce. For a violated property, the second field is the
    /// partition of the first violation.
    Cluster(Failure, Option<TopicPartition>),
    /// The user's application has lost a record, according to its reports. The second field has the ids of all the
    /// records that it has lost.
    Application(ApplicationLoss, BTreeSet<Box<str>>),
}

impl SessionFailure {
    /// Returns the failure `asked`, or else the most severe failure of a session.
    ///
    /// # Errors
    /// If the session has no failure, or not the one in `asked`.
    pub fn of(result: &RunResult, asked: Option<&Failure>) -> Result<SessionFailure, Problem> {
        let all = Failure::all(result);
        if let Some(failure) = all.iter().find(|failure| asked.is_none_or(|asked| asked == *failure)) {
            let skipped = application_losses(result).find(|loss| loss.group.is_some());
            if let Some(loss) = skipped.filter(|_| failure.name() == AT_LEAST_ONCE) {
                return Ok(SessionFailure::of_application(loss, result));
            }
            let first = result.violations.iter().find(|violation| violation.property == failure.name());
            return Ok(SessionFailure::Cluster(failure.clone(), first.map(|violation| violation.partition)));
        }
        let Some(asked) = asked else {
            let failure =
                application_losses(result).next().map(|loss| SessionFailure::of_application(loss, result));
            return failure.ok_or_else(|| match result.not_reached.is_empty() {
                true => {
                    Problem::new("this session does not fail: no property is violated and no record is lost")
                }
                false => {
                    Problem::new("only a step has failed: no property is violated and no record is lost")
                        .help("`trial replay` names the step")
                }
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

    fn of_application(loss: &ApplicationLoss, result: &RunResult) -> SessionFailure {
        SessionFailure::Application(
            loss.clone(),
            application_losses(result).map(|loss| loss.id.clone()).collect(),
        )
    }

    /// Returns whether another session has the same failure.
    pub fn is_in(&self, result: &RunResult) -> bool {
        match self {
            SessionFailure::Cluster(failure, None) => failure.is_in(result),
            SessionFailure::Cluster(failure, Some(partition)) => result
                .violations
                .iter()
                .any(|violation| violation.property == failure.name() && violation.partition == *partition),
            // Without its producer, a session loses every reported record. That is not the same failure.
            SessionFailure::Application(loss, all) => {
                let is_same = |other: &ApplicationLoss| {
                    (&other.id, &other.group) == (&loss.id, &loss.group)
                        && (loss.group.is_some() || other.cause == loss.cause)
                };
                application_losses(result).any(is_same)
                    && application_losses(result).all(|other| all.contains(&other.id))
            }
        }
    }

    /// Returns the name of the failure in JSON output.
    pub fn name(&self) -> &'static str {
        match self {
            SessionFailure::Cluster(failure, _) => failure.name(),
            SessionFailure::Application(loss, _) if loss.group.is_some() => AT_LEAST_ONCE,
            SessionFailure::Application(..) => "application-loss",
        }
    }
}

fn application_losses(result: &RunResult) -> impl Iterator<Item = &ApplicationLoss> {
    result.audit.application.iter().flat_map(|account| &account.lost)
}

impl fmt::Display for SessionFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SessionFailure::Cluster(failure, _) => failure.fmt(f),
            SessionFailure::Application(ApplicationLoss { id, cause, .. }, _) => {
                write!(f, "the application has lost the record `{id}`: {cause}")
            }
        }
    }
}
