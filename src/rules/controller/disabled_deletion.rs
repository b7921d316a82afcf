//! With `delete.topic.enable=false`, the controller deletes no topics. A client learns the reason only if the broker
//! checks that setting too.

use crate::era::Release;

rule! {
    /// How a broker with ZooKeeper responds to DeleteTopics if topic deletion is disabled.
    DisabledDeletion("disabled-deletion", Administering) {
        /// The request times out.
        TimesOut("times-out", "before KIP-322", [(Release::FIRST, Release::new(2, 1, 0))]),
        /// The broker rejects the request at once.
        Rejected("rejected", "KIP-322", [(Release::new(2, 1, 0), Release::NEXT)]),
    }
}

impl DisabledDeletion {
    /// Returns whether the broker rejects the request at once.
    pub fn is_rejected(self) -> bool {
        self == DisabledDeletion::Rejected
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_2_1() {
        for (release, expected) in [(Release::new(2, 0, 1), false), (Release::new(2, 1, 0), true)] {
            assert_eq!(DisabledDeletion::of(release).is_rejected(), expected, "{release}");
        }
    }
}
