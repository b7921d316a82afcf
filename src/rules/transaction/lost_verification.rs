//! The error that a producer gets if the partition leader loses its connection to the transaction coordinator during
//! transaction verification. The error code matters because older producers treat NETWORK_EXCEPTION as fatal when they
//! commit offsets in a transaction (see `refused_offsets.rs`).

use crate::era::Release;
use crate::error::ErrorCode;

rule! {
    /// Which error a partition leader returns to a producer if it loses its connection to the coordinator while it
    /// verifies a transaction.
    LostVerification("lost-verification", Transactions) {
        /// The leader returns NETWORK_EXCEPTION if it loses its connection while verifying a transaction.
        NetworkError("network-error", "KIP-890", [(Release::FIRST, Release::new(3, 7, 1))]),
        /// If the partition leader loses its connection to the coordinator while verifying a transaction, it returns an
        /// error that every producer retries. The error is NOT_ENOUGH_REPLICAS for Produce, and
        /// COORDINATOR_LOAD_IN_PROGRESS for TxnOffsetCommit.
        PassingError("passing-error", "KAFKA-16386", [(Release::new(3, 7, 1), Release::NEXT)]),
    }
}

impl LostVerification {
    /// Returns the error for a producer if the partition leader loses its connection to the coordinator while it
    /// verifies the transaction. `of_offsets` is true for a TxnOffsetCommit request, and false for a Produce request.
    pub fn error(self, of_offsets: bool) -> ErrorCode {
        match self {
            LostVerification::NetworkError => ErrorCode::NETWORK_EXCEPTION,
            LostVerification::PassingError if of_offsets => ErrorCode::COORDINATOR_LOAD_IN_PROGRESS,
            LostVerification::PassingError => ErrorCode::NOT_ENOUGH_REPLICAS,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        for (of_offsets, since) in
            [(true, ErrorCode::COORDINATOR_LOAD_IN_PROGRESS), (false, ErrorCode::NOT_ENOUGH_REPLICAS)]
        {
            assert_eq!(LostVerification::NetworkError.error(of_offsets), ErrorCode::NETWORK_EXCEPTION);
            assert_eq!(LostVerification::PassingError.error(of_offsets), since);
        }
    }
}
