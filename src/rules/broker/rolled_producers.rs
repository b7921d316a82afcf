//! Whether the snapshot of producers at the start of a segment knows the first batch of that segment.
//!
//! A log checks a batch, rolls, and then appends. In two releases the check already changes the entry of a known
//! producer.
//!
//! Left out: the same for batches of transactions, and for the later batches of the same fetch. A follower that loaded
//! such a snapshot could also lose its fetcher thread.

use crate::era::Release;

rule! {
    /// Whether the snapshot of producers at the start of a segment knows the first batch of that segment.
    RolledProducers("rolled-producers", Storing) {
        /// Yes. If the log is truncated there, it takes a batch that it has lost for a duplicate.
        Ahead("ahead", "before KAFKA-6683", [(Release::new(1, 0, 0), Release::new(1, 0, 2))]),
        /// No. It knows what lies below its offset.
        AsTheLog("as-the-log", "KAFKA-6683", [
            (Release::FIRST, Release::new(1, 0, 0)),
            (Release::new(1, 0, 2), Release::NEXT),
        ]),
    }
}

impl RolledProducers {
    /// Whether the snapshot is ahead of the log.
    pub fn is_ahead(self) -> bool {
        self == RolledProducers::Ahead
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in
            [(Release::new_0(11, 0, 3), false), (Release::new(1, 0, 1), true), (Release::new(1, 0, 2), false)]
        {
            let rule = RolledProducers::of(release);
            assert_eq!(rule.is_ahead(), expected, "{release}");
        }
    }
}
