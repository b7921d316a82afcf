//! If the controller fails an AlterPartition request with an unexpected error, the partition's ISR can stop changing.
//!
//! The leader's queue of ISR changes holds only one change for each partition. The leader retries a failed change from
//! its response handler, while the failed change is still in the queue. The queue therefore drops the retry.
//!
//! - Up to 3.0 the leader does not notice the dropped retry. The change stays pending until the next leader election.
//! - From 3.1 (KAFKA-13254) the leader notices the dropped retry, and reverts to its previous ISR.
//! - From 3.2.1 (KAFKA-14010) the leader removes the failed change from the queue before it retries.

use crate::era::Release;
use crate::error::ErrorCode;

rule! {
    /// What a leader does when the controller fails an ISR change with an unexpected error.
    IsrAnswerError("isr-answer-error", Committing) {
        /// The leader does not retry, and the ISR change stays pending.
        StaysPending("stays-pending", "KIP-497", [(Release::FIRST, Release::new(3, 1, 0))]),
        /// The leader reverts to the old ISR. The next fetch or lag check may propose the change again.
        Withdraws("withdraws", "KAFKA-13254", [(Release::new(3, 1, 0), Release::new(3, 2, 1))]),
        /// The leader resends the ISR change at once.
        SendsAgain("sends-again", "KAFKA-14010", [(Release::new(3, 2, 1), Release::NEXT)]),
    }
}

/// What a leader does with an ISR change that the controller has rejected.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Refused {
    /// The ISR change stays pending until the controller sends new partition state.
    Pending,
    /// The leader abandons the ISR change, and reverts to its previous ISR.
    Withdrawn,
    /// The leader resends the ISR change.
    Again,
}

impl IsrAnswerError {
    /// Returns what the leader does with an ISR change that failed with `error`.
    pub fn decide(self, error: ErrorCode) -> Refused {
        match (self, error) {
            // These errors mean that the leader's partition state is stale. The leader keeps the ISR change pending,
            // because the controller is about to send the current state.
            (
                _,
                ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
                | ErrorCode::UNKNOWN_TOPIC_ID
                | ErrorCode::FENCED_LEADER_EPOCH
                | ErrorCode::INVALID_UPDATE_VERSION
                | ErrorCode::INVALID_REQUEST
                | ErrorCode::NEW_LEADER_ELECTED,
            )
            | (IsrAnswerError::StaysPending, _) => Refused::Pending,
            (IsrAnswerError::Withdraws, _)
            | (
                IsrAnswerError::SendsAgain,
                ErrorCode::INELIGIBLE_REPLICA | ErrorCode::OPERATION_NOT_ATTEMPTED,
            ) => Refused::Withdrawn,
            (IsrAnswerError::SendsAgain, _) => Refused::Again,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn a_failed_change_stays_pending_or_is_withdrawn_or_resent() {
        for (release, error, expected) in [
            (Release::new(2, 7, 0), ErrorCode::UNKNOWN_SERVER_ERROR, Refused::Pending),
            (Release::new(3, 0, 2), ErrorCode::UNKNOWN_SERVER_ERROR, Refused::Pending),
            (Release::new(3, 1, 0), ErrorCode::UNKNOWN_SERVER_ERROR, Refused::Withdrawn),
            (Release::new(3, 2, 0), ErrorCode::UNKNOWN_SERVER_ERROR, Refused::Withdrawn),
            (Release::new(3, 2, 1), ErrorCode::UNKNOWN_SERVER_ERROR, Refused::Again),
            (Release::new(3, 3, 0), ErrorCode::INELIGIBLE_REPLICA, Refused::Withdrawn),
            (Release::new(3, 1, 0), ErrorCode::FENCED_LEADER_EPOCH, Refused::Pending),
            (Release::new(3, 3, 0), ErrorCode::INVALID_UPDATE_VERSION, Refused::Pending),
        ] {
            assert_eq!(IsrAnswerError::of(release).decide(error), expected, "{release} {error:?}");
        }
    }
}
