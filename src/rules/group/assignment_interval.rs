//! When many members of a consumer group start or stop together, each raises the group epoch. An interval saves
//! assignments, but a member that joins within it gets its partitions a heartbeat later.

use crate::era::Release;

rule! {
    /// How often a coordinator computes the target assignment of a consumer group.
    AssignmentInterval("assignment-interval", Coordinators) {
        /// The first heartbeat in each group epoch computes it.
        EveryEpoch("every-epoch", "before KAFKA-20291", [(Release::FIRST, Release::new(4, 3, 0))]),
        /// It is computed at most once in `group.consumer.assignment.interval.ms`.
        Limited("limited", "KAFKA-20291", [(Release::new(4, 3, 0), Release::NEXT)]),
    }
}

impl AssignmentInterval {
    /// Returns whether there is a minimum time between two assignments.
    pub(crate) fn is_limited(self) -> bool {
        self == AssignmentInterval::Limited
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [(Release::new(4, 2, 2), false), (Release::new(4, 3, 0), true)] {
            let rule = AssignmentInterval::of(release);
            assert_eq!(rule.is_limited(), expected, "{release}");
        }
    }
}
