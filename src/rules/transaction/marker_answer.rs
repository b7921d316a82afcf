//! A coordinator that loses and regains its partition reloads prepared transactions from the log, and must send their
//! markers again. Responses to the markers of its previous epoch can still arrive.

use crate::era::Release;

rule! {
    /// What the transaction coordinator does with a WriteTxnMarkers response if it sent the request in an earlier
    /// coordinator epoch.
    MarkerAnswer("marker-answer", Transactions) {
        /// When a WriteTxnMarkers response belongs to an earlier coordinator epoch, the coordinator drops all pending
        /// markers of the transactional id, including those of its current epoch. The transaction never completes.
        ForgetsTheNew("forgets-the-new", "KIP-98", [(Release::FIRST, Release::new(3, 8, 0))]),
        /// When a WriteTxnMarkers response belongs to an earlier coordinator epoch, the coordinator drops only the
        /// pending markers of that epoch.
        ForgetsTheOld("forgets-the-old", "KAFKA-16352", [(Release::new(3, 8, 0), Release::NEXT)]),
    }
}

impl MarkerAnswer {
    /// Returns whether the transaction coordinator drops its pending markers of coordinator epoch `epoch` when it gets
    /// a WriteTxnMarkers response for coordinator epoch `answered`.
    pub fn forgets(self, epoch: i32, answered: i32) -> bool {
        self == MarkerAnswer::ForgetsTheNew || epoch == answered
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_markers_of_the_same_epoch_are_dropped_from_3_8_on() {
        assert!(MarkerAnswer::ForgetsTheNew.forgets(3, 1));
        assert!(!MarkerAnswer::ForgetsTheOld.forgets(3, 1) && MarkerAnswer::ForgetsTheOld.forgets(1, 1));
    }
}
