//! What a Produce error says about the log: was the batch appended or not?
//!
//! If the outcome is unknown, a retry may write a duplicate. An application that gets such an error cannot tell whether
//! its records were written. Only an error that every release raises *before* the append is definite:
//!
//! | error | acks=1 | acks=all | reason |
//! |---|---|---|---|
//! | CORRUPT_MESSAGE, MESSAGE_TOO_LARGE | not appended | not appended | the batch is validated first |
//! | RECORD_LIST_TOO_LARGE, INVALID_*, ... | not appended | not appended | the batch is validated first |
//! | OUT_OF_ORDER_SEQUENCE_NUMBER | - | not appended | sequence numbers are checked first |
//! | UNKNOWN_PRODUCER_ID, INVALID_PRODUCER_* | - | not appended | the producer state is checked first |
//! | *_AUTHORIZATION_FAILED | not appended | not appended | the ACLs are checked first |
//! | NOT_ENOUGH_REPLICAS | not appended | not appended | the ISR size is checked first |
//! | NOT_LEADER_OR_FOLLOWER | not appended | **unknown** | also sent if leadership moves during the wait (KAFKA-13574) |
//! | UNKNOWN_TOPIC_OR_PARTITION | not appended | **unknown** | also sent if the partition is removed during the wait |
//! | NOT_ENOUGH_REPLICAS_AFTER_APPEND | - | **unknown** | the ISR shrank after the append |
//! | REQUEST_TIMED_OUT | - | **unknown** | the ISR has not replicated the batch yet |
//! | KAFKA_STORAGE_ERROR, UNKNOWN_*_ERROR | **unknown** | **unknown** | the failure can occur at any point |
//! | disconnect, request timeout | **unknown** | **unknown** | the request may still reach the broker |
//!
//! The table holds for every release. Before the append, `Partition.appendRecordsToLeader` checks the ISR size and the
//! leadership, and `Log.append` validates the batch.
//!
//! These errors can occur after the append, while the request waits for the ISR:
//!
//! - `Partition.checkEnoughReplicasReachOffset` returns NOT_LEADER if the broker is no longer the leader. It can also
//!   return NOT_ENOUGH_REPLICAS_AFTER_APPEND.
//! - `DelayedProduce.tryComplete` returns UNKNOWN_TOPIC_OR_PARTITION if the partition was removed. From 1.0 on, it
//!   returns KAFKA_STORAGE_ERROR if the partition's disk failed (KIP-112). Before 1.0, a disk failure stopped the
//!   broker. From 2.6 on, both errors come from `getPartitionOrError`, which can also return NOT_LEADER.

use crate::error::ErrorCode;
use crate::messages::produce::Acks;

/// Whether a Produce error proves that the batch was not appended.
pub fn refused_before_append(error: ErrorCode, acks: Acks) -> bool {
    match error {
        ErrorCode::CORRUPT_MESSAGE
        | ErrorCode::MESSAGE_TOO_LARGE
        | ErrorCode::RECORD_LIST_TOO_LARGE
        | ErrorCode::INVALID_TOPIC_EXCEPTION
        | ErrorCode::INVALID_REQUIRED_ACKS
        | ErrorCode::UNSUPPORTED_VERSION
        | ErrorCode::UNSUPPORTED_COMPRESSION_TYPE
        | ErrorCode::INVALID_REQUEST
        | ErrorCode::UNSUPPORTED_FOR_MESSAGE_FORMAT
        | ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER
        | ErrorCode::UNKNOWN_PRODUCER_ID
        | ErrorCode::INVALID_PRODUCER_EPOCH
        | ErrorCode::INVALID_RECORD
        | ErrorCode::INVALID_TIMESTAMP
        | ErrorCode::TOPIC_AUTHORIZATION_FAILED
        | ErrorCode::CLUSTER_AUTHORIZATION_FAILED
        | ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED
        | ErrorCode::NOT_ENOUGH_REPLICAS => true,
        ErrorCode::NOT_LEADER_OR_FOLLOWER
        | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
        | ErrorCode::UNKNOWN_TOPIC_ID
        | ErrorCode::INCONSISTENT_TOPIC_ID => acks != Acks::All,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_errors_raised_before_the_append_are_definite() {
        let definite = |acks| -> Vec<i16> {
            let all = ErrorCode::ALL.iter().filter(|error| refused_before_append(**error, acks));
            all.map(|error| error.code()).collect()
        };
        assert_eq!(
            definite(Acks::All),
            [2, 10, 17, 18, 19, 21, 29, 31, 32, 35, 42, 43, 45, 47, 53, 59, 76, 87]
        );
        assert_eq!(
            definite(Acks::Leader),
            [2, 3, 6, 10, 17, 18, 19, 21, 29, 31, 32, 35, 42, 43, 45, 47, 53, 59, 76, 87, 100, 103]
        );
    }
}
