//! What a coordinator does with its transactional ids when its replica of their partition is deleted.
//!
//! A reassignment tells a leader that leaves only to stop its replica. If it keeps its ids, it answers producers from an old memory. If it is
//! elected again before it has followed anybody, that memory ends the loading with an exception.

use crate::era::Release;

rule! {
    /// What a coordinator does with its transactional ids when its replica of their partition is deleted.
    RemovedCoordinator("removed-coordinator", Transactions) {
        /// It keeps them and answers for them, although it cannot write any more.
        KeepsIds("keeps-ids", "KIP-98", [(Release::FIRST, Release::new(2, 4, 1))]),
        /// It forgets them, and producers look for the new coordinator.
        Resigns("resigns", "KAFKA-9235", [(Release::new(2, 4, 1), Release::NEXT)]),
    }
}

impl RemovedCoordinator {
    /// Whether it forgets them.
    pub fn resigns(self) -> bool {
        self == RemovedCoordinator::Resigns
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        assert!(!RemovedCoordinator::KeepsIds.resigns() && RemovedCoordinator::Resigns.resigns());
    }
}
