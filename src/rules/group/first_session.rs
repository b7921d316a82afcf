//! The coordinator can remove a member that sends no heartbeats only if the member's session timer runs. While a new
//! member waits for its first JoinGroup response, the coordinator removes it after five minutes (rule `new-member`).
//! After the response, the session timeout applies.

use crate::era::Release;
use crate::time::Micros;

rule! {
    /// When the group coordinator starts the session timer of a new member.
    FirstSession("first-session", Coordinators) {
        /// The coordinator starts a new member's session when it sends the JoinGroup response.
        Answered("answered", "KAFKA-9752", [
            (Release::FIRST, Release::new(2, 4, 1)),
            (Release::new(2, 5, 0), Release::NEXT),
        ]),
        /// The coordinator starts a new member's session with the member's next request after JoinGroup. A member that
        /// never sends one stays in the group forever, and the group may wait for it.
        Heard("heard", "KAFKA-9232", [(Release::new(2, 4, 1), Release::new(2, 5, 0))]),
    }
}

impl FirstSession {
    /// Returns whether the session timer runs for a member that has just been sent its JoinGroup response. `is_new` is
    /// true if this is the member's first generation. `first_wait` is how long the coordinator lets a member's first
    /// JoinGroup request wait.
    pub fn is_measured(self, is_new: bool, session: Micros, first_wait: Micros) -> bool {
        self == FirstSession::Answered || !is_new || session >= first_wait
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        let (short, wait, long) = (Micros(1), Micros(5), Micros(5));
        for (rule, is_new, session, measured) in [
            (FirstSession::Answered, true, short, true),
            (FirstSession::Heard, true, short, false),
            (FirstSession::Heard, false, short, true),
            (FirstSession::Heard, true, long, true),
        ] {
            assert_eq!(rule.is_measured(is_new, session, wait), measured, "{rule} {is_new} {session:?}");
        }
    }
}
