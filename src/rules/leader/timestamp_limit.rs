//! An operator who sets `message.timestamp.difference.max.ms` on a topic expects it to override the broker's default.
//! From 3.6 on, a limit that is set on the broker takes precedence, so an upgraded leader can reject records that it
//! accepted before.

use crate::era::Release;
use crate::time::Micros;

rule! {
    /// Whether a topic's `message.timestamp.difference.max.ms` overrides the broker's
    /// `log.message.timestamp.difference.max.ms`.
    TimestampLimit("timestamp-limit", Answering) {
        /// The topic's `message.timestamp.difference.max.ms` overrides the broker's limit for record timestamps.
        TopicFirst("topic-first", "before KIP-937", [(Release::FIRST, Release::new(3, 6, 0))]),
        /// The broker's `log.message.timestamp.difference.max.ms` is the default for `message.timestamp.before.max.ms`
        /// and `message.timestamp.after.max.ms`. These two take precedence over the topic's
        /// `message.timestamp.difference.max.ms`. Kafka 4.0 removed both `difference` settings.
        BrokerFirst("broker-first", "KIP-937", [(Release::new(3, 6, 0), Release::NEXT)]),
    }
}

impl TimestampLimit {
    /// Returns the default for `message.timestamp.before.max.ms` and `message.timestamp.after.max.ms` if the broker
    /// sets neither. `difference` is the broker's `log.message.timestamp.difference.max.ms`. `None` is no limit.
    pub fn default_limit(self, difference: Option<Micros>) -> Option<Micros> {
        match self {
            TimestampLimit::TopicFirst => None,
            TimestampLimit::BrokerFirst => difference,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_limit_of_the_broker_is_the_default_from_3_6() {
        let difference = Some(Micros::from_millis(1000));
        assert_eq!(TimestampLimit::of(Release::new(3, 5, 2)).default_limit(difference), None);
        assert_eq!(TimestampLimit::of(Release::new(3, 6, 0)).default_limit(difference), difference);
    }
}
