//! A follower learns the high watermark only from fetch responses. It serves consumers only up to the high watermark
//! that it knows.

use crate::era::Release;
use crate::ids::Offset;

rule! {
    /// Whether a leader delays a fetch from a follower that does not know the latest high watermark.
    StaleHighWatermark("stale-high-watermark", Answering) {
        /// The leader delays a fetch without new records for up to `replica.fetch.wait.max.ms`. It does so even if the
        /// follower's high watermark is stale.
        Waits("waits", "before KIP-392, and again since KAFKA-9952", [
            (Release::FIRST, Release::new(2, 4, 0)),
            (Release::new(2, 6, 0), Release::NEXT),
        ]),
        /// If a follower's high watermark is stale, the leader responds to its fetch at once, even without new records.
        AnsweredAtOnce("answered-at-once", "KIP-392", [(Release::new(2, 4, 0), Release::new(2, 6, 0))]),
    }
}

impl StaleHighWatermark {
    /// Returns whether the leader responds to a follower's fetch at once, even without records. `last_sent` is the high
    /// watermark that the leader last sent to the follower.
    pub fn answers_at_once(self, last_sent: Offset, high_watermark: Offset) -> bool {
        match self {
            StaleHighWatermark::Waits => false,
            StaleHighWatermark::AnsweredAtOnce => last_sent < high_watermark,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn only_2_4_and_2_5_respond_at_once() {
        for (situation, last_sent, waits, at_once) in
            [("knows it", 5, false, false), ("does not", 4, false, true)]
        {
            let of = |rule: StaleHighWatermark| rule.answers_at_once(Offset(last_sent), Offset(5));
            assert_eq!(of(StaleHighWatermark::Waits), waits, "{situation}");
            assert_eq!(of(StaleHighWatermark::AnsweredAtOnce), at_once, "{situation}");
        }
        assert_eq!(StaleHighWatermark::of(Release::new(2, 3, 1)), StaleHighWatermark::Waits);
        assert_eq!(StaleHighWatermark::of(Release::new(2, 5, 1)), StaleHighWatermark::AnsweredAtOnce);
        assert_eq!(StaleHighWatermark::of(Release::new(2, 6, 0)), StaleHighWatermark::Waits);
    }
}
