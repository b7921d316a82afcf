//! What a log does when it has to roll a segment that is still empty.
//!
//! That happens if an index has no room for a single entry. Here the cause is a `segment.index.bytes` below 24; in the
//! reported incidents the cause was never found.

use crate::era::Release;

rule! {
    /// What a log does when it has to roll a segment that is still empty.
    EmptySegment("empty-segment", Storing) {
        /// The append fails, since the new segment would have the same name. A leader refuses all records, and a
        /// follower's fetcher ends.
        AlreadyExists("already-exists", "before KAFKA-6388", [(Release::FIRST, Release::new(2, 1, 1))]),
        /// It deletes the segment and creates it again.
        MadeAgain("made-again", "KAFKA-6388", [(Release::new(2, 1, 1), Release::NEXT)]),
    }
}

impl EmptySegment {
    /// Whether the append fails.
    pub fn fails(self) -> bool {
        self == EmptySegment::AlreadyExists
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [(Release::new(2, 1, 0), true), (Release::new(2, 1, 1), false)] {
            let rule = EmptySegment::of(release);
            assert_eq!(rule.fails(), expected, "{release}");
        }
    }
}
