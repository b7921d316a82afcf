//! What a leader knows of a follower after it has refused its fetch.
//!
//! Up to 2.3 the leader takes in the result of every read, and a failed one has -1 for all offsets. The follower then
//! holds back the high watermark until its next good fetch, and can leave the ISR although it has every record.

use crate::era::Release;

rule! {
    /// What a leader knows of a follower after it has refused its fetch.
    RefusedFollower("refused-follower", Committing) {
        /// Nothing. It forgets where the follower's log ends.
        Forgotten("forgotten", "before KAFKA-8400", [(Release::FIRST, Release::new(2, 4, 0))]),
        /// What it knew before.
        Remembered("remembered", "KAFKA-8400", [(Release::new(2, 4, 0), Release::NEXT)]),
    }
}

impl RefusedFollower {
    /// Whether the follower's position is unknown again.
    pub fn forgets(self) -> bool {
        self == RefusedFollower::Forgotten
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [(Release::new(2, 3, 1), true), (Release::new(2, 4, 0), false)] {
            let rule = RefusedFollower::of(release);
            assert_eq!(rule.forgets(), expected, "{release}");
        }
    }
}
