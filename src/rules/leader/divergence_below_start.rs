//! What a leader answers to a follower whose log has diverged and ends below the leader's log start offset.
//!
//! A follower takes the leader's log start offset from every answer without an error. It cannot take one that lies
//! beyond its own log. Leaders look for divergence from 2.7 on, but followers ask for it only from 2.8 on.

use crate::era::Release;

rule! {
    /// What a leader answers to a follower whose log has diverged and ends below the leader's log start offset.
    DivergenceBelowStart("divergence-below-start", Answering) {
        /// The diverging epoch. The follower throws, and gives up the partition until the next election.
        DivergingEpoch("diverging-epoch", "before KAFKA-12996", [
            (Release::new(2, 7, 0), Release::new(2, 7, 2)),
            (Release::new(2, 8, 0), Release::new(2, 8, 1)),
        ]),
        /// OFFSET_OUT_OF_RANGE. The follower begins again at the leader's log start offset.
        OutOfRange("out-of-range", "KAFKA-12996", [
            (Release::FIRST, Release::new(2, 7, 0)),
            (Release::new(2, 7, 2), Release::new(2, 8, 0)),
            (Release::new(2, 8, 1), Release::NEXT),
        ]),
    }
}

impl DivergenceBelowStart {
    /// Whether a fetch below the log start offset is refused.
    pub fn refuses(self, diverges: bool) -> bool {
        !diverges || self == DivergenceBelowStart::OutOfRange
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in
            [(Release::new(2, 8, 0), [false, true]), (Release::new(2, 8, 1), [true, true])]
        {
            let rule = DivergenceBelowStart::of(release);
            assert_eq!([true, false].map(|diverges| rule.refuses(diverges)), expected, "{release}");
        }
    }
}
