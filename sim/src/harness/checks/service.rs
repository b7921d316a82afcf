//! The verdict about the user's service, for a session whose scenario has a `service` step.

use super::baseline::named;
use super::excuse::Damage;
use super::failure::{Kind, ServiceFailure, sentence, stays_behind};
use super::finding::{Breach, Finding};
use super::flow::{Flow, Flows, why_unreadable};
use super::records::Records;
use super::remarks::{self, Remark};
use super::system::SystemVerdict;
use crate::harness::history::{Check, ClusterHistory, Ending, ServiceHistory};
use crate::harness::plan::RemarkKind;
use kafka::collections::SharedSort;
use serde::{Serialize, Serializer};
use simulator::base::programs::incident::What;
use simulator::observers::trace::layout::{counted, few};
use simulator::scenarios::verbs::expectation::{Dataset, Guarantee};
use std::collections::BTreeMap;

/// The kinds of failures that records can show.
const OF_RECORDS: [Kind; 7] = [
    Kind::AbortedInput,
    Kind::Forbidden,
    Kind::Lost,
    Kind::Differs,
    Kind::Duplicated,
    Kind::OutOfOrder,
    Kind::Behind,
];

/// The result of one entry of `expect`.
#[derive(Clone, Debug)]
struct Checked {
    expectation: String,
    result: Check,
    /// The number of committed input records, and of those with a committed output: in all, and in each topic.
    records: u64,
    arrived: u64,
    arrived_in: BTreeMap<Dataset, u64>,
    /// The number of records that the result is about.
    judged: u64,
    /// The number of records whose output is wrong, possibly because Kafka has broken a guarantee.
    excused: u64,
}

