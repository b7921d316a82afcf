//! What it costs in epochs that the coordinator aborts a transaction by itself: for a successor, or because its time is over.
//!
//! With `transaction.version` 2 a producer may go on after a time-out: its own abort comes late, and names the epoch before the new
//! one. If two epochs are gone it is taken for a zombie.

use crate::era::Release;

rule! {
    /// How many epochs it costs that a coordinator aborts a transaction of `transaction.version` 2 by itself.
    CoordinatorsAbort("coordinators-abort", Transactions) {
        /// One, as with older versions.
        OneEpoch("one-epoch", "KAFKA-19367", [
            (Release::FIRST, Release::new(4, 0, 0)),
            (Release::new(4, 0, 1), Release::NEXT),
        ]),
        /// Two: one to fence the producer, and one because the transaction ends. A producer whose time is over is fenced for good.
        TwoEpochs("two-epochs", "KIP-890", [(Release::new(4, 0, 0), Release::new(4, 0, 1))]),
    }
}

impl CoordinatorsAbort {
    /// The epoch in which it is written down, where `fenced` is the one that fences the producer.
    pub fn epoch(self, fenced: i16, transaction_version: i16) -> i16 {
        if self == CoordinatorsAbort::TwoEpochs && transaction_version >= 2 {
            fenced.saturating_add(1)
        } else {
            fenced
        }
    }

    /// Whether the coordinator keeps the raised epoch in memory although it could not write the abort to its log.
    pub(crate) fn raises_before_writing(self, transaction_version: i16) -> bool {
        self == CoordinatorsAbort::TwoEpochs || transaction_version < 2
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_4_0_0_takes_two_and_only_with_version_2() {
        let epochs = |rule: CoordinatorsAbort| [0, 1, 2].map(|version| rule.epoch(4, version));
        assert_eq!(epochs(CoordinatorsAbort::OneEpoch), [4, 4, 4]);
        assert_eq!(epochs(CoordinatorsAbort::TwoEpochs), [4, 4, 5]);
        let raises = |rule: CoordinatorsAbort| [1, 2].map(|version| rule.raises_before_writing(version));
        assert_eq!(raises(CoordinatorsAbort::OneEpoch), [true, false]);
        assert_eq!(raises(CoordinatorsAbort::TwoEpochs), [true, true]);
    }
}
