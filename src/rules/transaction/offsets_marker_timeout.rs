//! The group coordinator writes the marker that ends a transaction in `__consumer_offsets`, and waits until it is
//! replicated.

use crate::era::Release;

rule! {
    /// How long the group coordinator waits for the replication of a transaction marker.
    OffsetsMarkerTimeout("offsets-marker-timeout", Transactions) {
        /// The coordinator waits for `request.timeout.ms`.
        RequestTimeout("request-timeout", "before 4.3", [(Release::FIRST, Release::new(4, 3, 0))]),
        /// The coordinator waits for `offsets.commit.timeout.ms`, as for its other writes.
        CommitTimeout("commit-timeout", "Kafka 4.3", [(Release::new(4, 3, 0), Release::NEXT)]),
    }
}

impl OffsetsMarkerTimeout {
    /// Returns whether the marker times out as the coordinator's other writes do.
    pub fn is_commit_timeout(self) -> bool {
        self == OffsetsMarkerTimeout::CommitTimeout
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_4_3() {
        for (release, expected) in [(Release::new(4, 2, 2), false), (Release::new(4, 3, 0), true)] {
            assert_eq!(OffsetsMarkerTimeout::of(release).is_commit_timeout(), expected, "{release}");
        }
    }
}
