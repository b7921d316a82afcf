//! A copy of each share-partition at each of its leaders, and of the state that share coordinators have committed.
//!
//! The copies are built from the changes that each step of a broker has made (`Broker::share_changes`).

use super::history::History;
use super::ranges::Ranges;
use kafka::broker::Broker;
use kafka::broker::replica::view::ReplicaView;
use kafka::collections::SortedMap;
use kafka::ids::{LeaderEpoch, NodeId, Offset, TopicPartition};
use kafka::log::partition_log::BatchInfo;
use kafka::messages::share_state::StateCall;
use kafka::share::{Commit, RecordState, SharePartitionKey, StateBatch, StateCause, StoredState};
use std::ops::Range;
use std::sync::Arc;

/// The leader of a share-partition, after one of its steps.
pub(crate) struct Leader<'a> {
    pub node: NodeId,
    pub broker: &'a Broker,
    pub key: &'a SharePartitionKey,
    pub partition: TopicPartition,
    pub history: &'a History,
}

impl Leader<'_> {
    pub fn replica(&self) -> Option<ReplicaView<'_>> {
        self.broker.replica(self.partition)
    }

    /// Returns the batches that the log has at these offsets, each with its part of them.
    pub fn batches(&self, offsets: &Range<i64>) -> Vec<(BatchInfo, Range<i64>)> {
        let Some(ReplicaView { log, .. }) = self.replica() else { return Vec::new() };
        let from = offsets.start.max(log.start_offset().0);
        let end = offsets.end;
        let batches =
            log.batches_from(Offset(from)).iter().take_while(|batch| batch.base_offset.0 < end && from < end);
        batches
            .map(|batch| (*batch, from.max(batch.base_offset.0)..end.min(batch.last_offset.0 + 1)))
            .collect()
    }
}

/// Returns whether a batch is in the range of an aborted transaction. It may belong to another producer.
pub(crate) fn may_be_aborted(batch: &BatchInfo, replica: &ReplicaView<'_>) -> bool {
    batch.is_transactional
        && !replica.log.aborted_transactions(batch.base_offset, batch.last_offset + 1).is_empty()
}

/// Returns whether a partition has lost committed records.
pub(crate) fn has_losses(partition: TopicPartition, history: &History) -> bool {
    history.get(partition).is_some_and(|log| !log.lost.is_empty() || log.unclean.is_some())
}

/// Returns whether the controller has begun a later leader epoch of a partition than this broker knows.
pub(crate) fn is_deposed(broker: &Broker, partition: TopicPartition, history: &History) -> bool {
    let newest = history.get(partition).and_then(|log| log.state.as_ref()).map(|state| state.leader_epoch);
    broker.replica(partition).is_some_and(|replica| Some(replica.leader_epoch) < newest)
}

/// A record between the start offset and the end offset of a share-partition.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct InFlight {
    pub state: RecordState,
    pub deliveries: i16,
    /// The member that has acquired the record.
    pub holder: Option<Arc<str>>,
}

/// A share-partition at one leader, from its load until it is dropped.
#[derive(Clone, Debug)]
pub(crate) struct Loaded {
    pub leader_epoch: LeaderEpoch,
    /// From the start offset to the end of the in-flight records.
    pub window: Range<i64>,
    pub records: Ranges<InFlight>,
    /// Whether an operator has reset the share-partition since the load.
    pub is_outdated: bool,
}

impl Loaded {
    pub fn new(leader_epoch: LeaderEpoch, stored: &StoredState, start: i64) -> Loaded {
        let mut records = Ranges::default();
        for batch in &stored.batches {
            let record = InFlight { state: batch.state, deliveries: batch.count, holder: None };
            records.update(batch.offsets.clone(), |_| Some(record.clone()));
        }
        let window = start..stored.batches.last().map_or(start, |last| last.offsets.end);
        Loaded { leader_epoch, window, records, is_outdated: false }
    }

    pub fn on_start_moved(&mut self, start: i64) {
        self.window = start..self.window.end.max(start);
        // A record whose batch has been deleted stays acquired until its lock or its member ends that.
        self.records
            .update(i64::MIN..start, |own| own.filter(|own| own.state == RecordState::Acquired).cloned());
    }

    pub fn on_records(
        &mut self,
        leader: &Leader<'_>,
        batch: &StateBatch,
        cause: StateCause,
        member: Option<&Arc<str>>,
    ) {
        if cause == StateCause::Fetched && batch.offsets.end > self.window.end {
            let batch_end =
                leader.batches(&batch.offsets).last().map_or(0, |(last, _)| last.last_offset.0 + 1);
            self.window.end = batch_end.max(batch.offsets.end);
        }
        let holder = member.filter(|_| batch.state == RecordState::Acquired).cloned();
        let record = InFlight { state: batch.state, deliveries: batch.count, holder };
        self.records.update(batch.offsets.clone(), |_| Some(record.clone()));
    }
}

/// What a share coordinator has last committed for a share-partition.
#[derive(Clone, Debug)]
pub(crate) struct Committed {
    pub state: StoredState,
    /// The highest leader epoch since the initialization.
    pub fence: LeaderEpoch,
    pub stored_in: TopicPartition,
}

/// The share-partitions of all leaders and coordinators.
#[derive(Clone, Default, Debug)]
pub(crate) struct SharePartitions {
    pub loaded: SortedMap<(SharePartitionKey, NodeId), Loaded>,
    pub committed: SortedMap<SharePartitionKey, Committed>,
    /// The end of the last batch that was seen committed, for each partition of `__share_group_state`.
    pub committed_ends: SortedMap<TopicPartition, Offset>,
}

impl SharePartitions {
    /// Notes that a share-partition starts anew, which its present leaders do not know yet.
    pub fn on_reset(&mut self, key: &SharePartitionKey) {
        for (_, loaded) in self.loaded.iter_mut().filter(|((of, _), _)| of == key) {
            loaded.is_outdated = true;
        }
    }

    /// Returns whether a commit is older than one that was seen. A new coordinator commits the records above its high
    /// watermark again, and a deposed coordinator can learn of a commit after its successor has written more.
    pub fn is_repeated(&self, broker: &Broker, commit: &Commit, history: &History) -> bool {
        let (stored_in, end) = commit.at;
        (commit.call.is_none() || is_deposed(broker, stored_in, history))
            && self.committed_ends.get(&stored_in).is_some_and(|seen| end < *seen)
    }

    pub fn on_commit(&mut self, commit: &Commit) {
        let (stored_in, end) = commit.at;
        self.committed_ends.insert(stored_in, end);
        let before = self.committed.remove(&commit.key);
        let Some(state) = commit.state.clone() else { return };
        let keeps_fence = !matches!(commit.call, None | Some(StateCall::Initialize { .. }));
        let fence = before.filter(|_| keeps_fence).map_or(LeaderEpoch(0), |before| before.fence);
        let committed = Committed { fence: fence.max(state.leader_epoch), state, stored_in };
        self.committed.insert(commit.key.clone(), committed);
    }

    /// Replaces the states of a partition of `__share_group_state` with those that its coordinator has loaded.
    pub fn on_load(
        &mut self,
        stored_in: TopicPartition,
        end: Offset,
        states: &[(SharePartitionKey, StoredState)],
    ) {
        self.committed_ends.insert(stored_in, end);
        self.committed.retain(|_, committed| committed.stored_in != stored_in);
        for (key, state) in states {
            let committed = Committed { state: state.clone(), fence: state.leader_epoch, stored_in };
            self.committed.insert(key.clone(), committed);
        }
    }
}
