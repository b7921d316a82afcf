//! After a batch has failed permanently, later calls on a transactional producer throw an exception whose cause is the
//! batch's error.
//!
//! If that error is of a retriable type, the application may resend the record in the same transaction or the next. The
//! record may then be written twice.

use crate::command::ClientError;
use crate::era::Release;
use crate::error::ErrorCode;

rule! {
    /// Which error a transactional producer reports after a batch has failed permanently.
    FailedBatch("failed-batch", Producing) {
        /// The producer reports the batch's last error, even if that error is retriable.
        LastError("last-error", "before KAFKA-19176", [(Release::FIRST, Release::new(4, 1, 0))]),
        /// The producer reports TRANSACTION_ABORTABLE instead of a retriable error, so the application aborts and
        /// starts again.
        Abortable("abortable", "KAFKA-19176", [(Release::new(4, 1, 0), Release::NEXT)]),
    }
}

impl FailedBatch {
    /// Returns the error that a transactional producer stores, and reports in later calls, when a batch fails with
    /// `error`.
    pub fn remembered(self, error: ClientError) -> ClientError {
        let is_retriable = match error {
            ClientError::Kafka(error) => error.is_retriable() || error == ErrorCode::INVALID_TXN_STATE,
            ClientError::TimedOut | ClientError::Disconnected => true,
            _ => false,
        };
        match self {
            FailedBatch::Abortable if is_retriable => ClientError::Kafka(ErrorCode::TRANSACTION_ABORTABLE),
            _ => error,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_retriable_errors_become_abortable() {
        let abortable = ClientError::Kafka(ErrorCode::TRANSACTION_ABORTABLE);
        let stale = ClientError::Kafka(ErrorCode::INVALID_PRODUCER_EPOCH);
        let few = ClientError::Kafka(ErrorCode::NOT_ENOUGH_REPLICAS);
        for (error, expected) in [(few, abortable), (ClientError::TimedOut, abortable), (stale, stale)] {
            assert_eq!(FailedBatch::LastError.remembered(error), error);
            assert_eq!(FailedBatch::Abortable.remembered(error), expected);
        }
    }
}
