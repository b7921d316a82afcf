//! When a producer sends a failed batch again if the partition has a new leader.
//!
//! The back-off gives a broker time to recover. A new leader does not need that time.

use crate::era::Release;

rule! {
    /// When a producer sends a failed batch again if the partition has a new leader.
    RetryAtNewLeader("retry-at-new-leader", Producing) {
        /// After `retry.backoff.ms`.
        AfterBackOff("after-back-off", "before KAFKA-15415", [(Release::FIRST, Release::new(3, 6, 1))]),
        /// As soon as it knows of the new leader epoch.
        AtOnce("at-once", "KAFKA-15415", [(Release::new(3, 6, 1), Release::NEXT)]),
    }
}

impl RetryAtNewLeader {
    /// Whether a new leader ends the back-off.
    pub fn ends_back_off(self) -> bool {
        self == RetryAtNewLeader::AtOnce
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        let rules = [RetryAtNewLeader::AfterBackOff, RetryAtNewLeader::AtOnce];
        assert_eq!(rules.map(|rule| rule.ends_back_off()), [false, true]);
    }
}
