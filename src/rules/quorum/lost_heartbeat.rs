//! When a broker closes a connection on which the controller of a quorum does not answer its heartbeat.
//!
//! It sends no other heartbeat before that. Rule `heartbeat-retry` says how patient later releases are.

use crate::era::Release;
use crate::time::Micros;

rule! {
    /// When a broker closes a connection on which the controller of a quorum does not answer its heartbeat.
    LostHeartbeat("lost-heartbeat", Controlling) {
        /// After `controller.socket.timeout.ms`, 30 s. By then it is fenced.
        RequestTimeout("request-timeout", "before KAFKA-14392", [(Release::FIRST, Release::new(3, 3, 2))]),
        /// After half a session at most, so that another heartbeat can arrive in time.
        WithinSession("within-session", "KAFKA-14392", [(Release::new(3, 3, 2), Release::NEXT)]),
    }
}

impl LostHeartbeat {
    /// For how long it tries to send a heartbeat, and how long it then waits for the answer.
    pub fn limits(self, patience: Micros, session: Micros, socket_timeout: Micros) -> (Micros, Micros) {
        match self {
            LostHeartbeat::RequestTimeout => (session, socket_timeout),
            LostHeartbeat::WithinSession => (patience, patience.min(socket_timeout)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [
            (Release::new(3, 3, 1), (Micros(9), Micros(30))),
            (Release::new(3, 3, 2), (Micros(4), Micros(4))),
        ] {
            let rule = LostHeartbeat::of(release);
            assert_eq!(rule.limits(Micros(4), Micros(9), Micros(30)), expected, "{release}");
        }
    }
}
