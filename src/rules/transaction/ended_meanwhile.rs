//! What a leader tells a producer whose transaction has ended while its records were being verified.
//!
//! The coordinator has said that the transaction is open, but the marker was quicker than that answer.

use crate::era::Release;
use crate::error::KafkaError;

rule! {
    /// What a leader tells a producer whose transaction has ended while its records were being verified.
    EndedMeanwhile("ended-meanwhile", Transactions) {
        /// INVALID_TXN_STATE, which applications take for final.
        InvalidState("invalid-state", "KIP-890", [
            (Release::FIRST, Release::new(3, 9, 2)),
            (Release::new(4, 0, 0), Release::new(4, 0, 2)),
            (Release::new(4, 1, 0), Release::new(4, 1, 1)),
        ]),
        /// INVALID_PRODUCER_EPOCH, if the marker had a newer epoch.
        StaleEpoch("stale-epoch", "KAFKA-19690", [
            (Release::new(3, 9, 2), Release::new(4, 0, 0)),
            (Release::new(4, 0, 2), Release::new(4, 1, 0)),
            (Release::new(4, 1, 1), Release::NEXT),
        ]),
    }
}

impl EndedMeanwhile {
    /// The error, where the epoch of the records `is_stale` by now, or not.
    pub fn error(self, is_stale: bool) -> KafkaError {
        match self {
            EndedMeanwhile::StaleEpoch if is_stale => KafkaError::InvalidProducerEpoch,
            _ => KafkaError::InvalidTxnState,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        for (is_stale, since) in
            [(true, KafkaError::InvalidProducerEpoch), (false, KafkaError::InvalidTxnState)]
        {
            assert_eq!(EndedMeanwhile::InvalidState.error(is_stale), KafkaError::InvalidTxnState);
            assert_eq!(EndedMeanwhile::StaleEpoch.error(is_stale), since);
        }
    }
}
