//! Fencing of static members needs a unique member id for each instance.
//!
//! A 2.3.0 coordinator builds that id from the time of the group's last state change. After it has loaded a group, the
//! coordinator does not know that time (rule `empty-since`) until the group's state changes again.

use crate::era::Release;

rule! {
    /// Which suffix the group coordinator appends to the `group.instance.id` to form the id of a static member.
    StaticMemberId("static-member-id", Coordinators) {
        /// The member id of a static member ends with the time of the group's last state change. Two instances can
        /// therefore get the same id. A coordinator that has just loaded the group returns UNKNOWN_SERVER_ERROR.
        StateTime("state-time", "before KAFKA-8715", [(Release::new(2, 3, 0), Release::new(2, 3, 1))]),
        /// The id of a static member ends with a random UUID.
        Random("random", "KAFKA-8715", [
            (Release::FIRST, Release::new(2, 3, 0)),
            (Release::new(2, 3, 1), Release::NEXT),
        ]),
    }
}

impl StaticMemberId {
    /// Returns whether the member id ends with the time of the group's last state change.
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
