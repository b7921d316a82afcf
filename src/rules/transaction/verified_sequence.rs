//! With which sequence number a verified transaction may begin if the leader does not know its producer.
//!
//! If a leader takes the second batch of a producer first, it has to refuse the first one for ever.

use crate::era::Release;

rule! {
    /// With which sequence number a verified transaction may begin if the leader does not know its producer.
    VerifiedSequence("verified-sequence", Transactions) {
        /// With the lowest that this leader has tried to verify.
        LowestSeen("lowest-seen", "KAFKA-14920", [(Release::FIRST, Release::new(4, 1, 0))]),
        /// The same, but only with 0 under `transaction.version` 2.
        Zero("zero", "KAFKA-18202", [(Release::new(4, 1, 0), Release::NEXT)]),
    }
}

impl VerifiedSequence {
    /// Whether it may begin with `sequence`. `has_own_epoch`: whether it is of `transaction.version` 2.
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
