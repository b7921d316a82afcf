//! The producer id of a transactional id changes when its epoch reaches the maximum. A new coordinator knows only the
//! ids that the transaction log has.

use crate::era::Release;

rule! {
    /// Whether a record of the transaction log stores the previous and the next producer id.
    AdjacentProducerIds("adjacent-producer-ids", Transactions) {
        /// The record has only the current producer id.
        Omitted("omitted", "before KAFKA-20310", [(Release::FIRST, Release::new(4, 3, 0))]),
        /// The record has both ids if `transaction.version` is at least 1.
        Stored("stored", "KAFKA-20310", [(Release::new(4, 3, 0), Release::NEXT)]),
    }
}

impl AdjacentProducerIds {
    /// Returns whether records store the previous and the next producer id.
    pub fn are_stored(self) -> bool {
        self == AdjacentProducerIds::Stored
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_4_3() {
        for (release, expected) in [(Release::new(4, 2, 2), false), (Release::new(4, 3, 0), true)] {
            assert_eq!(AdjacentProducerIds::of(release).are_stored(), expected, "{release}");
        }
    }
}
