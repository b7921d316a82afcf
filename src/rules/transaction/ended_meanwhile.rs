//! When a partition leader verifies a transaction, the coordinator may confirm that it is open. The transaction can end
//! right afterwards, and its marker can reach the leader before the confirmation does.

use crate::era::Release;
use crate::error::ErrorCode;

rule! {
    /// Which error a partition leader returns to a producer whose transaction ended while the leader was verifying it
    /// with the coordinator.
    EndedMeanwhile("ended-meanwhile", Transactions) {
        /// If a transaction ends during verification, the leader returns INVALID_TXN_STATE, which applications treat as
        /// fatal.
        InvalidState("invalid-state", "KIP-890", [
            (Release::FIRST, Release::new(3, 9, 2)),
            (Release::new(4, 0, 0), Release::new(4, 0, 2)),
            (Release::new(4, 1, 0), Release::new(4, 1, 1)),
        ]),
        /// If a transaction ends during verification, and its marker has a newer epoch, the leader returns
        /// INVALID_PRODUCER_EPOCH.
        StaleEpoch("stale-epoch", "KAFKA-19690", [
            (Release::new(3, 9, 2), Release::new(4, 0, 0)),
            (Release::new(4, 0, 2), Release::new(4, 1, 0)),
            (Release::new(4, 1, 1), Release::NEXT),
        ]),
    }
}

impl EndedMeanwhile {
    /// Returns the error for a producer whose transaction ended while the partition leader was verifying it. `is_stale`
    /// is true if the records have an outdated producer epoch.
    pub fn error(self, is_stale: bool) -> ErrorCode {
        match self {
            EndedMeanwhile::StaleEpoch if is_stale => ErrorCode::INVALID_PRODUCER_EPOCH,
            _ => ErrorCode::INVALID_TXN_STATE,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        for (is_stale, since) in
            [(true, ErrorCode::INVALID_PRODUCER_EPOCH), (false, ErrorCode::INVALID_TXN_STATE)]
        {
            assert_eq!(EndedMeanwhile::InvalidState.error(is_stale), ErrorCode::INVALID_TXN_STATE);
            assert_eq!(EndedMeanwhile::StaleEpoch.error(is_stale), since);
        }
    }
}
