//! The KRaft controller rejects the registration of a restarted broker until the broker's previous session has expired.
//! This delays the restart.
//!
//! KAFKA-19047 is meant to remove this delay for a broker that restarts during its controlled shutdown. The issue is
//! listed as fixed in 4.1.0, but `registerBroker` in 4.1.0 still rejects the registration, as in 4.0.0. The simulator
//! therefore does not model that fix.

use crate::era::Release;

rule! {
    /// When the KRaft controller rejects the registration of a restarted broker because its previous session is still
    /// valid.
    ValidSession("valid-session", Controlling) {
        /// The previous session of a broker blocks a new registration until it expires, unless the broker is fenced. A
        /// clean shutdown fences the broker, so it can register again immediately.
        Unfenced("unfenced", "KIP-631", [(Release::FIRST, Release::new(4, 0, 0))]),
        /// The previous session of a broker blocks a new registration until that session expires, even if the broker is
        /// fenced. A new controller starts a session for every broker, even for a broker that stopped long ago.
        HeardOf("heard-of", "KAFKA-17793", [(Release::new(4, 0, 0), Release::new(4, 1, 0))]),
        /// A restarted broker cannot register until its previous session expires, even if the broker is fenced. After a
        /// failover, the new controller starts sessions only for unfenced brokers.
        HeardOfOrUnfenced("heard-of-or-unfenced", "KAFKA-19130", [(Release::new(4, 1, 0), Release::NEXT)]),
    }
}

impl ValidSession {
    /// Returns whether the KRaft controller rejects the registration of a restarted broker because of the broker's
    /// previous session. `has_recent_heartbeat` is true if the previous session has not expired.
    pub fn blocks(self, has_recent_heartbeat: bool, fenced: bool) -> bool {
        has_recent_heartbeat && (self != ValidSession::Unfenced || !fenced)
    }

    /// Returns whether a newly active controller starts a session for a registered broker.
    pub fn is_given_a_session(self, fenced: bool) -> bool {
        self == ValidSession::HeardOf || !fenced
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn only_in_4_0_a_new_controller_starts_sessions_for_fenced_brokers() {
        for (release, given) in
            [(Release::new(3, 9, 2), false), (Release::new(4, 0, 2), true), (Release::new(4, 1, 0), false)]
        {
            assert_eq!(ValidSession::of(release).is_given_a_session(true), given, "{release}");
        }
    }

    #[test]
    fn a_clean_restart_waits_from_4_0_on() {
        for (situation, lately, fenced, older, newer) in [
            ("killed just now", true, false, true, true),
            ("stopped cleanly just now", true, true, false, true),
            ("session expired", false, false, false, false),
        ] {
            assert_eq!(ValidSession::Unfenced.blocks(lately, fenced), older, "{situation}");
            assert_eq!(ValidSession::HeardOf.blocks(lately, fenced), newer, "{situation}");
        }
    }
}
