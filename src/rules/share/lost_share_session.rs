//! An application learns from `commitSync`, or from its callback, that an acknowledgement has failed.

use crate::era::Release;

rule! {
    /// What a share consumer reports for acknowledgements that it cannot send, because their share session is lost.
    LostShareSession("lost-share-session", ShareGroups) {
        /// `commitSync` returns no result for them.
        Unreported("unreported", "before KAFKA-20330", [(Release::FIRST, Release::new(4, 3, 0))]),
        /// They fail with NOT_LEADER_OR_FOLLOWER.
        NotLeader("not-leader", "KAFKA-20330", [(Release::new(4, 3, 0), Release::new(4, 4, 0))]),
        /// They fail with NETWORK_EXCEPTION, as do those that the broker refuses because of the session.
        NetworkError("network-error", "Kafka 4.4", [(Release::new(4, 4, 0), Release::NEXT)]),
    }
}

impl LostShareSession {
    /// Returns whether `commitSync` reports the failure.
    pub(crate) fn is_reported(self) -> bool {
        self != LostShareSession::Unreported
    }

    /// Returns whether the error is NETWORK_EXCEPTION.
    pub(crate) fn is_network_error(self) -> bool {
        self == LostShareSession::NetworkError
    }
}
