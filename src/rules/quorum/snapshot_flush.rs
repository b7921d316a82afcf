//! The rename of a snapshot file is durable immediately, even if the file's content is not. If a power failure loses
//! the content, the restarted node finds an empty snapshot and cannot load the cluster metadata from it.

use crate::era::Release;

rule! {
    /// Whether a KRaft node flushes a metadata snapshot before it renames the file to its final name.
    SnapshotFlush("snapshot-flush", Electing) {
        /// The node renames a metadata snapshot to its final name without flushing it first.
        AfterTheName("after-the-name", "before KAFKA-15312", [(Release::FIRST, Release::new(3, 5, 2))]),
        /// The node flushes a metadata snapshot before it renames the file to its final name.
        BeforeTheName("before-the-name", "KAFKA-15312", [(Release::new(3, 5, 2), Release::NEXT)]),
    }
}

impl SnapshotFlush {
    /// Returns whether a metadata snapshot file is flushed before it is renamed to its final name.
    pub fn flushes_first(self) -> bool {
        self == SnapshotFlush::BeforeTheName
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn a_snapshot_is_flushed_before_the_rename_from_3_5_2_on() {
        for (release, whole) in [(Release::new(3, 5, 1), false), (Release::new(3, 5, 2), true)] {
            assert_eq!(SnapshotFlush::of(release).flushes_first(), whole, "{release}");
        }
    }
}
