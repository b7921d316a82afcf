//! Finds the topics that a scenario names without declaring them.
//!
//! - An internal topic exists from the start, as it does when a client needs it.
//! - Another topic needs a client that asks for it, so that a broker creates it (`auto.create.topics.enable`). Steps
//!   and conditions may then name it too. Its name must not look like a misspelling of a declared topic, and the run
//!   has a note about it.

use super::broker_settings::all_of_broker;
use super::eras::of_node;
use super::names::{INTERNAL_TOPICS, Names};
use super::valid::ValidScenario;
use crate::language::grammar::file::Scenario;
use crate::language::grammar::missing_topics::AUTO_CREATE_TOPICS;
use crate::language::grammar::step::{Step, bare_steps};
use crate::language::grammar::words::{Destination, Partition};
use crate::language::syntax::problem::{Found, Problem, near};
use crate::language::syntax::source::Path;
use kafka::config::{ConfigKind, Definition, is_missing_from};
use kafka::coordinator::is_internal;
use kafka::era::Era;
use kafka::ids::{Topic, TopicPartition};
use kafka::log::log_manager::METADATA_TOPIC;

/// The default partition count of each internal topic, in every release.
const INTERNAL_PARTITIONS: i32 = 50;

impl Names {
    /// Returns the number of partitions that steps may name in a topic, or `None` if they may not name the topic.
    pub(crate) fn partition_count(&self, topic: &str) -> Option<i32> {
        self.topics.get(topic).or_else(|| self.undeclared_topics.get(topic)).copied()
    }

    /// Returns the topics that steps may name, without the undeclared internal ones.
    pub(crate) fn topic_names(&self) -> Vec<&str> {
        self.topics.keys().map(String::as_str).chain(self.automatic_topics()).collect()
    }

    /// Returns the topics that exist only once a client has asked for them.
    pub(super) fn automatic_topics(&self) -> impl Iterator<Item = &str> {
        self.undeclared_topics.keys().map(String::as_str).filter(|topic| !is_internal(topic))
    }
}

/// Finds the undeclared topics of a scenario, and stores them in `names`. `is_valid` checks all that the scenario
/// mentions against some names.
pub(super) fn find(scenario: &Scenario, names: &mut Names, is_valid: &dyn Fn(&Names) -> bool) {
    let steps = bare_steps(&scenario.steps);
    names.undeclared_topics.clear();
    if scenario.cluster.lets_clients_create_topics() {
        add_automatic_topics(scenario, &steps, names);
    }
    for (topic, prefix) in INTERNAL_TOPICS {
        if !names.topics.contains_key(topic) {
            let count = count_in(scenario, &names.brokers[0].name, &format!("{prefix}.num.partitions"));
            names.undeclared_topics.insert(topic.to_owned(), count.unwrap_or(INTERNAL_PARTITIONS));
        }
    }
    for step in steps {
        if let Step::AddPartitions(add) = step
            && add.refused.is_none()
            && let Some(count) = names.undeclared_topics.get_mut(add.topic.as_str())
        {
            *count = add.partitions.max(*count);
        }
    }
    // Only the checks know which keys of which steps name a topic. So an internal topic is named if they fail
    // without it.
    for (topic, _) in INTERNAL_TOPICS {
        let mut without = names.clone();
        if without.undeclared_topics.remove(topic).is_some() && is_valid(&without) {
            *names = without;
        }
    }
}

/// Checks that the brokers of a release have the internal topics that the scenario names.
pub(super) fn check_release(scenario: &Scenario, names: &Names, era: &Era) -> Result<(), Found> {
    for (topic, prefix) in INTERNAL_TOPICS {
        if !names.undeclared_topics.contains_key(topic) {
            continue;
        }
        let era = of_node(scenario, era, &names.brokers[0].name);
        if is_missing_from(ConfigKind::Broker, &era, &format!("{prefix}.num.partitions")) {
            let problem =
                Problem::new(format!("the scenario names `{topic}`, which Kafka {era} does not have"));
            return Err((Path::default().key("verdicts"), problem.help("run it in a later release")));
        }
    }
    Ok(())
}

