//! A retriable TxnOffsetCommit error that a producer does not expect is fatal for it. Every producer retries
//! NOT_COORDINATOR, COORDINATOR_NOT_AVAILABLE, REQUEST_TIMED_OUT and UNKNOWN_TOPIC_OR_PARTITION.

use crate::era::Release;
use crate::error::ErrorCode;

rule! {
    /// Which retriable errors in a TxnOffsetCommit response the producer retries, and which it treats as fatal.
    RefusedOffsets("refused-offsets", Transactions) {
        /// The producer retries TxnOffsetCommit only after NOT_COORDINATOR, COORDINATOR_NOT_AVAILABLE,
        /// REQUEST_TIMED_OUT and UNKNOWN_TOPIC_OR_PARTITION. Any other retriable error is fatal, including
        /// COORDINATOR_LOAD_IN_PROGRESS.
        Few("few", "KIP-98", [(Release::FIRST, Release::new(2, 0, 1))]),
        /// The producer retries TxnOffsetCommit after COORDINATOR_LOAD_IN_PROGRESS, NOT_COORDINATOR,
        /// COORDINATOR_NOT_AVAILABLE, REQUEST_TIMED_OUT and UNKNOWN_TOPIC_OR_PARTITION. Any other retriable error is
        /// fatal.
        LoadingToo("loading-too", "KAFKA-7296", [(Release::new(2, 0, 1), Release::new(3, 8, 0))]),
        /// The producer retries TxnOffsetCommit after every retriable error.
        All("all", "PR 15266", [(Release::new(3, 8, 0), Release::NEXT)]),
    }
}

impl RefusedOffsets {
    /// Returns whether the producer treats this TxnOffsetCommit error as fatal, although the error is retriable.
    pub fn ends(self, error: ErrorCode) -> bool {
        match error {
            ErrorCode::NOT_COORDINATOR
            | ErrorCode::COORDINATOR_NOT_AVAILABLE
            | ErrorCode::REQUEST_TIMED_OUT
            | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
            | ErrorCode::UNKNOWN_TOPIC_ID => false,
            ErrorCode::COORDINATOR_LOAD_IN_PROGRESS => self == RefusedOffsets::Few,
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
            (ErrorCode::NOT_COORDINATOR, [false; 3]),
            (ErrorCode::COORDINATOR_LOAD_IN_PROGRESS, [true, false, false]),
            (ErrorCode::NETWORK_EXCEPTION, [true, true, false]),
            (ErrorCode::ILLEGAL_GENERATION, [false; 3]),
        ] {
            assert_eq!(all.map(|rule| rule.ends(error)), ends, "{error}");
        }
    }
}
