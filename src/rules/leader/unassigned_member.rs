//! What the check for lagging followers does with a member of the ISR that is not assigned any more.
//!
//! There are such members between the last two steps of a reassignment with ZooKeeper (rule `leaving-members`), and for
//! longer if the controller is held up there.

use crate::era::Release;

rule! {
    /// What the check for lagging followers does with a member of the ISR that is not assigned any more.
    UnassignedMember("unassigned-member", Committing) {
        /// It removes the member if that lags, by what the leader knew of it last.
        LeavesIfLagging("leaves-if-lagging", "before KAFKA-9672", [(Release::FIRST, Release::new(2, 4, 0))]),
        /// It throws. Nobody leaves this ISR, or that of a partition that is checked later.
        EndsTheCheck("ends-the-check", "before KAFKA-9672", [(Release::new(2, 4, 0), Release::new(3, 0, 0))]),
        /// It removes the member.
        Leaves("leaves", "KAFKA-9672", [(Release::new(3, 0, 0), Release::NEXT)]),
    }
}

impl UnassignedMember {
    /// Whether the member leaves the ISR; `None` if the check ends here.
    pub fn leaves(self, lags: bool) -> Option<bool> {
        match self {
            UnassignedMember::LeavesIfLagging => Some(lags),
            UnassignedMember::EndsTheCheck => None,
            UnassignedMember::Leaves => Some(true),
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
            (Release::new(2, 3, 1), [Some(false), Some(true)]),
            (Release::new(2, 8, 2), [None, None]),
            (Release::new(3, 0, 0), [Some(true), Some(true)]),
        ] {
            let rule = UnassignedMember::of(release);
            assert_eq!([false, true].map(|lags| rule.leaves(lags)), expected, "{release}");
        }
    }
}
