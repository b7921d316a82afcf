//! A topic named `__cluster_metadata` would share its directory with the KRaft metadata log. The name is reserved both
//! with ZooKeeper and with KRaft.
//!
//! Kafka reserves it only from 3.3.2 on. Trial starts at 3.3.1, its first release with KRaft, because it does not model
//! the shared directory.

use crate::era::Release;

rule! {
    /// Whether a topic can be created with the name of the KRaft metadata log.
    MetadataTopicName("metadata-topic-name", Administering) {
        /// The name is like any other.
        Allowed("allowed", "before KAFKA-14358", [(Release::FIRST, Release::new(3, 3, 1))]),
        /// The creation fails with TOPIC_AUTHORIZATION_FAILED.
        Unauthorized("unauthorized", "KAFKA-14358", [(Release::new(3, 3, 1), Release::new(3, 9, 0))]),
        /// The creation fails with INVALID_REQUEST.
        InvalidRequest("invalid-request", "Kafka 3.9", [(Release::new(3, 9, 0), Release::NEXT)]),
    }
}

impl MetadataTopicName {
    /// Returns whether the creation of such a topic fails.
    pub fn is_reserved(self) -> bool {
        self != MetadataTopicName::Allowed
    }

    /// Returns whether the creation fails with TOPIC_AUTHORIZATION_FAILED.
    pub fn is_unauthorized(self) -> bool {
        self == MetadataTopicName::Unauthorized
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_3_3_1_and_3_9() {
        for (release, expected) in [
            (Release::new(3, 3, 0), (false, false)),
            (Release::new(3, 3, 1), (true, true)),
            (Release::new(3, 8, 1), (true, true)),
            (Release::new(3, 9, 0), (true, false)),
        ] {
            let rule = MetadataTopicName::of(release);
            assert_eq!((rule.is_reserved(), rule.is_unauthorized()), expected, "{release}");
        }
    }
}
