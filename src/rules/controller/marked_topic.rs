//! With ZooKeeper, a topic is marked for deletion by a znode, which stays until the controller has deleted all
//! replicas.

use crate::era::Release;

rule! {
    /// Whether a broker looks for the deletion mark of a topic that a CreateTopics request names.
    MarkedTopic("marked-topic", Administering) {
        /// The broker checks only whether the topic exists.
        Unchecked("unchecked", "before 3.1", [(Release::FIRST, Release::new(3, 1, 0))]),
        /// The broker does not create a topic that is marked for deletion.
        Refused("refused", "Kafka 3.1", [(Release::new(3, 1, 0), Release::NEXT)]),
    }
}

impl MarkedTopic {
    /// Returns whether the broker reads the deletion mark.
    pub fn is_checked(self) -> bool {
        self == MarkedTopic::Refused
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_3_1() {
        for (release, expected) in [(Release::new(3, 0, 2), false), (Release::new(3, 1, 0), true)] {
            assert_eq!(MarkedTopic::of(release).is_checked(), expected, "{release}");
        }
    }
}
