//! Before 2.4 an operator cancels a reassignment by deleting its znode and then `/controller`. That fails if the same
//! broker is elected again and still has the reassignment in memory.

use crate::era::Release;

rule! {
    /// Whether a controller that resigns clears its list of reassignments in progress.
    ResignedMoves("resigned-moves", Controlling) {
        /// A controller that resigns keeps its list of reassignments. If it is elected again, it resumes reassignments
        /// that were cancelled in the meantime.
        Kept("kept", "before KAFKA-5310", [(Release::FIRST, Release::new_0(11, 0, 0))]),
        /// The controller clears its list of reassignments when it resigns.
        Forgotten("forgotten", "KAFKA-5310", [(Release::new_0(11, 0, 0), Release::NEXT)]),
    }
}

impl ResignedMoves {
    /// Returns whether a controller keeps its list of reassignments when it resigns.
    pub fn are_kept(self) -> bool {
        self == ResignedMoves::Kept
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn reassignments_are_cleared_from_0_11() {
        for (release, expected) in [(Release::new_0(10, 2, 2), true), (Release::new_0(11, 0, 0), false)] {
            let rule = ResignedMoves::of(release);
            assert_eq!(rule.are_kept(), expected, "{release}");
        }
    }
}
