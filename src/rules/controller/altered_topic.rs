//! A client that changes the settings of a topic needs a specific error to tell a missing topic from a failure of the
//! broker.

use crate::era::Release;

rule! {
    /// How a change of settings fails with ZooKeeper if the topic does not exist.
    AlteredTopic("altered-topic", Administering) {
        /// The error is UNKNOWN_SERVER_ERROR, or INVALID_TOPIC_EXCEPTION if the name is invalid.
        UnknownError("unknown-error", "before KAFKA-10033", [(Release::FIRST, Release::new(2, 7, 0))]),
        /// The broker first looks for the topic, and responds with UNKNOWN_TOPIC_OR_PARTITION.
        UnknownTopic("unknown-topic", "KAFKA-10033", [(Release::new(2, 7, 0), Release::NEXT)]),
    }
}

impl AlteredTopic {
    /// Returns whether every missing topic gets UNKNOWN_TOPIC_OR_PARTITION, even if its name is invalid.
    pub fn is_looked_up_first(self) -> bool {
        self == AlteredTopic::UnknownTopic
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_2_7() {
        for (release, expected) in [(Release::new(2, 6, 3), false), (Release::new(2, 7, 0), true)] {
            assert_eq!(AlteredTopic::of(release).is_looked_up_first(), expected, "{release}");
        }
    }
}
