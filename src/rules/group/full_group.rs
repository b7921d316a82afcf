//! A static member that restarts has a new member id, but takes the place of its predecessor
//! (`throwIfConsumerGroupIsFull`).

use crate::era::Release;

rule! {
    /// Whether a static member can return to a consumer group that has `group.consumer.max.size` members.
    FullGroup("full-group", Coordinators) {
        /// The member gets GROUP_MAX_SIZE_REACHED.
        Refuses("refuses", "before KAFKA-20601", [(Release::FIRST, Release::new(4, 3, 2))]),
        /// The member replaces its predecessor.
        Admits("admits", "KAFKA-20601", [(Release::new(4, 3, 2), Release::NEXT)]),
    }
}

impl FullGroup {
    /// Returns whether a known `group.instance.id` is admitted.
    pub(crate) fn admits_instance(self) -> bool {
        self == FullGroup::Admits
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [(Release::new(4, 3, 1), false), (Release::new(4, 3, 2), true)] {
            let rule = FullGroup::of(release);
            assert_eq!(rule.admits_instance(), expected, "{release}");
        }
    }
}
