//! The producer iterates over the partitions that a broker leads, and takes one batch from each. A bad starting point
//! can starve a partition.

use crate::era::Release;

rule! {
    /// With which partition a producer starts the next request after a request has reached `max.request.size`.
    FullRequest("full-request", Producing) {
        /// After a full request, the producer starts after the partition that did not fit, and uses one index for all
        /// brokers. It can skip the same partition every time.
        OneTurn("one-turn", "before KAFKA-13834", [(Release::FIRST, Release::new(3, 3, 0))]),
        /// After a full request, the producer starts with the partition that did not fit, and keeps one index for each
        /// broker.
        TurnPerBroker("turn-per-broker", "KAFKA-13834", [(Release::new(3, 3, 0), Release::NEXT)]),
    }
}

impl FullRequest {
    /// Returns the index of the partition with which the next Produce request starts, if the partition at `full_at` did
    /// not fit into the previous one.
    pub fn next(self, full_at: usize) -> usize {
        match self {
            FullRequest::OneTurn => full_at + 1,
            FullRequest::TurnPerBroker => full_at,
        }
    }

    /// Returns whether the producer remembers separately for each broker with which partition its next Produce request
    /// starts (the drain index).
    pub fn is_per_broker(self) -> bool {
        self == FullRequest::TurnPerBroker
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_partition_that_did_not_fit_goes_first_from_3_3() {
        assert_eq!(FullRequest::of(Release::new(3, 2, 3)).next(1), 2);
        assert_eq!(FullRequest::of(Release::new(3, 3, 0)).next(1), 1);
        assert!(!FullRequest::of(Release::new(3, 2, 3)).is_per_broker());
        assert!(FullRequest::of(Release::new(3, 3, 0)).is_per_broker());
    }
}
