//! Until a checkpoint file is rewritten, it lists a deleted log. A new log of the same partition can then inherit its
//! entry.

use crate::era::Release;

rule! {
    /// Whether a broker rewrites the checkpoint of recovery points when it deletes a log.
    DeletionCheckpoint("deletion-checkpoint", Storing) {
        /// The file keeps the entry until the next periodic checkpoint.
        Later("later", "before KAFKA-5163", [(Release::FIRST, Release::new(1, 1, 0))]),
        /// The broker rewrites the file as part of the deletion.
        AtOnce("at-once", "KAFKA-5163", [(Release::new(1, 1, 0), Release::NEXT)]),
    }
}

impl DeletionCheckpoint {
    /// Returns whether a deletion rewrites the checkpoint of recovery points.
    pub fn has_recovery_points(self) -> bool {
        self == DeletionCheckpoint::AtOnce
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn the_behaviour_changes_in_1_1() {
        for (release, expected) in [(Release::new(1, 0, 2), false), (Release::new(1, 1, 0), true)] {
            assert_eq!(DeletionCheckpoint::of(release).has_recovery_points(), expected, "{release}");
        }
    }
}
