//! Determines whether the record of a `send()` call with `acks=0` reached the log. The producer receives no response
//! and so learns no offset. Records are therefore identified by the CRC of their batch.
//!
//! 1. When the producer sends a request, this module stores the CRC of each batch. Appending does not change the CRC.
//! 2. The producer immediately reports its `send()` calls as complete. This module links them to the stored CRCs.
//! 3. When a leader appends a batch with a stored CRC, the linked `send()` calls count as written. All other calls
//!    count as lost.
//!
//! The CRC does change if the topic uses `LogAppendTime` or its own `compression.type`, or if producer and broker use
//! different message formats. Such records are in the log, but are never matched with a `send()` call. To correct for
//! this, the check at the end of the run counts the records in the log that have no known sender. It treats that many
//! calls as written.

use kafka::collections::SortedMap;
use kafka::command::SendId;
use kafka::ids::TopicPartition;
use kafka::log::batch::RecordSet;
use kafka::messages::produce::ProduceRequest;
use kafka::partition_map::PartitionMap;
use std::sync::Arc;

/// The `acks=0` batches that were sent and have not been appended yet.
#[derive(Clone, Default, Debug)]
pub(crate) struct Unanswered {
    /// The `acks=0` batches that were sent but not appended yet, by partition and CRC. Each batch is stored as the list
    /// of its `send()` calls. Several batches share a CRC if the same bytes were sent more than once.
    left: Arc<PartitionMap<SortedMap<u32, Vec<Vec<SendId>>>>>,
    /// The most recent `acks=0` produce request, with one entry for each partition:
    ///
    /// - The partition.
    /// - The CRCs of its batches. Before message format v2, each message has its own CRC and counts as a batch.
    /// - If there is one batch, the number of its `send()` calls that the producer has reported as complete so far. If
    ///   there are several, the number of records in those completed calls.
    latest: Vec<(TopicPartition, Vec<u32>, usize)>,
}

impl Unanswered {
    /// Stores the CRC of each batch in an `acks=0` produce request that a producer sends.
    pub fn on_request(&mut self, request: &ProduceRequest) {
        let crcs = |(partition, set): &(TopicPartition, RecordSet)| {
            (*partition, set.entries().iter().map(|batch| batch.header.crc).collect(), 0)
        };
        self.latest = request.partitions.iter().map(crcs).collect();
    }

    /// Called when the producer reports an `acks=0` `send()` call as complete. Finds the call's batch in the most
    /// recent produce request, and stores the call under that batch's CRC. `records` is the number of records that the
    /// call sent.
    pub fn is_done(&mut self, send: SendId, partition: TopicPartition, records: usize) {
        let Some((_, crcs, taken)) = self.latest.iter_mut().find(|(of, ..)| *of == partition) else { return };
        // Select the CRCs of the batches that contain the records of this `send()` call. From message format v2 on, a
        // request has one batch per partition, which all calls share. In older formats, each record has its own CRC.
        let (from, to) = match crcs.len() {
            1 => (0, 1),
            many => (*taken, (*taken + records).min(many)),
        };
        let known = Arc::make_mut(&mut self.left).get_or_insert_with(partition, SortedMap::new);
        for crc in &crcs[from..to] {
            let batches = known.entry(*crc).or_default();
            match batches.last_mut() {
                Some(sends) if *taken > 0 && crcs.len() == 1 => sends.push(send),
                _ => batches.push(vec![send]),
            }
        }
        *taken += if crcs.len() == 1 { 1 } else { records };
    }

    /// Called for an `acks=0` produce request that is still in flight when the simulation ends. Returns the `send()`
    /// calls whose records are in the request, and stops tracking them. If several tracked batches have the same CRC,
    /// this function selects the one that was sent last.
    pub fn take_under_way(&mut self, request: &ProduceRequest) -> Vec<SendId> {
        let mut taken = Vec::new();
        for (partition, set) in &request.partitions {
            let Some(left) = Arc::make_mut(&mut self.left).get_mut(*partition) else { continue };
            for batch in set.entries() {
                taken.extend(left.get_mut(&batch.header.crc).and_then(Vec::pop).unwrap_or_default());
            }
        }
        taken
    }

    /// Returns whether any `acks=0` batch that was sent to the partition has not been appended by a leader yet.
    #[inline]
    pub fn waits(&self, partition: TopicPartition) -> bool {
        !self.left.is_empty() && self.left.get(partition).is_some_and(|left| !left.is_empty())
    }

    /// Returns the `send()` calls whose records are in the `acks=0` batch that a leader has just appended. The batch is
    /// found by its CRC and removed from the pending batches. The list is empty if no pending batch has this CRC.
    pub fn appended(&mut self, partition: TopicPartition, crc: u32) -> Vec<SendId> {
        if !self.waits(partition) {
            return Vec::new();
        }
        let Some(left) = Arc::make_mut(&mut self.left).get_mut(partition) else { return Vec::new() };
        let Some(batches) = left.get_mut(&crc) else { return Vec::new() };
        let sends = batches.remove(0);
        if batches.is_empty() {
            left.remove(&crc);
        }
        sends
    }
}
