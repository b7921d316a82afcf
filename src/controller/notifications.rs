//! Notifications that brokers send the controller as sequential znodes: ISR changes and log directory failures
//! (`IsrChangeNotification`, `LogDirEventNotification`).
//!
//! 1. List the notification znodes, with a watch, and read each one.
//! 2. For ISR changes, read the states of the named partitions and send UpdateMetadata to every broker. From 2.7 on,
//!    leaders send requests to the controller instead of these notifications. For log directory failures, send the
//!    named brokers LeaderAndIsr for all their replicas. The responses show which replicas are offline.
//! 3. Delete the notification znodes.

use super::calls::{self, Work};
use super::reassignment::ReassignmentStep;
use super::replica_state_machine::ReplicaState;
use super::{KafkaController, MetadataScope, ReplicaStep, Step};
use crate::collections::Collect;
use crate::common::znode::{ISR_CHANGES, LOG_DIR_EVENTS, ZnodeData};
use crate::ids::{BrokerId, TopicPartition};
use crate::messages::zookeeper::{OpResult, ZkError};
use crate::zookeeper::session::Outcome;
use std::collections::BTreeSet;

/// The next step in handling ISR change notifications or log directory failure notifications, which brokers write to
/// ZooKeeper.
#[derive(Clone, Debug)]
pub(super) enum NotificationStep {
    /// List the children of `/isr_change_notification`, in which partition leaders report ISR changes.
    LoadIsrChanges,
    /// Read each znode that the controller found under `/isr_change_notification`.
    IsrsListed,
    /// Read the leader and ISR from ZooKeeper for each partition that an `/isr_change_notification` znode names.
    IsrsRead(Vec<String>),
    /// Cache the changed leader and ISR states that the controller has read from ZooKeeper, and send them to the
    /// brokers in UpdateMetadata.
    StatesRead(Vec<TopicPartition>, Vec<String>),
    /// List the children of `/log_dir_event_notification`, in which brokers report failed log directories.
    LoadLogDirEvents,
    /// Read each znode that the controller found under `/log_dir_event_notification`.
    LogDirsListed,
    /// Send LeaderAndIsr to the brokers that have reported a failed log directory in `/log_dir_event_notification`.
    LogDirsRead(Vec<String>),
    /// Delete these ISR change or log directory notification znodes, which the controller has processed.
    Delete(Vec<String>),
}

fn paths(parent: &str, listed: &Result<OpResult, ZkError>) -> Vec<String> {
    calls::children(listed).iter().map(|name| format!("{parent}/{name}")).collect()
}

impl KafkaController {
    /// Runs the next step of handling ISR change notifications or log directory failure notifications.
    pub(super) fn notifications(&mut self, step: NotificationStep, outcome: Outcome, w: &mut Work<'_, '_>) {
        let then = |step| Step::Notifications(step);
        match step {
            NotificationStep::LoadIsrChanges => {
                self.submit(vec![calls::list(ISR_CHANGES)], then(NotificationStep::IsrsListed), w);
            }
            NotificationStep::IsrsListed => {
                let paths = paths(ISR_CHANGES, &outcome[0]);
                let reads = paths.iter().map(|path| calls::get(path.as_str(), false)).collect();
                self.submit(reads, then(NotificationStep::IsrsRead(paths)), w);
            }
            NotificationStep::IsrsRead(paths) => {
                let named = outcome.iter().filter_map(|read| match calls::data(read) {
                    Some((ZnodeData::IsrChange(partitions), _)) => Some(partitions.to_vec()),
                    _ => None,
                });
                let partitions: BTreeSet<TopicPartition> = named.flatten().collect_btree_set();
                let partitions: Vec<TopicPartition> = partitions.into_iter().collect();
                let reads = partitions.iter().map(|partition| self.read_state(*partition)).collect();
                self.submit(reads, then(NotificationStep::StatesRead(partitions, paths)), w);
            }
            NotificationStep::StatesRead(partitions, paths) => {
                self.load_states(&partitions, &outcome);
                let mut steps = Vec::new();
                if !partitions.is_empty() {
                    steps.push(Step::SendMetadata(MetadataScope::Partitions(partitions.clone())));
                }
                // During an upgrade, an older leader still writes its ISR to ZooKeeper (KAFKA-10521).
                for partition in partitions {
                    if !self.watches_states && self.context.being_reassigned.contains_key(&partition) {
                        steps.push(Step::Reassignment(ReassignmentStep::MaybeComplete(partition)));
                    }
                }
                steps.push(then(NotificationStep::Delete(paths)));
                self.next(steps);
            }
            NotificationStep::LoadLogDirEvents => {
                self.submit(vec![calls::list(LOG_DIR_EVENTS)], then(NotificationStep::LogDirsListed), w);
            }
            NotificationStep::LogDirsListed => {
                let paths = paths(LOG_DIR_EVENTS, &outcome[0]);
                let reads = paths.iter().map(|path| calls::get(path.as_str(), false)).collect();
                self.submit(reads, then(NotificationStep::LogDirsRead(paths)), w);
            }
            NotificationStep::LogDirsRead(paths) => {
                let named = outcome.iter().filter_map(|read| match calls::data(read) {
                    Some((ZnodeData::LogDirEvent(broker), _)) => Some(*broker),
                    _ => None,
                });
                let brokers: BTreeSet<BrokerId> = named.collect_btree_set();
                let brokers: Vec<BrokerId> = brokers.into_iter().collect();
                let replicas = self.context.replicas_on(&brokers);
                self.next(vec![
                    Step::Replicas(ReplicaStep::Change(replicas, ReplicaState::OnlineReplica)),
                    then(NotificationStep::Delete(paths)),
                ]);
            }
            NotificationStep::Delete(paths) => {
                self.write(paths.into_iter().map(calls::delete).collect(), Step::Done, w);
            }
        }
    }
}
