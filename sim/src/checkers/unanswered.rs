//! Finds the batch in the log for each `send()` call with `acks=0`. The offset cannot be used for that, because the
//! producer receives no response.
//!
//! 1. When the producer writes a request to its connection, the CRC of each batch is recorded. A leader keeps the CRC.
//! 2. The producer immediately reports the calls as complete. They belong to the batches that it has just sent.
//! 3. When a leader appends a batch with that CRC, the calls are matched with it. The records of calls that are never
//!    matched are lost.
//!
//! A leader rewrites the bytes if the topic uses `LogAppendTime`, or if producer and broker use different message
//! formats. Such calls are never matched although their records are in the log. The end-of-run audit then counts the
//! log's records that have no known sender, and treats that many of the unmatched records as written.

use kafka::command::SendId;
use kafka::ids::TopicPartition;
use kafka::log::batch::RecordSet;
use kafka::messages::produce::ProduceRequest;
use kafka::partition_map::PartitionMap;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The `acks=0` batches that were sent and have not been appended yet.
#[derive(Clone, Default, Debug)]
pub(super) struct Unanswered {
    /// The `send()` calls in each `acks=0` batch that was sent but not appended yet, by partition and CRC. One CRC can
    /// have several batches, because the same bytes may have been sent more than once.
    left: Arc<PartitionMap<BTreeMap<u32, Vec<Vec<SendId>>>>>,
    /// For each partition in the last produce request: the CRCs of the batches, and how many of these batches are
    /// already matched with a `send()` call. Before message format v2, the CRCs are those of the individual log
    /// entries.
    latest: Vec<(TopicPartition, Vec<u32>, usize)>,
}

impl Unanswered {
    /// Records the batches of an `acks=0` request that a producer sends.
    pub fn on_request(&mut self, request: &ProduceRequest) {
        let crcs = |(partition, set): &(TopicPartition, RecordSet)| {
            (*partition, set.entries().iter().map(|batch| batch.header.crc).collect(), 0)
        };
        self.latest = request.partitions.iter().map(crcs).collect();
    }

    /// Matches a completed `send()` call with its batch in the producer's most recent `acks=0` request. `records` is
    /// the number of records that were sent together.
    pub fn is_done(&mut self, send: SendId, partition: TopicPartition, records: usize) {
        let Some((_, crcs, taken)) = self.latest.iter_mut().find(|(of, ..)| *of == partition) else { return };
        // If the request has a single batch, all `send()` calls share it. Otherwise the message format is older than
        // v2, and each record is a separate log entry.
        let (from, to) = match crcs.len() {
            1 => (0, 1),
            many => (*taken, (*taken + records).min(many)),
        };
        let known = Arc::make_mut(&mut self.left).get_or_insert_with(partition, BTreeMap::new);
        for crc in &crcs[from..to] {
            let batches = known.entry(*crc).or_default();
            match batches.last_mut() {
                Some(sends) if *taken > 0 && crcs.len() == 1 => sends.push(send),
                _ => batches.push(vec![send]),
            }
        }
        *taken += if crcs.len() == 1 { 1 } else { records };
    }

    /// Handles a produce request that is still in flight when the run ends: removes its `send()` calls from the pending
    /// calls, and returns them. If several pending batches have the same bytes, uses the batch that was sent last.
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

    /// Returns whether a batch was sent to the partition that no leader has appended yet.
    #[inline]
    pub fn waits(&self, partition: TopicPartition) -> bool {
        !self.left.is_empty() && self.left.get(partition).is_some_and(|left| !left.is_empty())
    }

    /// Removes and returns the `send()` calls in a batch that a leader has appended. Empty if no pending batch has this
    /// CRC.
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
