//! The response to an old ISR change can clear a newer one, which then stays pending forever.
//!
//! A leader queues one change for each partition, from the proposal until the controller responds. Up to 2.8 a
//! LeaderAndIsr request removes a partition's change from the queue even if it is in flight, so a new one can be
//! queued. The response to the old change then removes the *new* one, which is never sent.

use crate::era::Release;

rule! {
    /// Which pending ISR change a leader clears when the controller responds.
    IsrAnswer("isr-answer", Committing) {
        /// The leader clears whichever ISR change is pending when the controller's response arrives, even a newer one
        /// that was never sent.
        ClearsWhateverIsPending("clears-whatever-is-pending", "KIP-497", [
            (Release::new(2, 7, 0), Release::new(3, 0, 0)),
        ]),
        /// The leader clears only the pending ISR change that the controller's response belongs to.
        ClearsItsOwnRequest("clears-its-own-request", "KAFKA-12686", [
            (Release::FIRST, Release::new(2, 7, 0)),
            (Release::new(3, 0, 0), Release::NEXT),
        ]),
    }
}

impl IsrAnswer {
    /// Returns whether a LeaderAndIsr request removes the partition's ISR change from the queue.
    pub fn leader_and_isr_clears(self) -> bool {
        match self {
            IsrAnswer::ClearsWhateverIsPending => true,
            IsrAnswer::ClearsItsOwnRequest => false,
        }
    }

    /// Returns whether an AlterPartition response removes the partition's queued ISR change on the leader. `is_own` is
    /// whether the response belongs to that change.
    pub fn answer_clears(self, is_own: bool) -> bool {
        match self {
            IsrAnswer::ClearsWhateverIsPending => true,
            IsrAnswer::ClearsItsOwnRequest => is_own,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn before_3_0_an_answer_takes_out_a_change_that_was_never_sent() {
        for (situation, is_own, whatever, own) in
            [("its own change is queued", true, true, true), ("another one is queued", false, true, false)]
        {
            assert_eq!(IsrAnswer::ClearsWhateverIsPending.answer_clears(is_own), whatever, "{situation}");
            assert_eq!(IsrAnswer::ClearsItsOwnRequest.answer_clears(is_own), own, "{situation}");
        }
        assert!(IsrAnswer::ClearsWhateverIsPending.leader_and_isr_clears());
        assert!(!IsrAnswer::ClearsItsOwnRequest.leader_and_isr_clears());
    }
}
