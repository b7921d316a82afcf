//! Defines `__consumer_offsets` and `__transaction_state`, which are created before a scenario's first step, as if the
//! cluster had already served groups and transactions. The topics use the settings of the first broker.
//!
//! The cluster may have fewer brokers than the replication factor of one of these topics. There are two cases, and the
//! user gets a message in both:
//!
//! - The scenario sets the replication factor. Then, as in Kafka, the topic is not created and clients find no
//!   coordinator.
//! - The replication factor is Kafka's default. Then the simulator lowers it to the number of brokers, so that a small
//!   cluster works without further settings.
//!
//! Before 0.11, Kafka itself lowers the replication factor of `__consumer_offsets` to the number of live brokers. For
//! those releases, the simulator does the same in both cases, without a message.
//!
//! A scenario may declare one of these topics, usually to place its replicas. The topic then has the settings that a
//! broker would give it, except those that the declaration overrides. The default of `transaction.state.log.min.isr` is
//! lowered to the declared number of replicas, with a message.

use super::broker_settings::{all_of_broker, of_broker};
use super::eras;
use super::names::Names;
use super::valid::ValidScenario;
use crate::language::grammar::cluster::TopicSpec;
use crate::language::grammar::words::{Setting, Table};
use kafka::collections::SharedSort;
use kafka::config::BrokerConfig;
use kafka::era::Era;
use kafka::group::OFFSETS_TOPIC;
use kafka::ids::BrokerId;
use kafka::share::SHARE_STATE_TOPIC;
use kafka::transaction::TRANSACTION_STATE_TOPIC;

const OFFSETS_FACTOR: &str = "offsets.topic.replication.factor";
const TRANSACTIONS_FACTOR: &str = "transaction.state.log.replication.factor";
const SHARES_FACTOR: &str = "share.coordinator.state.topic.replication.factor";
const TRANSACTIONS_MIN_ISR: &str = "transaction.state.log.min.isr";

/// Returns whether any client is a member of a consumer group, or commits offsets for one.
pub(crate) fn has_groups(names: &Names) -> bool {
    !names.groups.is_empty() || any_client_has(names, "group.id")
}

/// Returns whether any client has a `transactional.id`.
pub(crate) fn has_transactions(names: &Names) -> bool {
    any_client_has(names, "transactional.id")
}

fn any_client_has(names: &Names, setting: &str) -> bool {
    names.simulated_clients().any(|client| client.spec.settings.get(setting).is_some())
}

/// The features with an internal topic that clients use.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(crate) struct Uses {
    pub groups: bool,
    pub transactions: bool,
    pub shares: bool,
}

impl Uses {
    /// Returns the features whose topics exist before the first step. Those of a Rust test's own clients do not.
    pub(crate) fn at_start(names: &Names) -> Uses {
        let has_shares = names.simulated_clients().any(|client| names.share_consumers.contains(&client.name));
        Uses {
            groups: has_groups(names),
            transactions: has_transactions(names),
            shares: has_shares && !names.has_late_state_topic,
        }
    }

    fn at_any_time(names: &Names) -> Uses {
        let any_has =
            |setting| names.clients.iter().any(|client| client.spec.settings.get(setting).is_some());
        Uses {
            groups: has_groups(names) || any_has("group.id"),
            transactions: any_has("transactional.id"),
            shares: !names.share_consumers.is_empty(),
        }
    }
}

/// The definition of an internal topic (`__consumer_offsets` or `__transaction_state`), with the values that a broker
/// would use to create it.
pub struct InternalTopic {
    /// The name of the topic.
    pub name: &'static str,
    /// The number of partitions of the internal topic.
    pub partitions: i32,
    /// The replication factor of the internal topic.
    pub replicas: i16,
    /// The topic-level configuration.
    pub settings: Vec<(String, String)>,
}

fn topic(name: &'static str, partitions: i32, replicas: i16, settings: &[(&str, String)]) -> InternalTopic {
    let settings = settings.iter().map(|(name, value)| ((*name).to_owned(), value.clone())).collect();
    InternalTopic { name, partitions, replicas, settings }
}

/// Returns the name and value of the topic setting that sets the segment size to `bytes`. Below 1 MiB this is
/// `internal.segment.bytes`, because from 4.1 on `segment.bytes` cannot be that small.
fn segment_setting(bytes: u32) -> (&'static str, String) {
    (if bytes < 1 << 20 { "internal.segment.bytes" } else { "segment.bytes" }, bytes.to_string())
}

/// Returns the `__consumer_offsets` topic for a cluster with this many brokers.
pub fn of_groups(config: &BrokerConfig, brokers: i16) -> InternalTopic {
    let settings = [
        ("cleanup.policy", "compact".to_owned()),
        ("compression.type", "producer".to_owned()),
        segment_setting(config.offsets_topic_segment_bytes),
    ];
    let replicas = config.offsets_topic_replication_factor.min(brokers);
    topic(OFFSETS_TOPIC, config.offsets_topic_partitions, replicas, &settings)
}

