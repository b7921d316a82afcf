//! A leader may have no state for a producer whose batch has a sequence number above 0. The leader cannot tell whether
//! it has missed the producer's earlier batches or has lost the producer's state.

use crate::era::Release;
use crate::error::ErrorCode;

rule! {
    /// Which first sequence number a leader accepts from an idempotent producer that it has no state for.
    FirstSequence("first-sequence", Producing) {
        /// From a producer for which it has no state, the leader accepts only sequence number 0. It rejects any other
        /// number with OUT_OF_ORDER_SEQUENCE_NUMBER.
        Zero("zero", "KIP-98", [(Release::FIRST, Release::new(1, 0, 0))]),
        /// From a producer for which it has no state, the leader accepts only sequence number 0. For any other number
        /// the leader assumes that it has lost the producer's state, and returns UNKNOWN_PRODUCER_ID.
        ZeroOrUnknown("zero-or-unknown", "KAFKA-5793", [(Release::new(1, 0, 0), Release::new(2, 5, 0))]),
        /// The leader accepts any first sequence number from a producer that it has no state for.
        Any("any", "KIP-360", [(Release::new(2, 5, 0), Release::NEXT)]),
    }
}

impl FirstSequence {
    /// Checks the base sequence of the first batch that a leader receives from a producer.
    ///
    /// # Errors
    /// The error that the leader returns if it does not accept the base sequence.
    pub fn check(self, base_sequence: i32) -> Result<(), ErrorCode> {
        match self {
            _ if base_sequence == 0 => Ok(()),
            FirstSequence::Zero => Err(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER),
            FirstSequence::ZeroOrUnknown => Err(ErrorCode::UNKNOWN_PRODUCER_ID),
            FirstSequence::Any => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_value_has_its_own_result_for_a_nonzero_first_sequence() {
        for rule in [FirstSequence::Zero, FirstSequence::ZeroOrUnknown, FirstSequence::Any] {
            assert_eq!(rule.check(0), Ok(()));
        }
        assert_eq!(FirstSequence::Zero.check(7), Err(ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER));
        assert_eq!(FirstSequence::ZeroOrUnknown.check(7), Err(ErrorCode::UNKNOWN_PRODUCER_ID));
        assert_eq!(FirstSequence::Any.check(7), Ok(()));
    }
}
