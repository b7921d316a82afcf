//! While no broker is reachable, `send()` buffers a record for a known topic for `delivery.timeout.ms`. For a topic
//! whose metadata has expired, `send()` blocks for `max.block.ms` and then fails.

use crate::era::Release;

rule! {
    /// When a producer drops the metadata of a topic that it has stopped sending to.
    IdleTopic("idle-topic", Clients) {
        /// The producer's metadata for a topic expires five minutes after the first metadata refresh that follows the
        /// last `send()` to the topic. The refresh that finds the metadata expired keeps it, and the next refresh drops
        /// it.
        RefreshAfterExpiry("refresh-after-expiry", "before KAFKA-7831", [(Release::FIRST, Release::new(2, 3, 0))]),
        /// The producer's metadata for a topic expires five minutes after the first metadata refresh that follows the
        /// last `send()` to the topic. The first refresh after the expiry drops the metadata.
        AtExpiry("at-expiry", "KAFKA-7831", [(Release::new(2, 3, 0), Release::new(2, 5, 0))]),
        /// The producer drops the topic at the first metadata refresh at least `metadata.max.idle.ms` after the last
        /// send.
        AfterMaxIdle("after-max-idle", "KAFKA-8904", [(Release::new(2, 5, 0), Release::NEXT)]),
    }
}

impl IdleTopic {
    /// Returns whether a producer counts the idle time of a topic from the last `send()` to it, rather than from the
    /// first Metadata response after that call.
    pub fn counts_from_send(self) -> bool {
        self == IdleTopic::AfterMaxIdle
    }

    /// Returns whether the producer keeps an idle topic's metadata for one more refresh after the topic has expired.
    pub fn keeps_last_response(self) -> bool {
        self == IdleTopic::RefreshAfterExpiry
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn topic_expiry_changes_in_2_3_and_2_5() {
        assert!(IdleTopic::of(Release::new(2, 2, 2)).keeps_last_response());
        assert!(!IdleTopic::of(Release::new(2, 3, 0)).keeps_last_response());
        assert!(!IdleTopic::of(Release::new(2, 4, 1)).keeps_last_response());
        assert!(!IdleTopic::of(Release::new(2, 5, 0)).keeps_last_response());
        assert!(!IdleTopic::of(Release::new(2, 2, 2)).counts_from_send());
        assert!(!IdleTopic::of(Release::new(2, 3, 0)).counts_from_send());
        assert!(!IdleTopic::of(Release::new(2, 4, 1)).counts_from_send());
        assert!(IdleTopic::of(Release::new(2, 5, 0)).counts_from_send());
    }
}
