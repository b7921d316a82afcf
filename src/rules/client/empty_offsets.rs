//! What `sendOffsetsToTransaction` does when it is given no offsets, for example by a consumer that has no assignment
//! yet.

use crate::era::Release;

rule! {
    /// What `sendOffsetsToTransaction` does when it is given no offsets.
    EmptyOffsets("empty-offsets", Producing) {
        /// The producer adds the group to the transaction, which starts the transaction at its coordinator. Then it
        /// sends a TxnOffsetCommit request without partitions.
        Sent("sent", "before KAFKA-13319", [(Release::FIRST, Release::new(3, 1, 0))]),
        /// The call returns at once. The producer sends nothing, and does not check the state of its transaction.
        Skipped("skipped", "KAFKA-13319", [(Release::new(3, 1, 0), Release::NEXT)]),
    }
}

impl EmptyOffsets {
    /// Whether the call returns without a request.
    pub fn returns_at_once(self) -> bool {
        self == EmptyOffsets::Skipped
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        assert!(!EmptyOffsets::Sent.returns_at_once());
        assert!(EmptyOffsets::Skipped.returns_at_once());
    }
}
