//! A follower with an unknown position holds back the high watermark until its next successful fetch, and can drop out
//! of the ISR although it has every record.
//!
//! Up to 2.3 the leader records the result of every read, and a failed read has -1 for all offsets.

use crate::era::Release;

rule! {
    /// Whether a leader keeps a follower's position after it has rejected that follower's fetch.
    RefusedFollower("refused-follower", Committing) {
        /// The leader resets the follower's log end offset to unknown.
        Forgotten("forgotten", "before KAFKA-8400", [(Release::FIRST, Release::new(2, 4, 0))]),
        /// The leader keeps the follower's last known log end offset.
        Remembered("remembered", "KAFKA-8400", [(Release::new(2, 4, 0), Release::NEXT)]),
    }
}

impl RefusedFollower {
    /// Returns whether a rejected fetch resets the follower's position to unknown.
    pub fn forgets(self) -> bool {
        self == RefusedFollower::Forgotten
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn a_rejected_fetch_resets_the_position_up_to_2_3() {
        for (release, expected) in [(Release::new(2, 3, 1), true), (Release::new(2, 4, 0), false)] {
            let rule = RefusedFollower::of(release);
            assert_eq!(rule.forgets(), expected, "{release}");
        }
    }
}
