//! A member of a consumer group still reads a partition that it has been told to revoke. Tools attribute the lag of
//! each partition to the member that ConsumerGroupDescribe names.

use crate::era::Release;

rule! {
    /// Whether ConsumerGroupDescribe lists the partitions that a member is revoking.
    DescribedRevocation("described-revocation", Coordinators) {
        /// The partitions are in no member's assignment.
        Omitted("omitted", "before KAFKA-20431", [(Release::FIRST, Release::new(4, 3, 0))]),
        /// The partitions are in the member's assignment.
        Listed("listed", "KAFKA-20431", [(Release::new(4, 3, 0), Release::NEXT)]),
    }
}

impl DescribedRevocation {
    /// Returns whether the partitions are listed.
    pub(crate) fn is_listed(self) -> bool {
        self == DescribedRevocation::Listed
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [(Release::new(4, 2, 2), false), (Release::new(4, 3, 0), true)] {
            let rule = DescribedRevocation::of(release);
            assert_eq!(rule.is_listed(), expected, "{release}");
        }
    }
}
