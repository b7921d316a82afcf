//! A record can fail before it leaves the producer, because it is too large or its topic stays unknown for too long. If
//! the producer then committed the transaction, the transaction would lack that record.

use crate::command::ClientError;
use crate::era::Release;

rule! {
    /// What happens to a transaction when the producer itself rejects a record in `send()`.
    RefusedSend("refused-send", Producing) {
        /// The producer can still commit the transaction, without the rejected record.
        Forgotten("forgotten", "before KAFKA-9279", [(Release::FIRST, Release::new(3, 2, 0))]),
        /// After `send()` has rejected a record, the producer cannot commit the transaction and must abort it.
        CostsTransaction("costs-transaction", "KAFKA-9279", [(Release::new(3, 2, 0), Release::NEXT)]),
    }
}

impl RefusedSend {
    /// Returns whether the transaction must be aborted after `send()` has rejected a record with `error`.
    pub fn costs_transaction(self, error: ClientError) -> bool {
        // Only errors that are passed to the callback of `send()` force an abort. `send()` throws the other exceptions
        // directly, so the application cannot miss them.
        self == RefusedSend::CostsTransaction
            && matches!(error, ClientError::Kafka(_) | ClientError::TimedOut)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::error::ErrorCode;

    #[test]
    fn only_errors_passed_to_the_callback_force_an_abort() {
        let too_large = ClientError::Kafka(ErrorCode::MESSAGE_TOO_LARGE);
        for (error, expected) in [
            (too_large, [false, true]),
            (ClientError::TimedOut, [false, true]),
            (ClientError::NoSuchPartition, [false, false]),
            (ClientError::IllegalState, [false, false]),
        ] {
            let rules = [RefusedSend::Forgotten, RefusedSend::CostsTransaction];
            assert_eq!(rules.map(|rule| rule.costs_transaction(error)), expected, "{error:?}");
        }
    }
}
