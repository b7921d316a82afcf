//! A coordinator returns REBALANCE_IN_PROGRESS for JoinGroup if it could not store the rejoin of a static member in
//! time.

use crate::era::Release;

rule! {
    /// What a consumer does when JoinGroup fails with REBALANCE_IN_PROGRESS.
    UnstoredJoin("unstored-join", Members) {
        /// `poll` throws an exception when JoinGroup fails with REBALANCE_IN_PROGRESS.
        Throws("throws", "before KAFKA-10870", [(Release::FIRST, Release::new(2, 8, 0))]),
        /// The consumer rejoins when JoinGroup fails with REBALANCE_IN_PROGRESS.
        JoinsAgain("joins-again", "KAFKA-10870", [(Release::new(2, 8, 0), Release::NEXT)]),
    }
}

impl UnstoredJoin {
    /// Returns whether the consumer rejoins, instead of throwing an exception, when JoinGroup fails with
    /// REBALANCE_IN_PROGRESS.
    pub fn joins_again(self) -> bool {
        self == UnstoredJoin::JoinsAgain
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_consumer_rejoins_from_2_8_on() {
        assert!(!UnstoredJoin::of(Release::new(2, 7, 2)).joins_again());
        assert!(UnstoredJoin::of(Release::new(2, 8, 0)).joins_again());
    }
}
