//! A consumer group uses the assignor that most members name in `group.remote.assignor`. Static members can change that
//! setting in a rolling restart without any other change of the group.

use crate::era::Release;

rule! {
    /// Whether the group epoch rises when a consumer group's preferred assignor changes.
    ChangedAssignor("changed-assignor", Coordinators) {
        /// The epoch stays, so the members keep the assignment of the former assignor.
        SameEpoch("same-epoch", "before KAFKA-20434", [(Release::FIRST, Release::new(4, 3, 2))]),
        /// The epoch rises, and the new assignor computes an assignment.
        NewEpoch("new-epoch", "KAFKA-20434", [(Release::new(4, 3, 2), Release::NEXT)]),
    }
}

impl ChangedAssignor {
    /// Returns whether the group epoch rises.
    pub(crate) fn raises_epoch(self) -> bool {
        self == ChangedAssignor::NewEpoch
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [(Release::new(4, 3, 1), false), (Release::new(4, 3, 2), true)] {
            let rule = ChangedAssignor::of(release);
            assert_eq!(rule.raises_epoch(), expected, "{release}");
        }
    }
}
