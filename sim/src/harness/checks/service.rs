//! The verdict about the user's service, for a session whose scenario has a `service` step.

use super::flow::{Breach, Finding, Flow, Flows};
use crate::harness::history::{Check, Ending, ServiceHistory};
use crate::harness::plan::ServicePlan;
use kafka::collections::SharedSort;
use serde::{Serialize, Serializer};
use simulator::observers::trace::layout::{abbreviated, counted, few};
use simulator::scenarios::verbs::service::Guarantee;
use simulator::scenarios::words::Span;
use simulator::simulation::incidents::{Incident, What};
use simulator::simulation::instances::InstanceId;

/// The most ids of one list in the JSON form.
const MOST_LISTED: usize = 1000;

/// The most characters of an id in a sentence.
const LONGEST_ID: usize = 40;

/// A way in which a service fails, from the most to the least specific.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Kind {
    NeverConnected,
    AbortedInput,
    Lost,
    Duplicated,
    OutOfOrder,
    KeepsCrashing,
    Behind,
    CommandFailed,
    /// No record reached an output, or none could be read.
    NotJudged,
}

/// One way in which the service has failed.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct ServiceFailure {
    pub kind: Kind,
    pub message: String,
    /// The entry of `expect` that is violated.
    expectation: Option<String>,
    /// The first ids of the records concerned, and their number.
    ids: Vec<Box<str>>,
    count: u64,
    /// The first of these records.
    #[serde(skip)]
    pub finding: Option<Finding>,
    /// Whether no record at all has reached the output, which suggests a wrong topic or id.
    #[serde(skip)]
    pub has_no_output: bool,
    /// The instance whose output may show the cause.
    #[serde(skip)]
    pub instance: Option<InstanceId>,
}

/// The result of one entry of `expect`.
#[derive(Clone, Debug)]
struct Checked {
    expectation: String,
    result: Check,
    /// The number of committed input records, and of those with a committed output.
    records: u64,
    arrived: u64,
}

impl Serialize for Checked {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let fields = serde_json::json!({
            "expectation": self.expectation,
            "result": self.result,
            "records": self.records,
            "arrived": self.arrived,
            "not_judged": self.result.why_not_judged(),
        });
        fields.serialize(serializer)
    }
}

/// The verdict about the service.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct ServiceVerdict {
    pub failures: Vec<ServiceFailure>,
    expectations: Vec<Checked>,
    /// How often an instance has exited by itself.
    exits: u64,
    #[serde(skip)]
    notes: Vec<String>,
}

/// Returns an id or a name of the user's, short enough for a sentence.
pub(crate) fn named(id: &str) -> String {
    abbreviated(id, LONGEST_ID).into_owned()
}

impl ServiceFailure {
    fn new(kind: Kind, message: String, instance: Option<InstanceId>) -> ServiceFailure {
        ServiceFailure {
            kind,
            message,
            expectation: None,
            ids: Vec::new(),
            count: 0,
            finding: None,
            has_no_output: false,
            instance,
        }
    }

    /// Returns the failure for findings of one kind.
    fn of(kind: Kind, flow: &Flow, findings: &[&Finding], service: &ServicePlan) -> Option<ServiceFailure> {
        let first = *findings.first()?;
        let count = findings.len() as u64;
        let id = named(&first.id);
        let outputs = flow.outputs();
        let mut message = match &first.breach {
            Breach::Missing { .. } if kind == Kind::Behind => format!(
                "the service stays behind: {time} after the faults have stopped, {id} has not reached {outputs}",
                time = Span(service.catch_up)
            ),
            Breach::Missing { .. } => format!("{id} never reached {outputs}"),
            Breach::Duplicated(copies) => format!("{id} reached {outputs} {} times", copies.len()),
            Breach::Aborted => format!("{id} reached {outputs}, although its transaction was aborted"),
            Breach::Overtaken { by, output, .. } => {
                format!(
                    "{later} reached {output} before {id}, but follows it in {}",
                    first.input.0,
                    later = named(by)
                )
            }
        };
        if count > 1 {
            message += &format!(" (and {})", counted(count - 1, "more record", "more records"));
        }
        Some(ServiceFailure {
            expectation: Some(flow.expectation.to_string()),
            ids: findings.iter().take(MOST_LISTED).map(|finding| finding.id.clone()).collect(),
            count,
            finding: Some(first.clone()),
            has_no_output: flow.arrived == 0,
            ..ServiceFailure::new(kind, message, None)
        })
    }
}

