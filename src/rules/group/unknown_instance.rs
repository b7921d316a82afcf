//! A request can have the id of a current member together with a `group.instance.id` that no member has. JoinGroup
//! fails then in every release. Other requests ignored the instance id at first (`validateCurrentMember`,
//! `ClassicGroup.validateMember`).

use crate::era::Release;

rule! {
    /// What the group coordinator does with a request whose `group.instance.id` belongs to no member of the group.
    UnknownInstance("unknown-instance", Coordinators) {
        /// The coordinator ignores an unknown `group.instance.id`, and checks only the member id.
        Ignored("ignored", "KIP-345", [(Release::FIRST, Release::new(3, 0, 0))]),
        /// SyncGroup, Heartbeat, LeaveGroup and offset commits fail with UNKNOWN_MEMBER_ID if their
        /// `group.instance.id` is unknown.
        Refused("refused", "PR 9958", [(Release::new(3, 0, 0), Release::NEXT)]),
    }
}

impl UnknownInstance {
    /// Returns whether a request with an unknown `group.instance.id` fails with UNKNOWN_MEMBER_ID.
    pub(crate) fn is_refused(self) -> bool {
        self == UnknownInstance::Refused
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn an_unknown_instance_is_refused_from_3_0_on() {
        assert!(!UnknownInstance::of(Release::new(2, 8, 2)).is_refused());
        assert!(UnknownInstance::of(Release::new(3, 0, 0)).is_refused());
    }
}