impl Serialize for Checked {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let arrived_in: serde_json::Map<_, _> =
            self.arrived_in.iter().map(|(topic, count)| (topic.to_string(), (*count).into())).collect();
        let fields = serde_json::json!({
            "expectation": self.expectation,
            "result": self.result,
            "records": self.records,
            "arrived": self.arrived,
            "not_judged": self.result.why_not_judged(),
            "arrived_in": arrived_in,
            "excused": self.excused,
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
    pub remarks: Vec<Remark>,
    /// What the checks have left out, and hints for a failure.
    notes: Vec<String>,
    #[serde(flatten)]
    system: Option<SystemVerdict>,
}

/// Returns as what a finding counts, if it counts yet.
fn kind_of(finding: &Finding, guarantee: Guarantee, history: &ServiceHistory) -> Option<Kind> {
    let (is_passed, kind) = match finding.breach {
        Breach::Aborted => return Some(Kind::AbortedInput),
        Breach::Forbidden(_) => return Some(Kind::Forbidden),
        Breach::Duplicated(_) => return Some(Kind::Duplicated),
        Breach::Overtaken { .. } => return Some(Kind::OutOfOrder),
        Breach::Differs(_) => return Some(Kind::Differs),
        Breach::Missing { is_passed } => (is_passed, Kind::Lost),
        Breach::EndsDifferently { is_passed, .. } => (is_passed, Kind::Differs),
    };
    let is_progressing = match history.ending.as_ref()? {
        Ending::Done => false,
        Ending::OutOfTime { is_progressing, .. } => *is_progressing,
        // The way in which the run has ended explains what is missing.
        Ending::NeverConnected
        | Ending::NeverListened { .. }
        | Ending::Broken(_)
        | Ending::KeptCrashing { .. }
        | Ending::Endless { .. }
        | Ending::Stuck { .. }
        | Ending::AtLimit => return None,
    };
    let may_still_arrive = !history.plan.is_test() && (!is_passed || is_progressing);
    if may_still_arrive {
        return Some(Kind::Behind);
    }
    (guarantee != Guarantee::InOrder).then_some(kind)
}

/// Returns the limit of Trial that a run has reached, as a reason why it is not judged.
pub(super) fn limit_reached(history: &ServiceHistory) -> Option<&'static str> {
    if history.observed.was_memory_full {
        Some("Trial has reached its limit of memory, and has refused records; raise `--memory`")
    } else if history.ending == Some(Ending::AtLimit) {
        Some(
            "the service was still catching up when Trial stopped waiting; lower `--rate`, or set `--catch-up`",
        )
    } else {
        None
    }
}

/// Returns why the history may lack records of the service, if it may.
pub(crate) fn why_incomplete(history: &ServiceHistory) -> Option<String> {
    let mut expectations = history.plan.expectations.iter();
    let unreadable = expectations.find_map(|expectation| why_unreadable(expectation, history));
    limit_reached(history).map(str::to_owned).or(unreadable)
}

/// Returns the result of an expectation that no record has violated. `pending` records may still arrive.
fn without_violation(flow: &Flow, excused: u64, pending: u64) -> Check {
    if let Some(reason) = &flow.unreadable {
        Check::NotJudged(reason.clone())
    } else if flow.records == 0 {
        Check::NotJudged(match flow.expectation.input {
            Dataset::Calls(feed) => format!("the command of {feed} has never succeeded"),
            Dataset::Store(store) => format!("{store} has no id"),
            input => format!("{input} has no committed record with an id"),
        })
    } else if flow.lacks_input {
        Check::NotJudged(match flow.expectation.input {
            input if input.topic().is_some() => {
                format!("the service could not read all that {input} has without faults")
            }
            input => format!(
                "{input} has other ids than without faults, so a result without an id cannot be compared"
            ),
        })
    } else if excused >= flow.records {
        Check::NotJudged("Kafka has broken a guarantee for every record".to_owned())
    } else if flow.arrived == 0 && flow.derived == 0 && flow.expectation.guarantee != Guarantee::Never {
        Check::NotJudged(format!("no record has reached {}", flow.outputs()))
    } else if pending > 0 {
        Check::NotJudged(format!("{} not arrived yet", counted(pending, "record has", "records have")))
    } else {
        Check::Passed
    }
}

impl ServiceVerdict {
    pub fn of(history: &ServiceHistory, cluster: &ClusterHistory) -> ServiceVerdict {
        let exits = cluster.incidents.iter().filter(|incident| matches!(incident.what, What::Exited(_)));
        let flows = Flows::of(history);
        let mut verdict = ServiceVerdict {
            failures: Vec::new(),
            expectations: Vec::new(),
            exits: if history.plan.is_test() { 0 } else { exits.count() as u64 },
            remarks: remarks::all(history, cluster, &flows.all),
            notes: Vec::new(),
            system: None,
        };
        verdict.failures.extend(ServiceFailure::of_processes(history, &cluster.incidents));
        verdict.failures.extend(ServiceFailure::of_stall(history, &flows.all));
        let damage = Damage::of(cluster);
        for flow in &flows.all {
            verdict.add(flow, history, &damage);
        }
        if history.plan.is_system() {
            let system = SystemVerdict::of(history, &damage);
            verdict.failures.extend(system.failure(history));
            verdict.notes.extend(system.notes(history));
            verdict.system = Some(system);
        }
        if let (true, Some(Ending::OutOfTime { .. }), Some(partition)) =
            (flows.all.is_empty(), &history.ending, flows.unfinished)
        {
            let message = format!("{}, it has not finished {partition}", stays_behind(history));
            verdict.failures.push(ServiceFailure::new(Kind::Behind, message, None));
        }
        if let Some(reason) = limit_reached(history) {
            verdict.withdraw(reason, history);
        }
        if let Some(Ending::Broken(failure)) = &history.ending {
            verdict.withdraw(&failure.message, history);
            verdict.notes.clear();
            verdict.failures = vec![ServiceFailure::of_command(Kind::NotJudged, failure)];
        }
        verdict.add_hints(history);
        verdict.require_judgements(history);
        for remark in verdict.remarks.iter().filter(|remark| remark.fails) {
            let message = format!("{} (--fail-on {})", remark.text(), remark.kind.name());
            let mut failure = ServiceFailure::new(Kind::Remarked(remark.kind), message, remark.instance);
            if remark.kind == RemarkKind::Delay {
                failure.delay = remarks::longest_delay(&flows.all).cloned();
            }
            verdict.failures.push(failure);
        }
        verdict.failures.shared_sort_by_key(|failure| failure.kind);
        verdict
    }

