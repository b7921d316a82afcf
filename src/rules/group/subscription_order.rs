//! A coordinator compares the bytes of a member's subscriptions. If equal subscriptions have different bytes, the group
//! rebalances without need.

use crate::era::Release;

rule! {
    /// How a consumer orders topics and partitions in encoded subscriptions and assignments.
    SubscriptionOrder("subscription-order", Members) {
        /// Subscriptions are not sorted, and partitions are grouped by topic in the order of Java's `HashMap`.
        HashMaps("hash-maps", "before KAFKA-12898", [(Release::FIRST, Release::new(2, 8, 1))]),
        /// Subscriptions are sorted. Assignments have the order of Java's `HashMap`.
        Sorted("sorted", "KAFKA-12898", [(Release::new(2, 8, 1), Release::new(3, 0, 0))]),
        /// Subscriptions are sorted. Assignments list topics in the order in which they first appear in the assignor's
        /// result.
        AsAssigned("as-assigned", "Kafka 3.0", [(Release::new(3, 0, 0), Release::NEXT)]),
    }
}

impl SubscriptionOrder {
    /// Returns whether the topics and the owned partitions of a subscription are sorted.
    pub fn sorts_subscription(self) -> bool {
        self != SubscriptionOrder::HashMaps
    }

    /// Returns whether an assignment keeps the order of the assignor's result.
    pub fn keeps_assignment_order(self) -> bool {
        self == SubscriptionOrder::AsAssigned
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_2_8_1_and_3_0() {
        for (release, expected) in [
            (Release::new(2, 8, 0), (false, false)),
            (Release::new(2, 8, 1), (true, false)),
            (Release::new(2, 8, 2), (true, false)),
            (Release::new(3, 0, 0), (true, true)),
        ] {
            let rule = SubscriptionOrder::of(release);
            assert_eq!((rule.sorts_subscription(), rule.keeps_assignment_order()), expected, "{release}");
        }
    }
}
