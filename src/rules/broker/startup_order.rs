//! A broker that becomes controller before it registers does not count itself as alive.
//!
//! Up to 1.0 the controller starts first (`KafkaHealthcheck` starts last). If the broker is alone in its cluster, it
//! marks its partitions offline, and elects itself in a new leader epoch once it has registered. Real clusters of
//! 0.10.2.2, 0.11.0.3 and 1.0.2 show one extra epoch for each restart. From 1.1 (KAFKA-5473) the broker registers
//! first. The same order applies after a session expiry.

use crate::era::Release;

rule! {
    /// Whether a starting broker registers in ZooKeeper before it tries to become the controller.
    StartupOrder("startup-order", Storing) {
        /// The broker tries to become the controller first, and registers afterwards.
        ControllerFirst("controller-first", "before KAFKA-5473", [(Release::FIRST, Release::new(1, 1, 0))]),
        /// The broker registers before it tries to become the controller.
        RegistersFirst("registers-first", "KAFKA-5473", [(Release::new(1, 1, 0), Release::NEXT)]),
    }
}

/// Returns whether the broker registers before it tries to become the controller.
pub fn registers_first(rule: StartupOrder) -> bool {
    match rule {
        StartupOrder::ControllerFirst => false,
        StartupOrder::RegistersFirst => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn registration_comes_first_from_1_1_on() {
        assert!(!registers_first(StartupOrder::of(Release::new(1, 0, 2))));
        assert!(registers_first(StartupOrder::of(Release::new(1, 1, 0))));
    }
}
