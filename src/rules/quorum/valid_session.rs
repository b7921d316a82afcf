//! When the old process of a broker keeps its new process from registering.
//!
//! KAFKA-19047 (a broker that is back during its controlled shutdown need not wait) makes no value: `registerBroker` of 4.1.0, for which
//! it is listed, refuses as that of 4.0.0 does.

use crate::era::Release;

rule! {
    /// When the old process of a broker keeps its new process from registering.
    ValidSession("valid-session", Controlling) {
        /// While its session lasts, unless it is fenced. A broker that stops cleanly is fenced, and its new process can
        /// register at once.
        Unfenced("unfenced", "KIP-631", [(Release::FIRST, Release::new(4, 0, 0))]),
        /// While its session lasts, fenced or not. A new controller gives a session to every broker, even to one that
        /// stopped long ago.
        HeardOf("heard-of", "KAFKA-17793", [(Release::new(4, 0, 0), Release::new(4, 1, 0))]),
        /// While its session lasts, fenced or not. A new controller gives a session only to brokers that are not fenced.
        HeardOfOrUnfenced("heard-of-or-unfenced", "KAFKA-19130", [(Release::new(4, 1, 0), Release::NEXT)]),
    }
}

impl ValidSession {
    /// Whether a new process has to wait.
    pub fn blocks(self, heard_lately: bool, fenced: bool) -> bool {
        heard_lately && (self != ValidSession::Unfenced || !fenced)
    }

    /// Whether a new controller takes a broker for heard of.
    pub fn is_given_a_session(self, fenced: bool) -> bool {
        self == ValidSession::HeardOf || !fenced
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn only_4_0_gives_the_dead_a_session_with_each_controller() {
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
            ("stopped in order just now", true, true, false, true),
            ("silent for long", false, false, false, false),
        ] {
            assert_eq!(ValidSession::Unfenced.blocks(lately, fenced), older, "{situation}");
            assert_eq!(ValidSession::HeardOf.blocks(lately, fenced), newer, "{situation}");
        }
    }
}
