//! How much a scenario asks for in all: refused before it runs if that is more than there may be ([`crate::limits`]).
//!
//! Numbers that may be too large by themselves are refused where they stand; here are those that add up.

use crate::limits::{BYTES, CLIENTS, PARTITIONS, RECORDS, REPLICAS};
use crate::scenario::cluster::TopicSpec;
use crate::scenario::file::Scenario;
use crate::scenario::names::Names;
use crate::scenario::problem::Problem;
use crate::scenario::run::internal_topics::{has_groups, has_transactions};
use crate::scenario::settings::all_of_broker;
use crate::scenario::source::{Found, Path};
use crate::scenario::step::Step;
use crate::scenario::words::{Setting, Table};
use kafka::group::OFFSETS_TOPIC;
use kafka::transaction::TRANSACTION_STATE_TOPIC;

/// What has been counted so far.
#[derive(Default)]
pub struct Size {
    partitions: u64,
    replicas: u64,
    records: u64,
    bytes: u64,
}

/// An interval of 0 after which a member of a group does the same again. Kafka takes it, and spends a processor on it.
fn without_pause(settings: &Table<Setting>) -> Option<&'static str> {
    let given = |name: &str| settings.get(name).map(|Setting(value)| value.trim());
    let is_zero = |name: &&str| given(name).is_some_and(|value| value.parse::<u64>() == Ok(0));
    let commits = given("enable.auto.commit").is_none_or(|value| !value.eq_ignore_ascii_case("false"));
    let intervals = [("heartbeat.interval.ms", true), ("auto.commit.interval.ms", commits)];
    let mut matter = intervals.into_iter().filter(|(_, matters)| *matters).map(|(name, _)| name);
    given("group.id").and_then(|_| matter.find(is_zero))
}

/// Adds up what all topics and steps ask for.
///
/// # Errors
/// Where it becomes too much.
pub fn check(scenario: &Scenario, names: &Names) -> Result<(), Found> {
    let cluster = Path::default().key("cluster");
    if names.clients.len() > CLIENTS {
        let problem =
            Problem::new(format!("there are {} clients; at most {CLIENTS} can run", names.clients.len()));
        return Err((cluster.key("clients"), problem));
    }
    for client in &names.clients {
        let Some(interval) = without_pause(&client.spec.settings) else { continue };
        let own = scenario.cluster.clients.get(&client.name);
        let place = match own.is_some_and(|own| own.settings.get(interval).is_some()) {
            true => cluster.key("clients").key(&client.name),
            false => cluster.key("consumers"),
        };
        let problem =
            Problem::new(format!("with an interval of 0 {} would do nothing else for ever", client.name));
        return Err((place.key(interval), problem.help("expected at least 1")));
    }
    let mut size = Size::default();
    internal_topics(scenario, names, &mut size, &cluster)?;
    for (topic, spec) in &scenario.cluster.topics.0 {
        size.topic(&names.with_defaults(spec), &cluster.key("topics").key(topic))?;
    }
    size.steps(&scenario.steps, names, &Path::default().key("steps"))
}

/// The topics of groups and of transactions, as brokers make them.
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
    ];
    let settings = all_of_broker(scenario, &names.brokers[0].name);
    let given = |name: &str| settings.iter().find(|(known, _)| known == name)?.1.trim().parse::<u64>().ok();
    for (topic, is_needed, partitions, factor) in all {
        let is_made = is_needed && scenario.cluster.topics.get(topic).is_none();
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

fn add(sum: &mut u64, more: u64, most: u64, what: &str, path: &Path) -> Result<(), Found> {
    *sum = sum.saturating_add(more);
    if *sum <= most {
        return Ok(());
    }
    let problem = if *sum == more {
        Problem::new(format!("these are {more} {what}; there may be at most {most}"))
    } else {
        Problem::new(format!("with these there are {sum} {what}; there may be at most {most} in all"))
    };
    Err((path.clone(), problem))
}

impl Size {
    /// Adds partitions with so many replicas each.
    pub fn partitions(&mut self, count: u64, factor: u64, path: &Path) -> Result<(), Found> {
        add(&mut self.partitions, count, PARTITIONS as u64, "partitions", path)?;
        add(&mut self.replicas, count.saturating_mul(factor), REPLICAS, "replicas of partitions", path)
    }

    /// Adds those of a topic.
    pub fn topic(&mut self, spec: &TopicSpec, path: &Path) -> Result<(), Found> {
        let (factor, key) = match &spec.assignment {
            Some(assignment) => (assignment.first().map_or(0, Vec::len), "assignment"),
            None => (spec.replication_factor.unwrap_or(1).max(0) as usize, "partitions"),
        };
        self.partitions(spec.partition_count().max(0) as u64, factor as u64, &path.key(key))
    }

    /// Adds records that are sent.
    pub fn sent(&mut self, records: u64, bytes: u64, path: &Path) -> Result<(), Found> {
        add(&mut self.records, records, RECORDS, "records that are sent", path)?;
        add(&mut self.bytes, bytes, BYTES, "bytes that are sent", path)
    }

    /// Adds what these steps ask for.
    pub fn steps(&mut self, steps: &[Step], names: &Names, path: &Path) -> Result<(), Found> {
        steps.iter().enumerate().try_for_each(|(index, step)| step.size(self, names, &path.index(index)))
    }
}

#[cfg(test)]
mod tests {
    use crate::scenario::parse::parse;
    use crate::scenario::source::Source;
    use crate::scenario::validate::validate;

    fn refused(cluster: &str, steps: &str) -> String {
        let text = format!(
            r#"{{ "title": "t", "cluster": {{ "brokers": 3, {cluster} }}, "steps": [{steps}], "verdicts": {{ "3.9": "holds" }} }}"#
        );
        let checked = parse(Source::of("x.json", &text)).and_then(|parsed| validate(parsed, None, &[]));
        checked.err().map_or("nothing is wrong".to_owned(), |problem| problem.what)
    }

    #[test]
    fn what_adds_up_to_too_much_is_refused() {
        let wait = r#"{ "run_for": "1s" }"#;
        let group = r#""consumer-1": { "group.id": "g", "subscribe": "t" }"#;
        for (cluster, steps, wanted) in [
            (
                r#""topics": { "t": { "partitions": 20000, "replication-factor": 3 } }"#.to_owned(),
                wait.to_owned(),
                "nothing is wrong",
            ),
            (
                r#""topics": { "t": { "partitions": 15000 }, "u": { "partitions": 5001 } }"#.to_owned(),
                wait.to_owned(),
                "with these there are 20001 partitions; there may be at most 20000 in all",
            ),
            (
                format!(
                    r#""settings": {{ "offsets.topic.num.partitions": 50000000 }}, "topics": {{ "t": {{}} }}, "clients": {{ {group} }}"#
                ),
                wait.to_owned(),
                "these are 50000000 partitions; there may be at most 20000",
            ),
            (
                r#""topics": { "t": {} }"#.to_owned(),
                [r#"{ "produce": { "to": "t-0", "count": 1000000, "size": 10 } }"#; 6].join(", "),
                "with these there are 6000000 records that are sent; there may be at most 5000000 in all",
            ),
        ] {
            assert_eq!(refused(&cluster, &steps), wanted);
        }
    }
}
