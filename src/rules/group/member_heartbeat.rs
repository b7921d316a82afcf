//! A member that sends no heartbeats during a slow rebalance can exceed its session timeout.

use crate::era::Release;

rule! {
    /// When the background thread of a consumer sends heartbeats.
    MemberHeartbeat("member-heartbeat", Members) {
        /// The consumer sends heartbeats only while it has an assignment and is not rejoining. A member that waits long
        /// for its assignment is removed.
        WhenStable("when-stable", "before KAFKA-10134", [(Release::FIRST, Release::new(2, 6, 1))]),
        /// The consumer sends heartbeats while it has an assignment, and also while it waits for the SyncGroup
        /// response.
        WhenSyncing("when-syncing", "KAFKA-10134", [(Release::new(2, 6, 1), Release::NEXT)]),
    }
}

impl MemberHeartbeat {
    /// Returns whether the consumer sends heartbeats. `syncing` is true if the consumer is waiting for its assignment.
    /// `stable` is true if it has an assignment.
    pub fn is_sent(self, syncing: bool, stable: bool) -> bool {
        stable || (syncing && self == MemberHeartbeat::WhenSyncing)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        for (syncing, stable, before, since) in
            [(false, false, false, false), (true, false, false, true), (false, true, true, true)]
        {
            assert_eq!(MemberHeartbeat::WhenStable.is_sent(syncing, stable), before);
            assert_eq!(MemberHeartbeat::WhenSyncing.is_sent(syncing, stable), since);
        }
    }
}
