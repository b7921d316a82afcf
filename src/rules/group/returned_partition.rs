//! The target assignment can change while a member revokes a partition, and give it that partition again
//! (`CurrentAssignmentBuilder.computeNextAssignment`).

use crate::era::Release;

rule! {
    /// When a member of a consumer group gets back a partition that it has just revoked.
    ReturnedPartition("returned-partition", Coordinators) {
        /// The partition still counts as owned, so the member waits for its next heartbeat.
        NextHeartbeat("next-heartbeat", "before KAFKA-19449", [
            (Release::FIRST, Release::new(4, 0, 2)),
            (Release::new(4, 1, 0), Release::new(4, 1, 2)),
        ]),
        /// The member gets it in response to the heartbeat that reports the revocation.
        AtOnce("at-once", "KAFKA-19449", [
            (Release::new(4, 0, 2), Release::new(4, 1, 0)),
            (Release::new(4, 1, 2), Release::NEXT),
        ]),
    }
}

impl ReturnedPartition {
    /// Returns whether a partition that the member itself was revoking counts as free.
    pub(crate) fn is_free(self) -> bool {
        self == ReturnedPartition::AtOnce
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [(Release::new(4, 0, 1), false), (Release::new(4, 0, 2), true)] {
            let rule = ReturnedPartition::of(release);
            assert_eq!(rule.is_free(), expected, "{release}");
        }
    }
}
