//! What a leader does that wants to verify a transaction whose coordinator is too old for the question.
//!
//! That happens during an upgrade from 3.5 or before. Left out: the request itself, for which the coordinator closes the connection.

use crate::era::Release;

rule! {
    /// What a leader does that wants to verify a transaction whose coordinator is too old for the question.
    OlderCoordinator("older-coordinator", Transactions) {
        /// It asks all the same, loses the connection, and refuses the records.
        Fails("fails", "KIP-890", [(Release::FIRST, Release::new(3, 7, 1))]),
        /// It takes the records without asking.
        Skips("skips", "KAFKA-16992", [(Release::new(3, 7, 1), Release::NEXT)]),
    }
}

impl OlderCoordinator {
    /// Whether it takes the records.
    pub fn skips(self) -> bool {
        self == OlderCoordinator::Skips
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        assert!(!OlderCoordinator::Fails.skips() && OlderCoordinator::Skips.skips());
    }
}
