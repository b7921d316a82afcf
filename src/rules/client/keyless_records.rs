//! For records without a key, the producer's partitioner chooses the partition. This choice determines the batch sizes
//! and the load on each broker. The table shows whether each of three partitioners switches to another partition or
//! stays on the current one. The first column is what has happened since the last switch.
//!
//! | since the last switch                    | round-robin  | sticky       | uniform-sticky |
//! |------------------------------------------|--------------|--------------|----------------|
//! | one record                               | **switches** | stays        | stays          |
//! | the next record needs a new batch        | switches     | **switches** | stays          |
//! | `batch.size` bytes, and no batch is open | switches     | switches     | **switches**   |
//! | `batch.size` bytes, and a batch is open  | switches     | stays        | stays          |
//! | twice `batch.size` bytes                 | switches     | stays        | **switches**   |
//!
//! Round robin creates many small batches. The original sticky partitioner creates few batches, but sends more data to
//! slow brokers. Batches for a slow broker fill up while they wait, whereas batches for a fast broker are sent half
//! empty.

use crate::era::Release;

rule! {
    /// When a producer switches to another partition for records without a key.
    KeylessRecords("keyless-records", Producing) {
        /// The producer switches to the next partition with every record.
        RoundRobin("round-robin", "before KIP-480", [(Release::FIRST, Release::new(2, 4, 0))]),
        /// The producer switches to a random other partition when it starts a new batch.
        Sticky("sticky", "KIP-480", [(Release::new(2, 4, 0), Release::new(3, 3, 0))]),
        /// The producer picks a random partition after `batch.size` bytes, and prefers partitions with short queues.
        UniformSticky("uniform-sticky", "KIP-794", [(Release::new(3, 3, 0), Release::NEXT)]),
    }
}

/// A producer's state for its sticky partition: the partition to which it currently sends records that have no key.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct SoFar {
    /// The number of bytes that the producer has appended to its current sticky partition since it chose that
    /// partition.
    pub bytes: u64,
    /// Whether the next record needs a new batch, because the sticky partition's last batch is full or has been sent.
    pub needs_a_batch: bool,
    /// Whether the producer has a batch for its sticky partition that still accepts records.
    pub is_open: bool,
}

impl KeylessRecords {
    /// Returns the behaviour of the classes `DefaultPartitioner` and `UniformStickyPartitioner`, which KIP-794 has left
    /// as they were.
    pub fn of_partitioner_class(self) -> KeylessRecords {
        if self == KeylessRecords::UniformSticky { KeylessRecords::Sticky } else { self }
    }

    /// Returns whether the next record without a key goes to another partition.
    pub fn goes_on(self, so_far: SoFar, batch_size: u64) -> bool {
        match self {
            KeylessRecords::RoundRobin => true,
            KeylessRecords::Sticky => so_far.needs_a_batch,
            KeylessRecords::UniformSticky => {
                so_far.bytes >= batch_size && !so_far.is_open || so_far.bytes >= 2 * batch_size
            }
        }
    }

    /// Returns whether the producer distributes records without a key round robin, rather than to random partitions.
    pub fn takes_turns(self) -> bool {
        self == KeylessRecords::RoundRobin
    }

    /// Returns whether the partitioner may pick the current partition again when it chooses a new random partition for
    /// records without a key.
    pub fn may_stay(self) -> bool {
        self == KeylessRecords::UniformSticky
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_partitioner_switches_at_its_own_threshold() {
        use KeylessRecords::{RoundRobin, Sticky, UniformSticky};
        for (bytes, needs_a_batch, is_open, expected) in [
            (10, false, true, [true, false, false]),
            (10, true, false, [true, true, false]),
            (100, true, false, [true, true, true]),
            (100, false, true, [true, false, false]),
            (200, false, true, [true, false, true]),
        ] {
            let so_far = SoFar { bytes, needs_a_batch, is_open };
            let rules = [RoundRobin, Sticky, UniformSticky];
            assert_eq!(rules.map(|rule| rule.goes_on(so_far, 100)), expected, "{so_far:?}");
        }
        assert!(RoundRobin.takes_turns() && !Sticky.takes_turns() && !UniformSticky.takes_turns());
        assert!(UniformSticky.may_stay() && !Sticky.may_stay());
    }
}
