//! What follows the `group.instance.id` in the id that a static member is given.
//!
//! A coordinator of 2.3.0 that has loaded a group does not know when its state changed (rule `empty-since`), until it
//! changes again.

use crate::era::Release;

rule! {
    /// What follows the `group.instance.id` in the id that a static member is given.
    StaticMemberId("static-member-id", Coordinators) {
        /// The time at which the group's state last changed. Two instances can get the same id, and a new coordinator
        /// answers UNKNOWN_SERVER_ERROR.
        StateTime("state-time", "before KAFKA-8715", [(Release::new(2, 3, 0), Release::new(2, 3, 1))]),
        /// A random UUID.
        Random("random", "KAFKA-8715", [
            (Release::FIRST, Release::new(2, 3, 0)),
            (Release::new(2, 3, 1), Release::NEXT),
        ]),
    }
}

impl StaticMemberId {
    /// Whether it is the time of the last change of state.
    pub fn is_state_time(self) -> bool {
        self == StaticMemberId::StateTime
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [(Release::new(2, 3, 0), true), (Release::new(2, 3, 1), false)] {
            let rule = StaticMemberId::of(release);
            assert_eq!(rule.is_state_time(), expected, "{release}");
        }
    }
}
