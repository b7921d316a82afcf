//! In some releases a Metadata response reports LISTENER_NOT_FOUND for a partition whose leader is down. Clients handle
//! this error like LEADER_NOT_AVAILABLE.
//!
//! Brokers can return LISTENER_NOT_FOUND from 2.0 on, for Metadata version 6 or later. The error should mean that the
//! leader is alive, but lacks the listener that the client connected to (KIP-103). Until KAFKA-10312, the responding
//! broker checks by mistake whether it is alive *itself*, instead of checking the leader. It therefore nearly always
//! returns LISTENER_NOT_FOUND.

use crate::era::Release;
use crate::error::ErrorCode;

rule! {
    /// Which error a broker returns in a Metadata response for a partition without a live leader.
    LeaderlessError("leaderless-error", Storing) {
        /// The broker returns LEADER_NOT_AVAILABLE.
        LeaderNotAvailable("leader-not-available", "KAFKA-10312", [
            (Release::FIRST, Release::new(2, 0, 0)),
            (Release::new(2, 7, 0), Release::NEXT),
        ]),
        /// The broker returns LISTENER_NOT_FOUND if the Metadata request has version 6 or later.
        ListenerNotFound("listener-not-found", "KAFKA-6546", [(Release::new(2, 0, 0), Release::new(2, 7, 0))]),
    }
}

/// The lowest Metadata request version for which a broker may return LISTENER_NOT_FOUND.
const KNOWS_LISTENERS: i16 = 6;

impl LeaderlessError {
    /// Returns the error for a partition without a live leader, in response to a Metadata request of this version.
    /// `knows_itself` is whether the broker's metadata cache lists the broker itself as alive.
    pub fn error(self, version: i16, knows_itself: bool) -> ErrorCode {
        match self {
            LeaderlessError::ListenerNotFound if knows_itself && version >= KNOWS_LISTENERS => {
                ErrorCode::LISTENER_NOT_FOUND
            }
            LeaderlessError::LeaderNotAvailable | LeaderlessError::ListenerNotFound => {
                ErrorCode::LEADER_NOT_AVAILABLE
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn only_2_0_to_2_6_name_the_listener_and_only_to_new_clients() {
        for (release, version, knows_itself, error) in [
            (Release::new(1, 1, 1), 6, true, ErrorCode::LEADER_NOT_AVAILABLE),
            (Release::new(2, 0, 0), 5, true, ErrorCode::LEADER_NOT_AVAILABLE),
            (Release::new(2, 0, 0), 6, true, ErrorCode::LISTENER_NOT_FOUND),
            (Release::new(2, 6, 3), 9, true, ErrorCode::LISTENER_NOT_FOUND),
            (Release::new(2, 6, 3), 9, false, ErrorCode::LEADER_NOT_AVAILABLE),
            (Release::new(2, 7, 0), 9, true, ErrorCode::LEADER_NOT_AVAILABLE),
        ] {
            let rule = LeaderlessError::of(release);
            assert_eq!(rule.error(version, knows_itself), error, "{release} v{version} {knows_itself}");
        }
    }
}
