//! Executes the steps that set and remove replication throttles, as `kafka-reassign-partitions.sh` does
//! (`ReassignPartitionsCommand`).
//!
//! Each step runs several admin commands: one for each topic, and one for each broker. Kafka's tool first requests the
//! current assignments from the cluster. These steps read them directly from the cluster metadata.

use super::Act;
use super::admin::{all_of, broker_settings};
use super::operators::targets;
use crate::base::control_plane::Settings;
use crate::language::grammar::step::throttles::Throttle;
use crate::language::grammar::step::verb;
use crate::language::grammar::words::{Many, Partition};
use crate::runner::{At, Runner, Stop};
use kafka::collections::{Collect, SortedMap};
use kafka::command::NodeCommand;
use kafka::config::ThrottleSide;
use kafka::ids::{BrokerId, Topic, TopicPartition};
use std::collections::{BTreeMap, BTreeSet};

/// The replicas of a partition that is being reassigned (`PartitionMove`).
struct Move {
    /// The replicas from before the reassignment. Any of them may become the leader.
    sources: Vec<BrokerId>,
    /// The replicas that the reassignment adds.
    destinations: Vec<BrokerId>,
}

impl Move {
    fn throttled(&self, side: ThrottleSide) -> &[BrokerId] {
        match side {
            ThrottleSide::Leader => &self.sources,
            ThrottleSide::Follower => &self.destinations,
        }
    }
}

/// A partition in the cluster metadata.
pub struct Assignment {
    /// Its name.
    pub partition: TopicPartition,
    /// All its replicas.
    pub replicas: Vec<BrokerId>,
    /// Those that a reassignment adds, if one is in progress.
    pub adding: Option<Vec<BrokerId>>,
}

/// The reassignments in progress, together with those that a `throttle` step starts.
pub struct Moves(SortedMap<TopicPartition, Move>);

impl Moves {
    /// Takes all partitions of the cluster.
    pub fn new(step: &Throttle, all: Vec<Assignment>) -> Moves {
        let mut requested: SortedMap<_, _> = step.reassign.iter().flat_map(targets).collect_map();
        let of = |Assignment { partition, replicas: mut sources, adding }| {
            sources.retain(|broker| adding.as_ref().is_none_or(|adding| !adding.contains(broker)));
            let mut destinations = requested.remove(&partition).or(adding)?;
            destinations.retain(|broker| !sources.contains(broker));
            Some((partition, Move { sources, destinations }))
        };
        Moves(all.into_iter().filter_map(of).collect_map())
    }

    /// Returns the topics that get lists of throttled replicas.
    pub fn topics(&self) -> BTreeSet<Topic> {
        self.0.keys().map(|partition| partition.topic).collect_btree_set()
    }

    /// Returns the value of a topic's list of throttled replicas.
    pub fn list(&self, topic: Topic, side: ThrottleSide) -> String {
        let replicas = self.0.iter().filter(|(of, _)| of.topic == topic).flat_map(|(of, replicas)| {
            replicas.throttled(side).iter().map(move |broker| format!("{}:{broker}", of.partition))
        });
        Vec::from_iter(replicas.collect_set()).join(",")
    }

    /// Returns the brokers that get the rate.
    pub fn brokers(&self) -> BTreeSet<BrokerId> {
        let all = self.0.values().flat_map(|replicas| replicas.sources.iter().chain(&replicas.destinations));
        all.copied().collect_btree_set()
    }
}

fn moves(step: &Throttle, run: &Runner<'_>) -> Moves {
    let metadata = run.world.nodes.control_plane();
    let assignment = |partition| Assignment {
        partition,
        replicas: metadata.assignment(partition).to_vec(),
        adding: metadata.adding(partition),
    };
    Moves::new(step, metadata.partitions().into_iter().map(assignment).collect())
}

/// Changes to settings, by name. A value of `None` removes the setting.
type Changes = BTreeMap<String, Option<String>>;

/// Returns those of the `wanted` values that differ from the `current` settings, or `None` if none differs.
fn changes(current: &Settings, wanted: [(&str, Option<String>); 2]) -> Option<Changes> {
    let different = wanted.into_iter().filter(|(name, value)| current.get(*name) != value.as_ref());
    let changes: Changes = different.map(|(name, value)| (name.to_owned(), value)).collect_btree_map();
    (!changes.is_empty()).then_some(changes)
}

/// Returns the command that sets a topic's lists of throttled replicas, unless the topic already has these lists.
fn set_replicas(
    run: &Runner<'_>,
    topic: Topic,
    list: impl Fn(ThrottleSide) -> Option<String>,
) -> Option<NodeCommand> {
    let current = run.world.nodes.control_plane().topic_settings(topic);
    let settings = changes(&current, ThrottleSide::ALL.map(|side| (side.replicas_setting(), list(side))))?;
    Some(NodeCommand::AlterTopicConfig { topic, settings })
}

