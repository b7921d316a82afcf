//! Reads the partitions of the internal topics that a broker leads, as their records are appended.
//!
//! The logs are read from a copy of the disk, so that reading does not affect the simulation.

use super::broker_step::{Append, BrokerStep, Waiting};
use super::offset_retention::OffsetsLog;
use super::report::Report;
use super::share_log::ShareLog;
use super::transaction_log::TransactionLog;
use crate::checkers::properties::requests::led;
use kafka::broker::Broker;
use kafka::broker::replica::view::ReplicaView;
use kafka::collections::SortedMap;
use kafka::group::OFFSETS_TOPIC;
use kafka::ids::{LeaderEpoch, Offset, TopicPartition};
use kafka::share::SHARE_STATE_TOPIC;
use kafka::transaction::TRANSACTION_STATE_TOPIC;

/// The state that the records of a partition describe, including the uncommitted ones.
#[derive(Clone)]
pub(super) enum Contents {
    Offsets(OffsetsLog),
    Transactions(TransactionLog),
    Shares(ShareLog),
    /// A record could not be read, so nothing is concluded from the log in this leader epoch.
    Unreadable,
}

impl Contents {
    fn empty(partition: TopicPartition) -> Option<Contents> {
        match partition.topic.name() {
            OFFSETS_TOPIC => Some(Contents::Offsets(OffsetsLog::default())),
            TRANSACTION_STATE_TOPIC => Some(Contents::Transactions(TransactionLog::default())),
            SHARE_STATE_TOPIC => Some(Contents::Shares(ShareLog::default())),
            _ => None,
        }
    }
}

/// One partition in one leader epoch.
#[derive(Clone)]
pub(super) struct LedLog {
    pub epoch: LeaderEpoch,
    pub read_to: Offset,
    pub contents: Contents,
}

/// The internal partitions that a broker leads.
#[derive(Clone, Default)]
pub(super) struct LedLogs(pub SortedMap<TopicPartition, LedLog>);

impl LedLogs {
    pub fn contents(&self, partition: TopicPartition) -> Option<&Contents> {
        self.0.get(&partition).map(|log| &log.contents)
    }

    /// Removes and returns the log of a partition, if the broker no longer leads it in that log's epoch.
    pub fn remove_if_resigned(&mut self, partition: TopicPartition, broker: &Broker) -> Option<LedLog> {
        let epoch = led(broker, partition).map(|view| view.leader_epoch);
        if epoch == Some(self.0.get(&partition)?.epoch) { None } else { self.0.remove(&partition) }
    }

    /// Reads and checks the new records of a partition whose replica has changed.
    pub fn on_change(
        &mut self,
        partition: TopicPartition,
        step: &BrokerStep<'_>,
        waiting: &mut [Waiting],
        report: &mut Report<'_>,
    ) {
        let Some(view) = led(step.broker, partition) else { return };
        let is_new = self.0.get(&partition).is_some_and(|log| log.epoch == view.leader_epoch);
        if !is_new && let Some(contents) = Contents::empty(partition) {
            self.0.insert(partition, LedLog { epoch: view.leader_epoch, read_to: Offset::ZERO, contents });
        }
        let Some(log) = self.0.get_mut(&partition) else { return };
        let mut append = Append { step, partition, high_watermark: view.high_watermark, is_new, waiting };
        let is_damaged =
            step.history.get(partition).is_some_and(|it| it.damaged.contains(&step.finished.node));
        if is_damaged || log.read(&view, &mut append, report).is_none() {
            log.contents = Contents::Unreadable;
        }
    }
}

impl LedLog {
    /// Reads up to the log end offset. Returns `None` if the disk fails or a record is malformed.
    fn read(
        &mut self,
        view: &ReplicaView<'_>,
        append: &mut Append<'_>,
        report: &mut Report<'_>,
    ) -> Option<()> {
        let end = view.log.end_offset();
        self.read_to = self.read_to.max(view.log.start_offset());
        if self.read_to >= end || matches!(self.contents, Contents::Unreadable) {
            return Some(());
        }
        let mut disk = append.step.finished.disk.clone();
        while self.read_to < end {
            let batches = view.log.read(self.read_to, end, u32::MAX, true, &mut disk).ok()?;
            self.read_to = batches.last().map_or(end, |last| last.header.next_offset().max(self.read_to + 1));
            for batch in &batches {
                match &mut self.contents {
                    Contents::Offsets(log) => log.on_batch(batch, append, report)?,
                    Contents::Transactions(log) => log.on_batch(batch, append, report)?,
                    Contents::Shares(log) => log.on_batch(batch)?,
                    Contents::Unreadable => {}
                }
            }
        }
        Some(())
    }
}
