//! A ListOffsets request that names a partition twice gets INVALID_REQUEST for that partition.

use crate::era::Release;

rule! {
    /// How many results a ListOffsets response has for a partition that the request repeats.
    RepeatedOffsetQuery("repeated-offset-query", RealClients) {
        /// The response has a result for each entry of the request.
        PerEntry("per-entry", "before 4.0", [(Release::FIRST, Release::new(4, 0, 0))]),
        /// The response has one result for the partition.
        Merged("merged", "Kafka 4.0", [(Release::new(4, 0, 0), Release::NEXT)]),
    }
}

impl RepeatedOffsetQuery {
    /// Returns whether a repeated partition has only one result.
    pub fn is_merged(self) -> bool {
        self == RepeatedOffsetQuery::Merged
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_4_0() {
        for (release, expected) in [(Release::new(3, 9, 2), false), (Release::new(4, 0, 0), true)] {
            assert_eq!(RepeatedOffsetQuery::of(release).is_merged(), expected, "{release}");
        }
    }
}
