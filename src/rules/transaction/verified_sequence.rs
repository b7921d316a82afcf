//! A partition leader that has no state for a producer must not accept the producer's second batch before the first. If
//! it did, it would reject the first batch, and every retry of that batch, as out of order.

use crate::era::Release;

rule! {
    /// Which first sequence number a partition leader accepts from an unknown producer, after verifying the producer's
    /// transaction.
    VerifiedSequence("verified-sequence", Transactions) {
        /// If the partition leader has no state for a producer, the producer's first batch must have the lowest
        /// sequence number that the leader saw from that producer while verifying its transaction.
        LowestSeen("lowest-seen", "KAFKA-14920", [(Release::FIRST, Release::new(4, 1, 0))]),
        /// With `transaction.version` 2, a producer that is unknown to the leader must start at sequence number 0. With
        /// older versions, it must start at the lowest sequence number that the leader has seen from it while verifying
        /// its transaction.
        Zero("zero", "KAFKA-18202", [(Release::new(4, 1, 0), Release::NEXT)]),
    }
}

impl VerifiedSequence {
    /// Returns whether a partition leader accepts a transactional batch with sequence number `sequence` as the first
    /// of a transaction. `has_own_epoch` is true if the producer uses `transaction.version` 2, and the leader has no
    /// state for it.
    pub fn accepts(self, sequence: i32, lowest_seen: i32, has_own_epoch: bool) -> bool {
        if self == VerifiedSequence::Zero && has_own_epoch { sequence == 0 } else { sequence <= lowest_seen }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        let all = [VerifiedSequence::LowestSeen, VerifiedSequence::Zero];
        for (sequence, lowest, own, expected) in [
            (0, 0, true, [true, true]),
            (1, 0, false, [false, false]),
            (1, 1, false, [true, true]),
            (1, 1, true, [true, false]),
        ] {
            assert_eq!(all.map(|rule| rule.accepts(sequence, lowest, own)), expected);
        }
    }
}
