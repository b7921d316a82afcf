//! A Produce request has one transactional id, but each of its batches has its own producer id and epoch.

use crate::era::Release;

rule! {
    /// What a broker does with a Produce request that has the batches of several transactional producers.
    SeveralProducers("several-producers", RealClients) {
        /// The broker treats each batch separately.
        Accepted("accepted", "before 3.6", [(Release::FIRST, Release::new(3, 6, 0))]),
        /// The broker refuses the whole request with INVALID_PRODUCER_ID_MAPPING.
        Refused("refused", "Kafka 3.6", [(Release::new(3, 6, 0), Release::NEXT)]),
    }
}

impl SeveralProducers {
    /// Returns whether the broker refuses the whole request.
    pub fn are_refused(self) -> bool {
        self == SeveralProducers::Refused
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_3_6() {
        for (release, expected) in [(Release::new(3, 5, 2), false), (Release::new(3, 6, 0), true)] {
            assert_eq!(SeveralProducers::of(release).are_refused(), expected, "{release}");
        }
    }
}
