//! What a leader tells a producer that goes on counting, if it knows nothing of it but a marker.
//!
//! Up to 2.3 a leader forgets a producer whose records are deleted. The marker of its transaction then brings back the epoch alone.

use crate::era::Release;
use crate::error::KafkaError;

rule! {
    /// What a leader tells a producer that goes on counting, if it knows nothing of it but a marker.
    MarkerOnly("marker-only", Transactions) {
        /// OUT_OF_ORDER_SEQUENCE_NUMBER: the batch fails.
        Gap("gap", "KIP-98", [
            (Release::FIRST, Release::new(2, 0, 1)),
            (Release::new(2, 5, 0), Release::NEXT),
        ]),
        /// UNKNOWN_PRODUCER_ID: the producer begins with 0 again.
        Unknown("unknown", "KAFKA-7298", [(Release::new(2, 0, 1), Release::new(2, 5, 0))]),
    }
}

impl MarkerOnly {
    /// The error.
    pub fn error(self) -> KafkaError {
        match self {
            MarkerOnly::Gap => KafkaError::OutOfOrderSequenceNumber,
            MarkerOnly::Unknown => KafkaError::UnknownProducerId,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        assert_eq!(MarkerOnly::Gap.error(), KafkaError::OutOfOrderSequenceNumber);
        assert_eq!(MarkerOnly::Unknown.error(), KafkaError::UnknownProducerId);
    }
}
