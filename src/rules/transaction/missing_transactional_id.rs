//! A broker authorizes a transactional batch by the transactional id in its Produce request.

use crate::era::Release;

rule! {
    /// What a broker does with a Produce request that has a transactional batch but no transactional id.
    MissingTransactionalId("missing-transactional-id", RealClients) {
        /// The broker only asks the authorizer.
        AuthorizerDecides("authorizer-decides", "before 2.1.1", [(Release::FIRST, Release::new(2, 1, 1))]),
        /// The broker refuses the whole request with TRANSACTIONAL_ID_AUTHORIZATION_FAILED.
        Refused("refused", "Kafka 2.1.1", [(Release::new(2, 1, 1), Release::NEXT)]),
    }
}

impl MissingTransactionalId {
    /// Returns whether the broker refuses the whole request.
    pub fn is_refused(self) -> bool {
        self == MissingTransactionalId::Refused
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_2_1_1() {
        for (release, expected) in [(Release::new(2, 1, 0), false), (Release::new(2, 1, 1), true)] {
            assert_eq!(MissingTransactionalId::of(release).is_refused(), expected, "{release}");
        }
    }
}
