//! The verdict about the user's service, for a session whose scenario has a `service` step.

pub(crate) mod flow;
pub(crate) mod life;
mod mistake;
mod traffic;

use flow::{Breach, Finding, Flow, Flows, committing_groups};
use kafka::group::metadata::GroupState;
use serde::{Deserialize, Serialize};
use simulator::observers::trace::layout::{abbreviated, counted, few};
use simulator::scenarios::observe::ClusterView;
use simulator::scenarios::step::Service;
use simulator::scenarios::verbs::service::Guarantee;
use simulator::scenarios::words::Span;
use simulator::simulation::World;
use simulator::simulation::incidents::What;
use simulator::simulation::instances::{Ending, Exit, InstanceId};

/// The most ids of one list in the JSON form.
const MOST_LISTED: usize = 1000;

/// The most characters of an id in a sentence.
const LONGEST_ID: usize = 40;

/// What the server reports about the user's service.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize, Serialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub(crate) enum ServiceEvent {
    /// An instance reaches the brokers on these ports.
    Listens {
        instance: InstanceId,
        ports: Vec<u16>,
    },
    /// The next frame of this connection is its first.
    Connects {
        instance: InstanceId,
        connection: u64,
    },
    Exits {
        instance: InstanceId,
        exit: Exit,
    },
    /// The supervisor keeps all threads of an instance from running, from now on.
    Stalls {
        instance: InstanceId,
        millis: u64,
    },
    /// A line for the story: the instance has printed something, or one of its threads is late.
    Remark {
        instance: InstanceId,
        text: String,
    },
    /// The server waits for the service no longer, so that what is missing now counts.
    Ends(Ending),
}

