//! What a member does when JoinGroup is answered with REBALANCE_IN_PROGRESS.
//!
//! A coordinator answers so if it could not store in time that a static member is back.

use crate::era::Release;

rule! {
    /// What a member does when JoinGroup is answered with REBALANCE_IN_PROGRESS.
    UnstoredJoin("unstored-join", Members) {
        /// `poll` throws.
        Throws("throws", "before KAFKA-10870", [(Release::FIRST, Release::new(2, 8, 0))]),
        /// It joins again.
        JoinsAgain("joins-again", "KAFKA-10870", [(Release::new(2, 8, 0), Release::NEXT)]),
    }
}

impl UnstoredJoin {
    /// Whether it joins again.
    pub fn joins_again(self) -> bool {
        self == UnstoredJoin::JoinsAgain
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        let rules = [UnstoredJoin::Throws, UnstoredJoin::JoinsAgain];
        assert_eq!(rules.map(|rule| rule.joins_again()), [false, true]);
    }
}
