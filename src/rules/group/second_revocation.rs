//! A member that reports a revocation may have to revoke more, because the target assignment has changed again
//! (`CurrentAssignmentBuilder.build`). If its epoch rises and that response is lost, its next heartbeat has the
//! previous epoch and too many partitions, and is fenced.

use crate::era::Release;

rule! {
    /// The epoch of a member of a consumer group that must revoke partitions twice in a row.
    SecondRevocation("second-revocation", Coordinators) {
        /// The member's epoch rises by one.
        NextEpoch("next-epoch", "before KAFKA-19974", [(Release::FIRST, Release::new(4, 2, 0))]),
        /// The member keeps its epoch.
        SameEpoch("same-epoch", "KAFKA-19974", [(Release::new(4, 2, 0), Release::NEXT)]),
    }
}

impl SecondRevocation {
    /// Returns the member's epoch during the second revocation.
    pub(crate) fn epoch(self, current: i32) -> i32 {
        current + i32::from(self == SecondRevocation::NextEpoch)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [(Release::new(4, 1, 2), 6), (Release::new(4, 2, 0), 5)] {
            let rule = SecondRevocation::of(release);
            assert_eq!(rule.epoch(5), expected, "{release}");
        }
    }
}
