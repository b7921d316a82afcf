//! A leader verifies only the write that starts a transaction in a partition. The log can still show the previous
//! transaction as open, because its marker has not arrived yet.

use crate::era::Release;

rule! {
    /// Whether a write starts a new transaction if its producer epoch differs from that of the open transaction.
    VerifiedEpoch("verified-epoch", Transactions) {
        /// Every write of the producer belongs to the open transaction.
        Ignored("ignored", "before 4.0", [(Release::FIRST, Release::new(4, 0, 0))]),
        /// A write with a different epoch starts a transaction, and is verified.
        Compared("compared", "Kafka 4.0", [(Release::new(4, 0, 0), Release::NEXT)]),
    }
}

impl VerifiedEpoch {
    /// Returns whether a write with a different producer epoch starts a transaction.
    pub fn is_compared(self) -> bool {
        self == VerifiedEpoch::Compared
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_4_0() {
        for (release, expected) in [(Release::new(3, 9, 2), false), (Release::new(4, 0, 0), true)] {
            assert_eq!(VerifiedEpoch::of(release).is_compared(), expected, "{release}");
        }
    }
}
