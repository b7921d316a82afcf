//! A follower usually learns one fetch late that its own fetch has advanced the high watermark.
//!
//! The leader reads the log first, and then updates the follower's position. Three releases then put the resulting
//! offsets into the fetch response.
//!
//! Left out: between the two steps, another thread may move the log start offset beyond the records in the response.

use crate::era::Release;

rule! {
    /// Which high watermark a leader returns for a follower's fetch that advances it and completes at once.
    RaisingFetch("raising-fetch", Answering) {
        /// The leader responds to a follower's fetch with the new high watermark that this fetch has produced.
        Raised("raised", "before KAFKA-7104", [
            (Release::new(1, 0, 0), Release::new(1, 0, 2)),
            (Release::new(1, 1, 0), Release::new(1, 1, 1)),
        ]),
        /// The leader returns the high watermark from before the fetch. The follower learns the new one with its next
        /// fetch.
        AsRead("as-read", "KAFKA-7104", [
            (Release::FIRST, Release::new(1, 0, 0)),
            (Release::new(1, 0, 2), Release::new(1, 1, 0)),
            (Release::new(1, 1, 1), Release::NEXT),
        ]),
    }
}

impl RaisingFetch {
    /// Returns whether the leader updates the response's high watermark after it has read the log.
    pub fn tells_raised(self) -> bool {
        self == RaisingFetch::Raised
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn only_early_1_0_and_1_1_releases_return_the_new_high_watermark() {
        for (release, expected) in [
            (Release::new_0(11, 0, 3), false),
            (Release::new(1, 0, 1), true),
            (Release::new(1, 0, 2), false),
            (Release::new(1, 1, 0), true),
            (Release::new(1, 1, 1), false),
        ] {
            let rule = RaisingFetch::of(release);
            assert_eq!(rule.tells_raised(), expected, "{release}");
        }
    }
}
