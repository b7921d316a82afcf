//! Describes the set-up of a scenario for the heading of its printed run: the cluster, the topics and the client
//! settings.
//!
//! The description is one paragraph, because a printed run has a line limit. Internal topics and their settings are
//! omitted. A setting that has no effect on the run is marked as ignored.

use super::grouping::grouped;
use kafka::config::{ConfigKind, class_of, has_an_effect, is_missing_from};
use kafka::coordinator::is_internal;
use kafka::era::Era;
use serde_json::Value;
use simulator::base::layout::counted;
use simulator::language::check::eras::{has_quorum, of_node};
use simulator::language::check::names::{Client, ClientKind};
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::cluster::{ClientSpec, TopicSpec};
use simulator::language::grammar::words::{Setting, Table};
use simulator::language::syntax::ordered::Ordered;
use std::collections::BTreeSet;

/// The maximum number of topics, and of clients of one kind, that the heading of a printed run describes. The others
/// are only counted.
const MAX_DESCRIBED: usize = 6;

/// The maximum number of partitions or topics that are listed as the value of one setting.
const MAX_LISTED: usize = 4;

/// The name prefixes of the broker settings that only configure Kafka's internal topics. These settings are omitted
/// from the description of the cluster that is printed for a run.
const INTERNAL_TOPIC_SETTINGS: [&str; 2] = ["offsets.topic.", "transaction.state.log."];

/// The mark after a setting that has no effect.
const IGNORED: &str = " (ignored)";

/// The name of a topic or client, and the parts of its description, such as `3 replicas` or `acks=1`.
type Entry = (String, Vec<String>);

/// Tells which settings have no effect on a run.
struct Ignored<'a> {
    ready: &'a ValidScenario,
    era: &'a Era,
    in_this_scenario: BTreeSet<String>,
}

impl Ignored<'_> {
    /// Marks each item of the form `name=value` whose setting is ignored. `node` is a node that has the settings.
    fn marked(&self, mut items: Vec<String>, kind: ConfigKind, node: &str) -> Vec<String> {
        let era = of_node(self.ready.scenario(), self.era, node);
        for item in &mut items {
            let Some((name, value)) = item.split_once('=') else { continue };
            let is_of_other_release = kind == ConfigKind::Broker
                && self.ready.names.controllers.iter().any(|controller| controller == node)
                && is_missing_from(kind, &era, name);
            let is_unread = class_of(kind, &era, name, value).is_some() && !has_an_effect(kind, name);
            if is_unread || is_of_other_release || self.in_this_scenario.contains(name) {
                item.push_str(IGNORED);
            }
        }
        items
    }
}

/// Describes a scenario's cluster, topics and clients for the heading of a run's output. For example: `3
/// brokers, KRaft; orders: 1 partition, 3 replicas; producer-1: acks=1`.
pub(super) fn describe(ready: &ValidScenario, era: &Era) -> String {
    let (scenario, names) = (ready.scenario(), &ready.names);
    let mode = if has_quorum(scenario, era) { "KRaft" } else { "ZooKeeper" };
    let mut cluster = vec![counted(names.brokers.len() as u64, "broker", "brokers"), mode.to_owned()];
    let ignored = Ignored { ready, era, in_this_scenario: ready.settings_without_effect(era) };
    let broker = &names.brokers[0].name;
    cluster.extend(ignored.marked(settings(&scenario.cluster.settings), ConfigKind::Broker, broker));
    cluster.retain(|item| !INTERNAL_TOPIC_SETTINGS.iter().any(|prefix| item.starts_with(*prefix)));
    let topics = scenario.cluster.topics.0.iter().filter(|(name, _)| !is_internal(name));
    let topics = topics.map(|(name, spec)| {
        (
            name.clone(),
            ignored.marked(topic_items(&names.declared_topic(name, spec)), ConfigKind::Topic, broker),
        )
    });
    let mut parts = vec![cluster.join(", ")];
    for entry in scenario.cluster.controller_settings.0.iter().filter(|_| has_quorum(scenario, era)) {
        let own =
            if entry.settings.is_empty() { vec!["defaults".to_owned()] } else { settings(&entry.settings) };
        let controller = names.controllers.iter().find(|name| entry.applies_to(name)).unwrap_or(broker);
        let own = ignored.marked(own, ConfigKind::Broker, controller);
        parts.push(format!("{}: {}", entry.of.as_deref().unwrap_or("controllers"), own.join(", ")));
    }
    parts.extend(format_entries(topics.collect(), "topic"));
    parts.extend(format_clients(&ignored, ClientKind::Producer));
    parts.extend(format_clients(&ignored, ClientKind::Consumer));
    parts.join("; ")
}

fn settings(table: &Table<Setting>) -> Vec<String> {
    table.0.iter().map(|(name, Setting(value))| format!("{name}={value}")).collect()
}

