//! Collects the names of topics in a project's configuration, and guesses which is the input and which the output.

use super::containers::Container;
use super::service::Service;
use regex_lite::Regex;
use simulator::scenarios::verbs::expectation::topic_named;
use std::collections::BTreeSet;
use std::sync::LazyLock;

/// Words in the name of a variable or a property that show the direction of its topic.
const OF_INPUT: [&str; 7] = ["IN", "INPUT", "INBOUND", "SOURCE", "CONSUMER", "CONSUME", "SUBSCRIBE"];
const OF_OUTPUT: [&str; 7] = ["OUT", "OUTPUT", "OUTBOUND", "SINK", "PRODUCER", "PRODUCE", "PUBLISH"];

/// Words in the name of a setting that is about topics, but has no topic's name.
const OF_SETTING: [&str; 10] =
    ["CREATE", "AUTO", "PREFIX", "SUFFIX", "PATTERN", "POLICY", "GROUP", "ENABLE", "STRATEGY", "FACTOR"];

#[derive(Default)]
pub(super) struct Topics {
    pub all: BTreeSet<String>,
    pub input: Option<String>,
    pub output: Option<String>,
}

fn is_topic(name: &str) -> bool {
    let is_other_value = name.parse::<f64>().is_ok() || matches!(name, "true" | "false");
    topic_named(name).is_ok() && !is_other_value
}

/// Returns the topics that a container creates with Kafka's tool, with Redpanda's, or through its image.
fn created_by(container: &Container) -> Vec<String> {
    static OPTION: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r#"(?:--topic[= ]+|rpk topic create +)["']?([\w.][\w.-]*)"#).expect("the pattern is valid")
    });
    let mut names = Vec::new();
    for command in container.entrypoint.iter().chain(&container.command) {
        names.extend(OPTION.captures_iter(command).map(|found| found[1].to_owned()));
    }
    for entry in container.variable(&["KAFKA_CREATE_TOPICS"]).unwrap_or_default().split(',') {
        names.extend(entry.trim().split(':').next().map(str::to_owned));
    }
    names
}

pub(super) fn find(containers: &[Container], services: &[Service]) -> Topics {
    let mut topics = Topics::default();
    topics.all.extend(containers.iter().flat_map(created_by).filter(|name| is_topic(name)));
    for property in services.iter().flat_map(Service::properties) {
        let name = property.name.to_ascii_uppercase();
        let has_word = |words: &[&str]| name.split(['_', '.', '-']).any(|word| words.contains(&word));
        if !name.contains("TOPIC") && !name.ends_with("DESTINATION") || has_word(&OF_SETTING) {
            continue;
        }
        for topic in property.value.split(',').map(str::trim).filter(|topic| is_topic(topic)) {
            topics.all.insert(topic.to_owned());
            if has_word(&OF_INPUT) {
                topics.input.get_or_insert_with(|| topic.to_owned());
            } else if has_word(&OF_OUTPUT) {
                topics.output.get_or_insert_with(|| topic.to_owned());
            }
        }
    }
    if topics.all.len() == 1 && topics.output.is_none() {
        topics.input = topics.all.first().cloned();
    }
    topics
}
