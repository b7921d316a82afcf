//! Checks the total size of a scenario against [`crate::language::limits`] before it runs.
//!
//! Each step or entry checks its own numbers. This module checks the totals of partitions, replicas, records, bytes
//! and waits.

use super::broker_settings::all_of_broker;
use super::internal_topics::{has_groups, has_transactions};
use super::names::Names;
use crate::language::grammar::cluster::TopicSpec;
use crate::language::grammar::file::Scenario;
use crate::language::grammar::step::Step;
use crate::language::grammar::words::{Setting, Span, Table};
use crate::language::limits::{BYTES, CLIENTS, PARTITIONS, RECORDS, REPLICAS, RUN_TIME};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use kafka::group::OFFSETS_TOPIC;
use kafka::time::Micros;
use kafka::transaction::TRANSACTION_STATE_TOPIC;

/// The running totals of partitions, replicas, records, bytes and waits in a scenario.
#[derive(Clone, Default)]
pub struct Size {
    partitions: u64,
    replicas: u64,
    records: u64,
    bytes: u64,
    waits: Micros,
}

/// Returns the name of the setting if a group member's heartbeat interval or auto-commit interval is 0. Kafka accepts
/// 0, but the consumer then busy-loops.
fn zero_interval(settings: &Table<Setting>) -> Option<&'static str> {
    let given = |name: &str| settings.get(name).map(|Setting(value)| value.trim());
    let is_zero = |name: &&str| given(name).is_some_and(|value| value.parse::<u64>() == Ok(0));
    let commits = given("enable.auto.commit").is_none_or(|value| !value.eq_ignore_ascii_case("false"));
    let intervals = [("heartbeat.interval.ms", true), ("auto.commit.interval.ms", commits)];
    let mut matter = intervals.into_iter().filter(|(_, matters)| *matters).map(|(name, _)| name);
    given("group.id").and_then(|_| matter.find(is_zero))
}

/// Adds up the partitions, replicas, records and bytes of a scenario's topics and steps. Checks each total against the
/// simulator's limit.
///
/// # Errors
/// If a total exceeds its limit. The error points to the entry or step of the scenario file that exceeded it.
pub fn totals(scenario: &Scenario, names: &Names) -> Result<Size, Found> {
    let cluster = Path::default().key("cluster");
    if names.clients.len() > CLIENTS {
        let client_count = names.clients.len();
        let problem = Problem::new(format!("there are {client_count} clients; at most {CLIENTS} can run"));
        return Err((cluster.key("clients"), problem));
    }
    for client in &names.clients {
        let Some(interval) = zero_interval(&client.spec.settings) else { continue };
        let own = scenario.cluster.clients.get(&client.name);
        let place = match own.is_some_and(|own| own.settings.get(interval).is_some()) {
            true => cluster.key("clients").key(&client.name),
            false => cluster.key("consumers"),
        };
        let problem = Problem::new(format!(
            "with `{interval}` set to 0, {consumer} would busy-loop forever",
            consumer = client.name
        ));
        return Err((place.key(interval), problem.help("expected an interval of at least 1 ms")));
    }
    let mut size = Size::default();
    internal_topics(scenario, names, &mut size, &cluster)?;
    for (topic, spec) in &scenario.cluster.topics.0 {
        size.topic(&names.declared_topic(topic, spec), &cluster.key("topics").key(topic))?;
    }
    for topic in names.automatic_topics() {
        let spec = TopicSpec { partitions: names.partition_count(topic), ..TopicSpec::default() };
        size.topic(&names.with_defaults(&spec), &cluster.key("settings"))?;
    }
    size.steps(&scenario.steps, names, &Path::default().key("steps"))?;
    Ok(size)
}

