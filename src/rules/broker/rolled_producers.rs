//! A producer snapshot that is ahead of the log causes false duplicates after a truncation.
//!
//! A log validates a batch, rolls the segment, and then appends. In 1.0.0 and 1.0.1 the validation already updates the
//! state of a known producer.
//!
//! Left out: this effect for transactional batches, and for the later batches of the same fetch. A follower that loaded
//! such a snapshot could also lose its fetcher thread.

use crate::era::Release;

rule! {
    /// Whether the producer snapshot that a broker writes at a segment roll includes the new segment's first batch.
    RolledProducers("rolled-producers", Storing) {
        /// The producer snapshot that is taken at a segment roll includes the first batch of the new segment. If the
        /// log is truncated to the start of that segment, the broker treats a retry of the lost batch as a duplicate.
        Ahead("ahead", "before KAFKA-6683", [(Release::new(1, 0, 0), Release::new(1, 0, 2))]),
        /// The producer snapshot includes only the batches below the snapshot's offset.
        AsTheLog("as-the-log", "KAFKA-6683", [
            (Release::FIRST, Release::new(1, 0, 0)),
            (Release::new(1, 0, 2), Release::NEXT),
        ]),
    }
}

impl RolledProducers {
    /// Returns whether the producer snapshot includes a batch that is not yet in the log.
    pub fn is_ahead(self) -> bool {
        self == RolledProducers::Ahead
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_snapshot_is_ahead_only_in_1_0_0_and_1_0_1() {
        for (release, expected) in
            [(Release::new_0(11, 0, 3), false), (Release::new(1, 0, 1), true), (Release::new(1, 0, 2), false)]
        {
            let rule = RolledProducers::of(release);
            assert_eq!(rule.is_ahead(), expected, "{release}");
        }
    }
}