/// Returns the value of a partition count in the settings of a broker or a controller, if it is valid.
fn count_in(scenario: &Scenario, node: &str, setting: &str) -> Option<i32> {
    let (_, value) = all_of_broker(scenario, node).into_iter().find(|(name, _)| name == setting)?;
    value.trim().parse().ok().filter(|count| *count > 0)
}

/// Returns the topics and partitions that the simulated clients produce to or consume from.
fn asked_for(steps: &[&Step], names: &Names) -> Vec<Destination> {
    let of_topic = |topic: &String| Destination(TopicPartition::any_of(topic));
    let of_partition = |partition: &Partition| Destination(partition.0);
    let mut asked = Vec::new();
    for client in &names.clients {
        asked.extend(client.spec.subscribe.iter().flat_map(|topics| &topics.0).map(of_topic));
        asked.extend(client.spec.assign.iter().flat_map(|partitions| &partitions.0).map(of_partition));
    }
    for step in steps {
        match step {
            Step::Produce(produce) => asked.push(produce.to),
            Step::Workload(workload) => asked.extend(&workload.to.0),
            Step::Transform(transform) => asked.extend([of_topic(&transform.from), transform.to]),
            Step::Consume(consume) => asked.extend(consume.from.0.iter().map(of_partition)),
            Step::Subscribe(subscribe) => {
                asked.extend(subscribe.to.iter().flat_map(|topics| &topics.0).map(of_topic))
            }
            Step::ShareSubscribe(subscribe) => asked.extend(subscribe.to.0.iter().map(of_topic)),
            _ => {}
        }
    }
    asked
}

fn add_automatic_topics(scenario: &Scenario, steps: &[&Step], names: &mut Names) {
    // The release and the broker that gets the request decide whose `num.partitions` applies.
    let servers = names.brokers.iter().map(|broker| &broker.name).chain(&names.controllers);
    let count = servers.filter_map(|node| count_in(scenario, node, "num.partitions")).max().unwrap_or(1);
    // Whole topics come first, because `events-2024` is no partition if it is known as a topic.
    let (partitions, topics): (Vec<Destination>, Vec<Destination>) =
        asked_for(steps, names).into_iter().partition(|to| to.0.is_known());
    for Destination(to) in topics.into_iter().chain(partitions) {
        let topic = to.topic.name();
        let is_known =
            names.partition_count(topic).is_some() || names.partition_count(&to.to_string()).is_some();
        let can_be_created = Topic::is_legal_name(topic) && topic != METADATA_TOPIC;
        let reserved = INTERNAL_TOPICS.map(|(internal, _)| internal);
        let is_misspelt = near(topic, names.topics.keys().map(String::as_str).chain(reserved)).is_some();
        if !is_known && can_be_created && !is_misspelt {
            names.undeclared_topics.insert(topic.to_owned(), count);
        }
    }
}

impl ValidScenario {
    /// Returns a note for each topic that only a client can create, and for each `--set` that misses those topics.
    pub(super) fn automatic_topic_notes(&self) -> Vec<String> {
        let consequence = if self.scenario().brokers_create_topics() {
            "so it exists only once a client has had it created, with the brokers' `num.partitions` and \
             `default.replication.factor`"
                .to_owned()
        } else {
            format!("and with {AUTO_CREATE_TOPICS}=false no client can create it")
        };
        let topics: Vec<&str> = self.names.automatic_topics().collect();
        let mut notes = Vec::new();
        for (index, topic) in topics.iter().enumerate() {
            let mut note = format!("the topic `{topic}` is not in `cluster.topics`, {consequence}");
            if let Some(similar) = near(topic, topics[..index].iter().copied()) {
                note += &format!(". Is it, or `{similar}`, misspelt?");
            }
            notes.push(note);
        }
        for (name, _) in self.set.iter().filter_map(|given| given.split_once('=')) {
            let is_of = |kind| Definition::find(kind, name).is_some();
            if !topics.is_empty() && is_of(ConfigKind::Topic) && !is_of(ConfigKind::Broker) {
                notes.push(format!(
                    "`--set {name}` does not apply to a topic that a client creates. Declare the topic in \
                     `cluster.topics`"
                ));
            }
        }
        notes
    }
}
