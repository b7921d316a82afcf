//! A request that commits or fetches offsets can repeat a partition, or name a topic without partitions.

use crate::era::Release;

rule! {
    /// Whether a response about committed offsets has a result for each entry of the request.
    RepeatedOffsets("repeated-offsets", RealClients) {
        /// The coordinator collects the partitions in a map, which drops repeated partitions and topics without
        /// partitions.
        Merged("merged", "before 4.0", [(Release::FIRST, Release::new(4, 0, 0))]),
        /// The response has a result for each entry.
        PerEntry("per-entry", "Kafka 4.0", [(Release::new(4, 0, 0), Release::NEXT)]),
    }
}

impl RepeatedOffsets {
    /// Returns whether the response has a result for each entry of the request.
    pub fn answers_each_entry(self) -> bool {
        self == RepeatedOffsets::PerEntry
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_4_0() {
        for (release, expected) in [(Release::new(3, 9, 2), false), (Release::new(4, 0, 0), true)] {
            assert_eq!(RepeatedOffsets::of(release).answers_each_entry(), expected, "{release}");
        }
    }
}