    fn add(&mut self, flow: &Flow, history: &ServiceHistory, damage: &Damage<'_>) {
        let guarantee = flow.expectation.guarantee;
        let mut by_kind: BTreeMap<Option<Kind>, Vec<&Finding>> = BTreeMap::new();
        let mut excused = Vec::new();
        let mut records = None;
        for finding in &flow.findings {
            let records =
                records.get_or_insert_with(|| Records::of(&flow.expectation, &history.observed.logs));
            match kind_of(finding, guarantee, history) {
                // A record that is still waiting has not been judged in any case.
                Some(kind) if kind != Kind::Behind && damage.explains(finding, records) => {
                    excused.push(finding)
                }
                kind => by_kind.entry(kind).or_default().push(finding),
            }
        }
        let count = |kind| by_kind.get(&kind).map_or(0, Vec::len) as u64;
        let pending =
            if guarantee == Guarantee::InOrder { 0 } else { count(None) + count(Some(Kind::Behind)) };
        let covered = if guarantee == Guarantee::InOrder { flow.arrived } else { flow.records };
        let judged = covered.saturating_sub(excused.len() as u64);
        let mut result = without_violation(flow, excused.len() as u64, pending);
        for kind in OF_RECORDS {
            let Some(findings) = by_kind.get(&Some(kind)) else { continue };
            self.failures.extend(ServiceFailure::of_findings(kind, flow, findings, history));
            // A service that is behind fails, but it may still keep its guarantee.
            if kind != Kind::Behind {
                result = Check::Failed;
            }
        }
        self.add_notes(flow, &excused, history);
        self.expectations.push(Checked {
            expectation: flow.expectation.to_string(),
            result,
            records: flow.records,
            arrived: flow.arrived,
            arrived_in: flow.arrived_in.clone(),
            judged,
            excused: excused.len() as u64,
        });
    }

    /// Says what the check of an expectation has left out.
    fn add_notes(&mut self, flow: &Flow, excused: &[&Finding], history: &ServiceHistory) {
        let input = flow.expectation.input;
        if let Some(first) = excused.first() {
            self.notes.push(format!(
                "not judged: {} for which Kafka broke a guarantee; the first: {}",
                counted(excused.len() as u64, "record", "records"),
                sentence(first, flow)
            ));
        }
        if flow.superseded > 0 {
            self.notes.push(format!(
                "not judged: {} that compaction removed from {input} before the service had finished them",
                counted(flow.superseded, "record", "records")
            ));
        }
        if let Some(baseline) = history.observed.baselines.get(&flow.expectation.to_string()) {
            self.notes.extend(baseline.left_out());
        }
        if flow.arrived > 0 || flow.records == 0 || flow.other_ids.is_empty() {
            return;
        }
        if history.plan.is_system() {
            self.notes.push(format!(
                "{} is not empty, but has no id of a feed. Base64 and compression hide an id",
                flow.outputs()
            ));
        } else {
            let ids: Vec<String> =
                flow.other_ids.iter().map(|id| id.as_deref().map_or("no id".to_owned(), named)).collect();
            self.notes.push(format!(
                "{outputs} has records, but none with an id of {input} in its {record_id}. They have {ids}; see \
                 --record-id",
                outputs = flow.outputs(),
                record_id = history.plan.record_id,
                ids = few(&ids, ", ")
            ));
        }
    }

    /// Takes back all that a run has shown, because something else than a fault has disturbed the service.
    fn withdraw(&mut self, reason: &str, history: &ServiceHistory) {
        let has_failed = !self.failures.is_empty();
        self.failures.clear();
        self.remarks.clear();
        if let Some(system) = &mut self.system {
            system.withdraw(reason);
        }
        for checked in &mut self.expectations {
            checked.result = Check::NotJudged(reason.to_owned());
        }
        if self.expectations.is_empty() && (has_failed || history.plan.is_fed()) {
            self.failures.push(ServiceFailure::new(Kind::NotJudged, format!("not judged: {reason}"), None));
        }
    }

