//! What becomes of a follower's high watermark when it empties its log and begins at its leader's log start offset.
//!
//! The next answer to a fetch sets the high watermark in every release. A replica of 2.4.0 that is elected before that
//! looks for its old high watermark in the log whenever it wants to raise it, and throws.
//!
//! Left out: the exception also fails the request in which it is thrown. Here producers wait until their time is over.

use crate::era::Release;
use crate::ids::Offset;

rule! {
    /// What becomes of a follower's high watermark when it empties its log and begins at its leader's log start offset.
    EmptiedLog("emptied-log", Copying) {
        /// It stays below the log. If the follower is elected before its next fetch, it never commits a record.
        LeftBehind("left-behind", "before KAFKA-9491", [(Release::new(2, 4, 0), Release::new(2, 4, 1))]),
        /// It moves to the new start, at the latest when the follower is elected.
        Moved("moved", "KAFKA-9491", [
            (Release::FIRST, Release::new(2, 4, 0)),
            (Release::new(2, 4, 1), Release::NEXT),
        ]),
    }
}

impl EmptiedLog {
    /// Whether the high watermark is outside a log that begins at `start` from now on.
    pub fn loses(self, high_watermark: Offset, start: Offset) -> bool {
        self == EmptiedLog::LeftBehind && high_watermark < start
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in [
            (Release::new(2, 3, 1), [false, false]),
            (Release::new(2, 4, 0), [true, false]),
            (Release::new(2, 4, 1), [false, false]),
        ] {
            let rule = EmptiedLog::of(release);
            assert_eq!([0, 5].map(|old| rule.loses(Offset(old), Offset(5))), expected, "{release}");
        }
    }
}
