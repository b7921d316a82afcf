//! `TxnPartitionEntry.startSequencesAtBeginning` gives every unfinished batch a new sequence number, also one whose
//! earlier attempt has had no response.

use crate::era::Release;

rule! {
    /// What an idempotent producer does with a batch that has a new sequence number and may already be in the log.
    RenumberedBatch("renumbered-batch", Producing) {
        /// The producer resends the batch. The leader cannot recognize it as a duplicate.
        Resent("resent", "KIP-98", [(Release::FIRST, Release::NEXT)]),
        /// Hypothetical behaviour that no Kafka release has. The producer fails the batch.
        Failed("failed", "no release", []),
    }
}

impl RenumberedBatch {
    /// Returns whether a producer fails such a batch.
    pub(crate) fn is_failed(self) -> bool {
        self == RenumberedBatch::Failed
    }
}
