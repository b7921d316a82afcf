//! `Sender.completeBatch` assumes that a failed batch was not written unless it has used up its retries. That is wrong
//! for a batch whose request fails after `delivery.timeout.ms` (KAFKA-14397). The producer of 0.11 counts only
//! acknowledged batches, so it reuses the sequence numbers of every failed one.

use crate::era::Release;

rule! {
    /// What a producer that keeps its epoch does with the sequence numbers of a failed batch that may be in the log.
    ReusedSequence("reused-sequence", Producing) {
        /// The next batch can get the same sequence numbers. The leader then takes it for a duplicate.
        Reused("reused", "KIP-98", [(Release::FIRST, Release::NEXT)]),
        /// Hypothetical behaviour that no Kafka release has. No other batch gets those sequence numbers.
        Reserved("reserved", "no release", []),
    }
}

impl ReusedSequence {
    /// Returns whether no other batch gets the sequence numbers of such a batch.
    pub(crate) fn is_reserved(self) -> bool {
        self == ReusedSequence::Reserved
    }
}
