//! What a log does with a snapshot of producers that is cut short.
//!
//! A power failure leaves such a file (rule `producer-snapshot`). Every release deletes one that is whole and fails its
//! CRC.

use crate::era::Release;

rule! {
    /// What a log does with a snapshot of producers that is cut short.
    ShortSnapshot("short-snapshot", Storing) {
        /// The log cannot be loaded, and the broker does not start.
        Fails("fails", "before KAFKA-5747", [(Release::new_0(11, 0, 0), Release::new_0(11, 0, 1))]),
        /// It deletes the snapshot, and reads an older one or the records.
        Deleted("deleted", "KAFKA-5747", [
            (Release::FIRST, Release::new_0(11, 0, 0)),
            (Release::new_0(11, 0, 1), Release::NEXT),
        ]),
    }
}

impl ShortSnapshot {
    /// Whether the log cannot be loaded.
    pub fn fails(self) -> bool {
        self == ShortSnapshot::Fails
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [(Release::new_0(11, 0, 0), true), (Release::new_0(11, 0, 1), false)] {
            let rule = ShortSnapshot::of(release);
            assert_eq!(rule.fails(), expected, "{release}");
        }
    }
}
