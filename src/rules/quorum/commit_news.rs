//! A broker can apply a metadata change up to 500 ms after it was committed.
//!
//! New metadata records reach every replica immediately. But a replica learns the new high watermark only from a later
//! fetch. The leader delays its response to that fetch while it waits for more records.

use crate::era::Release;
use crate::ids::Offset;

rule! {
    /// When the KRaft leader reports a new high watermark to the replicas of the metadata log.
    CommitNews("commit-news", Electing) {
        /// A replica of the metadata log learns the new high watermark only with the next record. If no record arrives,
        /// it learns it from an empty fetch response after 500 ms.
        WithTheNextRecord("with-the-next-record", "before KAFKA-14145", [
            (Release::FIRST, Release::new(4, 1, 0)),
        ]),
        /// A replica learns the new high watermark immediately. The replica sends its own high watermark in each Fetch
        /// request. The leader responds as soon as it has a higher one.
        AtOnce("at-once", "KAFKA-14145", [(Release::new(4, 1, 0), Release::NEXT)]),
    }
}

impl CommitNews {
    /// Returns whether the KRaft leader responds to a fetch of the metadata log although there are no new records.
    /// `last_sent` is the high watermark in the request, and `committed` is the leader's.
    pub fn answers(self, last_sent: Option<Offset>, committed: Option<Offset>) -> bool {
        self == CommitNews::AtOnce && last_sent < committed
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn a_higher_high_watermark_completes_a_fetch_from_4_1_on() {
        let (known, newer) = (Some(Offset(7)), Some(Offset(8)));
        for (release, last_sent, answers) in [
            (Release::new(4, 0, 1), known, false),
            (Release::new(4, 1, 0), known, true),
            (Release::new(4, 1, 0), newer, false),
            (Release::new(4, 1, 0), None, true),
        ] {
            assert_eq!(
                CommitNews::of(release).answers(last_sent, newer),
                answers,
                "{release} knows {last_sent:?}"
            );
        }
    }
}
