//! Finds the simplifications that have affected a run.
//!
//! Nodes report most of them ([`kafka::simplification`]). This module adds those that only the scenario can see, such
//! as a power failure just after a segment has rolled. It removes those that do not matter to the scenario, such as a
//! difference in a metric that no condition reads.

use super::watch::asks;
use super::{RunResult, Runner, any_condition};
use crate::base::nodes::{Process, Status};
use crate::history::simplified::Occurrence;
use crate::language::check::validate::ValidScenario;
use crate::language::grammar::condition::Condition;
use crate::language::grammar::step::groups::Subscribe;
use crate::language::grammar::step::{Step, has_step};
use kafka::collections::SharedSort;
use kafka::command::{Delivery, MemberCommand};
use kafka::consumer::membership::RebalanceEvent;
use kafka::era::Release;
use kafka::ids::{NodeId, Topic, TopicPartition};
use kafka::log::partition_log::PartitionLog;
use kafka::messages::ApiKey;
use kafka::simplification::Simplification;
use kafka::time::Micros;

/// How long after a roll Kafka's background thread may still be flushing the previous segment.
const FLUSH_AFTER_ROLL: Micros = Micros::from_millis(100);

/// The number of characters that a deleted log's directory has after the topic name: `-0.`, a UUID and `-delete`.
const DELETED_SUFFIX: usize = 42;

/// Returns the simplifications that have affected a run, in the order of their first occurrence.
pub fn affecting(ready: &ValidScenario, result: &RunResult) -> Vec<Occurrence> {
    let steps = &ready.scenario().steps;
    let reads = |metric: &str| {
        let is_of_metric =
            |one: &Condition| matches!(one, Condition::Metric(is) if is.name.starts_with(metric));
        any_condition(steps, &|condition| asks(condition, is_of_metric))
    };
    let matters = |occurrence: &Occurrence| match occurrence.simplification {
        Simplification::AddingReplicasInMetric => reads("UnderReplicatedPartitions"),
        Simplification::ControllerShrinkInMetric => reads("IsrShrinksPerSec"),
        Simplification::DuplicatesInMetric => reads("BytesInPerSec") || reads("MessagesInPerSec"),
        Simplification::MoveThrottleLost => {
            has_step(steps, |step| matches!(step, Step::MoveReplica(moved) if moved.throttle.is_some()))
        }
        // Later releases delete nothing above the high watermark, which a replica without a role has not loaded.
        Simplification::RetentionWithoutRole => {
            const IGNORES_HIGH_WATERMARK: &[(Release, bool)] =
                &[(Release::FIRST, true), (Release::new(0, 11, 0), false)];
            result.era.release.look_up(IGNORES_HIGH_WATERMARK) == Some(&true)
        }
        _ => true,
    };
    let mut all: Vec<Occurrence> = result.world.simplified.occurrences().filter(matters).collect();
    all.shared_sort_by_key(|occurrence| occurrence.at);
    all
}

