//! JoinGroup fails with a retriable error while the coordinator is loading or has moved. Immediate retries add to its
//! load.

use crate::era::Release;

rule! {
    /// When a consumer retries a JoinGroup request that failed with a retriable error.
    RefusedJoin("refused-join", Members) {
        /// The consumer retries JoinGroup after its retry backoff.
        AfterBackOff("after-back-off", "KAFKA-12639", [(Release::FIRST, Release::new(2, 5, 0)), (Release::new(3, 5, 0), Release::NEXT)]),
        /// The consumer retries JoinGroup immediately. After a coordinator failover, every member resends it as fast as
        /// the responses arrive.
        AtOnce("at-once", "KAFKA-8421", [(Release::new(2, 5, 0), Release::new(3, 5, 0))]),
    }
}

impl RefusedJoin {
    /// Returns whether the consumer backs off before it retries JoinGroup.
    pub fn waits(self) -> bool {
        self == RefusedJoin::AfterBackOff
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_backoff_is_skipped_from_2_5_to_3_4() {
        assert!(RefusedJoin::of(Release::new(2, 4, 1)).waits());
        assert!(!RefusedJoin::of(Release::new(2, 5, 0)).waits());
        assert!(!RefusedJoin::of(Release::new(3, 4, 1)).waits());
        assert!(RefusedJoin::of(Release::new(3, 5, 0)).waits());
    }
}
