//! When a producer forgets the metadata of a topic that it no longer sends to.
//!
//! While no broker is reachable, `send()` buffers a record for a known topic for `delivery.timeout.ms`. For a forgotten
//! topic it blocks for `max.block.ms` and then fails.

use crate::era::Release;

rule! {
    /// When a producer forgets the metadata of a topic that it no longer sends to.
    IdleTopic("idle-topic", Clients) {
        /// The topic expires five minutes after the first metadata refresh that follows the last send. The producer
        /// forgets it one refresh later.
        RefreshAfterExpiry("refresh-after-expiry", "before KAFKA-7831", [(Release::FIRST, Release::new(2, 3, 0))]),
        /// The topic expires at the same time, and the refresh that finds it expired removes it.
        AtExpiry("at-expiry", "KAFKA-7831", [(Release::new(2, 3, 0), Release::new(2, 5, 0))]),
        /// The first refresh removes it that comes at least `metadata.max.idle.ms` after the last send.
        AfterMaxIdle("after-max-idle", "KAFKA-8904", [(Release::new(2, 5, 0), Release::NEXT)]),
    }
}

impl IdleTopic {
    /// Whether the idle time starts with the last send. Otherwise it starts with the next Metadata response.
    pub fn counts_from_send(self) -> bool {
        self == IdleTopic::AfterMaxIdle
    }

    /// Whether the producer still caches the Metadata response with which a topic expires.
    pub fn keeps_last_response(self) -> bool {
        self == IdleTopic::RefreshAfterExpiry
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        for (rule, from_send, keeps) in [
            (IdleTopic::RefreshAfterExpiry, false, true),
            (IdleTopic::AtExpiry, false, false),
            (IdleTopic::AfterMaxIdle, true, false),
        ] {
            assert_eq!((rule.counts_from_send(), rule.keeps_last_response()), (from_send, keeps), "{rule}");
        }
    }
}
