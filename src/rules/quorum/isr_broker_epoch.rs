//! A follower can restart with an empty disk while the request that adds it to the ISR is on its way to the controller.

use crate::era::Release;

rule! {
    /// Whether the KRaft controller checks which incarnation of a follower an AlterPartition request adds to the ISR.
    IsrBrokerEpoch("isr-broker-epoch", Controlling) {
        /// The request has only the follower's broker id. The controller admits a follower that has restarted since
        /// it was in sync, and may have lost its log.
        Ignored("ignored", "before KIP-903", [(Release::FIRST, Release::new(3, 5, 0))]),
        /// The request has the broker epoch with which the follower was in sync. The controller rejects it if the
        /// broker has registered again.
        Checked("checked", "KIP-903", [(Release::new(3, 5, 0), Release::NEXT)]),
    }
}

impl IsrBrokerEpoch {
    /// Returns whether the controller rejects an ISR with a member whose broker epoch is stale.
    pub fn is_checked(self) -> bool {
        self == IsrBrokerEpoch::Checked
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_broker_epochs_of_an_isr_are_checked_from_3_5_on() {
        for (release, is_checked) in [(Release::new(3, 4, 1), false), (Release::new(3, 5, 0), true)] {
            assert_eq!(IsrBrokerEpoch::of(release).is_checked(), is_checked, "{release}");
        }
    }
}