impl Runner<'_> {
    /// Notices the simplification that affects a step, if any. Called before the step is executed.
    pub(super) fn notice_simplification(&mut self, step: &Step) {
        if let Step::DeleteTopic(deletion) = step.bare() {
            self.world.simplified.deleted_topics.push(Topic::new(&deletion.topic));
        }
        if let Some((simplification, node)) = self.simplification_of(step) {
            let now = self.world.now();
            self.world.simplified.add(simplification, node, now);
        }
    }

    fn simplification_of(&self, step: &Step) -> Option<(Simplification, NodeId)> {
        let nodes = &self.world.nodes;
        match step.bare() {
            Step::StepClock(jump) => {
                let node = self.who(&jump.node)?;
                let is_client =
                    matches!(*nodes.slot(node).process, Process::Producer(_) | Process::Consumer(_));
                is_client.then_some((Simplification::ClientClockJump, node))
            }
            Step::PowerOff(off) => {
                let node = self.who(&off.node)?;
                let has_just_rolled = |log: &PartitionLog| {
                    log.segment_count() > 1 && nodes.now < log.active_segment().created + FLUSH_AFTER_ROLL
                };
                self.has_log(node, &has_just_rolled).then_some((Simplification::FlushAfterRoll, node))
            }
            Step::Age(_) => {
                let lacks_timestamp = |log: &PartitionLog| {
                    log.active_segment().first_timestamp.is_some_and(|first| first.0 < 0)
                };
                let (node, _) = nodes.brokers().find(|(node, _)| self.has_log(*node, &lacks_timestamp))?;
                Some((Simplification::AgeWithoutTimestamp, node))
            }
            Step::Set(set) if set.settings.get("segment.index.bytes").is_some() => {
                let has_records = |log: &PartitionLog| {
                    log.partition().topic.name() == set.topic && log.active_segment().size > 0
                };
                let (node, _) = nodes.brokers().find(|(node, _)| self.has_log(*node, &has_records))?;
                Some((Simplification::IndexSizeChange, node))
            }
            Step::DeleteTopic(deletion) => {
                let has_offline_directories =
                    ApiKey::DescribeLogDirs.newest_version(self.era.release).is_some();
                let fits = self.era.rules.long_topic_name.fits(deletion.topic.len() + DELETED_SUFFIX);
                (!fits && !has_offline_directories).then_some((Simplification::LongTopicName, self.operator))
            }
            Step::ElectPreferred(_) => {
                const USES_REQUEST: &[(Release, bool)] =
                    &[(Release::FIRST, false), (Release::new(3, 0, 0), true)];
                let uses_request = self.era.release.look_up(USES_REQUEST) == Some(&true);
                let differs = uses_request && nodes.has_zookeeper() && !self.reaches_controller_both_ways();
                differs.then_some((Simplification::ElectionThroughZnode, self.operator))
            }
            Step::Subscribe(subscribe) => {
                Some((Simplification::SubscriptionKind, self.changes_kind(subscribe)?))
            }
            _ => None,
        }
    }

    /// Returns whether an admin tool reaches a working controller both directly and through ZooKeeper.
    fn reaches_controller_both_ways(&self) -> bool {
        let Some((controller, _)) = self.world.nodes.active_controller() else { return false };
        let links = &self.world.kernel.network.links;
        let path = [self.operator, NodeId::ZOOKEEPER, controller];
        path.iter().all(|from| {
            self.world.nodes.slot(*from).status == Status::Up
                && path.iter().all(|to| !links.is_cut(*from, *to))
        })
    }

    /// Returns whether `node` is a running broker that has a log for which `is_wanted` holds.
    fn has_log(&self, node: NodeId, is_wanted: &dyn Fn(&PartitionLog) -> bool) -> bool {
        let Some(broker) = self.world.nodes.broker(node) else { return false };
        let mut replicas = broker.partitions().into_iter().filter_map(|partition| broker.replica(partition));
        replicas.any(|replica| is_wanted(replica.log))
    }

    /// Returns a consumer that a step changes from topic names to a pattern, or from a pattern to topic names.
    fn changes_kind(&self, subscribe: &Subscribe) -> Option<NodeId> {
        let has_other_kind = |node: &NodeId| {
            self.applications.subscribed.get(node).is_some_and(|before| {
                matches!(before, MemberCommand::SubscribeToPattern(_)) != subscribe.pattern.is_some()
            })
        };
        subscribe.by.0.iter().filter_map(|name| self.world.nodes.find(name)).find(has_other_kind)
    }

    /// Notices a member that was just assigned a recreated topic for which its group has an offset. That offset can
    /// only be one of the deleted topic, because no member has read the new one yet.
    #[inline]
    pub(super) fn notice_offsets_of_deleted_topics(&mut self) {
        if self.world.simplified.deleted_topics.is_empty() {
            return;
        }
        let mut assigned: Vec<(NodeId, TopicPartition)> = Vec::new();
        for (node, delivery) in self.world.deliveries() {
            if let Delivery::Rebalanced(RebalanceEvent::Assigned(partitions)) = delivery {
                assigned.extend(partitions.iter().map(|partition| (*node, *partition)));
            }
        }
        assigned.retain(|(_, partition)| self.world.simplified.deleted_topics.contains(&partition.topic));
        for (node, partition) in assigned {
            self.world.simplified.deleted_topics.retain(|topic| *topic != partition.topic);
            if self.would_ignore_offset(node, partition) {
                let now = self.world.now();
                self.world.simplified.add(Simplification::OffsetOfDeletedTopic, node, now);
            }
        }
    }

    /// Returns whether the group of the consumer `node` has an offset whose topic id Kafka would compare.
    fn would_ignore_offset(&self, node: NodeId, partition: TopicPartition) -> bool {
        const COMPARES_IDS: &[(Release, bool)] = &[(Release::FIRST, false), (Release::new(4, 2, 0), true)];
        let slot = self.world.nodes.slot(node);
        let Process::Consumer(consumer) = &*slot.process else { return false };
        let group = &consumer.config().group;
        group.has_consumer_protocol
            && slot.era.release.look_up(COMPARES_IDS) == Some(&true)
            && group.id.as_ref().is_some_and(|id| self.observed().committed(id, partition).is_some())
    }
}
