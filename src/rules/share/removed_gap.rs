//! The stored state of a share-partition has a gap for the records that were acquired and never written. A new leader
//! fetches from the start of that gap, until a fetch has acquired something.

use crate::era::Release;

rule! {
    /// What a leader does with a gap in the stored state, if compaction has removed the records of that gap.
    RemovedGap("removed-gap", ShareGroups) {
        /// The gap stays. If a read from there finds only finished records, nothing is delivered any more. Otherwise
        /// the start offset stays in the gap, and deliveries stop at the limit of record locks.
        Kept("kept", "KIP-932", [(Release::FIRST, Release::NEXT)]),
        /// Hypothetical behaviour that no Kafka release has. The gap ends where the read has found a record.
        Skipped("skipped", "no release", []),
    }
}

impl RemovedGap {
    /// Returns whether a read closes the part of the gap in which it has found no record.
    pub(crate) fn is_skipped(self) -> bool {
        self == RemovedGap::Skipped
    }
}
