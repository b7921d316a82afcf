//! An idempotent producer cannot send without a producer id, so a fatal InitProducerId error stops it completely.

use crate::era::Release;
use crate::error::ErrorCode;

rule! {
    /// What an idempotent producer does when InitProducerId fails with a retriable error.
    RefusedProducerId("refused-producer-id", Producing) {
        /// The producer treats REQUEST_TIMED_OUT from InitProducerId as fatal: every send fails until the producer is
        /// restarted.
        Final("final", "before KAFKA-14417", [(Release::FIRST, Release::new(3, 3, 2))]),
        /// The producer retries the InitProducerId request.
        AsksAgain("asks-again", "KAFKA-14417", [(Release::new(3, 3, 2), Release::NEXT)]),
    }
}

impl RefusedProducerId {
    /// Returns whether this InitProducerId error is fatal for the producer.
    pub fn is_final(self, error: ErrorCode) -> bool {
        self == RefusedProducerId::Final && error == ErrorCode::REQUEST_TIMED_OUT
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_timeout_is_fatal_before_the_fix() {
        assert!(RefusedProducerId::Final.is_final(ErrorCode::REQUEST_TIMED_OUT));
        assert!(!RefusedProducerId::Final.is_final(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS));
        assert!(!RefusedProducerId::AsksAgain.is_final(ErrorCode::REQUEST_TIMED_OUT));
    }
}
