//! A member of a consumer group can drop its regular expression and keep its other subscriptions
//! (`maybeUpdateRegularExpressions`). If another member still uses the same topics, the group's metadata does not
//! change.

use crate::era::Release;

rule! {
    /// Whether the group epoch rises when a member drops its regular expression.
    DroppedPattern("dropped-pattern", Coordinators) {
        /// The epoch stays, so the member keeps the partitions of the matching topics.
        SameEpoch("same-epoch", "before KAFKA-19899", [(Release::FIRST, Release::new(4, 1, 2))]),
        /// The epoch rises, and the coordinator computes a new assignment.
        NewEpoch("new-epoch", "KAFKA-19899", [(Release::new(4, 1, 2), Release::NEXT)]),
    }
}

impl DroppedPattern {
    /// Returns whether the group epoch rises.
    pub(crate) fn raises_epoch(self) -> bool {
        self == DroppedPattern::NewEpoch
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [(Release::new(4, 1, 1), false), (Release::new(4, 1, 2), true)] {
            let rule = DroppedPattern::of(release);
            assert_eq!(rule.raises_epoch(), expected, "{release}");
        }
    }
}
