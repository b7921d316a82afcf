//! A fetch response with a diverging epoch has no records, but has the leader's high watermark. A follower that adopts
//! it before truncating briefly treats records as committed that the leader does not have, and consumers may read them
//! from the follower.

use crate::era::Release;

rule! {
    /// Whether a follower adopts the leader's high watermark from a fetch response that reports a diverging epoch.
    HighWatermarkBeforeCut("high-watermark-before-cut", Copying) {
        /// The follower adopts the high watermark of a response with a diverging epoch, and truncates its log
        /// afterwards.
        Taken("taken", "before KAFKA-14704", [(Release::FIRST, Release::new(3, 4, 1))]),
        /// The follower ignores the high watermark of a response with a diverging epoch, and adopts that of the next
        /// response.
        Left("left", "KAFKA-14704", [(Release::new(3, 4, 1), Release::NEXT)]),
    }
}

impl HighWatermarkBeforeCut {
    /// Returns whether the follower applies the leader's offsets from a response with a diverging epoch before it
    /// truncates.
    pub fn takes(self) -> bool {
        match self {
            HighWatermarkBeforeCut::Taken => true,
            HighWatermarkBeforeCut::Left => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_follower_truncates_first_from_3_4_1_on() {
        for (release, takes) in [(Release::new(3, 4, 0), true), (Release::new(3, 4, 1), false)] {
            assert_eq!(HighWatermarkBeforeCut::of(release).takes(), takes, "{release}");
        }
    }
}
