//! A Metadata request can create the topics that it names. From 2.8 on, `AutoTopicCreationManager` does so for all
//! kinds of topic.

use crate::era::Release;

rule! {
    /// How a broker treats the missing topics of a Metadata request that must not create topics.
    InternalTopicCreation("internal-topic-creation", RealClients) {
        /// The broker still creates an internal topic. It validates a name only when it tries to create the topic.
        Always("always", "before 2.8", [(Release::FIRST, Release::new(2, 8, 0))]),
        /// The broker creates no topic, and reports an invalid name.
        IfAllowed("if-allowed", "Kafka 2.8", [(Release::new(2, 8, 0), Release::NEXT)]),
    }
}

impl InternalTopicCreation {
    /// Returns whether the broker creates an internal topic even if automatic creation is disabled.
    pub fn is_unconditional(self) -> bool {
        self == InternalTopicCreation::Always
    }

    /// Returns whether the broker validates the name of a topic that it does not try to create.
    pub fn always_validates_name(self) -> bool {
        self == InternalTopicCreation::IfAllowed
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_2_8() {
        for (release, expected) in
            [(Release::new(2, 7, 2), (true, false)), (Release::new(2, 8, 0), (false, true))]
        {
            let rule = InternalTopicCreation::of(release);
            assert_eq!((rule.is_unconditional(), rule.always_validates_name()), expected, "{release}");
        }
    }
}