/// Returns as what a finding counts, if it counts yet.
fn kind_of(finding: &Finding, guarantee: Guarantee, history: &ServiceHistory) -> Option<Kind> {
    let is_passed = match finding.breach {
        Breach::Aborted => return Some(Kind::AbortedInput),
        Breach::Duplicated(_) => return Some(Kind::Duplicated),
        Breach::Overtaken { .. } => return Some(Kind::OutOfOrder),
        Breach::Missing { is_passed } => is_passed,
    };
    let is_progressing = match history.ending? {
        Ending::Done => false,
        Ending::OutOfTime { is_progressing } => is_progressing,
        // The failure of the processes explains what is missing.
        Ending::NeverConnected | Ending::KeptCrashing { .. } | Ending::Endless { .. } => return None,
    };
    let may_still_arrive = !history.plan.is_test() && (!is_passed || is_progressing);
    match guarantee {
        _ if may_still_arrive => Some(Kind::Behind),
        Guarantee::InOrder => None,
        Guarantee::AtLeastOnce | Guarantee::ExactlyOnce => Some(Kind::Lost),
    }
}

/// Returns the result of an expectation that no record has violated.
fn without_violation(flow: &Flow) -> Check {
    let missing = flow.records - flow.arrived;
    if let Some(reason) = &flow.unreadable {
        Check::NotJudged(reason.clone())
    } else if flow.records == 0 {
        Check::NotJudged(format!("{} has no committed record with an id", flow.expectation.input))
    } else if flow.arrived == 0 {
        Check::NotJudged(format!("no record has reached {}", flow.outputs()))
    } else if missing > 0 && flow.expectation.guarantee != Guarantee::InOrder {
        Check::NotJudged(format!("{} not arrived yet", counted(missing, "record has", "records have")))
    } else {
        Check::Passed
    }
}

impl ServiceVerdict {
    pub fn of(history: &ServiceHistory, incidents: &[Incident]) -> ServiceVerdict {
        let service = &history.plan;
        let exits = incidents.iter().filter(|incident| matches!(incident.what, What::Exited(_)));
        let mut verdict = ServiceVerdict {
            failures: Vec::from_iter(process_failure(history, incidents)),
            expectations: Vec::new(),
            exits: if service.is_test() { 0 } else { exits.count() as u64 },
            notes: Vec::new(),
        };
        let flows = Flows::of(service, &history.logs);
        for flow in &flows.all {
            verdict.add(flow, history);
        }
        if flows.all.is_empty() && service.is_fed() {
            verdict.notes.push("not judged: the service's output, because there is no --expect".to_owned());
            if let (Some(Ending::OutOfTime { .. }), Some(partition)) = (history.ending, flows.unfinished) {
                let time = Span(service.catch_up);
                let message = format!(
                    "the service stays behind: {time} after the faults have stopped, it has not finished {partition}"
                );
                verdict.failures.push(ServiceFailure::new(Kind::Behind, message, None));
            }
        }
        if verdict.failures.iter().any(|failure| failure.kind == Kind::Behind) {
            for group in &history.rebalancing {
                verdict.notes.push(format!(
                    "the group {} is in a rebalance, in which a member that has ended can cost a session timeout",
                    named(group)
                ));
            }
            verdict.notes.push("--catch-up gives the service more time".to_owned());
        }
        verdict.failures.shared_sort_by_key(|failure| failure.kind);
        verdict
    }

