//! The last member that leaves a consumer group raises the group epoch, and no heartbeat follows that would compute an
//! assignment (`consumerGroupFenceMembers`).

use crate::era::Release;

rule! {
    /// The assignment epoch of a consumer group whose last member has left.
    EmptiedGroup("emptied-group", Coordinators) {
        /// It stays behind the group epoch, and the assignment interval applies to the next member.
        Behind("behind", "before KAFKA-20442", [(Release::FIRST, Release::new(4, 3, 2))]),
        /// It is raised to the group epoch, and the next member gets its assignment at once.
        Raised("raised", "KAFKA-20442", [(Release::new(4, 3, 2), Release::NEXT)]),
    }
}

impl EmptiedGroup {
    /// Returns whether the assignment epoch is raised.
    pub(crate) fn is_raised(self) -> bool {
        self == EmptiedGroup::Raised
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [(Release::new(4, 3, 1), false), (Release::new(4, 3, 2), true)] {
            let rule = EmptiedGroup::of(release);
            assert_eq!(rule.is_raised(), expected, "{release}");
        }
    }
}