/// Returns the `__transaction_state` topic for a cluster with this many brokers.
pub fn of_transactions(config: &BrokerConfig, brokers: i16) -> InternalTopic {
    let own = &config.transactions;
    let settings = [
        ("cleanup.policy", "compact".to_owned()),
        ("compression.type", "uncompressed".to_owned()),
        ("min.insync.replicas", own.log_min_isr.to_string()),
        segment_setting(own.log_segment_bytes),
        ("unclean.leader.election.enable", "false".to_owned()),
    ];
    topic(TRANSACTION_STATE_TOPIC, own.log_partitions, own.log_replication_factor.min(brokers), &settings)
}

/// Returns `__share_group_state` as a broker creates it, but with at most one replica for each broker.
fn of_share_groups(config: &BrokerConfig, brokers: i16) -> InternalTopic {
    let own = &config.share;
    let settings = [
        ("cleanup.policy", "delete".to_owned()),
        ("compression.type", "producer".to_owned()),
        ("min.insync.replicas", own.state_min_isr.to_string()),
        ("retention.ms", "-1".to_owned()),
        segment_setting(own.state_segment_bytes),
    ];
    topic(SHARE_STATE_TOPIC, own.state_partitions, own.state_replication_factor.min(brokers), &settings)
}

/// Returns the era of the scenario's first broker, its settings as the scenario gives them, and its configuration.
fn first_broker(ready: &ValidScenario, era: &Era) -> (Era, Vec<(String, String)>, BrokerConfig) {
    let (scenario, broker) = (ready.scenario(), &ready.names.brokers[0]);
    let era = eras::of_node(scenario, era, &broker.name);
    let settings = of_broker(scenario, &era, &broker.name);
    let config = BrokerConfig::new(&era, BrokerId(broker.id), &settings)
        .expect("validation has checked the broker settings");
    (era, settings, config)
}

/// Returns whether the declaration of a topic has this setting. Both names of the segment size count as one setting.
fn overrides(spec: &TopicSpec, setting: &str) -> bool {
    let plain = |name| str::trim_start_matches(name, "internal.");
    spec.settings.0.iter().any(|(name, _)| plain(name) == plain(setting))
}

/// Returns the complete definition of a topic in `cluster.topics`, and a message if its minimum ISR was lowered.
pub(crate) fn declared(
    ready: &ValidScenario,
    era: &Era,
    name: &str,
    spec: &TopicSpec,
) -> (TopicSpec, Option<String>) {
    let mut spec = ready.names.declared_topic(name, spec);
    if !kafka::coordinator::is_internal(name) {
        return (spec, None);
    }
    let (_, given, mut config) = first_broker(ready, era);
    let replicas = match &spec.assignment {
        Some(assignment) => assignment[0].len() as i16,
        None => spec.replication_factor.unwrap_or(1),
    };
    let is_default = !overrides(&spec, "min.insync.replicas")
        && given.iter().all(|(name, _)| name != TRANSACTIONS_MIN_ISR);
    let (min_isr, mut note) = (&mut config.transactions.log_min_isr, None);
    if name == TRANSACTION_STATE_TOPIC && is_default && *min_isr > replicas as u32 {
        note =
            Some(lowered(TRANSACTIONS_MIN_ISR, (*min_isr).into(), replicas, &format!("replicas of {name}")));
        *min_isr = replicas as u32;
    }
    let of_kafka = match name {
        OFFSETS_TOPIC => of_groups(&config, replicas),
        SHARE_STATE_TOPIC => of_share_groups(&config, replicas),
        _ => of_transactions(&config, replicas),
    };
    for (setting, value) in of_kafka.settings {
        if !overrides(&spec, &setting) {
            spec.settings.0.push((setting, Setting(value)));
        }
    }
    (spec, note)
}

/// The internal topics that are created before a scenario's first step, and the messages that tell the user how they
/// were created.
#[derive(Default)]
pub(crate) struct Setup {
    pub topics: Vec<InternalTopic>,
    notes: Vec<String>,
}

