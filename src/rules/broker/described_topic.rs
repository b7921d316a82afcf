//! A tool that describes the settings of a topic may take a successful response as proof that the topic exists.

use crate::era::Release;

rule! {
    /// How a broker responds to DescribeConfigs for a topic that does not exist.
    DescribedTopic("described-topic", Administering) {
        /// The broker returns the default settings.
        Defaults("defaults", "before 2.0", [(Release::FIRST, Release::new(2, 0, 0))]),
        /// The broker responds with UNKNOWN_TOPIC_OR_PARTITION.
        UnknownTopic("unknown-topic", "Kafka 2.0", [(Release::new(2, 0, 0), Release::NEXT)]),
    }
}

impl DescribedTopic {
    /// Returns whether a topic that does not exist gets an error.
    pub fn must_exist(self) -> bool {
        self == DescribedTopic::UnknownTopic
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_2_0() {
        for (release, expected) in [(Release::new(1, 1, 1), false), (Release::new(2, 0, 0), true)] {
            assert_eq!(DescribedTopic::of(release).must_exist(), expected, "{release}");
        }
    }
}
