//! A partition leader can forget that it has asked the controller to add a replica to the ISR. The leader then commits
//! records without waiting for that replica, although the controller can already elect it.
//!
//! 1. The leader proposes an ISR change, and gets the controller's response.
//! 2. The leader proposes a second change, which adds another replica to the ISR.
//! 3. Only then does the leader read the first change from the metadata log. It discards the pending second change.
//!
//! This happens on real brokers without injected faults. It needs three controllers, and two followers that catch up at
//! the same time. It was observed in 3.9.2, where the leader waited for too few replicas for a tenth of a second.

use crate::era::Release;
use crate::ids::ZkVersion;

rule! {
    /// What a partition leader does with a pending ISR change when the metadata log delivers an ISR that the leader
    /// already has.
    IsrFromLog("isr-from-log", Committing) {
        /// When the metadata log delivers an ISR that the leader already has, the leader discards its pending ISR
        /// change and ignores the controller's response to it. Until the changed ISR arrives in the metadata log, the
        /// leader commits records without waiting for the new member.
        Forgotten("forgotten", "KAFKA-13790", [(Release::FIRST, Release::NEXT)]),
        /// Hypothetical behaviour that no Kafka release has. A partition leader keeps its pending ISR change when the
        /// metadata log delivers an ISR that the leader already has.
        Kept("kept", "no release", []),
    }
}

impl IsrFromLog {
    /// Returns whether a partition leader keeps its pending ISR change when it reads an ISR from the metadata log.
    /// `in_log` is the partition epoch of the ISR in the metadata log, and `own` is that of the leader's current ISR.
    pub fn keeps_change(self, in_log: ZkVersion, own: ZkVersion) -> bool {
        self == IsrFromLog::Kept && in_log == own
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_known_isr_discards_the_pending_change_in_every_release() {
        for (situation, in_log, forgotten, kept) in
            [("same version", 7, false, true), ("newer version", 8, false, false)]
        {
            let of = |rule: IsrFromLog| rule.keeps_change(ZkVersion(in_log), ZkVersion(7));
            assert_eq!((of(IsrFromLog::Forgotten), of(IsrFromLog::Kept)), (forgotten, kept), "{situation}");
        }
    }
}
