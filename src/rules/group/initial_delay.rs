//! The first rebalance of an empty group waits for `group.initial.rebalance.delay.ms`, so that consumers that start
//! together join the same generation. A member that joins meanwhile can extend the wait (`addMemberAndRebalance`,
//! `addMemberThenRebalanceOrCompleteJoin`).

use crate::era::Release;

rule! {
    /// For which groups a new member extends the initial rebalance delay.
    InitialDelay("initial-delay", Coordinators) {
        /// A new member extends the initial delay only if the group has never completed a rebalance.
        NewGroups("new-groups", "before KIP-848", [(Release::FIRST, Release::new(4, 0, 0))]),
        /// A new member extends the initial delay of any group that was empty, as after a restart of all consumers.
        EmptyGroups("empty-groups", "KIP-848", [(Release::new(4, 0, 0), Release::NEXT)]),
    }
}

impl InitialDelay {
    /// Returns whether a member that joins during the initial delay extends it, for a group at this generation.
    pub(crate) fn is_extended(self, generation: i32) -> bool {
        generation == 0 || self == InitialDelay::EmptyGroups
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        let [old, new] = [Release::new(3, 9, 2), Release::new(4, 0, 0)].map(InitialDelay::of);
        assert_eq!([0, 2].map(|generation| old.is_extended(generation)), [true, false]);
        assert_eq!([0, 2].map(|generation| new.is_extended(generation)), [true, true]);
    }
}
