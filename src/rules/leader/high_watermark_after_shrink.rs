//! An `acks=all` produce request can time out if the leader does not recompute the high watermark after an ISR shrink.
//!
//! A follower's fetch makes the leader recompute the high watermark only if the follower's fetch offset has advanced.
//! If all remaining ISR members already have every record, no fetch offset advances until the next append.

use crate::era::Release;

rule! {
    /// When a leader recomputes the high watermark after the ISR has shrunk.
    HighWatermarkAfterShrink("high-watermark-after-shrink", Committing) {
        /// The leader recomputes the high watermark as soon as the ISR has shrunk.
        Rechecked("rechecked", "KAFKA-13091", [
            (Release::FIRST, Release::new(2, 7, 0)),
            (Release::new(3, 1, 0), Release::NEXT),
        ]),
        /// The leader recomputes the high watermark only with the next append or fetch.
        WaitsForFetch("waits-for-fetch", "KAFKA-13091", [(Release::new(2, 7, 0), Release::new(3, 1, 0))]),
    }
}

impl HighWatermarkAfterShrink {
    /// Returns whether the leader recomputes the high watermark as soon as its ISR change is committed.
    pub fn looks_at_once(self) -> bool {
        match self {
            HighWatermarkAfterShrink::Rechecked => true,
            HighWatermarkAfterShrink::WaitsForFetch => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_high_watermark_is_not_recomputed_from_2_7_to_3_0() {
        for (release, looks) in [
            (Release::new(2, 6, 3), true),
            (Release::new(2, 7, 0), false),
            (Release::new(3, 0, 2), false),
            (Release::new(3, 1, 0), true),
        ] {
            assert_eq!(HighWatermarkAfterShrink::of(release).looks_at_once(), looks, "{release}");
        }
    }
}
