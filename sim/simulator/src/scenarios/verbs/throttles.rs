//! The scenario steps that set and remove replication throttles, as `kafka-reassign-partitions.sh` does
//! (`ReassignPartitionsCommand`).
//!
//! Each step runs several admin commands: one for each topic, and one for each broker. Kafka's tool first requests the
//! current assignments from the cluster. These steps read them directly from the cluster metadata.

use super::admin::{all_of, broker_settings};
use super::operators::targets;
use super::{Verb, verb};
use crate::base::control_plane::Settings;
use crate::scenarios::check::mentions::partitions;
use crate::scenarios::names::Names;
use crate::scenarios::problem::Problem;
use crate::scenarios::run::{At, Runner, Stop};
use crate::scenarios::source::{Found, Path};
use crate::scenarios::syntax::strict::objects;
use crate::scenarios::words::{Bandwidth, Many, Partition, Table};
use kafka::collections::{Collect, SortedMap};
use kafka::command::NodeCommand;
use kafka::config::ThrottleSide;
use kafka::ids::{BrokerId, Topic, TopicPartition};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// A limit on the replication traffic of partition reassignments.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
#[non_exhaustive]
pub struct Throttle {
    /// The bytes per second that each broker of the reassignment may send as a leader, and may fetch as a follower.
    pub rate: Bandwidth,
    /// The reassignment to start: a map from partition to broker ids, preferred leader first. If omitted, a
    /// reassignment must be in progress.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reassign: Option<Table<Vec<i32>>>,
}

objects!(Throttle);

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

/// Returns the reassignments in progress, together with those that the step starts.
fn moves(step: &Throttle, run: &Runner<'_>) -> SortedMap<TopicPartition, Move> {
    let metadata = run.world.nodes.control_plane();
    let mut requested: SortedMap<_, _> = step.reassign.iter().flat_map(targets).collect_map();
    let of = |partition| {
        let adding = metadata.adding(partition);
        let mut sources = metadata.assignment(partition).to_vec();
        sources.retain(|broker| adding.as_ref().is_none_or(|adding| !adding.contains(broker)));
        let mut destinations = requested.remove(&partition).or(adding)?;
        destinations.retain(|broker| !sources.contains(broker));
        Some((partition, Move { sources, destinations }))
    };
    metadata.partitions().into_iter().filter_map(of).collect_map()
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
    let list = |topic: Topic, side| {
        let replicas = moves.iter().filter(|(of, _)| of.topic == topic).flat_map(|(of, replicas)| {
            replicas.throttled(side).iter().map(move |broker| format!("{}:{broker}", of.partition))
        });
        Some(Vec::from_iter(replicas.collect_set()).join(","))
    };
    let topics: BTreeSet<Topic> = moves.keys().map(|partition| partition.topic).collect_btree_set();
    let brokers: BTreeSet<BrokerId> = moves
        .values()
        .flat_map(|replicas| replicas.sources.iter().chain(&replicas.destinations))
        .copied()
        .collect_btree_set();
    let lists = topics.into_iter().filter_map(|topic| set_replicas(run, topic, |side| list(topic, side)));
    lists.chain(brokers.into_iter().filter_map(|broker| set_rates(run, broker, Some(step.rate.0)))).collect()
}

impl Verb<Throttle> for verb::Throttle {
    fn check(step: &Throttle, names: &Names, path: &Path) -> Result<(), Found> {
        if step.rate.0 == 0 || i64::try_from(step.rate.0).is_err() {
            let what = format!("`rate` is {}; expected 1 to {} bytes per second", step.rate.0, i64::MAX);
            return Err((path.key("rate"), Problem::new(what)));
        }
        step.reassign.iter().try_for_each(|table| verb::Reassign::check(table, names, &path.key("reassign")))
    }

    fn no_effect(step: &Throttle, run: &Runner<'_>) -> Option<String> {
        if let Some(table) = &step.reassign {
            let adds_nothing = moves(step, run).values().all(|replicas| replicas.destinations.is_empty());
            let why = "the reassignment adds no replica, so there is no traffic to throttle";
            return verb::Reassign::no_effect(table, run).or_else(|| adds_nothing.then(|| why.to_owned()));
        }
        if moves(step, run).is_empty() {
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
            run.order_without_heading(command, at);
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

impl Verb<Many<Partition>> for verb::VerifyReassignment {
    fn check(of: &Many<Partition>, names: &Names, path: &Path) -> Result<(), Found> {
        partitions(names, of, path)
    }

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
        removal_commands(of, run).into_iter().for_each(|command| run.order_without_heading(command, at));
        Ok(())
    }
}
