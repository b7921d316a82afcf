//! In state CompletingRebalance, the heartbeat error decides whether a member of an old generation keeps its
//! partitions.

use crate::era::Release;

rule! {
    /// Whether the group coordinator checks the generation of a heartbeat while members wait for the leader's
    /// assignment.
    HeartbeatGeneration("heartbeat-generation", Coordinators) {
        /// While members wait for their assignment, the coordinator ignores the generation of a heartbeat and reports a
        /// rebalance. A member of an older generation rejoins with all its partitions.
        Ignored("ignored", "before KIP-345", [(Release::FIRST, Release::new(2, 3, 0))]),
        /// The coordinator checks the generation of a heartbeat in every state. A member of an older generation gets
        /// ILLEGAL_GENERATION, and rejoins without partitions.
        Checked("checked", "KIP-345", [(Release::new(2, 3, 0), Release::NEXT)]),
    }
}

impl HeartbeatGeneration {
    /// Returns whether the coordinator checks the heartbeat's generation. `syncing`: members wait for the assignment.
    pub fn is_checked(self, syncing: bool) -> bool {
        !syncing || self == HeartbeatGeneration::Checked
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        for (rule, syncing, checked) in [
            (HeartbeatGeneration::Ignored, true, false),
            (HeartbeatGeneration::Ignored, false, true),
            (HeartbeatGeneration::Checked, true, true),
            (HeartbeatGeneration::Checked, false, true),
        ] {
            assert_eq!(rule.is_checked(syncing), checked, "{rule} {syncing}");
        }
    }
}