/// Returns the command that sets or removes both throttle rates of a broker, unless that would change nothing.
fn set_rates(run: &Runner<'_>, broker: BrokerId, rate: Option<u64>) -> Option<NodeCommand> {
    let wanted = ThrottleSide::ALL.map(|side| (side.rate_setting(), rate.map(|rate| rate.to_string())));
    let settings = match broker_settings(run, Some(broker)) {
        Some(current) => changes(&current, wanted)?,
        None => wanted.into_iter().map(|(name, value)| (name.to_owned(), value)).collect_btree_map(),
    };
    Some(NodeCommand::AlterBrokerConfig {
        broker: Some((broker, run.world.nodes.broker_node(broker)?)),
        settings,
    })
}

/// Returns the commands that set the replica lists and the rates for a `throttle` step.
fn throttle_commands(step: &Throttle, run: &Runner<'_>) -> Vec<NodeCommand> {
    let moves = moves(step, run);
    let mut commands = Vec::new();
    for topic in moves.topics() {
        commands.extend(set_replicas(run, topic, |side| Some(moves.list(topic, side))));
    }
    for broker in moves.brokers() {
        commands.extend(set_rates(run, broker, Some(step.rate.0)));
    }
    commands
}

impl Act<Throttle> for verb::Throttle {
    fn no_effect(step: &Throttle, run: &Runner<'_>) -> Option<String> {
        if let Some(table) = &step.reassign {
            let adds_nothing = moves(step, run).0.values().all(|replicas| replicas.destinations.is_empty());
            let why = "the reassignment adds no replica, so there is no traffic to throttle";
            return verb::Reassign::no_effect(table, run).or_else(|| adds_nothing.then(|| why.to_owned()));
        }
        if moves(step, run).0.is_empty() {
            return Some(
                "no reassignment is in progress; to start one with a throttle, add the key `reassign`"
                    .to_owned(),
            );
        }
        throttle_commands(step, run)
            .is_empty()
            .then(|| "the reassignment already has this throttle".to_owned())
    }

    fn act(step: &Throttle, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        run.heading(&format!("throttle reassignments to {} bytes per second", step.rate.0));
        for command in throttle_commands(step, run) {
            run.order_without_heading(command, at)?;
        }
        step.reassign.iter().try_for_each(|table| verb::Reassign::act(table, run, at))
    }
}

/// Returns the partitions that are being reassigned.
fn in_progress(run: &Runner<'_>) -> Vec<String> {
    let metadata = run.world.nodes.control_plane();
    let moving = metadata.partitions().into_iter().filter(|partition| metadata.adding(*partition).is_some());
    moving.map(|partition| partition.to_string()).collect()
}

/// Returns the commands that remove the throttles of a reassignment (`clearAllThrottles`). They remove the rates of all
/// live brokers and of the partitions' replicas, and the replica lists of the partitions' topics.
fn removal_commands(of: &Many<Partition>, run: &Runner<'_>) -> Vec<NodeCommand> {
    let observed = run.observed();
    let is_replica =
        |broker| of.0.iter().any(|Partition(partition)| observed.assigned(*partition).contains(&broker));
    let brokers = run.world.nodes.broker_nodes().map(|(broker, _)| broker);
    let brokers = brokers.filter(|broker| observed.is_registered(*broker) || is_replica(*broker));
    let topics: BTreeSet<Topic> = of.0.iter().map(|Partition(partition)| partition.topic).collect_btree_set();
    let lists = topics.into_iter().filter_map(|topic| set_replicas(run, topic, |_| None));
    brokers.filter_map(|broker| set_rates(run, broker, None)).chain(lists).collect()
}

impl Act<Many<Partition>> for verb::VerifyReassignment {
    fn no_effect(of: &Many<Partition>, run: &Runner<'_>) -> Option<String> {
        (in_progress(run).is_empty() && removal_commands(of, run).is_empty())
            .then(|| "no reassignment is in progress, and there is no throttle to remove".to_owned())
    }

    fn act(of: &Many<Partition>, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let text = format!("verify the reassignment of {}", all_of(of).1);
        let moving = in_progress(run).join(", ");
        if !moving.is_empty() {
            run.heading(&format!("{text}: still in progress for {moving}, so the throttles stay"));
            return Ok(());
        }
        run.heading(&format!("{text}: complete, so the throttles are removed"));
        removal_commands(of, run).into_iter().try_for_each(|command| run.order_without_heading(command, at))
    }
}
