//! How a consumer asks for the start or the end of several partitions.
//!
//! It does so for each partition that has no position.

use crate::era::Release;

rule! {
    /// How a consumer asks for the start or the end of several partitions.
    OffsetLookup("offset-lookup", Clients) {
        /// It asks for one partition, and waits for the answer before it asks for the next.
        OneByOne("one-by-one", "before KAFKA-4937", [(Release::FIRST, Release::new_0(11, 0, 0))]),
        /// It asks all leaders at once, each for all its partitions.
        ByLeader("by-leader", "KAFKA-4937", [(Release::new_0(11, 0, 0), Release::NEXT)]),
    }
}

impl OffsetLookup {
    /// Whether it asks for one more partition while so many have no answer.
    pub fn asks(self, open: usize) -> bool {
        self == OffsetLookup::ByLeader || open == 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        let rules = [OffsetLookup::OneByOne, OffsetLookup::ByLeader];
        assert_eq!(rules.map(|rule| rule.asks(0)), [true, true]);
        assert_eq!(rules.map(|rule| rule.asks(1)), [false, true]);
    }
}
