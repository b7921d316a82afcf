//! What an idempotent producer does when the request of a batch ends that has expired in flight.
//!
//! The producer may have a new epoch by then, and another batch may have the same sequence number.

use crate::era::Release;

rule! {
    /// What an idempotent producer does when the request of a batch ends that has expired in flight.
    SameSequence("same-sequence", Producing) {
        /// It forgets any batch of that number. If that batch needs a retry it gets none, and expires.
        MixedUp("mixed-up", "KAFKA-8483", [
            (Release::new(2, 3, 0), Release::new(3, 0, 2)),
            (Release::new(3, 1, 0), Release::new(3, 1, 1)),
        ]),
        /// It leaves other batches alone.
        ToldApart("told-apart", "KAFKA-13794", [
            (Release::FIRST, Release::new(2, 3, 0)),
            (Release::new(3, 0, 2), Release::new(3, 1, 0)),
            (Release::new(3, 1, 1), Release::NEXT),
        ]),
    }
}

impl SameSequence {
    /// Whether it forgets another batch, by the sequence numbers of both.
    pub fn forgets(self, expired: i32, other: i32) -> bool {
        self == SameSequence::MixedUp && expired == other
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        let rules = [SameSequence::MixedUp, SameSequence::ToldApart];
        assert_eq!(rules.map(|rule| rule.forgets(0, 0)), [true, false]);
        assert_eq!(rules.map(|rule| rule.forgets(0, 1)), [false, false]);
    }
}
