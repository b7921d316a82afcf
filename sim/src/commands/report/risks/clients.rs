//! The risks in the settings of producers and consumers.

use super::node::ConfiguredNode;
use super::words::{first_few, sentence};
use crate::commands::report::subject::Subject;
use crate::commands::upgrade::producers_with_weak_acks;
use kafka::config::{ConsumerConfig, OffsetReset, ProducerConfig};
use kafka::messages::produce::Acks;
use kafka::time::Micros;
use simulator::language::check::deployments::client_settings;
use simulator::language::check::eras::of_node;
use simulator::language::grammar::cluster::ClientSpec;
use simulator::language::grammar::groups::CommitsWord;
use simulator::language::grammar::step::{Process, Step};

/// A producer or a consumer, with its configuration.
struct Client<'a, Config> {
    name: &'a str,
    spec: &'a ClientSpec,
    config: Config,
}

impl<Config> Client<'_, Config> {
    fn is_given(&self, setting: &str) -> bool {
        self.spec.settings.get(setting).is_some()
    }
}

pub(super) fn risks(subject: &Subject, brokers: &[ConfiguredNode]) -> Vec<String> {
    let ready = &subject.cluster;
    let mut producers = Vec::new();
    let mut consumers = Vec::new();
    for client in &ready.names.clients {
        let name = client.name.as_str();
        let spec = &client.spec;
        let era = of_node(ready.scenario(), &subject.era, name);
        let settings = client_settings(client);
        if ready.names.is_producer(name) {
            producers.extend(ProducerConfig::new(&era, &settings).map(|config| Client {
                name,
                spec,
                config,
            }));
        } else {
            consumers.extend(ConsumerConfig::new(&era, &settings).map(|config| Client {
                name,
                spec,
                config,
            }));
        }
    }
    let mut all = of_producers(subject, &producers, brokers);
    all.extend(of_consumers(subject, &consumers));
    all.into_iter().filter_map(|(risk, names)| sentence(risk, &first_few(&names))).collect()
}

/// Returns the names of the clients for which `is_risky` holds.
fn those<'a, Config>(
    clients: &[Client<'a, Config>],
    is_risky: impl Fn(&Client<'a, Config>) -> bool,
) -> Vec<&'a str> {
    clients.iter().filter(|client| is_risky(client)).map(|client| client.name).collect()
}

/// Returns each risk of producers, with the producers that have it.
fn of_producers<'a>(
    subject: &'a Subject,
    producers: &[Client<'a, ProducerConfig>],
    brokers: &[ConfiguredNode],
) -> Vec<(&'static str, Vec<&'a str>)> {
    let retries_without_idempotence = |it: &Client<'_, ProducerConfig>| {
        let deciding = ["enable.idempotence", "retries", "max.in.flight.requests.per.connection"];
        // `acks=1` turns off the idempotence that newer releases have by default.
        let has_weak_acks = it.is_given("acks") && it.config.acks == Acks::Leader;
        let is_stated = has_weak_acks || deciding.iter().any(|name| it.is_given(name));
        !it.config.idempotence && it.config.retries > 0 && is_stated
    };
    let is_too_long = |timeout: Micros| brokers.iter().any(|it| timeout > it.config.transactions.max_timeout);
    vec![
        (
            "Without acks=all, a leader that fails can lose acknowledged records",
            producers_with_weak_acks(&subject.cluster),
        ),
        (
            "With retries=0, a change of leader fails the sends that are in progress",
            those(producers, |it| it.config.retries == 0 && it.is_given("retries")),
        ),
        (
            "Without enable.idempotence=true, a retry can write a record twice",
            those(producers, retries_without_idempotence),
        ),
        (
            "Without idempotence and with max.in.flight.requests.per.connection above 1, a retry can reorder records",
            those(producers, |it| retries_without_idempotence(it) && it.config.max_in_flight > 1),
        ),
        (
            "With transaction.timeout.ms above the brokers' transaction.max.timeout.ms, initTransactions() fails",
            those(producers, |it| {
                let is_stated = it.is_given("transaction.timeout.ms") || it.is_given("transactional.id");
                is_stated && is_too_long(it.config.transaction_timeout)
            }),
        ),
    ]
}

/// Returns each risk of consumers, with the consumers that have it.
fn of_consumers<'a>(
    subject: &'a Subject,
    consumers: &[Client<'a, ConsumerConfig>],
) -> Vec<(&'static str, Vec<&'a str>)> {
    vec![
        (
            "A consumer that commits an offset before it has processed the record skips records if it crashes",
            those(consumers, |it| commits_early(subject, it)),
        ),
        (
            "With auto.offset.reset=latest, a consumer skips the records of a partition in which it has no valid \
             offset, such as a new partition",
            those(consumers, |it| {
                it.config.auto_offset_reset == OffsetReset::Latest && it.is_given("auto.offset.reset")
            }),
        ),
        (
            "A consumer that needs longer than max.poll.interval.ms for max.poll.records records is removed from its \
             group if a poll returns that many",
            those(consumers, |it| is_too_slow_for_a_full_poll(subject, it)),
        ),
    ]
}

fn has_threads(spec: &ClientSpec) -> bool {
    spec.threads.is_some_and(|threads| threads > 0)
}

/// Returns the steps that change how a consumer's application processes records.
fn process_steps<'a>(subject: &'a Subject, consumer: &'a str) -> impl Iterator<Item = &'a Process> {
    subject.own.steps.iter().filter_map(move |step| match step {
        Step::Process(process) if process.by.0.iter().any(|name| name == consumer) => Some(process),
        _ => None,
    })
}

/// Returns whether a consumer commits before its work, or whether its threads may be working at an automatic commit.
fn commits_early(subject: &Subject, consumer: &Client<'_, ConsumerConfig>) -> bool {
    let changed = process_steps(subject, consumer.name).filter_map(|process| process.commits).last();
    changed.or(consumer.spec.commits) == Some(CommitsWord::BeforeWork)
        || consumer.config.group.auto_commit && has_threads(consumer.spec)
}

fn is_too_slow_for_a_full_poll(subject: &Subject, consumer: &Client<'_, ConsumerConfig>) -> bool {
    let group = &consumer.config.group;
    let changed = process_steps(subject, consumer.name).filter_map(|process| process.each).last();
    let each = changed.or(consumer.spec.processing).map_or(Micros::ZERO, |span| span.0);
    let full_poll = Micros(each.0.saturating_mul(group.max_poll_records.into()));
    let is_member = group.id.is_some() && consumer.spec.assign.is_none();
    is_member && !has_threads(consumer.spec) && full_poll > group.max_poll_interval
}
