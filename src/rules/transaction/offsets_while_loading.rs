//! What a loading coordinator of groups tells a producer older than 2.1 that sends the offsets of a transaction.
//!
//! Producers up to 2.0.0 take COORDINATOR_LOAD_IN_PROGRESS for final there (rule `refused-offsets`).

use crate::era::Release;
use crate::error::KafkaError;

rule! {
    /// What a loading coordinator of groups tells a producer older than 2.1 that sends the offsets of a transaction.
    OffsetsWhileLoading("offsets-while-loading", Transactions) {
        /// What it tells every producer.
        Loading("loading", "KIP-98", [(Release::FIRST, Release::new(2, 6, 0))]),
        /// COORDINATOR_NOT_AVAILABLE, after which it tries again.
        NotAvailable("not-available", "KAFKA-9656", [(Release::new(2, 6, 0), Release::NEXT)]),
    }
}

impl OffsetsWhileLoading {
    /// What an answer to this version of TxnOffsetCommit says in the place of `error`.
    pub fn told(self, error: KafkaError, version: i16) -> KafkaError {
        match (self, error, version) {
            (OffsetsWhileLoading::NotAvailable, KafkaError::CoordinatorLoadInProgress, 0 | 1) => {
                KafkaError::CoordinatorNotAvailable
            }
            _ => error,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        let (loading, other) = (KafkaError::CoordinatorLoadInProgress, KafkaError::NotCoordinator);
        for (error, version, since) in
            [(loading, 1, KafkaError::CoordinatorNotAvailable), (loading, 2, loading), (other, 1, other)]
        {
            assert_eq!(OffsetsWhileLoading::Loading.told(error, version), error);
            assert_eq!(OffsetsWhileLoading::NotAvailable.told(error, version), since);
        }
    }
}
