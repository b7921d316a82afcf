//! How a transactional producer handles an error from a coordinator or a partition leader, in each Kafka release. The
//! producer either retries the request, must abort the transaction, or fails permanently.
//!
//! | error                                                 | up to 2.4 | 2.5-2.6 | 2.7-3.9   | from 4.0  |
//! |-------------------------------------------------------|-----------|---------|-----------|-----------|
//! | coordinator: a retriable error                        | retry     | retry   | retry     | retry     |
//! | coordinator: fenced, INVALID_TXN_STATE, unexpected    | fatal     | fatal   | fatal     | fatal     |
//! | coordinator: UNKNOWN_PRODUCER_ID                      | fatal     | abort   | abort     | abort     |
//! | coordinator: offsets from a consumer not in the group | abort     | abort   | abort     | abort     |
//! | coordinator: INVALID_PRODUCER_ID_MAPPING              | fatal     | abort   | abort     | **fatal** |
//! | leader: INVALID_PRODUCER_ID_MAPPING                   | abort     | abort   | abort     | **fatal** |
//! | leader: a stale producer epoch                        | fatal     | fatal   | **abort** | abort     |
//! | leader: PRODUCER_FENCED, UNSUPPORTED_VERSION          | fatal     | fatal   | fatal     | fatal     |
//! | leader: any other non-retriable error                 | abort     | abort   | abort     | abort     |
//!
//! If the coordinator has lost the producer's state, the producer needs an epoch bump in order to abort. Coordinators
//! support epoch bumps from 2.5.

use crate::era::Release;
use crate::error::ErrorCode;

rule! {
    /// Which errors a transactional producer can recover from.
    TransactionalErrors("transactional-errors", Producing) {
        /// After a failed batch, the producer must abort the transaction. A stale producer epoch or a non-retriable
        /// coordinator error is fatal for the producer.
        Ends("ends", "KIP-98", [(Release::FIRST, Release::new(2, 5, 0))]),
        /// If its transactional id has expired, the producer aborts the transaction and continues with a new producer
        /// id. A stale producer epoch is a fatal error.
        Recovers("recovers", "KIP-360", [(Release::new(2, 5, 0), Release::new(2, 7, 0))]),
        /// If a partition leader rejects the producer's epoch as stale, the producer may try to abort. The response of
        /// the transaction coordinator then shows whether the producer is fenced.
        TriesToAbort("tries-to-abort", "KIP-588", [(Release::new(2, 7, 0), Release::new(4, 0, 0))]),
        /// An expired transactional id is a fatal error, because another producer may have used the id in the meantime.
        /// A stale producer epoch reported by a partition leader is not fatal: the producer may try to abort.
        EndsIfForgotten("ends-if-forgotten", "KAFKA-18019", [(Release::new(4, 0, 0), Release::NEXT)]),
    }
}

/// How a transactional producer handles an error.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// The producer retries the request.
    Again,
    /// The producer can only abort its transaction.
    Abort,
    /// The producer must abort its transaction, and needs an epoch bump to continue.
    AbortInNewEpoch,
    /// The error is fatal for the producer.
    Ends,
}

impl TransactionalErrors {
    /// Classifies an error from a coordinator as retriable, abortable or fatal for a transactional producer. `raises`
    /// is true if the coordinator supports producer epoch bumps.
    pub fn of_coordinator(self, error: ErrorCode, raises: bool) -> Verdict {
        match error {
            _ if error.is_retriable() => Verdict::Again,
            ErrorCode::UNKNOWN_MEMBER_ID
            | ErrorCode::ILLEGAL_GENERATION
            | ErrorCode::GROUP_ID_NOT_FOUND
            | ErrorCode::STALE_MEMBER_EPOCH
            | ErrorCode::FENCED_INSTANCE_ID
            | ErrorCode::OPERATION_NOT_ATTEMPTED
            | ErrorCode::TOPIC_AUTHORIZATION_FAILED
            | ErrorCode::GROUP_AUTHORIZATION_FAILED
            | ErrorCode::TRANSACTION_ABORTABLE => Verdict::Abort,
            ErrorCode::UNKNOWN_PRODUCER_ID if raises && self != TransactionalErrors::Ends => {
                Verdict::AbortInNewEpoch
            }
            ErrorCode::INVALID_PRODUCER_ID_MAPPING
                if raises
                    && matches!(self, TransactionalErrors::Recovers | TransactionalErrors::TriesToAbort) =>
            {
                Verdict::AbortInNewEpoch
            }
            _ => Verdict::Ends,
        }
    }

    /// Returns whether a transactional producer can abort or must stop after a batch has failed permanently with
    /// `error`.
    pub fn of_batch(self, error: ErrorCode) -> Verdict {
        use TransactionalErrors::{Ends, EndsIfForgotten, Recovers};
        let ends = match error {
            ErrorCode::PRODUCER_FENCED
            | ErrorCode::UNSUPPORTED_VERSION
            | ErrorCode::CLUSTER_AUTHORIZATION_FAILED
            | ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED => true,
            ErrorCode::INVALID_PRODUCER_EPOCH => matches!(self, Ends | Recovers),
            ErrorCode::INVALID_PRODUCER_ID_MAPPING => self == EndsIfForgotten,
            _ => false,
        };
        if ends { Verdict::Ends } else { Verdict::Abort }
    }

    /// Returns whether the producer treats a stale epoch from any broker as being fenced (`ProducerFencedException`).
    pub fn takes_stale_for_fenced(self) -> bool {
        matches!(self, TransactionalErrors::Ends | TransactionalErrors::Recovers)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_value_classifies_errors_as_in_the_table() {
        use TransactionalErrors::{Ends, EndsIfForgotten, Recovers, TriesToAbort};
        use Verdict::{Abort, AbortInNewEpoch as NewEpoch, Again};
        let all = [Ends, Recovers, TriesToAbort, EndsIfForgotten];
        for (error, expected) in [
            (ErrorCode::CONCURRENT_TRANSACTIONS, [Again; 4]),
            (ErrorCode::PRODUCER_FENCED, [Verdict::Ends; 4]),
            (ErrorCode::INVALID_TXN_STATE, [Verdict::Ends; 4]),
            (ErrorCode::UNKNOWN_PRODUCER_ID, [Verdict::Ends, NewEpoch, NewEpoch, NewEpoch]),
            (ErrorCode::INVALID_PRODUCER_ID_MAPPING, [Verdict::Ends, NewEpoch, NewEpoch, Verdict::Ends]),
            (ErrorCode::ILLEGAL_GENERATION, [Abort; 4]),
        ] {
            assert_eq!(all.map(|rule| rule.of_coordinator(error, true)), expected, "{error}");
            let without = all.map(|rule| rule.of_coordinator(error, false));
            assert!(!without.contains(&NewEpoch), "{error}");
        }
        for (error, expected) in [
            (ErrorCode::INVALID_PRODUCER_EPOCH, [Verdict::Ends, Verdict::Ends, Abort, Abort]),
            (ErrorCode::PRODUCER_FENCED, [Verdict::Ends; 4]),
            (ErrorCode::INVALID_PRODUCER_ID_MAPPING, [Abort, Abort, Abort, Verdict::Ends]),
            (ErrorCode::MESSAGE_TOO_LARGE, [Abort; 4]),
            (ErrorCode::REQUEST_TIMED_OUT, [Abort; 4]),
        ] {
            assert_eq!(all.map(|rule| rule.of_batch(error)), expected, "{error}");
        }
        assert_eq!(all.map(TransactionalErrors::takes_stale_for_fenced), [true, true, false, false]);
    }
}
