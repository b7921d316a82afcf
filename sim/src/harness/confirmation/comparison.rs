//! Puts the facts of the simulated run beside those of the real one.
//!
//! Named records must agree exactly. The counts of a workload depend on timing, so there it is compared only whether
//! each kind of damage has occurred, and roughly how many sends have failed.

use crate::harness::real::layout::{all_steps, only_prints};
use crate::harness::run_history::facts::{Facts, FinalLogs, LogRecord, RecordKind, Tally};
use crate::harness::run_history::processing::{Reader, at_least, duplicates};
use kafka::collections::{SortedMap, SortedSet};
use kafka::time::Micros;
use serde::Serialize;
use simulator::base::layout::counted;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::step::Step;
use simulator::language::grammar::words::Destination;

const NOTHING: &str = "-";

/// With less time after the last step, a rebalance near the end says nothing about a group.
const SHORTEST_REST: Micros = Micros(20_000_000);

/// Two failovers may differ by this time, or by a quarter. The random timeouts of an election add a few seconds.
const ELECTION_MARGIN: Micros = Micros(4_000_000);

/// The failed sends of a workload may differ by half of the larger number, and by this many more.
const FAILED_SENDS_MARGIN: u64 = 2;

/// The endings of the exceptions whose class must agree. The Java consumer wraps most others in a `KafkaException`.
const OWN_CLASSES: [&str; 3] =
    ["AuthenticationException", "AuthorizationException", "FencedInstanceIdException"];

#[derive(Serialize, PartialEq, Debug)]
pub(crate) struct Row {
    pub subject: String,
    pub trial: String,
    pub kafka: String,
    /// `None` if the row is only shown.
    pub agrees: Option<bool>,
}

/// The groups of rows, in their order.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Section {
    Acknowledged,
    Damage,
    Reads,
    Processing,
    Logs,
    Groups,
}

/// One side of a row.
#[derive(Default)]
struct Cell {
    shown: String,
    /// What must be equal on both sides.
    compared: String,
    amount: Amount,
}

/// A number that depends on timing. The two sides may differ by the larger of their margins.
#[derive(Default)]
struct Amount {
    value: u64,
    margin: u64,
}

impl Cell {
    fn new(shown: String, compared: String) -> Cell {
        Cell { shown, compared, amount: Amount::default() }
    }

    fn exact(text: String) -> Cell {
        Cell::new(text.clone(), text)
    }

    fn agrees_with(&self, other: &Cell) -> bool {
        let margin = self.amount.margin.max(other.amount.margin);
        self.compared == other.compared && self.amount.value.abs_diff(other.amount.value) <= margin
    }
}

type Column = SortedMap<(Section, String), Cell>;

pub(super) fn compare(ready: &ValidScenario, trial: &Facts, kafka: &Facts) -> Vec<Row> {
    let terms = Terms::of(ready, trial);
    let mut columns = [trial, kafka].map(|facts| terms.column(facts));
    let keys = SortedSet::from_iter(columns.iter().flat_map(Column::keys).cloned());
    let shown = |text: String| if text.is_empty() { NOTHING.to_owned() } else { text };
    let mut rows = Vec::new();
    for key in keys {
        let [trial, kafka] = columns.each_mut().map(|column| column.remove(&key).unwrap_or_default());
        if !trial.shown.is_empty() || !kafka.shown.is_empty() {
            let agrees = Some(trial.agrees_with(&kafka));
            rows.push(Row { subject: key.1, trial: shown(trial.shown), kafka: shown(kafka.shown), agrees });
        }
    }
    if trial.longest_wait.or(kafka.longest_wait).is_some() {
        let [trial, kafka] = [trial, kafka].map(|facts| {
            facts.longest_wait.map_or(NOTHING.to_owned(), |wait| format!("{} ms", wait.millis()))
        });
        rows.push(Row { subject: "longest wait".to_owned(), trial, kafka, agrees: None });
    }
    rows
}