    fn add(&mut self, flow: &Flow, history: &ServiceHistory) {
        let expectation = flow.expectation.to_string();
        let mut result = without_violation(flow);
        for kind in [Kind::AbortedInput, Kind::Lost, Kind::Duplicated, Kind::OutOfOrder, Kind::Behind] {
            let is_of_kind =
                |finding: &&Finding| kind_of(finding, flow.expectation.guarantee, history) == Some(kind);
            let findings: Vec<&Finding> = flow.findings.iter().filter(is_of_kind).collect();
            let Some(failure) = ServiceFailure::of(kind, flow, &findings, &history.plan) else { continue };
            self.failures.push(failure);
            // A service that is behind fails, but it may still keep its guarantee.
            if kind != Kind::Behind {
                result = Check::Failed;
            }
        }
        if flow.arrived == 0 && flow.records > 0 && !flow.other_ids.is_empty() {
            let ids: Vec<String> =
                flow.other_ids.iter().map(|id| id.as_deref().map_or("no id".to_owned(), named)).collect();
            self.notes.push(format!(
                "{outputs} has records, but none with an id of {input} in its {record_id}. They have {ids}; see \
                 --record-id",
                outputs = flow.outputs(),
                input = flow.expectation.input,
                record_id = history.plan.record_id,
                ids = few(&ids, ", ")
            ));
        }
        // A run that is over must not pass with an expectation that it has not judged.
        if let Check::NotJudged(reason) = &result
            && history.ending.is_some()
            && self.failures.is_empty()
        {
            let message = format!("{expectation} was not judged: {reason}");
            self.failures.push(ServiceFailure::new(Kind::NotJudged, message, None));
        }
        self.expectations.push(Checked { expectation, result, records: flow.records, arrived: flow.arrived });
    }

    /// Returns a line for each failure.
    pub fn findings(&self) -> Vec<String> {
        self.failures.iter().map(|failure| format!("the service FAILS: {}", failure.message)).collect()
    }

    /// Returns the remarks that are not failures.
    pub fn notes(&self) -> &[String] {
        &self.notes
    }

    /// Returns a clause for each expectation, and one for the exits of instances.
    pub fn totals(&self) -> Vec<String> {
        let clause = |one: &Checked| match &one.result {
            Check::NotJudged(reason) => format!("{} not judged: {reason}", one.expectation),
            Check::Passed => {
                format!("{} kept for {}", one.expectation, counted(one.arrived, "record", "records"))
            }
            Check::Failed => format!("{} VIOLATED", one.expectation),
        };
        let mut clauses: Vec<String> = self.expectations.iter().map(clause).collect();
        if self.exits > 0 {
            clauses.push(counted(self.exits, "exit of an instance", "exits of instances"));
        }
        clauses
    }
}

/// Returns the failure that the command's processes show, whatever their output is.
fn process_failure(history: &ServiceHistory, incidents: &[Incident]) -> Option<ServiceFailure> {
    let service = &history.plan;
    let mut exits = incidents.iter().rev().filter_map(|incident| match incident.what {
        What::Exited(exit) => Some((incident.instance?, exit)),
        _ => None,
    });
    let (kind, message, instance) = match history.ending? {
        Ending::NeverConnected => match exits.next() {
            Some((instance, exit)) => {
                let message = format!("the service never connected: it keeps exiting, last with {exit}");
                (Kind::NeverConnected, message, instance)
            }
            None => {
                let message =
                    format!("the service never connected: it sent no request in {}", Span(service.catch_up));
                (Kind::NeverConnected, message, InstanceId(1))
            }
        },
        Ending::KeptCrashing { instance, crashes } => {
            let (_, exit) = exits.find(|(other, exit)| *other == instance && !exit.is_success())?;
            let message = format!(
                "the service keeps crashing: {instance} exited {crashes} times by itself, last with {exit}"
            );
            (Kind::KeepsCrashing, message, instance)
        }
        Ending::Endless { is_stuck } => {
            let why = if is_stuck {
                "all its threads wait without a timeout"
            } else {
                "it is still running after more than a day of virtual time"
            };
            (Kind::CommandFailed, format!("the command does not end: {why}"), InstanceId(1))
        }
        Ending::Done if service.is_test() => match exits.next()? {
            (instance, exit) if !exit.is_success() => {
                (Kind::CommandFailed, format!("the command failed with {exit}"), instance)
            }
            _ => return None,
        },
        Ending::Done | Ending::OutOfTime { .. } => return None,
    };
    Some(ServiceFailure::new(kind, message, Some(instance)))
}
