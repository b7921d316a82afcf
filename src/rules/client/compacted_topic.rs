//! Compaction keeps the last record of each key, so every record needs a key (`LogValidator.validateKey`).
//!
//! Every release rejects the whole batch if a record has no key. The error decides what the producer does next:
//!
//! | leader    | Produce version  | error           | the producer                                 |
//! |-----------|------------------|-----------------|----------------------------------------------|
//! | up to 2.3 | any              | CORRUPT_MESSAGE | retries until `retries` is exhausted         |
//! | from 2.4  | 8 (2.4) or later | INVALID_RECORD  | fails at once                                |
//! | from 2.4  | before 8         | INVALID_RECORD  | does not know the code: UNKNOWN_SERVER_ERROR |

use crate::era::Release;
use crate::error::ErrorCode;
use crate::messages::ApiKey;

rule! {
    /// Which error a leader returns for a record without a key in a compacted topic.
    CompactedTopic("compacted-topic", Compacting) {
        /// The leader returns CORRUPT_MESSAGE, and the producer retries the batch.
        Corrupt("corrupt-message", "before KIP-467", [(Release::FIRST, Release::new(2, 4, 0))]),
        /// The leader returns INVALID_RECORD, and the producer fails the batch.
        Invalid("invalid-record", "KIP-467", [(Release::new(2, 4, 0), Release::NEXT)]),
    }
}

/// The lowest Produce request version whose producers recognize the error code INVALID_RECORD.
const KNOWS_INVALID_RECORDS: i16 = 8;

/// Returns the error that a producer of this release sees in a Produce response that has `code`. A producer that does
/// not know INVALID_RECORD takes it for UNKNOWN_SERVER_ERROR (`Errors.forCode`).
pub(crate) fn seen_by_producer(code: ErrorCode, release: Release) -> ErrorCode {
    let is_unknown = code == ErrorCode::INVALID_RECORD
        && ApiKey::Produce.newest_version(release) < Some(KNOWS_INVALID_RECORDS);
    if is_unknown { ErrorCode::UNKNOWN_SERVER_ERROR } else { code }
}

impl CompactedTopic {
    /// Returns the error that a leader sends for a record without a key in a compacted topic.
    pub(crate) fn error(self) -> ErrorCode {
        self.refusal(KNOWS_INVALID_RECORDS)
    }

    /// Returns the error that a producer with this version of Produce sees for a record without a key in a compacted
    /// topic.
    pub fn refusal(self, version: i16) -> ErrorCode {
        match self {
            CompactedTopic::Corrupt => ErrorCode::CORRUPT_MESSAGE,
            CompactedTopic::Invalid if version < KNOWS_INVALID_RECORDS => ErrorCode::UNKNOWN_SERVER_ERROR,
            CompactedTopic::Invalid => ErrorCode::INVALID_RECORD,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_corrupt_message_is_sent_again() {
        use CompactedTopic::{Corrupt, Invalid};
        for (version, expected) in [
            (2, [ErrorCode::CORRUPT_MESSAGE, ErrorCode::UNKNOWN_SERVER_ERROR]),
            (7, [ErrorCode::CORRUPT_MESSAGE, ErrorCode::UNKNOWN_SERVER_ERROR]),
            (8, [ErrorCode::CORRUPT_MESSAGE, ErrorCode::INVALID_RECORD]),
            (11, [ErrorCode::CORRUPT_MESSAGE, ErrorCode::INVALID_RECORD]),
        ] {
            let errors = [Corrupt, Invalid].map(|rule| rule.refusal(version));
            assert_eq!(errors, expected, "version {version}");
            assert_eq!(errors.map(ErrorCode::is_retriable), [true, false]);
        }
    }
}
