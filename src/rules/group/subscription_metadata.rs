//! A consumer group starts a new epoch when its subscribed topics change, so the coordinator stores what it knew about
//! them. The first heartbeat after an upgrade from 4.0 finds no hash, and raises the group epoch once.

use crate::era::Release;

rule! {
    /// How a coordinator stores the metadata of a consumer group's topics.
    SubscriptionMetadata("subscription-metadata", Coordinators) {
        /// A separate record has the id and the partition count of each topic.
        Record("record", "before KAFKA-17747", [(Release::FIRST, Release::new(4, 1, 0))]),
        /// The record of the group epoch has a hash of the ids, the partition counts and the racks of the replicas.
        Hash("hash", "KAFKA-17747", [(Release::new(4, 1, 0), Release::NEXT)]),
    }
}

impl SubscriptionMetadata {
    /// Returns whether the coordinator stores a hash of the topics.
    pub fn is_hashed(self) -> bool {
        self == SubscriptionMetadata::Hash
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [(Release::new(4, 0, 2), false), (Release::new(4, 1, 0), true)] {
            let rule = SubscriptionMetadata::of(release);
            assert_eq!(rule.is_hashed(), expected, "{release}");
        }
    }
}
