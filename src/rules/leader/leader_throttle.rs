//! A leader's replication throttle should slow down only the followers that are catching up (KIP-73).
//!
//! While the throttle's rate was exceeded, older releases also affected two other readers of a throttled partition:
//!
//! - New records did not complete the waiting fetch of an in-sync follower. Each `acks=all` write then took up to
//!   `replica.fetch.wait.max.ms` (KAFKA-6937).
//! - A consumer is not in the ISR, so it was treated like a lagging follower and got no records (KAFKA-13614).

use crate::era::Release;

rule! {
    /// Which fetches a leader holds back while `leader.replication.throttled.rate` is exceeded.
    LeaderThrottle("leader-throttle", Answering) {
        /// Consumers and followers outside the ISR get no records. A waiting fetch of an in-sync follower gets its
        /// records only when it expires.
        AlsoInSync("also-in-sync", "KIP-73", [
            (Release::FIRST, Release::new(1, 0, 2)),
            (Release::new(1, 1, 0), Release::new(1, 1, 1)),
        ]),
        /// Consumers and followers outside the ISR get no records.
        AlsoConsumers("also-consumers", "KAFKA-6937", [
            (Release::new(1, 0, 2), Release::new(1, 1, 0)),
            (Release::new(1, 1, 1), Release::new(3, 2, 0)),
        ]),
        /// Only followers outside the ISR get no records.
        OutsideIsr("outside-isr", "KAFKA-13614", [(Release::new(3, 2, 0), Release::NEXT)]),
    }
}

impl LeaderThrottle {
    /// Returns whether consumers get no records while the rate is exceeded.
    pub fn holds_back_consumers(self) -> bool {
        self != LeaderThrottle::OutsideIsr
    }

    /// Returns whether the waiting fetch of an in-sync follower ignores new records while the rate is exceeded.
    pub fn delays_in_sync_followers(self) -> bool {
        self == LeaderThrottle::AlsoInSync
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn in_sync_followers_are_exempt_from_1_0_2_and_1_1_1_and_consumers_from_3_2() {
        let of = |major, minor, patch| {
            let rule = LeaderThrottle::of(Release::new(major, minor, patch));
            (rule.delays_in_sync_followers(), rule.holds_back_consumers())
        };
        assert_eq!([of(1, 0, 1), of(1, 1, 0)], [(true, true); 2]);
        assert_eq!([of(1, 0, 2), of(1, 1, 1), of(3, 1, 2)], [(false, true); 3]);
        assert_eq!(of(3, 2, 0), (false, false));
    }
}
