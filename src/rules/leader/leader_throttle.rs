//! A leader's replication throttle should slow down only the followers that are catching up (KIP-73).
//!
//! In older releases, new records of a throttled partition did not complete the waiting fetch of an in-sync follower
//! while the rate was exceeded. Each `acks=all` write then took up to `replica.fetch.wait.max.ms` (KAFKA-6937).
//!
//! No release holds back consumers, despite the title of KAFKA-13614: their fetches have always had an unlimited
//! replication quota (`KafkaApis.replicationQuota`).

use crate::era::Release;

rule! {
    /// Which fetches a leader holds back while `leader.replication.throttled.rate` is exceeded.
    LeaderThrottle("leader-throttle", Answering) {
        /// Followers outside the ISR get no records. A waiting fetch of an in-sync follower gets its records only when
        /// it expires.
        AlsoInSync("also-in-sync", "KIP-73", [
            (Release::FIRST, Release::new(1, 0, 2)),
            (Release::new(1, 1, 0), Release::new(1, 1, 1)),
        ]),
        /// Only followers outside the ISR are held back.
        OutsideIsr("outside-isr", "KAFKA-6937", [
            (Release::new(1, 0, 2), Release::new(1, 1, 0)),
            (Release::new(1, 1, 1), Release::NEXT),
        ]),
    }
}

impl LeaderThrottle {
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
    fn in_sync_followers_are_exempt_from_1_0_2_and_1_1_1() {
        let delays = |major, minor, patch| {
            LeaderThrottle::of(Release::new(major, minor, patch)).delays_in_sync_followers()
        };
        assert_eq!([delays(1, 0, 1), delays(1, 1, 0)], [true; 2]);
        assert_eq!([delays(1, 0, 2), delays(1, 1, 1), delays(3, 2, 0)], [false; 3]);
    }
}
