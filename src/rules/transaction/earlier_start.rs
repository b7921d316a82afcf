//! What a coordinator does if a transaction begins earlier than the last one, by its wall clock.
//!
//! The clock of the coordinator was set back, or the last coordinator had a clock that is ahead.

use crate::era::Release;
use crate::time::Timestamp;

rule! {
    /// What a coordinator does if a transaction begins earlier than the last one, by its wall clock.
    EarlierStart("earlier-start", Transactions) {
        /// It throws after the append. The change stays pending, and blocks the id until the coordinator moves.
        Blocks("blocks", "KIP-98", [(Release::FIRST, Release::new(2, 5, 0))]),
        /// It accepts that.
        Accepted("accepted", "KAFKA-8803", [(Release::new(2, 5, 0), Release::NEXT)]),
    }
}

impl EarlierStart {
    /// Whether a transaction that begins at `next` blocks an id whose last one began at `last`.
    pub fn blocks(self, last: Timestamp, next: Timestamp) -> bool {
        self == EarlierStart::Blocks && next < last
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        for (last, next, blocks) in [(-1, 5, false), (5, 5, false), (5, 6, false), (5, 4, true)] {
            assert_eq!(EarlierStart::Blocks.blocks(Timestamp(last), Timestamp(next)), blocks);
            assert!(!EarlierStart::Accepted.blocks(Timestamp(last), Timestamp(next)));
        }
    }
}
