//! The origin of each batch that a leader appended, and the consumers that received it.

use crate::base::facts::{EventId, Fact};
use crate::base::record_name::RecordName;
use crate::story::names::{info, marker};
use crate::story::timeline::is_own;
use kafka::collections::SortedMap;
use kafka::command::{Delivery, SendId};
use kafka::ids::{LeaderEpoch, NodeId, Offset, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::log::partition_log::BatchInfo;
use kafka::note::{Note, ReplicaNote};

/// A batch as its leader appended it.
#[derive(Clone, Debug)]
pub struct Batch {
    pub info: BatchInfo,
    /// The node that sent the batch to the leader.
    pub sender: NodeId,
    /// The index of the first batch with the same bytes, if a retry has written this batch again.
    pub duplicates: Option<usize>,
    /// The producer id, if the batch belongs to a transaction.
    pub producer_id: Option<i64>,
    /// `COMMIT` or `ABORT`, if the batch is a transaction marker.
    pub marker: Option<&'static str>,
    /// The key, if the batch has a single record.
    pub key: Option<RecordName>,
    /// The polls that returned records of the batch, each with the consumer's position before and after it.
    pub reads: Vec<(EventId, NodeId, Offset, Offset)>,
}

/// The batches of all partitions except those of internal topics.
#[derive(Clone, Default, Debug)]
pub struct Batches {
    /// The batches of each partition, in the order in which they were appended.
    pub all: SortedMap<TopicPartition, Vec<Batch>>,
    /// The event in which each `send()` call was acknowledged.
    pub acked: SortedMap<SendId, EventId>,
    /// The indexes in `all` of the batches with the same base offset and leader epoch.
    indexes: SortedMap<(TopicPartition, Offset, LeaderEpoch), Vec<usize>>,
    /// The index in `all` of the first batch with each CRC.
    first_with_crc: SortedMap<(TopicPartition, u32), usize>,
}

impl Batches {
    /// Returns the index of a stored batch among the batches of its partition. A batch that the cleaner has rewritten
    /// has another CRC, and is found by its base offset and leader epoch.
    pub fn index_of(&self, partition: TopicPartition, stored: &BatchInfo) -> Option<usize> {
        // Before message format v2, the cleaner also raises the base offset when it removes the first records.
        let covering = || {
            let mut earlier = self.indexes.range(..(partition, stored.base_offset, stored.epoch));
            let ((of, _, epoch), alike) = earlier.next_back()?;
            let covers = |index: &usize| self.all[of][*index].info.last_offset >= stored.last_offset;
            ((*of, *epoch) == (partition, stored.epoch) && alike.last().is_some_and(covers)).then_some(alike)
        };
        let alike = self.indexes.get(&(partition, stored.base_offset, stored.epoch)).or_else(covering)?;
        let exact = alike.iter().find(|index| self.all[&partition][**index].info.crc == stored.crc);
        exact.or(alike.last()).copied()
    }

    pub(in crate::story::timeline) fn take(&mut self, event: EventId, node: NodeId, fact: &Fact<'_>) {
        match fact {
            Fact::Note(Note::Replica(partition, ReplicaNote::AppendedAsLeader { records, from }))
                if is_own(*partition) =>
            {
                records.entries().iter().for_each(|batch| self.add(*partition, batch, *from));
            }
            Fact::Delivery(Delivery::Acked { send, .. }) => _ = self.acked.insert(*send, event),
            Fact::Delivery(Delivery::Polled { partition, batches, from, position, .. }) => {
                for batch in batches {
                    if let Some(index) = self.index_of(*partition, &info(batch)) {
                        self.all.entry(*partition).or_default()[index]
                            .reads
                            .push((event, node, *from, *position));
                    }
                }
            }
            _ => {}
        }
    }

    fn add(&mut self, partition: TopicPartition, batch: &RecordBatch, sender: NodeId) {
        let info = info(batch);
        let is_single = info.base_offset == info.last_offset && !info.is_control;
        let key = is_single.then(|| batch.records().next()?.ok()?.key).flatten();
        let all = self.all.entry(partition).or_default();
        self.indexes.entry((partition, info.base_offset, info.epoch)).or_default().push(all.len());
        let first = *self.first_with_crc.entry((partition, info.crc)).or_insert(all.len());
        all.push(Batch {
            duplicates: (first < all.len()).then_some(first),
            info,
            sender,
            producer_id: info.is_transactional.then_some(batch.header.producer_id),
            marker: marker(batch),
            key: key.map(|key| RecordName::of(Some(&key))),
            reads: Vec::new(),
        });
    }
}
