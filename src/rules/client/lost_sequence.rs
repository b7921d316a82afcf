//! What an idempotent producer does when a leader rejects a batch because of its sequence number.
//!
//! - Before Kafka 1.0 (`new-producer-id`), the producer always fails the batch.
//! - From 1.0 to 2.4 (`start-again`), the producer fails the batch, with two exceptions. After
//!   OUT_OF_ORDER_SEQUENCE_NUMBER, it retries the batch unchanged if an earlier batch must be written first. After
//!   UNKNOWN_PRODUCER_ID, it retries from sequence 0 if all its acknowledged records were deleted from the log.
//! - From 2.5 on (`new-epoch`), the producer still retries the batch if an earlier batch must be written first.
//!   Otherwise it bumps its epoch and retries from sequence 0.
//!
//! After failing a batch for a sequence error, the producer requests a new producer id. All its partitions then restart
//! at sequence 0.

use crate::era::Release;
use crate::error::ErrorCode;
use crate::safety::ClientCheck;

rule! {
    /// What an idempotent producer does when its sequence numbers do not match the leader's producer state.
    LostSequence("lost-sequence", Producing) {
        /// The producer fails the rejected batch, and continues with a new producer id.
        NewProducerId("new-producer-id", "KIP-98", [(Release::FIRST, Release::new(1, 0, 0))]),
        /// If the leader has lost the producer's state because the producer's records were deleted, the producer
        /// restarts at sequence 0. It keeps its producer id and epoch.
        StartAgain("start-again", "KAFKA-5793", [(Release::new(1, 0, 0), Release::new(2, 5, 0))]),
        /// After a sequence error, the producer bumps its epoch and restarts at sequence 0. The new epoch keeps the
        /// leader from confusing old and new batches that have the same sequence number.
        NewEpoch("new-epoch", "KIP-360", [(Release::new(2, 5, 0), Release::NEXT)]),
    }
}

/// What the producer knows about a rejected batch and about the partition of that batch.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Refused {
    /// Whether the producer has given the rejected batch a new sequence number since it last sent the batch.
    pub is_renumbered: bool,
    /// Whether the batch's sequence number directly follows the last acknowledged one.
    pub is_due: bool,
    /// Whether an earlier batch of the partition has expired, and the producer does not know whether it was written.
    pub is_unresolved: bool,
    /// Whether this batch directly follows an expired batch that may or may not have been written.
    pub follows_the_unresolved: bool,
    /// Whether the leader has deleted all of the producer's acknowledged records in the partition, judging by its log
    /// start offset. `None` if the Produce response has no log start offset.
    pub is_deleted: Option<bool>,
}

/// What the producer does with a batch that was rejected with a sequence error.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Then {
    /// The producer fails the batch.
    Fail,
    /// The producer retries the batch unchanged.
    Again,
    /// The producer renumbers the partition's in-flight batches from 0, and resends them.
    FromZero,
    /// The producer bumps its epoch, renumbers the partition's in-flight batches from 0, and resends them.
    FromZeroInNewEpoch,
}

/// How a transactional producer handles the sequence gap that an expired batch may have left.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum GivenUp {
    /// The producer ignores the possible gap in sequence numbers: the next batch reuses the sequence number of the
    /// expired batch.
    Forgets,
    /// The producer fails permanently, because it cannot know which sequence number follows an expired batch.
    Ends,
    /// The producer aborts the transaction and bumps its epoch.
    AbortsInNewEpoch,
}

impl LostSequence {
    /// Returns how an idempotent producer handles a batch that was rejected with `error`, or `None` if `error` is not a
    /// sequence error.
    pub fn decide(self, error: ErrorCode, refused: Refused) -> Option<Then> {
        let waits = !refused.is_unresolved && (refused.is_renumbered || !refused.is_due);
        let is_unknown = match error {
            ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER => false,
            ErrorCode::UNKNOWN_PRODUCER_ID => true,
            _ => return None,
        };
        Some(match self {
            LostSequence::NewProducerId => Then::Fail,
            _ if is_unknown && (refused.is_deleted.is_none() || refused.is_renumbered) => Then::Again,
            _ if ClientCheck::GapBehindEarlierBatch.decides(!is_unknown && waits) => Then::Again,
            LostSequence::StartAgain if refused.is_deleted == Some(true) && is_unknown => Then::FromZero,
            LostSequence::StartAgain => Then::Fail,
            LostSequence::NewEpoch
                if !is_unknown && refused.is_unresolved && !refused.follows_the_unresolved =>
            {
                Then::Again
            }
            LostSequence::NewEpoch => Then::FromZeroInNewEpoch,
        })
    }

