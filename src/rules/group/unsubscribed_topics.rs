//! A member of a consumer group can unsubscribe from a topic while it is revoking other partitions, or before the next
//! target assignment is computed (`CurrentAssignmentBuilder.updateCurrentAssignment`).

use crate::era::Release;

rule! {
    /// When a member of a consumer group loses the partitions of a topic from which it has unsubscribed.
    UnsubscribedTopics("unsubscribed-topics", Coordinators) {
        /// The member keeps them until it is reconciled with a new target assignment, and may even be assigned more.
        WithTarget("with-target", "before KAFKA-19431", [(Release::FIRST, Release::new(4, 2, 0))]),
        /// The heartbeat that changes the subscription takes them away.
        AtOnce("at-once", "KAFKA-19431", [(Release::new(4, 2, 0), Release::new(4, 3, 0))]),
        /// The heartbeat takes them away, and the member's previous epoch is no longer accepted.
        AtOnceInEpoch("at-once-in-epoch", "Kafka 4.3", [(Release::new(4, 3, 0), Release::NEXT)]),
    }
}

impl UnsubscribedTopics {
    /// Returns whether an assignment is limited to the member's subscription.
    pub(crate) fn are_removed(self) -> bool {
        self != UnsubscribedTopics::WithTarget
    }

    /// Returns whether removing them makes the member's epoch its previous epoch too.
    pub(crate) fn renews_epoch(self) -> bool {
        self == UnsubscribedTopics::AtOnceInEpoch
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [
            (Release::new(4, 1, 2), (false, false)),
            (Release::new(4, 2, 0), (true, false)),
            (Release::new(4, 3, 0), (true, true)),
        ] {
            let rule = UnsubscribedTopics::of(release);
            assert_eq!((rule.are_removed(), rule.renews_epoch()), expected, "{release}");
        }
    }
}
