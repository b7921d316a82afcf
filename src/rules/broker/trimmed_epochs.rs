//! Whether `leader-epoch-checkpoint` is flushed when entries are cut from its start or its end.
//!
//! 3.7 saves the flush, since it is done under the lock of the log. From 3.8 on a thread in the background does it;
//! here it is done at once.

use crate::era::Release;

rule! {
    /// Whether `leader-epoch-checkpoint` is flushed when entries are cut from its start or its end.
    TrimmedEpochs("trimmed-epochs", Storing) {
        /// No. After a power failure the file may be empty, or so damaged that the broker does not start.
        Written("written", "KAFKA-15046", [(Release::new(3, 7, 0), Release::new(3, 8, 0))]),
        /// Yes, before it takes the place of the old file.
        Flushed("flushed", "KAFKA-16541", [
            (Release::FIRST, Release::new(3, 7, 0)),
            (Release::new(3, 8, 0), Release::NEXT),
        ]),
    }
}

impl TrimmedEpochs {
    /// Whether the file is flushed.
    pub fn are_flushed(self) -> bool {
        self == TrimmedEpochs::Flushed
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::Rule;

    #[test]
    fn situations() {
        for (release, expected) in
            [(Release::new(3, 6, 2), true), (Release::new(3, 7, 0), false), (Release::new(3, 8, 0), true)]
        {
            let rule = TrimmedEpochs::of(release);
            assert_eq!(rule.are_flushed(), expected, "{release}");
        }
    }
}
