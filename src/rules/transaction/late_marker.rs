//! Whether a leader tells a late marker from a new one (KIP-1228).
//!
//! A coordinator that gets no answer sends a marker again. The first copy may arrive when the producer's next transaction is open.
//! With `transaction.version` 2 a marker has the epoch after that of its transaction: the one that the next transaction has.

use crate::era::Release;

rule! {
    /// What a leader does with a marker that comes when its transaction has ended, and the next one is open.
    LateMarker("late-marker", Transactions) {
        /// It ends the next one: its records are committed or aborted before their producer has decided.
        EndsTheNext("ends-the-next", "KIP-98", [(Release::FIRST, Release::new(4, 2, 0))]),
        /// It refuses it, if both transactions are of `transaction.version` 2.
        Refused("refused", "KIP-1228", [(Release::new(4, 2, 0), Release::NEXT)]),
    }
}

impl LateMarker {
    /// The version of WriteTxnMarkers that tells a leader all it needs for this.
    pub fn needs_version(self) -> i16 {
        if self == LateMarker::Refused { 2 } else { 0 }
    }

    /// Whether a marker of `epoch` is refused, where the producer has a transaction `open` in that epoch. `version`: the
    /// `transaction.version` of the marker's transaction.
    pub fn refuses(self, version: i16, epoch: i16, open: Option<i16>) -> bool {
        // The largest epoch cannot be raised, so a marker with that epoch is never taken for a late one.
        let is_late = |open: i16| epoch <= open && epoch < i16::MAX;
        self == LateMarker::Refused && version >= 2 && open.is_some_and(is_late)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        // A transaction is open in epoch 3, or none.
        for (version, epoch, open, refused) in [
            (2, 3, Some(3), true),
            (2, 4, Some(3), false),
            (2, 3, None, false),
            (2, i16::MAX, Some(i16::MAX), false),
            (1, 3, Some(3), false),
            (0, 3, Some(3), false),
        ] {
            assert!(!LateMarker::EndsTheNext.refuses(version, epoch, open));
            assert_eq!(
                LateMarker::Refused.refuses(version, epoch, open),
                refused,
                "{version} {epoch} {open:?}"
            );
        }
    }
}
