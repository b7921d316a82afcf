//! Follows each record of a share group through all leaders of its partition, until it has a fate.

use crate::history::observation::ranges::Ranges;
use crate::history::observation::share_partitions::{Leader, may_be_aborted};
use kafka::broker::Broker;
use kafka::collections::SortedMap;
use kafka::ids::{LeaderEpoch, Offset, TopicPartition};
use kafka::messages::share_state::StateCall;
use kafka::share::{
    AcknowledgeType, Commit, RecordState, SharePartitionKey, StateBatch, StateCause, StoredState,
};
use kafka::time::Time;
use std::ops::Range;

/// What has become of a record in a share group.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Fate {
    /// The start offset has passed the record, or its offset counts as finished, although it was never acknowledged.
    Skipped,
    /// It was archived at the delivery limit.
    Exhausted,
    /// It was deleted from the log before it was finished.
    Deleted,
    /// Compaction removed it before it was finished, which is no loss.
    Compacted,
    Accepted,
    Rejected,
    /// It has not been delivered, or is in flight.
    Unfinished,
    /// It was aborted, and the group reads only committed records.
    Aborted,
    /// It is below the group's first start offset.
    BeforeStart,
}

impl Fate {
    pub const ALL: [Fate; 9] = {
        use Fate::*;
        [Skipped, Exhausted, Deleted, Compacted, Accepted, Rejected, Unfinished, Aborted, BeforeStart]
    };

    /// Returns the word for the fate in scenario files and JSON, and the words in a story.
    pub fn names(self) -> (&'static str, &'static str) {
        match self {
            Fate::Skipped => ("skipped", "SKIPPED"),
            Fate::Exhausted => ("archived", "ARCHIVED at the delivery limit"),
            Fate::Deleted => ("deleted", "deleted unfinished"),
            Fate::Compacted => ("compacted", "removed by compaction"),
            Fate::Accepted => ("accepted", "accepted"),
            Fate::Rejected => ("rejected", "rejected"),
            Fate::Unfinished => ("unfinished", "unfinished"),
            Fate::Aborted => ("aborted", "aborted"),
            Fate::BeforeStart => ("before_start", "before the group's start"),
        }
    }

    fn after(state: RecordState, cause: StateCause) -> Fate {
        match cause {
            _ if !state.is_finished() => Fate::Unfinished,
            StateCause::Acknowledged(AcknowledgeType::Accept) => Fate::Accepted,
            StateCause::Acknowledged(AcknowledgeType::Reject) => Fate::Rejected,
            StateCause::Acknowledged(AcknowledgeType::Gap) | StateCause::Removed => Fate::Deleted,
            StateCause::Aborted => Fate::Aborted,
            _ => Fate::Exhausted,
        }
    }
}

/// Returns whether a leader confirms an accept or a reject with a change of this cause.
pub(crate) fn is_confirmation(cause: StateCause) -> bool {
    matches!(cause, StateCause::Acknowledged(AcknowledgeType::Accept | AcknowledgeType::Reject))
}

/// What has happened to the record at an offset, at all leaders.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct RecordFate {
    /// The epoch of the leader that first had the record. A batch of a later epoch has another record.
    pub seen_in: LeaderEpoch,
    pub deliveries: u32,
    pub fate: Fate,
    /// The leader epoch of the share-partition that has confirmed an accept or a reject.
    pub confirmed_in: Option<LeaderEpoch>,
}

impl RecordFate {
    fn new(seen_in: LeaderEpoch) -> RecordFate {
        RecordFate { seen_in, deliveries: 0, fate: Fate::Unfinished, confirmed_in: None }
    }
}

/// What has happened to a share-partition since it was first loaded, or since an operator reset it.
#[derive(Clone, Debug)]
pub(crate) struct PartitionFates {
    pub partition: TopicPartition,
    pub state_epoch: i32,
    /// The first start offset, and the epoch of the leader that had it.
    pub first: (i64, LeaderEpoch),
    /// The highest leader epoch in which a leader has loaded it.
    loaded_in: LeaderEpoch,
    /// The highest start offset so far.
    pub passed: i64,
    /// The start offset at the last change.
    pub start: i64,
    pub records: Ranges<RecordFate>,
    pub reads_committed: bool,
    /// When it was first loaded, or a record was last delivered.
    pub delivered_at: Time,
}

/// The fates of the records in each share-partition that a leader has loaded.
#[derive(Clone, Default, Debug)]
pub(crate) struct ShareFates(pub SortedMap<SharePartitionKey, PartitionFates>);

impl ShareFates {
    /// Notes that a leader has loaded a share-partition. Returns the offsets whose records it has skipped.
    pub fn on_loaded(
        &mut self,
        leader: &Leader<'_>,
        leader_epoch: LeaderEpoch,
        stored: &StoredState,
        start: i64,
        now: Time,
    ) -> Vec<Range<i64>> {
        let fates = self.0.entry(leader.key.clone()).or_insert_with(|| PartitionFates {
            partition: leader.partition,
            state_epoch: stored.state_epoch,
            first: (start, leader_epoch),
            loaded_in: leader_epoch,
            passed: start,
            start,
            records: Ranges::default(),
            reads_committed: false,
            delivered_at: now,
        });
        let config = leader.broker.share_group_config(&leader.key.group);
        fates.loaded_in = fates.loaded_in.max(leader_epoch);
        fates.reads_committed = config.reads_committed;
        fates.on_stored(stored, config.delivery_limit);
        fates.pass(leader, start)
    }

