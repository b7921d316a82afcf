//! Finds the logs in which coordinators store a group's offsets and transactions, and whether they have lost records.

use super::calls::Transactions;
use crate::base::nodes::Nodes;
use crate::history::observation::committed_log::CommittedLog;
use crate::history::observation::groups_seen::offsets_partition;
use crate::history::observation::history::History;
use kafka::collections::Collect;
use kafka::coordinator::partition_for;
use kafka::ids::{Offset, TopicPartition};
use kafka::time::Time;
use kafka::transaction::TRANSACTION_STATE_TOPIC;

/// The partitions of internal topics on which the transactional offsets of one group depend.
pub(crate) struct CoordinatorLogs<'a> {
    /// The group's partition of `__consumer_offsets`.
    offsets: Option<&'a CommittedLog>,
    /// The partitions of `__transaction_state` whose producers have sent offsets for the group.
    transactions: Vec<&'a CommittedLog>,
    history: &'a History,
}

impl<'a> CoordinatorLogs<'a> {
    pub fn of(group: &str, all: &Transactions, history: &'a History, nodes: &Nodes) -> CoordinatorLogs<'a> {
        let own = all
            .with_offsets()
            .filter(|transaction| transaction.offsets.keys().any(|(name, _)| **name == *group));
        let producers = own.map(|transaction| transaction.producer).collect_set();
        let mut transactions: Vec<_> = history
            .committed_logs()
            .filter(|log| log.partition.topic.name() == TRANSACTION_STATE_TOPIC)
            .collect();
        let count = transactions.len() as i32;
        transactions.retain(|log| {
            // The account does not have the `transactional.id` of a real producer, which may be in any partition.
            let mut ids = producers.iter().map(|producer| all.id_of(*producer));
            ids.any(|id| id.is_none_or(|id| partition_for(id, count) == log.partition.partition))
        });
        CoordinatorLogs { offsets: offsets_partition(history, nodes, group), transactions, history }
    }

    /// Returns when the last marker was committed that can have changed the group's offsets.
    pub fn last_marker_at(&self) -> Option<Time> {
        let marker = self.offsets?.committed.iter().rev().find(|committed| committed.batch.is_control)?;
        Some(marker.at)
    }

    /// Returns a partition that had lost records by the time `at`.
    pub fn lost_by(&self, at: Time) -> Option<TopicPartition> {
        let mut logs = self.transactions.iter().chain(&self.offsets);
        logs.find(|log| self.has_lost_by(log, at)).map(|log| log.partition)
    }

    /// Returns a partition whose loss can explain the offsets that the group has now. A transaction coordinator
    /// changes them only with a marker, whereas a loss in `__consumer_offsets` changes them by itself.
    pub fn loss_behind_offsets(&self) -> Option<TopicPartition> {
        let own = self.offsets.filter(|log| self.has_lost_by(log, Time::NEVER));
        own.map(|log| log.partition).or_else(|| self.lost_by(self.last_marker_at()?))
    }

    /// Records that were deleted count as lost, because a new coordinator cannot load them. The history does not have
    /// the time of a deletion, so they count at any time.
    fn has_lost_by(&self, log: &CommittedLog, at: Time) -> bool {
        // The time of a loss is recorded at a change of a replica, which may not have followed the loss yet.
        let first_loss = self.history.first_losses.get(&log.partition);
        log.rewrites > 0 && first_loss.is_none_or(|loss| *loss <= at)
            || log.is_made_anew
            || log.deleted > Offset::ZERO
    }
}
