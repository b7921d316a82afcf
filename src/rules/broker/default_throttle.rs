//! A dynamic broker setting can be set for one broker, or as a default for all brokers (`--entity-default`).
//!
//! Up to 3.8, a cluster-wide default for the rate of a replication throttle was stored and listed, but no broker
//! applied it (KAFKA-10190).

use crate::era::Release;

rule! {
    /// Whether a broker applies the cluster-wide default of a replication throttle's rate.
    DefaultThrottle("default-throttle", Copying) {
        /// A broker applies only a rate that was set for its own id.
        Ignored("ignored", "before KAFKA-10190", [(Release::FIRST, Release::new(3, 9, 0))]),
        /// A broker without its own rate applies the cluster-wide default.
        Applied("applied", "KAFKA-10190", [(Release::new(3, 9, 0), Release::NEXT)]),
    }
}

impl DefaultThrottle {
    /// Returns whether a broker without its own rate applies the cluster-wide default.
    pub fn applies(self) -> bool {
        self == DefaultThrottle::Applied
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_default_rate_applies_from_3_9() {
        assert!(!DefaultThrottle::of(Release::new(3, 8, 1)).applies());
        assert!(DefaultThrottle::of(Release::new(3, 9, 0)).applies());
    }
}
