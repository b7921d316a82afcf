//! A client that creates a topic may want to leave the number of partitions and replicas to the cluster.

use crate::era::Release;

rule! {
    /// What -1 means as the number of partitions or replicas in a CreateTopics request without an assignment.
    DefaultCounts("default-counts", Administering) {
        /// The topic is rejected.
        Invalid("invalid", "before KIP-464", [(Release::FIRST, Release::new(2, 4, 0))]),
        /// The topic gets `num.partitions` or `default.replication.factor`.
        BrokerDefaults("broker-defaults", "KIP-464", [(Release::new(2, 4, 0), Release::NEXT)]),
    }
}

impl DefaultCounts {
    /// Returns whether -1 selects the broker's default.
    pub fn has_defaults(self) -> bool {
        self == DefaultCounts::BrokerDefaults
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_2_4() {
        for (release, expected) in [(Release::new(2, 3, 1), false), (Release::new(2, 4, 0), true)] {
            assert_eq!(DefaultCounts::of(release).has_defaults(), expected, "{release}");
        }
    }
}
