//! Tracks the batches that idempotent producers have sent more than once.
//!
//! A leader can append an attempt after the producer has completed the batch, or after its process has ended. The
//! attempts are therefore recorded when they are sent.

use crate::base::nodes::Process;
use crate::history::observation::shared_index::SharedIndex;
use crate::history::observation::shared_list::SharedList;
use kafka::ids::TopicPartition;

/// Two attempts of one batch. Their CRCs differ if the producer has given the batch another epoch or sequence number.
#[derive(Copy, Clone, Debug)]
struct Pair {
    partition: TopicPartition,
    crc: u32,
    other_crc: u32,
}

#[derive(Clone, Default, Debug)]
pub(crate) struct RetriedBatches {
    pairs: SharedList<Pair>,
    by_crc: SharedIndex,
}

impl RetriedBatches {
    /// Called after the step in which a process has sent a produce request.
    pub fn on_request(&mut self, sender: &Process) {
        let Process::Producer(producer) = sender else { return };
        if !producer.is_idempotent() {
            return;
        }
        for batch in producer.retries_in_flight() {
            let partition = batch.partition;
            for entry in batch.records.entries() {
                let crc = entry.header.crc;
                if self.other_attempts(partition, crc).contains(&crc) {
                    continue;
                }
                self.add(Pair { partition, crc, other_crc: crc });
                // An earlier attempt can also be the one that is appended last.
                for &earlier in &batch.earlier_crcs {
                    self.add(Pair { partition, crc, other_crc: earlier });
                    self.add(Pair { partition, crc: earlier, other_crc: crc });
                }
            }
        }
    }

    fn add(&mut self, pair: Pair) {
        self.by_crc.push(pair.crc);
        self.pairs.push(pair);
    }

    /// Returns the CRCs of the other attempts of the batch that was sent with `crc`. There are none without a retry.
    pub fn other_attempts(&self, partition: TopicPartition, crc: u32) -> Vec<u32> {
        let candidates = self.by_crc.places(crc).filter_map(|place| self.pairs.get(place));
        let own = candidates.filter(|pair| pair.partition == partition && pair.crc == crc);
        own.map(|pair| pair.other_crc).collect()
    }
}
