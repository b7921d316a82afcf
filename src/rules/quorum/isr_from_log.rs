//! A partition leader that discards a pending ISR change may commit records without waiting for a replica that the
//! controller can already elect.
//!
//! The controller's response to an ISR change can reach the leader before the change's record in the metadata log does.
//! By the time the leader reads that record, it may have proposed to add another ISR member.
//!
//! This happens on real brokers without injected faults. It needs three controllers, and two followers that catch up at
//! the same time. It was observed in 3.9.2, where the leader waited for too few replicas for a tenth of a second.

use crate::era::Release;
use crate::ids::ZkVersion;

rule! {
    /// What a partition leader does with its pending ISR change when it reads its current ISR, unchanged, from the
    /// metadata log.
    IsrFromLog("isr-from-log", Committing) {
        /// The leader discards its pending ISR change, and ignores the controller's response to it. Until the leader
        /// reads the new ISR from the metadata log, it commits records without waiting for the new member.
        Forgotten("forgotten", "KAFKA-13790", [(Release::FIRST, Release::NEXT)]),
        /// The leader keeps its pending ISR change when it reads its current ISR, unchanged, from the metadata log.
        Kept("kept", "no release", []),
    }
}

impl IsrFromLog {
    /// Returns whether a leader with ISR version `own` keeps its pending change when it reads version `told` from the
    /// metadata log.
    pub fn keeps_change(self, told: ZkVersion, own: ZkVersion) -> bool {
        self == IsrFromLog::Kept && told == own
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_known_isr_discards_the_pending_change_in_every_release() {
        for (situation, told, forgotten, kept) in
            [("same version", 7, false, true), ("newer version", 8, false, false)]
        {
            let of = |rule: IsrFromLog| rule.keeps_change(ZkVersion(told), ZkVersion(7));
            assert_eq!((of(IsrFromLog::Forgotten), of(IsrFromLog::Kept)), (forgotten, kept), "{situation}");
        }
    }
}
