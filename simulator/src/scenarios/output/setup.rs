//! Describes the set-up of a scenario for the heading of its printed run: the cluster, the topics and the client
//! settings.
//!
//! The description is one paragraph, because a printed run has a line limit. Internal topics and their settings are
//! omitted.

use crate::observers::trace::layout::counted;
use crate::scenarios::cluster::{ClientSpec, TopicSpec};
use crate::scenarios::eras::has_quorum;
use crate::scenarios::names::{Client, ClientKind};
use crate::scenarios::validate::ValidScenario;
use crate::scenarios::words::{Setting, Table};
use kafka::coordinator::is_internal;
use kafka::era::Era;
use serde_json::Value;

/// The maximum number of topics, and of clients of one kind, that the heading of a printed run describes. The others
/// are only counted.
const MAX_DESCRIBED: usize = 6;

/// The maximum number of partitions or topics that are listed as the value of one setting.
const MAX_LISTED: usize = 4;

/// The name prefixes of the broker settings that only configure Kafka's internal topics. These settings are omitted
/// from the description of the cluster that is printed for a run.
const INTERNAL_TOPIC_SETTINGS: [&str; 2] = ["offsets.topic.", "transaction.state.log."];

/// The name of a topic or client, and the parts of its description, such as `3 replicas` or `acks=1`.
type Entry = (String, Vec<String>);

/// Describes a scenario's cluster, topics and clients for the heading of a run's output. For example: `set-up: 3
/// brokers, KRaft; orders: 1 partition, 3 replicas; producer-1: acks=1`.
pub(super) fn describe(ready: &ValidScenario, era: &Era) -> String {
    let (scenario, names) = (ready.scenario(), &ready.names);
    let mode = if has_quorum(scenario, era) { "KRaft" } else { "ZooKeeper" };
    let mut cluster = vec![counted(names.brokers.len() as u64, "broker", "brokers"), mode.to_owned()];
    cluster.extend(settings(&scenario.cluster.settings));
    cluster.retain(|item| !INTERNAL_TOPIC_SETTINGS.iter().any(|prefix| item.starts_with(*prefix)));
    let topics = scenario.cluster.topics.0.iter().filter(|(name, _)| !is_internal(name));
    let topics = topics.map(|(name, spec)| (name.clone(), topic_items(&names.declared_topic(name, spec))));
    let mut parts = vec![cluster.join(", ")];
    for entry in scenario.cluster.controller_settings.0.iter().filter(|_| has_quorum(scenario, era)) {
        let own =
            if entry.settings.is_empty() { vec!["defaults".to_owned()] } else { settings(&entry.settings) };
        parts.push(format!("{}: {}", entry.of.as_deref().unwrap_or("controllers"), own.join(", ")));
    }
    parts.extend(format_entries(topics.collect(), "topic"));
    parts.extend(format_clients(&names.clients, ClientKind::Producer, "producer"));
    parts.extend(format_clients(&names.clients, ClientKind::Consumer, "consumer"));
    format!("set-up: {}", parts.join("; "))
}

fn settings(table: &Table<Setting>) -> Vec<String> {
    table
        .0
        .iter()
        .map(|(name, Setting(value))| {
            format!("{name}={}", if kafka::config::is_secret(name) { "[hidden]" } else { value })
        })
        .collect()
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
    let Ok(Value::Object(fields)) = serde_json::to_value(spec) else { return Vec::new() };
    // Omit the consumer's start position (`from`) from this description. The user sees that position in the consumer's
    // first fetch, which is printed later.
    let fields = fields.iter().filter(|(name, _)| name.as_str() != "from");
    fields.map(|(name, value)| format!("{name}={}", format_value(value))).collect()
}

fn format_value(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Array(items) if items.len() > MAX_LISTED => {
            let (first_item, omitted_count) = (format_value(&items[0]), items.len() - 1);
            format!("{first_item} and {omitted_count} more")
        }
        Value::Array(items) => items.iter().map(format_value).collect::<Vec<String>>().join(","),
        // Print "custom" for a custom assignor, because its full definition is too long for the heading of the run's
        // output.
        Value::Object(_) => "custom".to_owned(),
        other => other.to_string(),
    }
}

/// Describes the settings of all producers, or of all consumers, for the heading of a run's output. A setting that all
/// of these clients share is listed once.
fn format_clients(clients: &[Client], kind: ClientKind, noun: &str) -> Vec<String> {
    let clients = clients.iter().filter(|client| client.kind == kind);
    let mut entries: Vec<Entry> =
        clients.map(|client| (client.name.clone(), client_items(&client.spec))).collect();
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
    let mut merged: Vec<Entry> = Vec::new();
    for (name, items) in entries.into_iter().take(MAX_DESCRIBED) {
        match merged.iter_mut().find(|(_, known)| *known == items) {
            Some((names, _)) => *names += &format!(", {name}"),
            None => merged.push((name, items)),
        }
    }
    let mut parts: Vec<String> =
        merged.iter().map(|(names, items)| format!("{names}: {}", items.join(", "))).collect();
    if omitted > 0 {
        parts.push(counted(omitted as u64, &format!("more {noun}"), &format!("more {noun}s")));
    }
    parts
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenarios::parse::parse;
    use crate::scenarios::source::Source;
    use crate::scenarios::validate::validate;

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
            "set-up: 3 brokers, KRaft; orders: 1 partition, 2 replicas, min.insync.replicas=2; \
             producer-1: acks=all; all consumers: assign=orders-0; consumer-2: isolation.level=read_committed"
        );
    }
}
