//! What a group's leader does when the replicas of a partition are in other racks than before.
//!
//! Assignors give a member the partitions that have a replica in its rack (KIP-881). A broker that is down has no rack.

use crate::era::Release;

rule! {
    /// What a group's leader does when the replicas of a partition are in other racks than before.
    MovedRacks("moved-racks", Members) {
        /// Nothing.
        Unnoticed("unnoticed", "before KAFKA-14867", [(Release::FIRST, Release::new(3, 5, 0))]),
        /// It starts a rebalance, if it has a `client.rack`.
        Rebalances("rebalances", "KAFKA-14867", [(Release::new(3, 5, 0), Release::NEXT)]),
    }
}

impl MovedRacks {
    /// Whether it watches the racks of partitions.
    pub fn are_watched(self, has_rack: bool) -> bool {
        self == MovedRacks::Rebalances && has_rack
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        let rules = [MovedRacks::Unnoticed, MovedRacks::Rebalances];
        assert_eq!(rules.map(|rule| rule.are_watched(true)), [false, true]);
        assert_eq!(rules.map(|rule| rule.are_watched(false)), [false, false]);
    }
}
