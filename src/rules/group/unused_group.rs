//! A group without members and offsets is removed by the periodic check for expired offsets. Up to 3.9, the same code
//! also runs whenever a topic is deleted (`cleanupGroupMetadata`). It then removes groups that never used the topic,
//! including a new group whose first member is between its two JoinGroup requests.

use crate::era::Release;

rule! {
    /// Whether deleting a topic also removes the groups that have neither members nor offsets.
    UnusedGroup("unused-group", Coordinators) {
        /// Deleting any topic removes every group that is left without members and offsets.
        RemovedWithTopics("removed-with-topics", "before KIP-848", [(Release::FIRST, Release::new(4, 0, 0))]),
        /// Deleting a topic removes only offsets. An unused group stays until the periodic check removes it.
        Kept("kept", "KIP-848", [(Release::new(4, 0, 0), Release::NEXT)]),
    }
}

impl UnusedGroup {
    /// Returns whether the deletion of a topic removes the groups without members and offsets.
    pub(crate) fn is_removed_with_topic(self) -> bool {
        self == UnusedGroup::RemovedWithTopics
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        let [old, new] = [Release::new(3, 9, 2), Release::new(4, 0, 0)].map(UnusedGroup::of);
        assert_eq!([old, new].map(UnusedGroup::is_removed_with_topic), [true, false]);
    }
}
