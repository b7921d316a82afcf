//! Handling of new topics and partitions (`TopicChange`, `PartitionModifications`, `onNewPartitionCreation`).
//!
//! 1. List `/brokers/topics` with a watch, and remove deleted topics from the cache. Read the assignments of new
//!    topics, with a watch on each.
//! 2. New partitions move to `NewPartition` and their replicas to `NewReplica`. Then the partitions move to
//!    `OnlinePartition`, which writes the leader and ISR and sends LeaderAndIsr, and the replicas to `OnlineReplica`.
//! 3. Partitions that are added to an existing topic's assignment go through the same states.
//!
//! Partitions that are added to a topic that is being deleted are not created. From Kafka 2.0 on, the controller also
//! removes them from the topic's znode (rule `late-partitions`).

use super::calls::{self, Work};
use super::election::Strategy;
use super::partition_state_machine::PartitionState;
use super::replica_state_machine::ReplicaState;
use super::{KafkaController, PartitionStep, ReplicaStep, Step};
use crate::collections::Collect;
use crate::common::znode::{TOPICS, ZnodeData, topic_path};
use crate::ids::{Topic, TopicPartition};
use crate::messages::zookeeper::Op;
use crate::zookeeper::session::Outcome;
use std::collections::BTreeSet;

/// The next step in handling new topics or partitions.
#[derive(Clone, Debug)]
pub(super) enum TopicStep {
    /// List the topics under `/brokers/topics` in ZooKeeper.
    Load,
    /// Read the replica assignments of the topics under `/brokers/topics` that the controller does not know yet.
    Listed,
    /// The controller has read the replica assignments of these new topics from ZooKeeper. Create their partitions.
    Read(Vec<Topic>),
    /// Read the replica assignment of this topic from ZooKeeper, to find added partitions.
    LoadPartitions(Topic),
    /// Create the partitions that were added to the topic's assignment.
    PartitionsRead(Topic),
}

impl KafkaController {
    /// Runs the next step of handling new topics or partitions.
    pub(super) fn topics(&mut self, step: TopicStep, outcome: Outcome, w: &mut Work<'_, '_>) {
        match step {
            TopicStep::Load => self.submit(vec![calls::list(TOPICS)], Step::Topics(TopicStep::Listed), w),
            TopicStep::Listed => {
                let topics: BTreeSet<Topic> =
                    calls::children(&outcome[0]).iter().map(|name| Topic::new(name)).collect_btree_set();
                let new: Vec<Topic> = topics.difference(&self.context.topics).copied().collect();
                let gone: Vec<Topic> = self.context.topics.difference(&topics).copied().collect();
                for topic in gone {
                    self.context.remove_topic(topic, self.era.rules.reassignment);
                }
                self.context.topics = topics;
                let reads = new.iter().map(|topic| calls::get(topic_path(*topic), true)).collect();
                self.submit(reads, Step::Topics(TopicStep::Read(new)), w);
            }
            TopicStep::Read(topics) => {
                let reads = topics.into_iter().zip(&outcome);
                let new = reads.flat_map(|(topic, read)| self.load_assignments(topic, read)).collect();
                self.create_partitions(new);
            }
            TopicStep::LoadPartitions(topic) => {
                let read = vec![calls::get(topic_path(topic), true)];
                self.submit(read, Step::Topics(TopicStep::PartitionsRead(topic)), w);
            }
            TopicStep::PartitionsRead(topic) => {
                // If the topic is not in the controller's cache yet, skip it here. A `TopicChange` event later in the
                // queue will handle it.
                if self.context.topics.contains(&topic) {
                    if self.context.is_queued_for_deletion(topic) {
                        return self.restore_assignment(topic, &outcome, w);
                    }
                    let new = self.load_assignments(topic, &outcome[0]);
                    self.create_partitions(new);
                }
            }
        }
    }

    /// Removes newly added partitions from the znode of a topic that is being deleted.
    fn restore_assignment(&mut self, topic: Topic, read: &Outcome, w: &mut Work<'_, '_>) {
        let Some((ZnodeData::Topic(found), _)) = calls::data(&read[0]) else { return };
        let mut known = (**found).clone();
        known.retain(|&partition, _| {
            self.context.assignments.contains_key(&TopicPartition { topic, partition })
        });
        if known.len() < found.len()
            && w.env.decide(self.era.rules.late_partitions, |rule| rule.are_taken_out())
        {
            let data = ZnodeData::Topic(known.into());
            self.write(vec![Op::SetData { path: topic_path(topic), data, version: None }], Step::Done, w);
        }
    }

    /// Schedules the state changes that bring new partitions online (`onNewPartitionCreation`).
    fn create_partitions(&mut self, new: Vec<TopicPartition>) {
        if new.is_empty() {
            return;
        }
        let replicas = self.context.replicas_of(&new);
        self.next(vec![
            Step::Partitions(PartitionStep::Change(new.clone(), PartitionState::NewPartition, None)),
            Step::Replicas(ReplicaStep::Change(replicas.clone(), ReplicaState::NewReplica)),
            Step::Partitions(PartitionStep::Change(
                new,
                PartitionState::OnlinePartition,
                Some(Strategy::Offline),
            )),
            Step::Replicas(ReplicaStep::Change(replicas, ReplicaState::OnlineReplica)),
        ]);
    }
}