/// Returns the phrases that describe a topic in the heading of a run's output: its partition count, its replication
/// factor and each of its settings.
fn topic_items(spec: &TopicSpec) -> Vec<String> {
    let replicas = match &spec.assignment {
        Some(assignment) => assignment.iter().map(Vec::len).max().unwrap_or(1),
        None => spec.replication_factor.unwrap_or(1) as usize,
    };
    let mut items = vec![
        counted(spec.partition_count() as u64, "partition", "partitions"),
        counted(replicas as u64, "replica", "replicas"),
    ];
    items.extend(settings(&spec.settings));
    items
}

/// Returns the settings and other keys that the scenario file gives for a client, each formatted as `name=value`.
fn client_items(spec: &ClientSpec) -> Vec<String> {
    let Ordered::Object(fields) = Ordered::of(spec) else { return Vec::new() };
    // Omit the consumer's start position (`from`) from this description. The user sees that position in the consumer's
    // first fetch, which is printed later.
    let fields = fields.iter().filter(|(name, _)| name.as_str() != "from");
    let item = |(name, value): &(String, Ordered)| {
        let is_replaced = name == "partition.assignment.strategy" && spec.assignor.is_some();
        format!("{name}={}{}", format_value(value), if is_replaced { IGNORED } else { "" })
    };
    fields.map(item).collect()
}

fn format_value(value: &Ordered) -> String {
    match value {
        Ordered::Scalar(Value::String(text)) => text.clone(),
        Ordered::Array(items) if items.len() > MAX_LISTED => {
            format!("{} and {} more", format_value(&items[0]), items.len() - 1)
        }
        Ordered::Array(items) => items.iter().map(format_value).collect::<Vec<String>>().join(","),
        // Print "custom" for a custom assignor, because its full definition is too long for the heading of the run's
        // output.
        Ordered::Object(_) => "custom".to_owned(),
        other => other.to_string(),
    }
}

/// Describes the settings of all producers, or of all consumers, for the heading of a run's output. A setting that all
/// of these clients share is listed once.
fn format_clients(ignored: &Ignored<'_>, kind: ClientKind) -> Vec<String> {
    let (noun, config) = match kind {
        ClientKind::Producer => ("producer", ConfigKind::Producer),
        ClientKind::Consumer => ("consumer", ConfigKind::Consumer),
    };
    let clients = ignored.ready.names.clients.iter().filter(|client| client.kind == kind);
    let entry = |client: &Client| {
        (client.name.clone(), ignored.marked(client_items(&client.spec), config, &client.name))
    };
    let mut entries: Vec<Entry> = clients.map(entry).collect();
    if entries.len() > 1 {
        let mut shared = entries[0].1.clone();
        shared.retain(|item| entries.iter().all(|(_, items)| items.contains(item)));
        for (_, items) in &mut entries {
            items.retain(|item| !shared.contains(item));
        }
        entries.insert(0, (format!("all {noun}s"), shared));
    }
    format_entries(entries, noun)
}

/// Formats each topic or client with its description, as in `orders: 1 partition, 3 replicas`. Topics or clients with
/// identical descriptions are listed together. Those with an empty description are omitted.
fn format_entries(mut entries: Vec<Entry>, noun: &str) -> Vec<String> {
    entries.retain(|(_, items)| !items.is_empty());
    let omitted = entries.len().saturating_sub(MAX_DESCRIBED);
    let alike = grouped(entries.into_iter().take(MAX_DESCRIBED).map(|(name, items)| (items, name)));
    let mut parts: Vec<String> =
        alike.iter().map(|(items, names)| format!("{}: {}", names.join(", "), items.join(", "))).collect();
    if omitted > 0 {
        parts.push(counted(omitted as u64, &format!("more {noun}"), &format!("more {noun}s")));
    }
    parts
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::input::parse::parse;
    use simulator::language::syntax::source::Source;
    use simulator::runner::validation::validate;

    #[test]
    fn lists_the_cluster_the_topics_and_each_clients_settings() {
        let text = r#"{
            "title": "Two readers",
            "cluster": {
                "brokers": 3,
                "topics": { "orders": { "assignment": [[0, 1]], "min.insync.replicas": 2 } },
                "consumers": { "assign": "orders-0" },
                "clients": {
                    "producer-1": { "acks": "all" },
                    "consumer-1": {},
                    "consumer-2": { "isolation.level": "read_committed" }
                }
            },
            "steps": [{ "run_for": "1s" }],
            "verdicts": { "4.4": "holds" }
        }"#;
        let ready = validate(parse(Source::of("x.json", text)).unwrap(), None, &[]).unwrap();
        assert_eq!(
            describe(&ready, &ready.eras[0]),
            "3 brokers, KRaft; orders: 1 partition, 2 replicas, min.insync.replicas=2; \
             producer-1: acks=all; all consumers: assign=orders-0; consumer-2: isolation.level=read_committed"
        );
    }
}
