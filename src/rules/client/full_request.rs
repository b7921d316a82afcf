//! With which partition a producer begins the next request after one has reached `max.request.size`.
//!
//! The producer goes round the partitions that a broker leads, and takes one batch of each.

use crate::era::Release;

rule! {
    /// With which partition a producer begins the next request after one has reached `max.request.size`.
    FullRequest("full-request", Producing) {
        /// With the one behind the partition that did not fit, by one counter for all brokers. It can pass over the same
        /// partition every time.
        OneTurn("one-turn", "before KAFKA-13834", [(Release::FIRST, Release::new(3, 3, 0))]),
        /// With the partition that did not fit. Each broker has its own counter.
        TurnPerBroker("turn-per-broker", "KAFKA-13834", [(Release::new(3, 3, 0), Release::NEXT)]),
    }
}

impl FullRequest {
    /// Where the next request begins, if the partition at this place did not fit.
    pub fn next(self, full_at: usize) -> usize {
        match self {
            FullRequest::OneTurn => full_at + 1,
            FullRequest::TurnPerBroker => full_at,
        }
    }

    /// Whether each broker has its own counter.
    pub fn is_per_broker(self) -> bool {
        self == FullRequest::TurnPerBroker
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        let rules = [FullRequest::OneTurn, FullRequest::TurnPerBroker];
        assert_eq!(rules.map(|rule| rule.next(1)), [2, 1]);
    }
}
