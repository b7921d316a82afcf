//! What a leader tells a producer when it loses its connection to the coordinator while it verifies a transaction.
//!
//! Older producers take NETWORK_EXCEPTION for final when they send offsets (rule `refused-offsets`).

use crate::era::Release;
use crate::error::KafkaError;

rule! {
    /// What a leader tells a producer when it loses its connection to the coordinator while it verifies a transaction.
    LostVerification("lost-verification", Transactions) {
        /// NETWORK_EXCEPTION.
        NetworkError("network-error", "KIP-890", [(Release::FIRST, Release::new(3, 7, 1))]),
        /// An error after which every producer tries again.
        PassingError("passing-error", "KAFKA-16386", [(Release::new(3, 7, 1), Release::NEXT)]),
    }
}

impl LostVerification {
    /// The error for offsets of a group, or for records.
    pub fn error(self, of_offsets: bool) -> KafkaError {
        match self {
            LostVerification::NetworkError => KafkaError::NetworkException,
            LostVerification::PassingError if of_offsets => KafkaError::CoordinatorLoadInProgress,
            LostVerification::PassingError => KafkaError::NotEnoughReplicas,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        for (of_offsets, since) in
            [(true, KafkaError::CoordinatorLoadInProgress), (false, KafkaError::NotEnoughReplicas)]
        {
            assert_eq!(LostVerification::NetworkError.error(of_offsets), KafkaError::NetworkException);
            assert_eq!(LostVerification::PassingError.error(of_offsets), since);
        }
    }
}
