//! Whether a controller that resigns forgets which partitions were moving.
//!
//! Before 2.4 an operator takes a reassignment back by deleting its znode and then `/controller`.

use crate::era::Release;

rule! {
    /// Whether a controller that resigns forgets which partitions were moving.
    ResignedMoves("resigned-moves", Controlling) {
        /// No. When it is elected again, it goes on with reassignments that were taken back meanwhile.
        Kept("kept", "before KAFKA-5310", [(Release::FIRST, Release::new_0(11, 0, 0))]),
        /// Yes.
        Forgotten("forgotten", "KAFKA-5310", [(Release::new_0(11, 0, 0), Release::NEXT)]),
    }
}

impl ResignedMoves {
    /// Whether it remembers them.
    pub fn are_kept(self) -> bool {
        self == ResignedMoves::Kept
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [(Release::new_0(10, 2, 2), true), (Release::new_0(11, 0, 0), false)] {
            let rule = ResignedMoves::of(release);
            assert_eq!(rule.are_kept(), expected, "{release}");
        }
    }
}