/// Returns whether a scenario generates records at intervals.
pub(super) fn has_workload(ready: &ValidScenario) -> bool {
    all_steps(ready).iter().any(|(_, step)| match step {
        Step::Workload(_) => true,
        Step::Produce(produce) => produce.every.is_some() && produce.count.is_some(),
        _ => false,
    })
}

/// What a scenario leaves to timing and chance.
struct Terms<'a> {
    ready: &'a ValidScenario,
    has_workload: bool,
    /// The topics in which a producer chooses partitions at random.
    scattered: SortedSet<&'static str>,
    /// How long the scenario only waits at its end.
    rest: Micros,
    /// Whether Trial has violated a property. Its effect may then be only in a leader or an ISR.
    has_violation: bool,
}

impl Terms<'_> {
    fn of<'a>(ready: &'a ValidScenario, trial: &Facts) -> Terms<'a> {
        let is_scattered =
            |to: &&Destination| !to.0.is_known() && ready.names.topics.get(to.0.topic.name()) != Some(&1);
        let mut destinations = Vec::new();
        for (_, step) in all_steps(ready) {
            match step {
                Step::Produce(produce) if produce.key.is_none() => destinations.push(&produce.to),
                Step::Workload(workload) => destinations.extend(&workload.to.0),
                _ => {}
            }
        }
        let mut rest = Micros::ZERO;
        for step in ready.scenario().steps.iter().rev().map(Step::bare) {
            match step {
                Step::RunFor(span) => rest = rest + span.0,
                Step::Expect(_) => {}
                _ if only_prints(step) => {}
                _ => break,
            }
        }
        let scattered = destinations.into_iter().filter(is_scattered).map(|to| to.0.topic.name()).collect();
        Terms {
            ready,
            has_workload: has_workload(ready),
            scattered,
            rest,
            has_violation: !trial.violated.is_empty(),
        }
    }

    fn column(&self, facts: &Facts) -> Column {
        let mut column = Column::new();
        column.insert(
            (Section::Acknowledged, "acknowledged".to_owned()),
            self.cell(facts.acknowledged.clone()),
        );
        let failed = facts.failed.generated;
        let amount = Amount { value: failed, margin: failed / 2 + FAILED_SENDS_MARGIN };
        column.insert(
            (Section::Damage, "failed".to_owned()),
            Cell { amount, ..self.cell(facts.failed.clone()) },
        );
        for (subject, tally) in [("lost", facts.lost.clone()), ("duplicated", duplicates(facts))] {
            column.insert((Section::Damage, subject.to_owned()), self.cell(tally));
        }
        column.insert((Section::Damage, "diverged".to_owned()), partitions_where(facts, have_diverged));
        column.insert(
            (Section::Damage, "out of order".to_owned()),
            partitions_where(facts, |logs| self.is_out_of_order(logs.leading())),
        );
        let killed = Vec::from_iter(facts.killed_late.iter().map(String::as_str)).join(" ");
        column.insert((Section::Damage, "killed after the grace period".to_owned()), Cell::exact(killed));
        column.insert((Section::Damage, "no controller for".to_owned()), failover(facts.without_controller));
        for (user, count) in &facts.refused_logins {
            // How often a client tries again depends on its random backoff.
            let cell = Cell::new(counted(*count, "login", "logins"), "some".to_owned());
            column.insert((Section::Damage, format!("refused for {user}")), cell);
        }
        for (consumer, exception) in &facts.uncaught {
            let has_own_class = OWN_CLASSES.iter().any(|end| exception.ends_with(end));
            let cell =
                Cell::new(exception.clone(), if has_own_class { exception } else { "other" }.to_owned());
            column.insert((Section::Damage, format!("{consumer} ended by")), cell);
        }
        self.add_reads(facts, &mut column);
        self.add_logs(facts, &mut column);
        self.add_assignments(facts, &mut column);
        for ((group, partition), fates) in &facts.shares {
            let present = Vec::from_iter(fates.iter().filter(|(_, count)| **count > 0));
            let shown =
                Vec::from_iter(present.iter().map(|(fate, count)| format!("{count} {}", fate.names().0)))
                    .join(", ");
            let mut cell = Cell::exact(shown);
            if self.has_workload || self.scattered.contains(partition.topic.name()) {
                cell.compared = present.iter().map(|(fate, _)| fate.names().0).collect();
            }
            column.insert((Section::Groups, format!("{partition} in {group}")), cell);
        }
        column
    }

    /// Returns whether the first copy of a generated record follows a later record of its producer.
    fn is_out_of_order(&self, log: &[LogRecord]) -> bool {
        let names = &self.ready.names;
        // Without idempotence, a log does not tell producers apart.
        let has_one_producer =
            names.clients.iter().filter(|client| names.is_producer(&client.name)).count() == 1;
        let mut seen: SortedMap<i64, SortedSet<i64>> = SortedMap::new();
        for record in log.iter().filter(|record| has_one_producer || record.producer >= 0) {
            let Some(number) = record.number() else { continue };
            let own = seen.entry(record.producer).or_default();
            if own.insert(number) && own.last() != Some(&number) {
                return true;
            }
        }
        false
    }

    fn cell(&self, Tally { mut named, generated }: Tally) -> Cell {
        // Shorter names come first, so that m10 follows m9.
        named.sort_by(|one, other| (one.len(), one).cmp(&(other.len(), other)));
        if named.is_empty() && generated == 0 {
            return Cell::default();
        }
        let compared = format!("{named:?} {}", if self.has_workload { generated.min(1) } else { generated });
        if generated > 0 {
            named.push(format!(
                "{}{}",
                if named.is_empty() { "" } else { "+ " },
                counted(generated, "record", "records")
            ));
        }
        Cell::new(named.join(" "), compared)
    }

    fn add_reads(&self, facts: &Facts, column: &mut Column) {
        for reader in Reader::all_of(facts, &self.ready.names) {
            let name = reader.name;
            let reads = reader.reads();
            column.insert((Section::Reads, format!("read by {name}")), self.cell(at_least(1, &reads)));
            column.insert((Section::Reads, format!("reread by {name}")), self.cell(at_least(2, &reads)));
            if reader.is_group {
                let repeated = reader.repeated();
                column
                    .insert((Section::Processing, format!("processed twice by {name}")), self.cell(repeated));
                column
                    .insert((Section::Processing, format!("skipped by {name}")), self.cell(reader.skipped()));
            }
        }
    }

    fn add_logs(&self, facts: &Facts, column: &mut Column) {
        let mut of_topics: SortedMap<&str, Tally> = SortedMap::new();
        for (partition, logs) in &facts.partitions {
            if self.has_violation {
                let state = format!("{}, ISR {:?}", logs.leader.as_deref().unwrap_or("none"), logs.isr);
                column.insert((Section::Logs, format!("leader of {partition}")), Cell::exact(state));
            }
            if self.scattered.contains(partition.topic.name()) {
                for record in logs.leading().iter().filter(|record| !record.is_marker()) {
                    of_topics.entry(partition.topic.name()).or_default().add(record.label().as_deref());
                }
            } else {
                column.insert(
                    (Section::Logs, format!("log of {partition}")),
                    Cell::exact(self.replicas_in_words(logs)),
                );
            }
        }
        for (topic, tally) in of_topics {
            column.insert((Section::Logs, format!("logs of {topic}")), self.cell(tally));
        }
    }

    fn replicas_in_words(&self, logs: &FinalLogs) -> String {
        let mut by_content: SortedMap<String, Vec<&str>> = SortedMap::new();
        for (broker, log) in &logs.replicas {
            let content = match self.has_workload {
                true => Vec::from_iter(log.iter().filter_map(LogRecord::name)).join(" "),
                false => log_in_words(log),
            };
            by_content.entry(content).or_default().push(broker);
        }
        if by_content.len() <= 1 {
            return by_content.into_keys().collect();
        }
        let mut parts = Vec::new();
        for (content, brokers) in &by_content {
            parts.push(format!(
                "{}: {}",
                brokers.join(", "),
                if content.is_empty() { NOTHING } else { content }
            ));
        }
        parts.sort();
        parts.join("; ")
    }

    fn add_assignments(&self, facts: &Facts, column: &mut Column) {
        let names = &self.ready.names;
        for group in SortedSet::from_iter(facts.consumers.keys().filter_map(|name| names.group_of(name))) {
            let members = Vec::from_iter(
                facts.consumers.iter().filter(|(name, _)| names.group_of(name) == Some(group)),
            );
            let key = (Section::Groups, format!("assignment of {group}"));
            // The last assignment of a group that still rebalances is a matter of timing.
            let recent = Micros(self.rest.0 / 2);
            let last = members.iter().filter_map(|(_, consumed)| consumed.assigned_at).max();
            if self.has_workload
                && self.rest >= SHORTEST_REST
                && last.is_some_and(|at| facts.ended.since(at) < recent)
            {
                column.insert(
                    key,
                    Cell::exact(format!("still rebalances in the last {} s", recent.millis() / 1000)),
                );
                continue;
            }
            let mut parts = Vec::new();
            let mut sizes = Vec::new();
            let mut owned = Vec::new();
            for (name, consumed) in members.into_iter().filter(|(_, consumed)| !consumed.owned.is_empty()) {
                let own = Vec::from_iter(
                    SortedSet::from_iter(&consumed.owned).into_iter().map(ToString::to_string),
                );
                parts.push(format!("{name}: {}", own.join(" ")));
                sizes.push(own.len());
                owned.extend(own);
            }
            // Random member ids can decide who gets which partition, but not how often each one is owned.
            sizes.sort_unstable();
            owned.sort();
            column.insert(key, Cell::new(parts.join("; "), format!("{sizes:?} {owned:?}")));
        }
    }
}

