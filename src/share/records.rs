//! The records of `__share_group_state`, in Kafka's binary format, and how their batches are combined.
//!
//! A key has its type, the group id, the topic id and the partition number. A *snapshot* (type 0) replaces the state
//! of that share-partition, and an *update* (type 1) is merged into it.

use crate::collections::SortedMap;
use crate::common::share::{RecordState, SharePartitionKey, StateBatch, StoredState};
use crate::coordinator::encoding::{end, nested, read_end, write_list};
use crate::ids::{LeaderEpoch, TopicId};
use crate::messages::schema::{Malformed, Reader, Writer};
use crate::time::Timestamp;
use bytes::Bytes;

/// A record of `__share_group_state`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Record {
    /// The whole state of a share-partition.
    Snapshot(Snapshot),
    /// A change to the snapshot with this epoch. Its state epoch is not stored.
    Update(i32, StoredState),
    /// The state was deleted.
    Tombstone,
}

/// The whole state of a share-partition, as its coordinator stores it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Snapshot {
    /// The snapshot epoch, which later updates name.
    pub epoch: i32,
    /// When the state was last changed by a snapshot.
    pub created_at: Timestamp,
    /// When this record was written.
    pub written_at: Timestamp,
    /// The start offset and the states of the records.
    pub state: StoredState,
}

impl Record {
    /// Serializes the key and the value.
    pub(super) fn write(&self, of: &SharePartitionKey) -> (Bytes, Option<Bytes>) {
        let mut key = Writer::versioned(matches!(self, Record::Update(..)).into());
        key.string(&of.group);
        key.uuid(of.partition.0.0);
        key.int32(of.partition.1);
        let (epoch, state, snapshot) = match self {
            Record::Snapshot(snapshot) => (snapshot.epoch, &snapshot.state, Some(snapshot)),
            Record::Update(epoch, state) => (*epoch, state, None),
            Record::Tombstone => return (key.finish(), None),
        };
        let mut value = Writer::flexible();
        value.int16(0);
        value.int32(epoch);
        snapshot.into_iter().for_each(|_| value.int32(state.state_epoch));
        value.int32(state.leader_epoch.0);
        value.int64(state.start.unwrap_or(-1));
        snapshot
            .into_iter()
            .flat_map(|it| [it.created_at, it.written_at])
            .for_each(|time| value.int64(time.0));
        write_list(&mut value, state.batches.iter(), |value, batch| {
            value.int64(batch.offsets.start);
            value.int64(batch.offsets.end - 1);
            value.int8(batch.state as i8);
            value.int16(batch.count);
            end(value, None);
        });
        end(&mut value, state.finished.map(|finished| nested(|field| field.int32(finished))));
        (key.finish(), Some(value.finish()))
    }

    /// Deserializes a record.
    ///
    /// # Errors
    /// If the bytes are not a record of this topic.
    pub fn read(key: &Bytes, value: Option<&Bytes>) -> Result<(SharePartitionKey, Record), Malformed> {
        let mut key = Reader::new(key);
        let is_snapshot = [true, false].get(key.int16()? as usize).copied().ok_or(Malformed)?;
        let of = SharePartitionKey { group: key.string()?, partition: (TopicId(key.uuid()?), key.int32()?) };
        let Some(value) = &mut value.map(Reader::flexible) else { return Ok((of, Record::Tombstone)) };
        let (_version, epoch) = (value.int16()?, value.int32()?);
        let state_epoch = if is_snapshot { value.int32()? } else { 0 };
        let (leader_epoch, start) =
            (LeaderEpoch(value.int32()?), Some(value.int64()?).filter(|start| *start != -1));
        let times =
            if is_snapshot { Some((Timestamp(value.int64()?), Timestamp(value.int64()?))) } else { None };
        let batches = value.list(|value| {
            let (first, last, state, count) = (value.int64()?, value.int64()?, value.int8()?, value.int16()?);
            let states = [RecordState::Available, RecordState::Acknowledged, RecordState::Archived];
            let state = states.into_iter().find(|known| *known as i8 == state).ok_or(Malformed)?;
            value.end_of_struct().map(|()| StateBatch {
                offsets: first..last.saturating_add(1),
                state,
                count,
            })
        })?;
        let state = StoredState {
            state_epoch,
            leader_epoch,
            start,
            finished: read_end(value, Reader::int32)?,
            batches,
        };
        let record = match times {
            Some((created_at, written_at)) => {
                Record::Snapshot(Snapshot { epoch, created_at, written_at, state })
            }
            None => Record::Update(epoch, state),
        };
        Ok((of, record))
    }
}

/// Combines batches into sorted ones that do not overlap and are not below `start`. Where batches overlap, the higher
/// delivery count wins, and then the higher state (`PersisterStateBatchCombiner`).
pub fn combine<'a>(batches: impl IntoIterator<Item = &'a StateBatch>, start: Option<i64>) -> Vec<StateBatch> {
    let mut edges = Vec::new();
    for batch in batches {
        let (first, rank) = (batch.offsets.start.max(start.unwrap_or(0)), (batch.count, batch.state));
        edges.extend(
            (first < batch.offsets.end)
                .then_some([(first, 1, rank), (batch.offsets.end, -1, rank)])
                .into_iter()
                .flatten(),
        );
    }
    edges.sort_unstable();
    // The number of batches of each rank that cover the offsets from `from` on.
    let (mut covering, mut from, mut combined) = (SortedMap::<(i16, RecordState), i32>::new(), 0, Vec::new());
    for (offset, change, rank) in edges {
        if let Some((&(count, state), _)) = covering.last_key_value().filter(|_| from < offset) {
            StateBatch { offsets: from..offset, state, count }.append_to(&mut combined);
        }
        *covering.entry(rank).or_default() += change;
        covering.retain(|_, batches| *batches > 0);
        from = offset;
    }
    combined
}

#[cfg(test)]
mod tests {
    use super::*;
    use RecordState::{Acknowledged, Archived, Available};

    fn batch(offsets: std::ops::Range<i64>, state: RecordState, count: i16) -> StateBatch {
        StateBatch { offsets, state, count }
    }

    #[test]
    fn the_higher_count_wins_and_then_the_higher_state() {
        let batches = [
            batch(0..10, Available, 2),
            batch(3..5, Acknowledged, 1),
            batch(5..7, Archived, 2),
            batch(7..12, Archived, 2),
        ];
        assert_eq!(combine(&batches, Some(2)), [batch(2..5, Available, 2), batch(5..12, Archived, 2)]);
    }

    #[test]
    fn records_are_read_back() {
        let key = SharePartitionKey { group: "g".into(), partition: (TopicId(9), 1) };
        let state = StoredState {
            start: Some(4),
            finished: Some(2),
            batches: vec![batch(5..7, Archived, 2)],
            ..StoredState::NONE
        };
        let (created_at, written_at) = (Timestamp(1), Timestamp(2));
        let snapshot = Snapshot {
            epoch: 3,
            created_at,
            written_at,
            state: StoredState { state_epoch: 8, ..state.clone() },
        };
        for record in [Record::Snapshot(snapshot), Record::Update(3, state), Record::Tombstone] {
            let (bytes, value) = record.write(&key);
            assert_eq!(Record::read(&bytes, value.as_ref()), Ok((key.clone(), record)));
        }
    }
}