impl Setup {
    /// Determines which internal topics to create: those that a client needs or a step names, and that
    /// `cluster.topics` does not list.
    pub(crate) fn of(ready: &ValidScenario, era: &Era, uses: Uses) -> Setup {
        let (scenario, names) = (ready.scenario(), &ready.names);
        let is_listed = |topic: &str| scenario.cluster.topics.get(topic).is_some();
        let is_created = |topic: &str, has_client: bool| {
            (has_client || names.undeclared_topics.contains_key(topic)) && !is_listed(topic)
        };
        let for_groups = is_created(OFFSETS_TOPIC, uses.groups);
        let for_transactions = is_created(TRANSACTION_STATE_TOPIC, uses.transactions);
        let for_shares = is_created(SHARE_STATE_TOPIC, uses.shares);
        let mut setup = Setup::default();
        if !for_groups && !for_transactions && !for_shares {
            return setup;
        }
        let (era, settings, mut config) = first_broker(ready, era);
        let is_given = |setting: &str| settings.iter().any(|(name, _)| name == setting);
        let brokers = names.brokers.len() as i16;
        let own = &mut config.transactions;
        if for_transactions
            && !is_given(TRANSACTIONS_FACTOR)
            && !is_given(TRANSACTIONS_MIN_ISR)
            && own.log_min_isr > brokers as u32
        {
            setup.notes.push(lowered(TRANSACTIONS_MIN_ISR, own.log_min_isr.into(), brokers, "brokers"));
            own.log_min_isr = brokers as u32;
        }
        let (offsets, transactions) = (config.offsets_topic_replication_factor, own.log_replication_factor);
        for (is_needed, topic, setting, wanted) in [
            (for_groups, of_groups(&config, brokers), OFFSETS_FACTOR, offsets),
            (for_transactions, of_transactions(&config, brokers), TRANSACTIONS_FACTOR, transactions),
            (
                for_shares,
                of_share_groups(&config, brokers),
                SHARES_FACTOR,
                config.share.state_replication_factor,
            ),
        ] {
            if !is_needed {
                continue;
            }
            if era.rules.offsets_topic.replication_factor(names.brokers.len(), wanted).is_none() {
                if is_given(setting) {
                    setup.notes.push(format!(
                        "{setting}={wanted} is more than the number of brokers, {brokers}. As in \
                         Kafka, the topic {topic} cannot be created, so clients find no coordinator",
                        topic = topic.name
                    ));
                    continue;
                }
                setup.notes.push(lowered(setting, wanted.into(), brokers, "brokers"));
            }
            setup.topics.push(topic);
        }
        setup
    }
}

fn lowered(setting: &str, default: i64, count: i16, counted: &str) -> String {
    format!(
        "Trial lowers {setting} from its default of {default} to {count}, the number of {counted}, because the \
         scenario does not set it"
    )
}

/// How the names of the broker settings of each internal topic begin.
const PREFIXES: [(&str, &str); 3] = [
    (OFFSETS_TOPIC, "offsets.topic."),
    (TRANSACTION_STATE_TOPIC, "transaction.state.log."),
    (SHARE_STATE_TOPIC, "share.coordinator.state.topic."),
];

fn has_own_replicas(spec: &TopicSpec) -> bool {
    spec.assignment.is_some() || spec.replication_factor.is_some()
}

/// Returns the internal topic whose replication factor a broker setting would be, if the scenario did not declare it.
pub(crate) fn overriding_replicas(ready: &ValidScenario, setting: &str) -> Option<&'static str> {
    let (topic, _) =
        PREFIXES.iter().find(|(_, prefix)| setting.strip_prefix(prefix) == Some("replication.factor"))?;
    has_own_replicas(ready.scenario().cluster.topics.get(topic)?).then_some(topic)
}

/// Returns the messages that tell the user how the simulated cluster creates its internal topics in the Kafka release
/// `era`.
pub(crate) fn notes(ready: &ValidScenario, era: &Era) -> Vec<String> {
    let (scenario, brokers) = (ready.scenario(), &ready.names.brokers);
    let mut notes = Setup::of(ready, era, Uses::at_any_time(&ready.names)).notes;
    for (topic, prefix) in PREFIXES {
        let settings_of = |broker: &str| {
            let mut settings = all_of_broker(scenario, broker);
            settings.retain(|(name, _)| name.starts_with(prefix));
            settings.shared_sort();
            settings
        };
        let first = settings_of(&brokers[0].name);
        if brokers.iter().any(|broker| settings_of(&broker.name) != first) {
            let name = &brokers[0].name;
            notes.push(format!(
                "the brokers have different {prefix}* settings, so the topic {topic} is created \
                     with the settings of the first broker, {name}"
            ));
        }
        let Some(spec) = scenario.cluster.topics.get(topic) else { continue };
        notes.extend(declared(ready, era, topic, spec).1);
        let is_overridden = |name: &&String| match &name[prefix.len()..] {
            "num.partitions" => spec.assignment.is_some() || spec.partitions.is_some(),
            "replication.factor" => has_own_replicas(spec),
            "min.isr" => overrides(spec, "min.insync.replicas"),
            "segment.bytes" => overrides(spec, "segment.bytes"),
            _ => false,
        };
        notes.extend(first.iter().map(|(name, _)| name).filter(is_overridden).map(|name| {
            format!(
                "the broker setting {name} has no effect on {topic}, because `cluster.topics` overrides it"
            )
        }));
    }
    notes
}

impl InternalTopic {
    pub(crate) fn spec(&self) -> TopicSpec {
        let settings = self.settings.iter().map(|(name, value)| (name.clone(), Setting(value.clone())));
        TopicSpec {
            assignment: None,
            partitions: Some(self.partitions),
            replication_factor: Some(self.replicas),
            settings: Table(settings.collect()),
        }
    }
}

/// Returns all topics that exist before the first step, in the order in which they are created.
pub fn initial_topics(ready: &ValidScenario, era: &Era) -> Vec<(String, TopicSpec)> {
    let mut topics = Vec::new();
    for (name, spec) in &ready.scenario().cluster.topics.0 {
        topics.push((name.clone(), declared(ready, era, name, spec).0));
    }
    for topic in Setup::of(ready, era, Uses::at_start(&ready.names)).topics {
        topics.push((topic.name.to_owned(), topic.spec()));
    }
    topics
}
