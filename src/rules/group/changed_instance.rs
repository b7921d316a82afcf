//! A member of a consumer group can join again with its member id and another `group.instance.id`
//! (`ConsumerGroup.updateStaticMember`). Kafka's own consumer never does.

use crate::era::Release;

rule! {
    /// Whether the former `group.instance.id` of a member of a consumer group becomes free.
    ChangedInstance("changed-instance", Coordinators) {
        /// It stays occupied, so no member can join with it.
        Occupied("occupied", "before KAFKA-20747", [(Release::FIRST, Release::new(4, 4, 0))]),
        /// It becomes free.
        Released("released", "KAFKA-20747", [(Release::new(4, 4, 0), Release::NEXT)]),
    }
}

impl ChangedInstance {
    /// Returns whether the former id becomes free.
    pub(crate) fn is_released(self) -> bool {
        self == ChangedInstance::Released
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [(Release::new(4, 3, 2), false), (Release::new(4, 4, 0), true)] {
            let rule = ChangedInstance::of(release);
            assert_eq!(rule.is_released(), expected, "{release}");
        }
    }
}