/// Returns a stall in words, as the predicate of a sentence.
pub(super) fn stall(millis: u64) -> String {
    format!("stalls for {millis} ms")
}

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
#[derive(Clone, Debug, Serialize)]
struct Checked {
    expectation: String,
    /// `kept`, `violated` or `not judged`.
    result: &'static str,
    /// The number of committed input records, and of those with a committed output.
    records: u64,
    arrived: u64,
    not_judged: Option<String>,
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

fn named(id: &str) -> String {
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
    fn of(kind: Kind, flow: &Flow, findings: &[&Finding], service: &Service) -> Option<ServiceFailure> {
        let (first, count) = (*findings.first()?, findings.len() as u64);
        let (id, outputs) = (named(&first.id), flow.outputs());
        let mut message = match &first.breach {
            Breach::Missing { .. } if kind == Kind::Behind => format!(
                "the service stays behind: {time} after the faults have stopped, {id} has not reached {outputs}",
                time = Span(service.catch_up())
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
fn kind_of(
    finding: &Finding,
    guarantee: Guarantee,
    (ending, is_test): (Option<Ending>, bool),
) -> Option<Kind> {
    match (&finding.breach, ending) {
        (Breach::Aborted, _) => Some(Kind::AbortedInput),
        (Breach::Duplicated(_), _) => Some(Kind::Duplicated),
        (Breach::Overtaken { .. }, _) => Some(Kind::OutOfOrder),
        (Breach::Missing { is_passed }, Some(ending @ (Ending::Done | Ending::OutOfTime { .. }))) => {
            let is_final = is_test || *is_passed && ending != Ending::OutOfTime { is_progressing: true };
            match is_final {
                true => (guarantee != Guarantee::InOrder).then_some(Kind::Lost),
                false => Some(Kind::Behind),
            }
        }
        (Breach::Missing { .. }, _) => None,
    }
}

impl ServiceVerdict {
    pub fn of(service: &Service, world: &World) -> ServiceVerdict {
        let exits = world.incidents.iter().filter(|incident| matches!(incident.what, What::Exited(_)));
        let mut verdict = ServiceVerdict {
            failures: Vec::from_iter(process_failure(service, world)),
            expectations: Vec::new(),
            exits: if service.is_test() { 0 } else { exits.count() as u64 },
            notes: Vec::new(),
        };
        let flows = Flows::of(service, world);
        flows.all.iter().for_each(|flow| verdict.add(flow, service, world.instances.ending));
        if flows.all.is_empty() && service.is_fed() {
            verdict.notes.push("not judged: the service's output, because there is no --expect".to_owned());
            if let (Some(Ending::OutOfTime { .. }), Some(partition)) =
                (world.instances.ending, flows.unfinished)
            {
                let time = Span(service.catch_up());
                let message = format!(
                    "the service stays behind: {time} after the faults have stopped, it has not finished {partition}"
                );
                verdict.failures.push(ServiceFailure::new(Kind::Behind, message, None));
            }
        }
        if verdict.failures.iter().any(|failure| failure.kind == Kind::Behind) {
            verdict.notes.extend(rebalancing(world));
            verdict.notes.push("--catch-up gives the service more time".to_owned());
        }
        verdict.failures.sort_by_key(|failure| failure.kind);
        verdict
    }

    fn add(&mut self, flow: &Flow, service: &Service, ending: Option<Ending>) {
        let (expectation, failures) = (flow.expectation.to_string(), self.failures.len());
        let kind_of = |finding| kind_of(finding, flow.expectation.guarantee, (ending, service.is_test()));
        for kind in [Kind::AbortedInput, Kind::Lost, Kind::Duplicated, Kind::OutOfOrder, Kind::Behind] {
            let findings: Vec<&Finding> =
                flow.findings.iter().filter(|one| kind_of(one) == Some(kind)).collect();
            self.failures.extend(ServiceFailure::of(kind, flow, &findings, service));
        }
        let has_failed = self.failures[failures..].iter().any(|failure| failure.kind != Kind::Behind);
        let not_judged = match (&flow.unreadable, flow.records - flow.arrived) {
            _ if has_failed => None,
            (Some(reason), _) => Some(reason.clone()),
            _ if flow.records == 0 => {
                Some(format!("{} has no committed record with an id", flow.expectation.input))
            }
            _ if flow.arrived == 0 => Some(format!("no record has reached {}", flow.outputs())),
            (_, missing @ 1..) if flow.expectation.guarantee != Guarantee::InOrder => {
                Some(format!("{} not arrived yet", counted(missing, "record has", "records have")))
            }
            _ => None,
        };
        if flow.arrived == 0 && flow.records > 0 && !flow.other_ids.is_empty() {
            self.notes.push(format!(
                "{outputs} has records, but none with an id of {input} in its {record_id}. They have {ids}; see --record-id",
                outputs = flow.outputs(),
                input = flow.expectation.input,
                record_id = service.record_id(),
                ids = few(&flow.other_ids.iter().map(|id| id.as_deref().map_or("no id".to_owned(), named)).collect::<Vec<_>>(), ", ")
            ));
        }
        if let Some(reason) = not_judged.as_ref().filter(|_| ending.is_some() && self.failures.is_empty()) {
            let message = format!("{expectation} was not judged: {reason}");
            self.failures.push(ServiceFailure::new(Kind::NotJudged, message, None));
        }
        let result = match &not_judged {
            _ if has_failed => "violated",
            Some(_) => "not judged",
            None => "kept",
        };
        self.expectations.push(Checked {
            expectation,
            result,
            records: flow.records,
            arrived: flow.arrived,
            not_judged,
        });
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
        let clause = |one: &Checked| match &one.not_judged {
            Some(reason) => format!("{} not judged: {reason}", one.expectation),
            None if one.result == "kept" => {
                format!("{} kept for {}", one.expectation, counted(one.arrived, "record", "records"))
            }
            None => format!("{} VIOLATED", one.expectation),
        };
        let exits =
            (self.exits > 0).then(|| counted(self.exits, "exit of an instance", "exits of instances"));
        self.expectations.iter().map(clause).chain(exits).collect()
    }
}

/// Returns a remark for each group that is in a rebalance.
fn rebalancing(world: &World) -> impl Iterator<Item = String> {
    let is_rebalancing =
        |state| matches!(state, GroupState::PreparingRebalance | GroupState::CompletingRebalance);
    let state = |name| ClusterView(world).group_view(name).map(|(_, group)| group.state());
    committing_groups(world).filter(move |group| state(&group.name).is_some_and(is_rebalancing)).map(
        |group| {
            format!(
                "the group {} is in a rebalance, in which a member that has ended can cost a session timeout",
                named(&group.name)
            )
        },
    )
}

/// Returns the failure that the command's processes show, whatever their output is.
fn process_failure(service: &Service, world: &World) -> Option<ServiceFailure> {
    let mut exits = world.incidents.iter().rev().filter_map(|incident| match incident.what {
        What::Exited(exit) => Some((incident.instance?, exit)),
        _ => None,
    });
    let (kind, message, instance) = match world.instances.ending? {
        Ending::NeverConnected => match exits.next() {
            Some((instance, exit)) => {
                let message = format!("the service never connected: it keeps exiting, last with {exit}");
                (Kind::NeverConnected, message, instance)
            }
            None => {
                let message = format!(
                    "the service never connected: it sent no request in {}",
                    Span(service.catch_up())
                );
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
            let why = match is_stuck {
                true => "all its threads wait without a timeout",
                false => "it is still running after more than a day of virtual time",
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
