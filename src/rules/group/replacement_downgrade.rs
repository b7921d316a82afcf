//! A consumer group becomes a classic group when a static classic member replaces its last member of the consumer
//! protocol (`classicGroupJoinToConsumerGroup`). The members keep their target assignments unless the group rebalances.

use crate::era::Release;

rule! {
    /// Whether a group rebalances when the replacement of a static member makes it a classic group.
    ReplacementDowngrade("replacement-downgrade", Coordinators) {
        /// The group never rebalances, so topics that the new member has added are not consumed.
        Never("never", "before KAFKA-19546", [
            (Release::FIRST, Release::new(4, 0, 2)),
            (Release::new(4, 1, 0), Release::new(4, 1, 1)),
        ]),
        /// The group rebalances if the new member has another subscription.
        OnSubscription("on-subscription", "KAFKA-19546", [
            (Release::new(4, 0, 2), Release::new(4, 1, 0)),
            (Release::new(4, 1, 1), Release::new(4, 3, 0)),
        ]),
        /// The group rebalances if its target assignment is out of date.
        OnStaleTarget("on-stale-target", "Kafka 4.3", [(Release::new(4, 3, 0), Release::NEXT)]),
    }
}

impl ReplacementDowngrade {
    /// Returns whether the group rebalances. Returns `None` if the coordinator instead treats the JoinGroup request as
    /// in a consumer group first, and does not rebalance.
    pub(crate) fn rebalances(self, has_subscription_changed: bool, is_target_stale: bool) -> Option<bool> {
        match self {
            ReplacementDowngrade::Never => None,
            ReplacementDowngrade::OnSubscription => Some(has_subscription_changed),
            ReplacementDowngrade::OnStaleTarget => Some(is_target_stale),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [
            (Release::new(4, 1, 0), [None, None]),
            (Release::new(4, 1, 1), [Some(true), Some(false)]),
            (Release::new(4, 3, 0), [Some(true), Some(true)]),
        ] {
            let rule = ReplacementDowngrade::of(release);
            assert_eq!([rule.rebalances(true, true), rule.rebalances(false, true)], expected, "{release}");
        }
    }
}
