//! The risks in the replication of topics: of those that exist, of the internal topics that Kafka creates on first use,
//! and of those that get the brokers' defaults later.

use super::node::ConfiguredNode;
use super::words::{first_few, sentence};
use crate::commands::report::subject::Subject;
use kafka::collections::SortedSet;
use kafka::config::{ConfigKind, default_of};
use kafka::group::OFFSETS_TOPIC;
use kafka::share::SHARE_STATE_TOPIC;
use kafka::transaction::TRANSACTION_STATE_TOPIC;
use simulator::language::grammar::cluster::Controllers;
use simulator::language::grammar::words::Setting;

const MIN_ISR: &str = "min.insync.replicas";
const UNCLEAN: &str = "unclean.leader.election.enable";

/// Topics whose replication the brokers' settings decide.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct ByDefault {
    /// How the report names them.
    label: &'static str,
    /// The broker setting for their number of replicas.
    factor: &'static str,
    /// The broker setting for their `min.insync.replicas`.
    minimum: &'static str,
}

const OFFSETS: ByDefault = ByDefault {
    label: "__consumer_offsets, which consumer groups need",
    factor: "offsets.topic.replication.factor",
    minimum: MIN_ISR,
};
const TRANSACTIONS: ByDefault = ByDefault {
    label: "__transaction_state, which transactions need",
    factor: "transaction.state.log.replication.factor",
    minimum: "transaction.state.log.min.isr",
};
const SHARES: ByDefault = ByDefault {
    label: "__share_group_state, which share groups need",
    factor: "share.coordinator.state.topic.replication.factor",
    minimum: "share.coordinator.state.topic.min.isr",
};
const LATER: ByDefault = ByDefault {
    label: "topics that are created with the defaults",
    factor: "default.replication.factor",
    minimum: MIN_ISR,
};

/// The topic that a partition belongs to.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Topic<'a> {
    /// A topic of an application, with its name.
    Own(&'a str),
    ByDefault(&'static ByDefault),
}

/// How a partition is replicated, or will be.
struct Partition<'a> {
    topic: Topic<'a>,
    replicas: usize,
    /// The fewest replicas that remain when one rack fails.
    outside_a_rack: usize,
    /// The value of `min.insync.replicas` that its leader uses.
    minimum: usize,
}

pub(super) fn risks(subject: &Subject, brokers: &[ConfiguredNode]) -> Vec<String> {
    let mut partitions = existing(subject);
    // Any broker may be the one that creates a topic, with its own settings.
    partitions.extend(brokers.iter().flat_map(|broker| future(subject, broker)));
    let (possible, impossible): (Vec<_>, Vec<_>) =
        partitions.iter().partition(|it| it.replicas <= brokers.len());
    let those = |is_risky: &dyn Fn(&Partition<'_>) -> bool| -> SortedSet<Topic<'_>> {
        possible.iter().filter(|it| is_risky(it)).map(|it| it.topic).collect()
    };
    let mut alone = those(&|it| it.replicas > 1 && it.minimum == 1);
    if !brokers.iter().any(has_topic_defaults) {
        alone.remove(&Topic::ByDefault(&OFFSETS));
    }
    let factor = |topics: &ByDefault| topics.factor.to_owned();
    let minimum = |topics: &ByDefault| topics.minimum.to_owned();
    let both = |topics: &ByDefault| format!("{} and {}", topics.minimum, topics.factor);
    let all = [
        (
            "Kafka cannot create a topic whose replication factor is above the number of brokers",
            listed(impossible.iter().map(|it| it.topic).collect(), factor),
        ),
        (
            "With min.insync.replicas above the replication factor, every write with acks=all fails",
            listed(those(&|it| it.minimum > it.replicas), both),
        ),
        (
            "A partition with one replica is offline while its broker is down, and can lose records",
            listed(those(&|it| it.replicas == 1), factor),
        ),
        (
            "With min.insync.replicas=1, a leader that is alone in the ISR acknowledges records that only it has",
            listed(alone, minimum),
        ),
        (
            "With min.insync.replicas at the replication factor, writes with acks=all stop whenever one replica is \
             down, as in every restart",
            listed(those(&|it| it.minimum > 1 && it.minimum == it.replicas), both),
        ),
        (
            "All replicas of a partition are in one rack, whose power failure can lose acknowledged records",
            listed(those(&|it| it.replicas > 1 && it.outside_a_rack == 0), |_| "broker.rack".to_owned()),
        ),
        (
            "The loss of one rack leaves fewer replicas than min.insync.replicas, which stops writes",
            listed(those(&|it| it.minimum < it.replicas && it.outside_a_rack < it.minimum), both),
        ),
    ];
    let all = all.iter().filter_map(|(risk, topics)| sentence(risk, topics));
    all.chain(unclean_election(subject, brokers)).collect()
}

/// Lists the first topics of applications, and all others with the broker settings that `settings` names.
fn listed(topics: SortedSet<Topic<'_>>, settings: impl Fn(&ByDefault) -> String) -> Vec<String> {
    let mut own = Vec::new();
    let mut others = Vec::new();
    for topic in topics {
        match topic {
            Topic::Own(name) => own.push(name),
            Topic::ByDefault(topics) => others.push(format!("{}: see {}", topics.label, settings(topics))),
        }
    }
    [first_few(&own), others].concat()
}

/// Returns whether the file states the replication of topics that do not choose their own.
fn has_topic_defaults(broker: &ConfiguredNode) -> bool {
    broker.is_given(LATER.factor) || broker.is_given(LATER.minimum)
}

/// Returns the partitions of the started cluster.
fn existing(subject: &Subject) -> Vec<Partition<'_>> {
    let racks = subject.racks();
    let mut all = Vec::new();
    for (name, placed) in &subject.topics {
        let topic = match name.as_str() {
            OFFSETS_TOPIC => Topic::ByDefault(&OFFSETS),
            TRANSACTION_STATE_TOPIC => Topic::ByDefault(&TRANSACTIONS),
            SHARE_STATE_TOPIC => Topic::ByDefault(&SHARES),
            name => Topic::Own(name),
        };
        for brokers in &placed.assignment {
            let of_replicas =
                Vec::from_iter(brokers.iter().map(|id| subject.rack_of(&format!("broker-{id}"))));
            let outside = |rack| of_replicas.iter().filter(|own| **own != Some(rack)).count();
            let outside_a_rack = racks.iter().copied().map(outside).min().unwrap_or(brokers.len());
            all.push(Partition { topic, replicas: brokers.len(), outside_a_rack, minimum: placed.minimum });
        }
    }
    all
}

