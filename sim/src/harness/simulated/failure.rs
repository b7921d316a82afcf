//! The failure of a session that `trial shrink` keeps and `trial why` explains.

use super::audit::unknown_names;
use super::snapshot::AT_LEAST_ONCE;
use crate::harness::run_history::audit::{Defect, RecordFailure};
use kafka::ids::TopicPartition;
use simulator::causes::failure::Failure;
use simulator::history::accounts::external::{ApplicationAccount, FailOn, Origin};
use simulator::language::syntax::problem::Problem;
use simulator::runner::RunResult;
use std::fmt;

/// The failure of an application that has reported a record as acknowledged, which no log has.
const APPLICATION_LOSS: &str = "application-loss";
const PROCESSED_ABORTED: &str = "processed-aborted";

/// A violated property, a loss of records, or another failure of the user's application.
#[derive(Clone, Debug)]
pub(crate) enum SessionFailure {
    /// A failure of the cluster, which a scenario can also produce. For a violated property, the second field is the
    /// partition of the first violation.
    Cluster(Failure, Option<TopicPartition>),
    /// A failure of the user's application, with the first record that shows it.
    Application(RecordFailure, Totals),
}

/// The counts of an application's account that change if a session loses its producers or its consumers. Its recorded
/// reports would then fail for another reason.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Totals {
    lost: usize,
    unknown: usize,
    inputs: u64,
    passed: u64,
    has_unknown_names: bool,
}

impl Totals {
    fn of(account: &ApplicationAccount) -> Totals {
        Totals {
            lost: account.lost.len(),
            unknown: account.unknown.len(),
            inputs: account.inputs,
            passed: account.passed,
            has_unknown_names: account.has_unknown_names(),
        }
    }
}

impl SessionFailure {
    /// Returns the usual name of the failure that `--property` names.
    ///
    /// # Errors
    /// If no session can have such a failure.
    pub fn named(name: &str) -> Result<&'static str, Problem> {
        let chosen = [FailOn::Duplicated, FailOn::Repeated, FailOn::Pending].map(FailOn::name);
        match [APPLICATION_LOSS, PROCESSED_ABORTED].into_iter().chain(chosen).find(|known| *known == name) {
            Some(name) => Ok(name),
            None => Ok(Failure::named(name)?.name()),
        }
    }

    /// Returns the failure with the name `asked`, or else the most severe failure of a session.
    ///
    /// # Errors
    /// If the session has no failure, or not the one in `asked`.
    pub fn of(result: &RunResult, asked: Option<&str>) -> Result<SessionFailure, Problem> {
        let all = SessionFailure::all(result);
        if let Some(failure) = all.iter().find(|failure| asked.is_none_or(|asked| asked == failure.name())) {
            return Ok(failure.clone());
        }
        if let Some(asked) = asked {
            let names: Vec<&str> = all.iter().map(SessionFailure::name).collect();
            return Err(Problem::new(format!("this session does not have the failure `{asked}`")).help(
                if names.is_empty() {
                    "no property is violated, and no record is lost".to_owned()
                } else {
                    format!("the session's failures are: {}", names.join(", "))
                },
            ));
        }
        Err(match unknown_names(result).first() {
            Some(line) => Problem::new(format!("no record can be explained, because {line}")),
            None if result.not_reached.is_empty() => {
                Problem::new("this session does not fail: no property is violated and no record is lost")
            }
            None => Problem::new("only a step has failed: no property is violated and no record is lost")
                .help("`trial replay` names the step"),
        })
    }

    /// Returns one failure of each kind that a session has, the most severe first.
    fn all(result: &RunResult) -> Vec<SessionFailure> {
        let mut own = result.audit.application.as_ref().map_or(Vec::new(), SessionFailure::of_application);
        let has_lost = result.audit.application.as_ref().is_some_and(|account| !account.lost.is_empty());
        let mut all = Vec::new();
        for failure in Failure::in_verdict(result) {
            if let Some(index) = own.iter().position(|own| own.name() == failure.name()) {
                all.push(own.remove(index));
                continue;
            }
            // A loss that the settings allow fails the verdict only as a loss of the application.
            if matches!(failure, Failure::Loses(_)) && !has_lost {
                all.append(&mut own);
            }
            let first = result.violations.iter().find(|violation| violation.property == failure.name());
            all.push(SessionFailure::Cluster(failure, first.map(|violation| violation.partition)));
        }
        all.append(&mut own);
        all
    }

    fn of_application(account: &ApplicationAccount) -> Vec<SessionFailure> {
        let record = |defect, (id, origin): (&str, &Origin)| RecordFailure {
            defect,
            id: id.into(),
            origin: origin.clone(),
        };
        let losses = [true, false].into_iter().filter_map(|by_group| {
            let loss = account.lost.iter().find(|loss| loss.group.is_some() == by_group)?;
            let origin = Origin { place: loss.place, group: loss.group.clone() };
            Some(record(Defect::Lost(loss.cause.clone()), (&loss.id, &origin)))
        });
        let aborted = account.aborted.iter().min_by_key(|(_, origin)| origin.place);
        let aborted = aborted.map(|(id, origin)| record(Defect::Aborted, (id, origin)));
        let chosen = account.fail_on.iter().filter_map(|&finding| {
            Some(record(
                Defect::Chosen(finding),
                account.with(finding).min_by_key(|(_, origin)| origin.place)?,
            ))
        });
        let all = losses.chain(aborted).chain(chosen);
        all.map(|record| SessionFailure::Application(record, Totals::of(account))).collect()
    }

    /// Returns whether another session has the same failure.
    pub fn is_in(&self, result: &RunResult) -> bool {
        match self {
            SessionFailure::Cluster(failure, None) => failure.is_in(result),
            SessionFailure::Cluster(failure, Some(partition)) => result
                .violations
                .iter()
                .any(|violation| violation.property == failure.name() && violation.partition == *partition),
            SessionFailure::Application(record, totals) => SessionFailure::all(result).iter().any(|other| {
                matches!(other, SessionFailure::Application(other, others)
                    if (&other.id, &other.defect, others) == (&record.id, &record.defect, totals))
            }),
        }
    }

    /// Returns the name of the failure in JSON output and for `--property`.
    pub fn name(&self) -> &'static str {
        match self {
            SessionFailure::Cluster(failure, _) => failure.name(),
            SessionFailure::Application(RecordFailure { defect, origin, .. }, _) => match defect {
                Defect::Lost(_) if origin.group.is_some() => AT_LEAST_ONCE,
                Defect::Lost(_) => APPLICATION_LOSS,
                Defect::Aborted => PROCESSED_ABORTED,
                Defect::Chosen(finding) => finding.name(),
            },
        }
    }
}

impl fmt::Display for SessionFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SessionFailure::Cluster(failure, _) => failure.fmt(f),
            SessionFailure::Application(RecordFailure { defect: Defect::Lost(cause), id, .. }, _) => {
                write!(f, "the application has lost the record `{id}`: {cause}")
            }
            SessionFailure::Application(RecordFailure { defect, id, .. }, _) => {
                write!(f, "the record `{id}` {defect}")
            }
        }
    }
}
