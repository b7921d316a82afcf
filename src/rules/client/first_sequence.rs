//! With which sequence number an idempotent producer may begin if the leader does not know it.

use crate::era::Release;
use crate::error::KafkaError;

rule! {
    /// With which sequence number an idempotent producer may begin if the leader does not know it.
    FirstSequence("first-sequence", Producing) {
        /// With 0. The leader refuses any other number as a gap: OUT_OF_ORDER_SEQUENCE_NUMBER.
        Zero("zero", "KIP-98", [(Release::FIRST, Release::new(1, 0, 0))]),
        /// With 0. Any other number means that the leader has forgotten the producer: UNKNOWN_PRODUCER_ID.
        ZeroOrUnknown("zero-or-unknown", "KAFKA-5793", [(Release::new(1, 0, 0), Release::new(2, 5, 0))]),
        /// With any number.
        Any("any", "KIP-360", [(Release::new(2, 5, 0), Release::NEXT)]),
    }
}

impl FirstSequence {
    /// Whether the first batch that a leader sees of a producer may have this base sequence.
    ///
    /// # Errors
    /// What the leader answers if not.
    pub fn check(self, base_sequence: i32) -> Result<(), KafkaError> {
        match self {
            _ if base_sequence == 0 => Ok(()),
            FirstSequence::Zero => Err(KafkaError::OutOfOrderSequenceNumber),
            FirstSequence::ZeroOrUnknown => Err(KafkaError::UnknownProducerId),
            FirstSequence::Any => Ok(()),
        }
    }

    /// What the leader answers who does not begin with 0 after a marker, of whose epoch it knows nothing else. Logs ask the
    /// rule `marker-only`, which also tells 2.0.0 from 2.0.1.
    pub fn after_a_marker(self) -> KafkaError {
        match self {
            FirstSequence::ZeroOrUnknown => KafkaError::UnknownProducerId,
            FirstSequence::Zero | FirstSequence::Any => KafkaError::OutOfOrderSequenceNumber,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        for rule in [FirstSequence::Zero, FirstSequence::ZeroOrUnknown, FirstSequence::Any] {
            assert_eq!(rule.check(0), Ok(()));
        }
        assert_eq!(FirstSequence::Zero.check(7), Err(KafkaError::OutOfOrderSequenceNumber));
        assert_eq!(FirstSequence::ZeroOrUnknown.check(7), Err(KafkaError::UnknownProducerId));
        assert_eq!(FirstSequence::Any.check(7), Ok(()));
        assert_eq!(FirstSequence::ZeroOrUnknown.after_a_marker(), KafkaError::UnknownProducerId);
        assert_eq!(FirstSequence::Any.after_a_marker(), KafkaError::OutOfOrderSequenceNumber);
    }
}
