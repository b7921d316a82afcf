//! Which high watermark a follower is told whose fetch raises it and is answered at once.
//!
//! The leader reads first, and then takes in the follower's position. Three releases put the new offsets into the
//! answer afterwards.
//!
//! Left out: another thread may move the log start offset between the two, beyond the records of the answer.

use crate::era::Release;

rule! {
    /// Which high watermark a follower is told whose fetch raises it and is answered at once.
    RaisingFetch("raising-fetch", Answering) {
        /// The raised one.
        Raised("raised", "before KAFKA-7104", [
            (Release::new(1, 0, 0), Release::new(1, 0, 2)),
            (Release::new(1, 1, 0), Release::new(1, 1, 1)),
        ]),
        /// The one from before the fetch. The follower learns the new one with its next fetch.
        AsRead("as-read", "KAFKA-7104", [
            (Release::FIRST, Release::new(1, 0, 0)),
            (Release::new(1, 0, 2), Release::new(1, 1, 0)),
            (Release::new(1, 1, 1), Release::NEXT),
        ]),
    }
}

impl RaisingFetch {
    /// Whether the answer is changed after it was read.
    pub fn tells_raised(self) -> bool {
        self == RaisingFetch::Raised
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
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
