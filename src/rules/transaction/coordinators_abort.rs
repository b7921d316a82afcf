//! The coordinator aborts a transaction itself when it times out, or when a new producer takes over the transactional
//! id.
//!
//! With `transaction.version` 2 a producer may continue after its transaction has timed out. The producer's own abort
//! request arrives after the coordinator's abort, with the epoch before the current one. But if the
//! coordinator has bumped the epoch twice, the coordinator treats the producer as a zombie.

use crate::era::Release;

rule! {
    /// How many times the transaction coordinator bumps the producer epoch when it aborts a transaction itself, with
    /// `transaction.version` 2.
    CoordinatorsAbort("coordinators-abort", Transactions) {
        /// The coordinator bumps the producer epoch once when it aborts a transaction, as with older transaction
        /// versions.
        OneEpoch("one-epoch", "KAFKA-19367", [
            (Release::FIRST, Release::new(4, 0, 0)),
            (Release::new(4, 0, 1), Release::NEXT),
        ]),
        /// The coordinator bumps the producer epoch twice when it aborts a transaction: once to fence the producer, and
        /// once to end the transaction. A producer whose transaction timed out is fenced permanently.
        TwoEpochs("two-epochs", "KIP-890", [(Release::new(4, 0, 0), Release::new(4, 0, 1))]),
    }
}

impl CoordinatorsAbort {
    /// Returns the producer epoch with which the transaction coordinator writes an abort that it has started itself.
    /// `fenced` is the epoch that fences the producer.
    pub fn epoch(self, fenced: i16, transaction_version: i16) -> i16 {
        if self == CoordinatorsAbort::TwoEpochs && transaction_version >= 2 {
            fenced.saturating_add(1)
        } else {
            fenced
        }
    }

    /// Returns whether the coordinator keeps the bumped producer epoch in memory even if it could not write the abort
    /// to its log.
    pub(crate) fn raises_before_writing(self, transaction_version: i16) -> bool {
        self == CoordinatorsAbort::TwoEpochs || transaction_version < 2
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_4_0_0_bumps_the_epoch_twice_and_only_with_version_2() {
        let epochs = |rule: CoordinatorsAbort| [0, 1, 2].map(|version| rule.epoch(4, version));
        assert_eq!(epochs(CoordinatorsAbort::OneEpoch), [4, 4, 4]);
        assert_eq!(epochs(CoordinatorsAbort::TwoEpochs), [4, 4, 5]);
        let raises = |rule: CoordinatorsAbort| [1, 2].map(|version| rule.raises_before_writing(version));
        assert_eq!(raises(CoordinatorsAbort::OneEpoch), [true, false]);
        assert_eq!(raises(CoordinatorsAbort::TwoEpochs), [true, true]);
    }
}
