//! A broker answers a Metadata request for an illegal topic name with INVALID_TOPIC_EXCEPTION. A client that ignores
//! the error waits for the topic, so a `send` blocks for `max.block.ms`.

use crate::era::Release;

rule! {
    /// What a client does if a broker says that the name of a topic is invalid.
    InvalidTopic("invalid-topic", Clients) {
        /// The client waits for the topic, as for one that is missing.
        Waits("waits", "before KAFKA-5098", [(Release::FIRST, Release::new(2, 1, 0))]),
        /// `send` and `poll` fail at once with InvalidTopicException.
        Throws("throws", "KAFKA-5098", [(Release::new(2, 1, 0), Release::NEXT)]),
    }
}

impl InvalidTopic {
    /// Returns whether the error reaches the application.
    pub fn throws(self) -> bool {
        self == InvalidTopic::Throws
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_error_reaches_the_application_from_2_1_on() {
        assert!(!InvalidTopic::of(Release::new(2, 0, 1)).throws());
        assert!(InvalidTopic::of(Release::new(2, 1, 0)).throws());
    }
}