    /// Returns the handling of sequence errors that applies if the producer is transactional. Where an idempotent
    /// producer would bump its epoch (`NewEpoch`), a transactional producer keeps its epoch (`StartAgain`), because
    /// only the coordinator can bump it.
    pub fn in_transactions(self) -> LostSequence {
        if self == LostSequence::NewEpoch { LostSequence::StartAgain } else { self }
    }

    /// Returns what a transactional producer does after a batch has expired that the broker may already have written.
    /// `raises` is whether the transaction coordinator supports epoch bumps.
    pub fn given_up(self, raises: bool) -> GivenUp {
        match self {
            LostSequence::NewProducerId => GivenUp::Forgets,
            LostSequence::NewEpoch if raises => GivenUp::AbortsInNewEpoch,
            LostSequence::StartAgain | LostSequence::NewEpoch => GivenUp::Ends,
        }
    }

    /// Returns whether the producer resolves a possible sequence gap with an epoch bump, rather than a new producer id.
    pub fn bumps_the_epoch(self) -> bool {
        self == LostSequence::NewEpoch
    }

    /// Returns whether the producer advances its sequence number only when a batch is acknowledged.
    pub fn counts_what_is_acked(self) -> bool {
        self == LostSequence::NewProducerId
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_value_handles_sequence_errors_as_in_the_table() {
        use LostSequence::{NewEpoch, NewProducerId, StartAgain};
        let (gap, unknown) = (ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER, ErrorCode::UNKNOWN_PRODUCER_ID);
        let due = Refused {
            is_renumbered: false,
            is_due: true,
            is_unresolved: false,
            follows_the_unresolved: false,
            is_deleted: Some(false),
        };
        let early = Refused { is_due: false, ..due };
        let deleted = Refused { is_deleted: Some(true), ..due };
        let renumbered = Refused { is_renumbered: true, ..due };
        let unresolved = Refused { is_unresolved: true, ..early };
        let after_it = Refused { follows_the_unresolved: true, ..unresolved };
        for (error, refused, expected) in [
            (gap, early, [Then::Fail, Then::Again, Then::Again]),
            (gap, due, [Then::Fail, Then::Fail, Then::FromZeroInNewEpoch]),
            (gap, renumbered, [Then::Fail, Then::Again, Then::Again]),
            (gap, unresolved, [Then::Fail, Then::Fail, Then::Again]),
            (gap, after_it, [Then::Fail, Then::Fail, Then::FromZeroInNewEpoch]),
            (unknown, deleted, [Then::Fail, Then::FromZero, Then::FromZeroInNewEpoch]),
            (unknown, due, [Then::Fail, Then::Fail, Then::FromZeroInNewEpoch]),
            (unknown, renumbered, [Then::Fail, Then::Again, Then::Again]),
            (unknown, Refused { is_deleted: None, ..due }, [Then::Fail, Then::Again, Then::Again]),
        ] {
            let decided = [NewProducerId, StartAgain, NewEpoch].map(|rule| rule.decide(error, refused));
            assert_eq!(decided, expected.map(Some), "{error:?} {refused:?}");
        }
        assert_eq!(NewEpoch.decide(ErrorCode::NOT_LEADER_OR_FOLLOWER, due), None);
        assert_eq!(
            [NewProducerId, StartAgain, NewEpoch].map(LostSequence::bumps_the_epoch),
            [false, false, true]
        );
        assert_eq!(
            [NewProducerId, StartAgain, NewEpoch].map(LostSequence::counts_what_is_acked),
            [true, false, false]
        );
        let all = [NewProducerId, StartAgain, NewEpoch];
        assert_eq!(all.map(LostSequence::in_transactions), [NewProducerId, StartAgain, StartAgain]);
        let given_up = |raises| all.map(|rule| rule.given_up(raises));
        assert_eq!(given_up(true), [GivenUp::Forgets, GivenUp::Ends, GivenUp::AbortsInNewEpoch]);
        assert_eq!(given_up(false), [GivenUp::Forgets, GivenUp::Ends, GivenUp::Ends]);
    }
}