/// Adds the partitions of `__consumer_offsets` and `__transaction_state`, as the brokers would create them.
fn internal_topics(scenario: &Scenario, names: &Names, size: &mut Size, cluster: &Path) -> Result<(), Found> {
    let all = [
        (
            OFFSETS_TOPIC,
            has_groups(names),
            "offsets.topic.num.partitions",
            "offsets.topic.replication.factor",
        ),
        (
            TRANSACTION_STATE_TOPIC,
            has_transactions(names),
            "transaction.state.log.num.partitions",
            "transaction.state.log.replication.factor",
        ),
        (
            kafka::share::SHARE_STATE_TOPIC,
            !names.share_consumers.is_empty(),
            "share.coordinator.state.topic.num.partitions",
            "share.coordinator.state.topic.replication.factor",
        ),
    ];
    let settings = all_of_broker(scenario, &names.brokers[0].name);
    let given = |name: &str| settings.iter().find(|(known, _)| known == name)?.1.trim().parse::<u64>().ok();
    for (topic, is_needed, partitions, factor) in all {
        let is_named = names.undeclared_topics.contains_key(topic);
        let is_made = (is_needed || is_named) && scenario.cluster.topics.get(topic).is_none();
        let count = given(partitions);
        if !is_made && count.is_none_or(|count| count <= PARTITIONS as u64) {
            continue;
        }
        let factor = given(factor).unwrap_or(3).min(names.brokers.len() as u64);
        let own = scenario.cluster.settings.get(partitions).is_none() && count.is_some();
        let place =
            if own { cluster.key("brokers").key(&names.brokers[0].name) } else { cluster.key("settings") };
        size.partitions(count.unwrap_or(50), factor, &place.key(partitions))?;
    }
    Ok(())
}

fn add(sum: &mut u64, more: u64, limit: u64, items: &str, path: &Path) -> Result<(), Found> {
    *sum = sum.saturating_add(more);
    if *sum <= limit {
        return Ok(());
    }
    let problem = if *sum == more {
        Problem::new(format!("the scenario has {sum} {items}, which exceeds the limit of {limit}"))
    } else {
        Problem::new(format!(
            "this topic or step raises the scenario's total to {sum} {items}, which exceeds the limit of {limit}"
        ))
    };
    Err((path.clone(), problem))
}

impl Size {
    /// Adds `count` partitions with `factor` replicas each to the scenario's totals.
    pub fn partitions(&mut self, count: u64, factor: u64, path: &Path) -> Result<(), Found> {
        add(&mut self.partitions, count, PARTITIONS as u64, "partitions", path)?;
        add(&mut self.replicas, count.saturating_mul(factor), REPLICAS, "partition replicas", path)
    }

    /// Adds the partitions and replicas of a topic to the scenario's totals.
    pub fn topic(&mut self, spec: &TopicSpec, path: &Path) -> Result<(), Found> {
        let (factor, key) = match &spec.assignment {
            Some(assignment) => (assignment.first().map_or(0, Vec::len), "assignment"),
            None => (spec.replication_factor.unwrap_or(1).max(0) as usize, "partitions"),
        };
        self.partitions(spec.partition_count().max(0) as u64, factor as u64, &path.key(key))
    }

    /// Adds produced records and their bytes to the scenario's totals.
    pub fn sent(&mut self, records: u64, bytes: u64, path: &Path) -> Result<(), Found> {
        add(&mut self.records, records, RECORDS, "produced records", path)?;
        add(&mut self.bytes, bytes, BYTES, "produced bytes", path)
    }

    /// Adds a wait of a fixed length to the scenario's simulated time.
    pub fn wait(&mut self, span: Micros, path: &Path) -> Result<(), Found> {
        self.waits = Micros(self.waits.0 + span.0);
        if self.waits < RUN_TIME {
            return Ok(());
        }
        let (sum, limit) = (Span(self.waits), Span(RUN_TIME));
        let what =
            format!("with this step the scenario waits for {sum}, but a run must be shorter than {limit}");
        Err((path.clone(), Problem::new(what).help("`age` makes records older without a wait")))
    }

    /// Adds the partitions, records and bytes of these steps to the scenario's totals.
    pub fn steps(&mut self, steps: &[Step], names: &Names, path: &Path) -> Result<(), Found> {
        steps.iter().enumerate().try_for_each(|(index, step)| step.size(self, names, &path.index(index)))
    }
}