/// Returns a partition of each kind of topic that does not exist yet, as `broker` would create it.
fn future(subject: &Subject, broker: &ConfiguredNode) -> Vec<Partition<'static>> {
    let ConfiguredNode { config, era, .. } = broker;
    let broker_count = subject.cluster.names.brokers.len();
    let default_minimum = subject.cluster.cluster_wide_min_isr(&subject.era);
    let default_minimum = default_minimum.unwrap_or(config.topic_defaults.min_insync_replicas);
    // Before 0.11, Kafka gives `__consumer_offsets` fewer replicas if there are too few brokers.
    let wanted = config.offsets_topic_replication_factor;
    let of_offsets = era.rules.offsets_topic.replication_factor(broker_count, wanted).unwrap_or(wanted);
    let transactions = &config.transactions;
    let internal = [
        (OFFSETS_TOPIC, &OFFSETS, of_offsets, default_minimum),
        (
            TRANSACTION_STATE_TOPIC,
            &TRANSACTIONS,
            transactions.log_replication_factor,
            transactions.log_min_isr as usize,
        ),
        (
            SHARE_STATE_TOPIC,
            &SHARES,
            config.share.state_replication_factor,
            config.share.state_min_isr as usize,
        ),
    ];
    let mut all = Vec::new();
    let mut add = |topics: &'static ByDefault, replicas: usize, minimum: usize| {
        all.push(Partition {
            topic: Topic::ByDefault(topics),
            replicas,
            outside_a_rack: replicas - fewest_in_the_fullest_rack(subject, replicas),
            minimum: era.rules.high_watermark.effective_minimum(minimum, replicas),
        });
    };
    for (name, topics, replicas, minimum) in internal {
        let replicas = replicas as usize;
        let is_in_release = default_of(ConfigKind::Broker, era, topics.factor).is_some();
        // The simulator lowers a default factor that does not fit, so such a file does not state the real one.
        let is_known = replicas <= broker_count || broker.is_given(topics.factor);
        if is_in_release && is_known && !subject.topics.contains_key(name) {
            add(topics, replicas, minimum);
        }
    }
    if has_topic_defaults(broker)
        && let Ok(replicas @ 1..) = usize::try_from(config.default_replication_factor)
    {
        add(&LATER, replicas, default_minimum);
    }
    all
}

/// Returns how many replicas of a partition one rack has at least, however they are placed.
fn fewest_in_the_fullest_rack(subject: &Subject, replicas: usize) -> usize {
    let names = &subject.cluster.names;
    let without_rack = names.brokers.len() - names.racks.len();
    let size = |rack: &String| names.racks.iter().filter(|(_, own)| own == rack).count();
    let sizes: Vec<usize> = subject.racks().into_iter().map(size).collect();
    let capacity = |most: usize| without_rack + sizes.iter().map(|size| most.min(*size)).sum::<usize>();
    (0..replicas).find(|most| capacity(*most) >= replicas).unwrap_or(replicas)
}

/// Returns the risk of an unclean leader election, with the topics that allow one.
fn unclean_election(subject: &Subject, brokers: &[ConfiguredNode]) -> Option<String> {
    let controllers = subject.separate_controllers().iter();
    let controllers =
        controllers.filter_map(|name| Some(ConfiguredNode::of(subject, name, Controllers::id(name)?)));
    let controllers: Vec<ConfiguredNode> = controllers.collect();
    let allows = |server: &ConfiguredNode| server.config.topic_defaults.unclean_leader_election;
    let is_default = brokers.iter().chain(&controllers).any(allows);
    let declared = &subject.cluster.scenario().cluster.topics;
    let mut own = Vec::new();
    let mut is_set_for_a_topic = false;
    for (name, spec) in &declared.0 {
        let setting =
            spec.settings.get(UNCLEAN).map(|Setting(value)| value.trim().eq_ignore_ascii_case("true"));
        let is_replicated = subject.topics[name].assignment.iter().any(|replicas| replicas.len() > 1);
        if is_replicated && setting.unwrap_or(is_default) {
            own.push(name.as_str());
            is_set_for_a_topic |= setting.is_some();
        }
    }
    let mut topics = first_few(&own);
    if is_default && brokers.len() > 1 {
        topics.push(LATER.label.to_owned());
    }
    let is_only_on_brokers =
        !is_set_for_a_topic && !controllers.is_empty() && !controllers.iter().any(allows);
    let condition = if subject.uses_kraft() && !subject.era.rules.unclean_election.is_allowed(true) {
        " after an upgrade: KRaft ignores the setting before 3.9"
    } else if is_only_on_brokers {
        " if the controllers have that setting too, and not only the brokers"
    } else {
        ""
    };
    sentence(
        &format!("With {UNCLEAN}=true, an unclean leader election can lose acknowledged records{condition}"),
        &topics,
    )
}
