//! Maps client errors to the class names of the exceptions that Kafka's Java clients throw.

use kafka::command::ClientError;
use kafka::era::{Era, RELEASES, Release};
use kafka::error::ErrorCode;

/// Returns the class name of the exception that a client of the release `era` throws for `error`.
pub fn class(error: ClientError, era: &Era) -> String {
    match error {
        ClientError::TimedOut => "TimeoutException".to_owned(),
        ClientError::Disconnected => "NetworkException".to_owned(),
        ClientError::NoSuchPartition | ClientError::Because(_) => "KafkaException".to_owned(),
        ClientError::IllegalState => "IllegalStateException".to_owned(),
        ClientError::TransactionAborted => "TransactionAbortedException".to_owned(),
        ClientError::Kafka(error) => class_of(error, era),
    }
}

/// Returns whether `INVALID_PRODUCER_EPOCH` means that another producer has fenced this one, as it did up to 2.6.
pub fn means_fenced(era: &Era) -> bool {
    const MEANS_FENCED: &[(Release, bool)] = &[(Release::FIRST, true), (Release::new(2, 7, 0), false)];
    *era.release.look_up(MEANS_FENCED).expect("the table has an entry for the oldest release")
}

/// Returns the exception class that Kafka's `Errors` enum maps a protocol error to in the release `era`.
fn class_of(error: ErrorCode, era: &Era) -> String {
    let odd = match error {
        ErrorCode::REQUEST_TIMED_OUT => "TimeoutException",
        ErrorCode::UNKNOWN_SERVER_ERROR => "UnknownServerException",
        ErrorCode::MESSAGE_TOO_LARGE => "RecordTooLargeException",
        ErrorCode::RECORD_LIST_TOO_LARGE => "RecordBatchTooLargeException",
        ErrorCode::CORRUPT_MESSAGE => "CorruptRecordException",
        ErrorCode::KAFKA_STORAGE_ERROR => "KafkaStorageException",
        ErrorCode::TOPIC_ALREADY_EXISTS => "TopicExistsException",
        ErrorCode::INVALID_CONFIG => "InvalidConfigurationException",
        ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER => "OutOfOrderSequenceException",
        ErrorCode::DUPLICATE_SEQUENCE_NUMBER => "DuplicateSequenceException",
        ErrorCode::INVALID_PRODUCER_ID_MAPPING => "InvalidPidMappingException",
        ErrorCode::INVALID_TRANSACTION_TIMEOUT => "InvalidTxnTimeoutException",
        ErrorCode::INVALID_PRODUCER_EPOCH if means_fenced(era) => "ProducerFencedException",
        ErrorCode::STALE_CONTROLLER_EPOCH => "ControllerMovedException",
        ErrorCode::OFFSET_METADATA_TOO_LARGE => "OffsetMetadataTooLarge",
        ErrorCode::TOPIC_AUTHORIZATION_FAILED => "TopicAuthorizationException",
        ErrorCode::GROUP_AUTHORIZATION_FAILED => "GroupAuthorizationException",
        ErrorCode::CLUSTER_AUTHORIZATION_FAILED => "ClusterAuthorizationException",
        ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED => "TransactionalIdAuthorizationException",
        ErrorCode::SASL_AUTHENTICATION_FAILED => "SaslAuthenticationException",
        ErrorCode::DELEGATION_TOKEN_AUTH_DISABLED => "DelegationTokenDisabledException",
        ErrorCode::DELEGATION_TOKEN_REQUEST_NOT_ALLOWED => "UnsupportedByAuthenticationException",
        ErrorCode::DELEGATION_TOKEN_AUTHORIZATION_FAILED => "DelegationTokenAuthorizationException",
        ErrorCode::NON_EMPTY_GROUP => "GroupNotEmptyException",
        ErrorCode::FETCH_SESSION_TOPIC_ID_ERROR => "FetchSessionTopicIdException",
        ErrorCode::INVALID_REGULAR_EXPRESSION => "InvalidRegularExpression",
        other => return format!("{}Exception", other.camel_case_name().trim_end_matches("Exception")),
    };
    odd.to_owned()
}

/// Returns the sorted names of all exception classes in the newest release.
pub(crate) fn classes() -> Vec<String> {
    let era = Era::of(*RELEASES.last().expect("the list of releases is not empty"));
    let others = [
        ClientError::TimedOut,
        ClientError::Disconnected,
        ClientError::NoSuchPartition,
        ClientError::IllegalState,
        ClientError::TransactionAborted,
    ];
    let all = ErrorCode::ALL.iter().map(|error| ClientError::Kafka(*error)).chain(others);
    let mut classes: Vec<String> = all.map(|error| class(error, &era)).collect();
    classes.sort_unstable();
    classes.dedup();
    classes
}
