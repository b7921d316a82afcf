//! The coordinator matches a consumer group's regular expressions again when a topic is created or an expression is
//! new. A deleted topic stays in the stored result until the next match.

use crate::era::Release;

rule! {
    /// Whether a coordinator matches the regular expressions of a consumer group again when nothing has changed.
    PatternRefresh("pattern-refresh", Coordinators) {
        /// The coordinator matches them only after a change.
        OnChange("on-change", "before KAFKA-18961", [(Release::FIRST, Release::new(4, 1, 0))]),
        /// The coordinator also matches them every `group.consumer.regex.refresh.interval.ms`.
        Periodic("periodic", "KAFKA-18961", [(Release::new(4, 1, 0), Release::NEXT)]),
    }
}

impl PatternRefresh {
    /// Returns whether the expressions are matched periodically.
    pub(crate) fn is_periodic(self) -> bool {
        self == PatternRefresh::Periodic
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [(Release::new(4, 0, 2), false), (Release::new(4, 1, 0), true)] {
            let rule = PatternRefresh::of(release);
            assert_eq!(rule.is_periodic(), expected, "{release}");
        }
    }
}
