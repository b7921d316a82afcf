//! A classic member cannot subscribe by a regular expression of the coordinator. It may replace a static member that
//! did (`classicGroupJoinToConsumerGroup`).

use crate::era::Release;

rule! {
    /// Whether a classic member inherits the regular expression of the static member that it replaces.
    ReplacedPattern("replaced-pattern", Coordinators) {
        /// The member inherits the expression, and is assigned topics to which it has not subscribed.
        Inherited("inherited", "before KAFKA-19720", [
            (Release::FIRST, Release::new(4, 0, 2)),
            (Release::new(4, 1, 0), Release::new(4, 1, 2)),
        ]),
        /// The coordinator drops the expression and raises the group epoch.
        Dropped("dropped", "KAFKA-19720", [
            (Release::new(4, 0, 2), Release::new(4, 1, 0)),
            (Release::new(4, 1, 2), Release::NEXT),
        ]),
    }
}

impl ReplacedPattern {
    /// Returns whether the expression is dropped.
    pub(crate) fn is_dropped(self) -> bool {
        self == ReplacedPattern::Dropped
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [(Release::new(4, 0, 1), false), (Release::new(4, 0, 2), true)] {
            let rule = ReplacedPattern::of(release);
            assert_eq!(rule.is_dropped(), expected, "{release}");
        }
    }
}
