//! The transaction coordinator aborts a transaction itself if the transaction times out, or if a new producer takes
//! over the transactional id.
//!
//! With `transaction.version` 2, a producer may continue after its transaction has timed out. It first sends its own
//! abort request, or InitProducerId, still with its old producer epoch. The coordinator accepts either as a retry if
//! its own abort bumped the epoch once. If it bumped the epoch twice, it fences the producer. With older transaction
//! versions, the coordinator's abort always fences the producer.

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
    /// Returns the producer epoch that the transaction coordinator writes to its log when it aborts a transaction
    /// itself. `fenced` is the producer epoch after the first bump, which fences the producer. Some releases bump the
    /// epoch a second time.
    pub fn epoch(self, fenced: i16, transaction_version: i16) -> i16 {
        if self == CoordinatorsAbort::TwoEpochs && transaction_version >= 2 {
            fenced.saturating_add(1)
        } else {
            fenced
        }
    }

    /// Returns the producer epoch with which InitProducerId counts as a retry after the coordinator's abort
    /// (`lastProducerEpoch`). `epoch` is the producer epoch of the aborted transaction.
    pub(crate) fn retried_epoch(self, epoch: i16, transaction_version: i16) -> Option<i16> {
        (transaction_version >= 2).then_some(match self {
            CoordinatorsAbort::OneEpoch => epoch,
            CoordinatorsAbort::TwoEpochs => epoch.saturating_add(1),
        })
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
        let retried = |rule: CoordinatorsAbort| [1, 2].map(|version| rule.retried_epoch(3, version));
        assert_eq!(retried(CoordinatorsAbort::OneEpoch), [None, Some(3)]);
        assert_eq!(retried(CoordinatorsAbort::TwoEpochs), [None, Some(4)]);
        let raises = |rule: CoordinatorsAbort| [1, 2].map(|version| rule.raises_before_writing(version));
        assert_eq!(raises(CoordinatorsAbort::OneEpoch), [true, false]);
        assert_eq!(raises(CoordinatorsAbort::TwoEpochs), [true, true]);
    }
}