    pub fn on_commit(&mut self, commit: &Commit, coordinator: &Broker) {
        let (Some(fates), Some(state)) = (self.0.get_mut(&commit.key), &commit.state) else { return };
        fates.on_stored(state, coordinator.share_group_config(&commit.key.group).delivery_limit);
        if matches!(commit.call, Some(StateCall::Initialize { .. })) {
            fates.state_epoch = state.state_epoch;
        }
    }
}

impl PartitionFates {
    /// Applies a change of records by the leader that has loaded the share-partition in `loaded_in`.
    pub fn on_records(
        &mut self,
        leader: &Leader<'_>,
        loaded_in: LeaderEpoch,
        batch: &StateBatch,
        cause: StateCause,
        now: Time,
    ) {
        let Some(replica) = leader.replica() else { return };
        let new = RecordFate::new(replica.leader_epoch);
        // A deposed leader may release or deliver a record that its successor has loaded as finished.
        let is_deposed = loaded_in < self.loaded_in;
        if cause != StateCause::Fetched {
            let fate = Fate::after(batch.state, cause);
            let is_confirmed = is_confirmation(cause);
            return self.records.update(batch.offsets.clone(), |own| {
                let own = own.unwrap_or(&new);
                let is_final =
                    own.confirmed_in.is_some() && !is_confirmed || is_deposed && fate == Fate::Unfinished;
                Some(RecordFate {
                    fate: if is_final { own.fate } else { fate },
                    confirmed_in: is_confirmed.then_some(loaded_in).or(own.confirmed_in),
                    // The leader archives an aborted record before the response that would have delivered it.
                    deliveries: if fate == Fate::Aborted { 0 } else { own.deliveries },
                    ..*own
                })
            });
        }
        self.delivered_at = now;
        for (info, offsets) in leader.batches(&batch.offsets) {
            // A fetch also acquires the offsets that compaction has emptied, but delivers nothing for them.
            let cleanup = leader.history.cleanups.get(leader.partition);
            let rewritten = cleanup.filter(|cleanup| cleanup.originals.contains_key(&info));
            let parts = match rewritten.and_then(|cleanup| cleanup.contents.get(&info)) {
                Some(content) => offsets.map(|at| (at..at + 1, content.has(Offset(at)))).collect(),
                None => vec![(offsets, true)],
            };
            for (offsets, has_records) in parts {
                self.records.update(offsets, |own| {
                    let own = own.filter(|own| info.epoch <= own.seen_in).unwrap_or(&new);
                    let fate =
                        if own.confirmed_in.is_some() || is_deposed { own.fate } else { Fate::Unfinished };
                    Some(RecordFate { deliveries: own.deliveries + u32::from(has_records), fate, ..*own })
                });
            }
        }
    }

    /// Notes that a leader has moved its start offset to `start`. Returns the offsets whose records it has skipped.
    pub fn pass(&mut self, leader: &Leader<'_>, start: i64) -> Vec<Range<i64>> {
        let Some(replica) = leader.replica() else { return Vec::new() };
        let passed = self.records.within(self.passed..start).into_iter();
        let unfinished = passed.filter(|(_, own)| own.is_none_or(|own| own.fate == Fate::Unfinished));
        let unfinished = Vec::from_iter(unfinished.map(|(offsets, _)| offsets));
        self.passed = self.passed.max(start);
        self.start = start;
        let new = RecordFate::new(replica.leader_epoch);
        let mut skipped: Vec<Range<i64>> = Vec::new();
        for offsets in unfinished {
            self.records.update(offsets.clone(), |own| {
                Some(RecordFate { fate: Fate::Deleted, ..*own.unwrap_or(&new) })
            });
            for (batch, kept) in leader.batches(&offsets).into_iter().filter(|(batch, _)| !batch.is_control) {
                let fate = if self.reads_committed && may_be_aborted(&batch, &replica) {
                    Fate::Aborted
                } else {
                    Fate::Skipped
                };
                self.records.update(kept.clone(), |own| own.map(|own| RecordFate { fate, ..*own }));
                match skipped.last_mut() {
                    _ if fate == Fate::Aborted => {}
                    Some(last) if last.end == kept.start => last.end = kept.end,
                    _ => skipped.push(kept),
                }
            }
        }
        skipped
    }

    /// Gives records the fate that a stored state has for them. Their leader may not have learned of its write.
    fn on_stored(&mut self, stored: &StoredState, limit: i16) {
        for batch in stored.batches.iter().filter(|batch| batch.state.is_finished()) {
            let fate = match batch.state {
                RecordState::Acknowledged => Fate::Accepted,
                _ if batch.count >= limit => Fate::Exhausted,
                _ => Fate::Rejected,
            };
            self.records.update(batch.offsets.clone(), |own| {
                own.map(|own| RecordFate {
                    fate: if own.fate == Fate::Unfinished { fate } else { own.fate },
                    ..*own
                })
            });
        }
    }
}
