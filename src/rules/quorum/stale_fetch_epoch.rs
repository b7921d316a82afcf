//! A Fetch request can reach the leader after its follower has restarted and lost records. A leader that accepts the
//! request counts those records as replicated. From 3.7 on, the leader compares the broker epoch of the request with
//! that of the follower's registration (`Replica.updateFetchStateOrThrow`).
//!
//! KAFKA-15221 also fixes a race between two request threads that update the same follower. That race is not modelled.

use crate::era::Release;
use crate::ids::BrokerEpoch;

rule! {
    /// Whether a leader accepts a Fetch request that a follower sent before it restarted.
    StaleFetchEpoch("stale-fetch-epoch", Committing) {
        /// The leader takes the fetch offset as the follower's log end offset, whatever the request's broker epoch.
        Accepted("accepted", "before KAFKA-15221", [(Release::FIRST, Release::new(3, 7, 0))]),
        /// The leader responds with NOT_LEADER_OR_FOLLOWER if the follower is unfenced with a higher broker epoch.
        Rejected("rejected", "KAFKA-15221", [(Release::new(3, 7, 0), Release::NEXT)]),
    }
}

impl StaleFetchEpoch {
    /// Returns whether a leader rejects a Fetch request with the broker epoch `sent`, from an unfenced follower that is
    /// registered with the epoch `registered`. A request without a broker epoch has -1.
    pub fn rejects(self, sent: BrokerEpoch, registered: BrokerEpoch) -> bool {
        self == StaleFetchEpoch::Rejected && (0..registered.0).contains(&sent.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn only_a_lower_broker_epoch_is_rejected_from_3_7() {
        let rejected = |release| {
            [-1, 4, 5, 6].map(|sent| StaleFetchEpoch::of(release).rejects(BrokerEpoch(sent), BrokerEpoch(5)))
        };
        assert_eq!(rejected(Release::new(3, 6, 2)), [false; 4]);
        assert_eq!(rejected(Release::new(3, 7, 0)), [false, true, false, false]);
    }
}
