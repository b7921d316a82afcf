//! Without exponential backoff, clients keep retrying an unreachable broker at a high rate.

use crate::era::Release;

rule! {
    /// How long a client waits between attempts to connect to a broker.
    ReconnectWait("reconnect-wait", Clients) {
        /// The client waits `reconnect.backoff.ms`. From 1.0 the wait grows with each failure, up to
        /// `reconnect.backoff.max.ms`.
        Grows("grows", "KIP-144", [(Release::FIRST, Release::new_0(11, 0, 0)), (Release::new(1, 0, 0), Release::NEXT)]),
        /// The client always waits `reconnect.backoff.ms`, because each attempt resets the failure count.
        Same("same", "KAFKA-6101", [(Release::new_0(11, 0, 0), Release::new(1, 0, 0))]),
    }
}

impl ReconnectWait {
    /// Returns whether each connection attempt resets the client's count of failed attempts, so that the reconnect
    /// backoff never grows.
    pub fn forgets(self) -> bool {
        self == ReconnectWait::Same
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn only_0_11_resets_the_failure_count() {
        assert!(!ReconnectWait::of(Release::new_0(10, 2, 2)).forgets());
        assert!(ReconnectWait::of(Release::new_0(11, 0, 0)).forgets());
        assert!(ReconnectWait::of(Release::new_0(11, 0, 3)).forgets());
        assert!(!ReconnectWait::of(Release::new(1, 0, 0)).forgets());
    }
}
