//! If the partitions of a consumer group do not divide evenly, some members get one more than the others
//! (`UniformHomogeneousAssignmentBuilder`). A partition that moves is not read during its move.

use crate::era::Release;

rule! {
    /// Which members the `uniform` assignor gives an extra partition.
    UniformQuota("uniform-quota", Coordinators) {
        /// The first members get one, so partitions can move although the group is balanced.
        FirstMembers("first-members", "before KAFKA-18688", [(Release::FIRST, Release::new(4, 0, 1))]),
        /// Members that already have an extra partition keep it.
        Owners("owners", "KAFKA-18688", [(Release::new(4, 0, 1), Release::NEXT)]),
    }
}

impl UniformQuota {
    /// Returns whether a member without an extra partition leaves it to a later member.
    pub(crate) fn prefers_owners(self) -> bool {
        self == UniformQuota::Owners
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [(Release::new(4, 0, 0), false), (Release::new(4, 0, 1), true)] {
            let rule = UniformQuota::of(release);
            assert_eq!(rule.prefers_owners(), expected, "{release}");
        }
    }
}
