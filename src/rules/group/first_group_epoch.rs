//! Member epoch 0 means that a member joins, so no member may be given that epoch. From 4.3 on a member can get the
//! assignment epoch of a group for which no assignment was computed yet.

use crate::era::Release;

rule! {
    /// The epoch of a new consumer group.
    FirstGroupEpoch("first-group-epoch", Coordinators) {
        /// A new group has epoch 0, and its first member gets epoch 1.
        Zero("zero", "before KAFKA-20268", [(Release::FIRST, Release::new(4, 3, 0))]),
        /// A new group has epoch 1, and its first member gets epoch 2.
        One("one", "KAFKA-20268", [(Release::new(4, 3, 0), Release::NEXT)]),
    }
}

impl FirstGroupEpoch {
    /// Returns the group epoch and the assignment epoch of a new group.
    pub(crate) fn epoch(self) -> i32 {
        i32::from(self == FirstGroupEpoch::One)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [(Release::new(4, 2, 2), 0), (Release::new(4, 3, 0), 1)] {
            let rule = FirstGroupEpoch::of(release);
            assert_eq!(rule.epoch(), expected, "{release}");
        }
    }
}