/// Lists the partitions with a kind of damage. Which ones a workload hits depends on timing.
fn partitions_where(facts: &Facts, is_damaged: impl Fn(&FinalLogs) -> bool) -> Cell {
    let damaged = facts.partitions.iter().filter(|(_, logs)| is_damaged(logs));
    let shown = Vec::from_iter(damaged.map(|(partition, _)| partition.to_string())).join(" ");
    let compared = shown.is_empty().to_string();
    Cell::new(shown, compared)
}

fn failover(span: Micros) -> Cell {
    let shown = if span == Micros::ZERO { String::new() } else { format!("{} ms", span.millis()) };
    let amount = Amount { value: span.0, margin: ELECTION_MARGIN.0.max(span.0 / 4) };
    Cell { shown, compared: String::new(), amount }
}

/// Returns whether two replicas have different records at one offset.
fn have_diverged(logs: &FinalLogs) -> bool {
    let mut values = SortedMap::new();
    logs.replicas
        .values()
        .flatten()
        .any(|record| *values.entry(record.offset).or_insert(&record.value) != &record.value)
}

/// Lists the records of a log. An offset in brackets follows a gap.
fn log_in_words(log: &[LogRecord]) -> String {
    let word = |record: &LogRecord| match record.kind {
        RecordKind::CommitMarker => Some("COMMIT".to_owned()),
        RecordKind::AbortMarker => Some("ABORT".to_owned()),
        _ => record.label(),
    };
    let continues = |one: &LogRecord, next: &LogRecord| {
        word(one).is_none() && word(next).is_none() && one.offset.0 + 1 == next.offset.0
    };
    let mut words = Vec::new();
    let mut expected = 0;
    for run in log.chunk_by(continues) {
        if run[0].offset.0 != expected {
            words.push(format!("[{}]", run[0].offset));
        }
        expected = run[0].offset.0 + run.len() as i64;
        words.push(
            word(&run[0]).unwrap_or_else(|| format!("({})", counted(run.len() as u64, "record", "records"))),
        );
    }
    words.join(" ")
}
