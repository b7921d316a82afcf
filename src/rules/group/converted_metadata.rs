//! A static member with `group.protocol=consumer` can replace a classic one without a rebalance. For that, the
//! converted group must know the metadata of its topics (`ConsumerGroup.fromClassicGroup`).

use crate::era::Release;

rule! {
    /// Whether a classic group that becomes a consumer group stores the metadata of its topics.
    ConvertedMetadata("converted-metadata", Coordinators) {
        /// The metadata is missing, so the first heartbeat raises the group epoch and computes a new assignment.
        Missing("missing", "before KAFKA-18687", [(Release::FIRST, Release::new(4, 0, 1))]),
        /// The conversion stores the metadata.
        Stored("stored", "KAFKA-18687", [(Release::new(4, 0, 1), Release::NEXT)]),
    }
}

impl ConvertedMetadata {
    /// Returns whether the conversion stores the metadata of the subscribed topics.
    pub(crate) fn is_stored(self) -> bool {
        self == ConvertedMetadata::Stored
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [(Release::new(4, 0, 0), false), (Release::new(4, 0, 1), true)] {
            let rule = ConvertedMetadata::of(release);
            assert_eq!(rule.is_stored(), expected, "{release}");
        }
    }
}
