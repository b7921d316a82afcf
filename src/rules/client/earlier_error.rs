//! An application learns that its producer is fenced from the type of the exception. That type is hidden if the
//! producer wraps the exception in a KafkaException.
//!
//! After an error, a transactional producer also fails later calls. The table shows whether such a call throws the
//! original exception or a wrapped one. From 2.3 to 2.6, the producer treats a stale epoch as being fenced.
//!
//! | earlier error         | later call    | up to 2.2 | 2.3-2.6   | 2.7-3.1.0 | from 3.1.1 |
//! |-----------------------|---------------|-----------|-----------|-----------|------------|
//! | producer fenced       | transactional | wrapped   | original  | original  | original   |
//! | stale epoch           | transactional | wrapped   | as fenced | original  | original   |
//! | fenced or stale epoch | `send()`      | wrapped   | wrapped   | wrapped   | original   |
//! | any other error       | any           | wrapped   | wrapped   | wrapped   | wrapped    |

use crate::command::ClientError;
use crate::era::Release;
use crate::error::ErrorCode;

rule! {
    /// What a transactional producer throws when an earlier call or send has failed.
    EarlierError("earlier-error", Producing) {
        /// The producer throws a KafkaException that wraps the earlier error.
        Wrapped("wrapped", "KIP-98", [(Release::FIRST, Release::new(2, 3, 0))]),
        /// Transactional calls of a fenced producer throw ProducerFencedException. Other errors are wrapped in a
        /// KafkaException.
        Fenced("fenced", "apache/kafka#6717", [(Release::new(2, 3, 0), Release::new(2, 7, 0))]),
        /// Transactional calls throw ProducerFencedException or InvalidProducerEpochException directly. `send()` wraps
        /// these exceptions in a KafkaException.
        Stale("stale", "KIP-588", [(Release::new(2, 7, 0), Release::new(3, 1, 1))]),
        /// The transactional calls and also `send()` throw ProducerFencedException or InvalidProducerEpochException
        /// directly, without wrapping it in a KafkaException.
        SendsToo("sends-too", "KAFKA-13412", [(Release::new(3, 1, 1), Release::NEXT)]),
    }
}

impl EarlierError {
    /// Returns the exception that a call on a transactional producer throws after an earlier operation has failed.
    /// `before` is the earlier error, and `by_send` is whether the current call is `send()`.
    pub fn thrown(self, before: ClientError, by_send: bool) -> ClientError {
        let itself = match before {
            ClientError::Kafka(ErrorCode::PRODUCER_FENCED) => self != EarlierError::Wrapped,
            ClientError::Kafka(ErrorCode::INVALID_PRODUCER_EPOCH) => {
                matches!(self, EarlierError::Stale | EarlierError::SendsToo)
            }
            _ => false,
        };
        if itself && (!by_send || self == EarlierError::SendsToo) {
            return before;
        }
        ClientError::Because(cause(before))
    }
}

/// Returns the protocol error code that corresponds to a client exception.
pub fn cause(error: ClientError) -> ErrorCode {
    match error {
        ClientError::Kafka(error) | ClientError::Because(error) => error,
        ClientError::TimedOut => ErrorCode::REQUEST_TIMED_OUT,
        ClientError::Disconnected => ErrorCode::NETWORK_EXCEPTION,
        ClientError::NoSuchPartition => ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
        ClientError::IllegalState => ErrorCode::INVALID_TXN_STATE,
        ClientError::TransactionAborted => ErrorCode::TRANSACTION_ABORTABLE,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_fencing_errors_are_thrown_unwrapped() {
        use EarlierError::{Fenced, SendsToo, Stale, Wrapped};
        let all = [Wrapped, Fenced, Stale, SendsToo];
        let fenced = ClientError::Kafka(ErrorCode::PRODUCER_FENCED);
        let stale = ClientError::Kafka(ErrorCode::INVALID_PRODUCER_EPOCH);
        for (before, by_send, itself) in [
            (fenced, false, [false, true, true, true]),
            (stale, false, [false, false, true, true]),
            (fenced, true, [false, false, false, true]),
            (stale, true, [false, false, false, true]),
            (ClientError::TimedOut, false, [false; 4]),
        ] {
            let thrown = all.map(|rule| rule.thrown(before, by_send));
            let expected =
                itself.map(|itself| if itself { before } else { ClientError::Because(cause(before)) });
            assert_eq!(thrown, expected, "{before:?}, by send: {by_send}");
        }
    }
}
