//! What a leader answers to a batch that is older than all that it remembers of its producer.
//!
//! A leader that has loaded its producers from a snapshot remembers only the last batch of each.

use crate::era::Release;

rule! {
    /// What a leader answers to a batch that is older than all that it remembers of its producer.
    ForgottenBatch("forgotten-batch", Producing) {
        /// DUPLICATE_SEQUENCE_NUMBER, unless its last sequence number is 0. The producer takes that for a success
        /// without an offset.
        Duplicate("duplicate", "KAFKA-5494", [(Release::new(1, 0, 0), Release::new(1, 0, 2))]),
        /// OUT_OF_ORDER_SEQUENCE_NUMBER.
        OutOfOrder("out-of-order", "KAFKA-6683", [
            (Release::FIRST, Release::new(1, 0, 0)),
            (Release::new(1, 0, 2), Release::NEXT),
        ]),
    }
}

impl ForgottenBatch {
    /// Whether a producer may be told that a batch is written, and not where.
    pub fn omits_offsets(self) -> bool {
        self == ForgottenBatch::Duplicate
    }

    /// Whether a batch that ends with sequence number `last` is a duplicate, if the leader remembers from `oldest` on.
    pub fn is_duplicate(self, last: i32, oldest: i32) -> bool {
        self == ForgottenBatch::Duplicate && last != 0 && last < oldest
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in
            [(Release::new(1, 0, 1), [false, true, false]), (Release::new(1, 0, 2), [false; 3])]
        {
            let rule = ForgottenBatch::of(release);
            assert_eq!([0, 3, 9].map(|last| rule.is_duplicate(last, 5)), expected, "{release}");
        }
    }
}
