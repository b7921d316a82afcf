//! During a rebalance, the coordinator still has the assignments of the previous generation. Tools that list who owns a
//! partition show them only if DescribeGroups does (`MemberMetadata.summaryNoMetadata`,
//! `ClassicGroupMember.describeNoMetadata`).

use crate::era::Release;

rule! {
    /// Whether DescribeGroups returns the assignments of the members during a rebalance.
    DescribedAssignment("described-assignment", Coordinators) {
        /// DescribeGroups returns assignments only for a stable group.
        WhenStable("when-stable", "before KIP-848", [(Release::FIRST, Release::new(4, 0, 0))]),
        /// DescribeGroups returns each member's last assignment in every state of the group.
        Always("always", "KIP-848", [(Release::new(4, 0, 0), Release::NEXT)]),
    }
}

impl DescribedAssignment {
    /// Returns whether DescribeGroups returns the assignments of a group.
    pub(crate) fn is_returned(self, is_stable: bool) -> bool {
        is_stable || self == DescribedAssignment::Always
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        let [old, new] = [Release::new(3, 9, 2), Release::new(4, 0, 0)].map(DescribedAssignment::of);
        assert_eq!([true, false].map(|is_stable| old.is_returned(is_stable)), [true, false]);
        assert_eq!([true, false].map(|is_stable| new.is_returned(is_stable)), [true, true]);
    }
}
