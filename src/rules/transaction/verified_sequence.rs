//! If a partition leader accepts a producer's second batch before the first, it must reject the first batch forever.

use crate::era::Release;

rule! {
    /// Which first sequence number a partition leader accepts in a verified transaction of a producer that it does not
    /// know.
    VerifiedSequence("verified-sequence", Transactions) {
        /// From an unknown producer, the leader accepts the lowest sequence number that it has tried to verify.
        LowestSeen("lowest-seen", "KAFKA-14920", [(Release::FIRST, Release::new(4, 1, 0))]),
        /// From an unknown producer with `transaction.version` 2, the leader accepts only sequence 0. With older
        /// versions it accepts the lowest sequence number that it has tried to verify.
        Zero("zero", "KAFKA-18202", [(Release::new(4, 1, 0), Release::NEXT)]),
    }
}

impl VerifiedSequence {
    /// Returns whether a partition leader accepts `sequence` as the first sequence number of an unknown producer's
    /// transaction. `has_own_epoch`: the producer uses `transaction.version` 2.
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
