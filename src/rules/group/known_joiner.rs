//! A member of a consumer group keeps its id for as long as its process runs. After it was fenced, it joins again with
//! that id and epoch 0, although the coordinator has not removed it (`throwIfConsumerGroupMemberEpochIsInvalid`).

use crate::era::Release;

rule! {
    /// How a coordinator answers a heartbeat with epoch 0 from a member that it still has.
    KnownJoiner("known-joiner", Coordinators) {
        /// The heartbeat gets FENCED_MEMBER_EPOCH, so the member cannot join until its session has expired.
        Fenced("fenced", "before KAFKA-19233", [(Release::FIRST, Release::new(4, 2, 0))]),
        /// The coordinator accepts the heartbeat.
        Accepted("accepted", "KAFKA-19233", [(Release::new(4, 2, 0), Release::NEXT)]),
    }
}

impl KnownJoiner {
    /// Returns whether epoch 0 is always accepted.
    pub fn is_accepted(self) -> bool {
        self == KnownJoiner::Accepted
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [(Release::new(4, 1, 2), false), (Release::new(4, 2, 0), true)] {
            let rule = KnownJoiner::of(release);
            assert_eq!(rule.is_accepted(), expected, "{release}");
        }
    }
}