    fn add_hints(&mut self, history: &ServiceHistory) {
        if self.failures.iter().all(|failure| failure.kind != Kind::Behind) {
            return;
        }
        for group in &history.rebalancing {
            self.notes.push(format!(
                "the group {} is in a rebalance, which waits for each member until its session or its \
                 max.poll.interval.ms ends",
                named(group)
            ));
        }
        // Without `--catch-up`, a service counts as stuck only after all its timeouts.
        let may_need_time = match history.ending {
            Some(Ending::Stuck { storm, .. }) => history.plan.has_deadline && storm.is_none(),
            _ => true,
        };
        if may_need_time {
            self.notes.push("--catch-up gives the service more time".to_owned());
        }
    }

    /// Fails a run that is over, and that would otherwise pass with an expectation that it has not judged.
    fn require_judgements(&mut self, history: &ServiceHistory) {
        if history.ending.is_none() || !self.failures.is_empty() {
            return;
        }
        for checked in &self.expectations {
            if let Check::NotJudged(reason) = &checked.result {
                let message = format!("{} was not judged: {reason}", checked.expectation);
                self.failures.push(ServiceFailure::new(Kind::NotJudged, message, None));
            }
        }
        if self.expectations.is_empty()
            && let Some(reason) = self.system.as_ref().and_then(SystemVerdict::why_not_checked)
        {
            self.failures.push(ServiceFailure::new(
                Kind::NotJudged,
                format!("the check was not judged: {reason}"),
                None,
            ));
        }
    }

    /// Returns a line for each failure.
    pub fn findings(&self) -> Vec<String> {
        self.failures.iter().map(|failure| format!("the service FAILS: {}", failure.message)).collect()
    }

    pub fn notes(&self) -> &[String] {
        &self.notes
    }

    /// Returns the remarks that are neither failures nor among the [`ServiceVerdict::totals`].
    pub fn own_line_remarks(&self) -> impl Iterator<Item = &Remark> {
        self.remarks.iter().filter(|remark| !remark.fails && !remark.is_total())
    }

    /// Returns a clause for each expectation, and for each figure that most runs have.
    pub fn totals(&self) -> Vec<String> {
        let mut clauses: Vec<String> = self.expectations.iter().map(Checked::clause).collect();
        clauses.extend(self.system.iter().flat_map(SystemVerdict::clauses));
        clauses.extend(
            self.remarks.iter().filter(|remark| remark.is_total()).map(|remark| remark.message.clone()),
        );
        if self.exits > 0 {
            clauses.push(counted(self.exits, "exit of an instance", "exits of instances"));
        }
        clauses
    }
}

impl Remark {
    fn is_total(&self) -> bool {
        matches!(self.kind, RemarkKind::Duplicated | RemarkKind::Delay)
    }

    /// Returns whether the remark says that the run has not tested what it seems to.
    pub fn is_about_untested(&self) -> bool {
        RemarkKind::UNTESTED.contains(&self.kind)
    }

    /// Returns the remark as a sentence that makes sense alone.
    fn text(&self) -> String {
        if self.is_about_untested() { format!("not tested: {}", self.message) } else { self.message.clone() }
    }

    pub fn line(&self) -> String {
        if self.is_about_untested() { self.text() } else { format!("remark: {}", self.message) }
    }
}

impl Checked {
    fn clause(&self) -> String {
        match &self.result {
            Check::NotJudged(reason) => format!("{} not judged: {reason}", self.expectation),
            Check::Failed => format!("{} VIOLATED", self.expectation),
            Check::Passed => {
                let mut clause =
                    format!("{} kept for {}", self.expectation, counted(self.judged, "record", "records"));
                if self.arrived > 0 && (self.arrived_in.len() > 1 || self.arrived < self.judged) {
                    let counts: Vec<String> =
                        self.arrived_in.iter().map(|(topic, count)| format!("{count} in {topic}")).collect();
                    clause += &format!(" ({})", few(&counts, ", "));
                }
                clause
            }
        }
    }
}
