//! After which passing errors of a group's coordinator a producer sends the offsets of its transaction again.
//!
//! Every producer tries again if the coordinator is another one, is not available, has timed out, or does not know the partition.

use crate::era::Release;
use crate::error::KafkaError;

rule! {
    /// After which passing errors of a group's coordinator a producer sends the offsets of its transaction again.
    RefusedOffsets("refused-offsets", Transactions) {
        /// After four of them. Any other ends the producer, also that the coordinator is loading.
        Few("few", "KIP-98", [(Release::FIRST, Release::new(2, 0, 1))]),
        /// Also if the coordinator is loading.
        LoadingToo("loading-too", "KAFKA-7296", [(Release::new(2, 0, 1), Release::new(3, 8, 0))]),
        /// After all of them.
        All("all", "PR 15266", [(Release::new(3, 8, 0), Release::NEXT)]),
    }
}

impl RefusedOffsets {
    /// Whether this error ends the producer although it would pass.
    pub fn ends(self, error: KafkaError) -> bool {
        match error {
            KafkaError::NotCoordinator
            | KafkaError::CoordinatorNotAvailable
            | KafkaError::RequestTimedOut
            | KafkaError::UnknownTopicOrPartition => false,
            KafkaError::CoordinatorLoadInProgress => self == RefusedOffsets::Few,
            _ => error.is_retriable() && self != RefusedOffsets::All,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn situations() {
        let all = [RefusedOffsets::Few, RefusedOffsets::LoadingToo, RefusedOffsets::All];
        for (error, ends) in [
            (KafkaError::NotCoordinator, [false; 3]),
            (KafkaError::CoordinatorLoadInProgress, [true, false, false]),
            (KafkaError::NetworkException, [true, true, false]),
            (KafkaError::IllegalGeneration, [false; 3]),
        ] {
            assert_eq!(all.map(|rule| rule.ends(error)), ends, "{error}");
        }
    }
}
