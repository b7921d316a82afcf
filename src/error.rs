//! Kafka's error codes, as they appear in responses and as clients report them to applications.
//!
//! [`ErrorCode`] is any code. [`KafkaError`] is a closed subset, which the fields of released types hold; a response
//! carries the other codes beside those fields (`messages::error_codes`). To add a code, add a row to the second part
//! of the table in this file.
//!
//! Only the codes that the simulated cluster can return are listed. If Kafka renamed a code, the table has the newest
//! name, and [`KafkaError::name`] returns the name in a given release.

use crate::era::{Era, Release};
use std::fmt;

/// Any error code of Kafka's protocol (`org.apache.kafka.common.protocol.Errors`). "No error" is not one of them: a
/// response field is a `Result` or an `Option`.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ErrorCode(i16);

/// What Kafka defines for an error code.
#[derive(Copy, Clone)]
struct Definition {
    newest_name: &'static str,
    is_retriable: bool,
    refreshes_metadata: bool,
}

/// Generates [`KafkaError`] and the constants of [`ErrorCode`] from a table with one row per code. A row in the first
/// part also names a variant of `KafkaError`.
macro_rules! errors {
    (
        $($(#[$doc:meta])* $variant:ident = $code:literal, $name:ident, retriable: $retriable:literal, metadata: $metadata:literal;)*
        [further codes]
        $($(#[$further_doc:meta])* $visibility:vis $further:ident = $further_code:literal, retriable: $further_retriable:literal, metadata: $further_metadata:literal;)*
    ) => {
        /// One of the most common error codes of Kafka's protocol. [`ErrorCode`] also has the others.
        #[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        pub enum KafkaError { $($(#[$doc])* $variant,)* }

        impl KafkaError {
            /// All variants, sorted by error code.
            pub const ALL: &'static [KafkaError] = &[$(KafkaError::$variant,)*];

            /// Returns the numeric error code that is sent on the wire.
            #[inline]
            pub fn code(self) -> i16 {
                match self { $(KafkaError::$variant => ErrorCode::$name.0,)* }
            }
        }

        impl ErrorCode {
            $(
                $(#[$doc])*
                ///
                /// Internal: not covered by the compatibility promise.
                #[doc(hidden)]
                pub const $name: ErrorCode = ErrorCode($code);
            )*
            $($(#[$further_doc])* $visibility const $further: ErrorCode = ErrorCode($further_code);)*

            /// All error codes that the simulation uses.
            ///
            /// Internal: not covered by the compatibility promise.
            #[doc(hidden)]
            pub const ALL: &'static [ErrorCode] = &[$(ErrorCode::$name,)* $(ErrorCode::$further,)*];

            /// Returns the [`KafkaError`] with this code, if there is one.
            #[inline]
            pub fn known(self) -> Option<KafkaError> {
                match self.0 { $($code => Some(KafkaError::$variant),)* _ => None }
            }

            fn definition(self) -> Option<Definition> {
                let (newest_name, is_retriable, refreshes_metadata) = match self.0 {
                    $($code => (stringify!($name), $retriable, $metadata),)*
                    $($further_code => (stringify!($further), $further_retriable, $further_metadata),)*
                    _ => return None,
                };
                Some(Definition { newest_name, is_retriable, refreshes_metadata })
            }
        }
    };
}

errors! {
    /// The server experienced an unexpected error.
    UnknownServerError = -1, UNKNOWN_SERVER_ERROR, retriable: false, metadata: false;
    /// The requested offset is outside the log.
    OffsetOutOfRange = 1, OFFSET_OUT_OF_RANGE, retriable: false, metadata: false;
    /// A record batch failed its CRC check.
    CorruptMessage = 2, CORRUPT_MESSAGE, retriable: true, metadata: false;
    /// The broker does not host this partition, or the partition does not exist.
    UnknownTopicOrPartition = 3, UNKNOWN_TOPIC_OR_PARTITION, retriable: true, metadata: true;
    /// The partition currently has no leader.
    LeaderNotAvailable = 5, LEADER_NOT_AVAILABLE, retriable: true, metadata: true;
    /// The broker is not the leader (or, from 2.6 on, not a replica) of the partition. Called NOT_LEADER_FOR_PARTITION
    /// up to 2.5.
    NotLeaderOrFollower = 6, NOT_LEADER_OR_FOLLOWER, retriable: true, metadata: true;
    /// The request did not complete within its timeout. It may still take effect.
    RequestTimedOut = 7, REQUEST_TIMED_OUT, retriable: true, metadata: false;
    /// The broker named in the request is not registered.
    BrokerNotAvailable = 8, BROKER_NOT_AVAILABLE, retriable: false, metadata: false;
    /// The broker is not a replica of the partition.
    ReplicaNotAvailable = 9, REPLICA_NOT_AVAILABLE, retriable: true, metadata: true;
    /// The batch is larger than `message.max.bytes`.
    MessageTooLarge = 10, MESSAGE_TOO_LARGE, retriable: false, metadata: false;
    /// The request comes from a controller with an old controller epoch.
    StaleControllerEpoch = 11, STALE_CONTROLLER_EPOCH, retriable: false, metadata: false;
    /// The metadata string of an offset commit is too long.
    OffsetMetadataTooLarge = 12, OFFSET_METADATA_TOO_LARGE, retriable: false, metadata: false;
    /// The connection was lost (client side).
    NetworkException = 13, NETWORK_EXCEPTION, retriable: true, metadata: true;
    /// The coordinator is still loading the group.
    CoordinatorLoadInProgress = 14, COORDINATOR_LOAD_IN_PROGRESS, retriable: true, metadata: false;
    /// No coordinator is currently available.
    CoordinatorNotAvailable = 15, COORDINATOR_NOT_AVAILABLE, retriable: true, metadata: false;
    /// This broker does not coordinate the group.
    NotCoordinator = 16, NOT_COORDINATOR, retriable: true, metadata: false;
    /// A topic name that Kafka does not allow.
    InvalidTopic = 17, INVALID_TOPIC_EXCEPTION, retriable: false, metadata: false;
    /// The batch is larger than the segment size.
    RecordListTooLarge = 18, RECORD_LIST_TOO_LARGE, retriable: false, metadata: false;
    /// `acks=all` with fewer than `min.insync.replicas` in the ISR, found before the append.
    NotEnoughReplicas = 19, NOT_ENOUGH_REPLICAS, retriable: true, metadata: false;
    /// With `acks=all`, the ISR fell below `min.insync.replicas` after the append. The record is in the log.
    NotEnoughReplicasAfterAppend = 20, NOT_ENOUGH_REPLICAS_AFTER_APPEND, retriable: true, metadata: false;
    /// The value of `acks` is not 0, 1 or -1.
    InvalidRequiredAcks = 21, INVALID_REQUIRED_ACKS, retriable: false, metadata: false;
    /// The generation in the request is not the group's current generation.
    IllegalGeneration = 22, ILLEGAL_GENERATION, retriable: false, metadata: false;
    /// The member supports no assignor that the rest of the group supports.
    InconsistentGroupProtocol = 23, INCONSISTENT_GROUP_PROTOCOL, retriable: false, metadata: false;
    /// The group id is missing or invalid.
    InvalidGroupId = 24, INVALID_GROUP_ID, retriable: false, metadata: false;
    /// The group has no such member.
    UnknownMemberId = 25, UNKNOWN_MEMBER_ID, retriable: false, metadata: false;
    /// The session timeout is outside the range that the broker allows.
    InvalidSessionTimeout = 26, INVALID_SESSION_TIMEOUT, retriable: false, metadata: false;
    /// The group is rebalancing, and the member must rejoin.
    RebalanceInProgress = 27, REBALANCE_IN_PROGRESS, retriable: false, metadata: false;
    /// The offset commit is too large for one record batch.
    InvalidCommitOffsetSize = 28, INVALID_COMMIT_OFFSET_SIZE, retriable: false, metadata: false;
    /// The timestamp of a record is outside the allowed range.
    InvalidTimestamp = 32, INVALID_TIMESTAMP, retriable: false, metadata: false;
    /// The receiver does not support this API version.
    UnsupportedVersion = 35, UNSUPPORTED_VERSION, retriable: false, metadata: false;
    /// A topic of this name exists.
    TopicAlreadyExists = 36, TOPIC_ALREADY_EXISTS, retriable: false, metadata: false;
    /// Zero or negative number of partitions.
    InvalidPartitions = 37, INVALID_PARTITIONS, retriable: false, metadata: false;
    /// The replication factor is invalid, for example larger than the number of brokers.
    InvalidReplicationFactor = 38, INVALID_REPLICATION_FACTOR, retriable: false, metadata: false;
    /// The replica assignment is invalid.
    InvalidReplicaAssignment = 39, INVALID_REPLICA_ASSIGNMENT, retriable: false, metadata: false;
    /// A topic setting is invalid.
    InvalidConfig = 40, INVALID_CONFIG, retriable: false, metadata: false;
    /// This broker is not the controller.
    NotController = 41, NOT_CONTROLLER, retriable: true, metadata: false;
    /// The request is malformed or inconsistent.
    InvalidRequest = 42, INVALID_REQUEST, retriable: false, metadata: false;
    /// The request violates the topic's policy, for example by deleting records that the topic must retain.
    PolicyViolation = 44, POLICY_VIOLATION, retriable: false, metadata: false;
    /// The batch's sequence number does not follow that of the producer's previous batch (KIP-98).
    OutOfOrderSequenceNumber = 45, OUT_OF_ORDER_SEQUENCE_NUMBER, retriable: false, metadata: false;
    /// The sequence number shows that the broker has already appended this batch from the producer (KIP-98).
    DuplicateSequenceNumber = 46, DUPLICATE_SEQUENCE_NUMBER, retriable: false, metadata: false;
    /// The producer's epoch is older than the current one (KIP-98).
    InvalidProducerEpoch = 47, INVALID_PRODUCER_EPOCH, retriable: false, metadata: false;
    /// The operation is not allowed in the current state of the transaction.
    InvalidTxnState = 48, INVALID_TXN_STATE, retriable: false, metadata: false;
    /// The transactional id belongs to another producer id.
    InvalidProducerIdMapping = 49, INVALID_PRODUCER_ID_MAPPING, retriable: false, metadata: false;
    /// The transaction timeout is larger than the broker allows.
    InvalidTransactionTimeout = 50, INVALID_TRANSACTION_TIMEOUT, retriable: false, metadata: false;
    /// Another operation on this transactional id is still in progress on the coordinator.
    ConcurrentTransactions = 51, CONCURRENT_TRANSACTIONS, retriable: true, metadata: false;
    /// The transaction marker comes from a coordinator with an old coordinator epoch.
    TransactionCoordinatorFenced = 52, TRANSACTION_COORDINATOR_FENCED, retriable: false, metadata: false;
    /// The operation was not attempted, because another part of the same request failed.
    OperationNotAttempted = 55, OPERATION_NOT_ATTEMPTED, retriable: false, metadata: false;
    /// The log directory failed.
    KafkaStorageError = 56, KAFKA_STORAGE_ERROR, retriable: true, metadata: true;
    /// The leader has no state for this producer id: the state was removed, or never existed (KAFKA-5793).
    UnknownProducerId = 59, UNKNOWN_PRODUCER_ID, retriable: false, metadata: false;
    /// The fetch session is unknown to the broker, or was evicted (KIP-227).
    FetchSessionIdNotFound = 70, FETCH_SESSION_ID_NOT_FOUND, retriable: true, metadata: false;
    /// The fetch session epoch in the request is not the one that the broker expects next (KIP-227).
    InvalidFetchSessionEpoch = 71, INVALID_FETCH_SESSION_EPOCH, retriable: true, metadata: false;
    /// The partition leader does not have the listener that the client connected to (KIP-103). Up to Kafka 2.6, brokers
    /// also return this error if the leader is not alive.
    ListenerNotFound = 72, LISTENER_NOT_FOUND, retriable: true, metadata: true;
    /// The leader epoch in the request is older than the broker's (KIP-320).
    FencedLeaderEpoch = 74, FENCED_LEADER_EPOCH, retriable: true, metadata: true;
    /// The leader epoch in the request is newer than the broker's (KIP-320).
    UnknownLeaderEpoch = 75, UNKNOWN_LEADER_EPOCH, retriable: true, metadata: false;
    /// The client or the broker does not support the compression type of the records (KIP-110).
    UnsupportedCompressionType = 76, UNSUPPORTED_COMPRESSION_TYPE, retriable: false, metadata: false;
    /// The control request was meant for an earlier incarnation of this broker (KIP-380).
    StaleBrokerEpoch = 77, STALE_BROKER_EPOCH, retriable: false, metadata: false;
    /// The end offset of a new leader is not known yet (KIP-207).
    OffsetNotAvailable = 78, OFFSET_NOT_AVAILABLE, retriable: true, metadata: false;
    /// The member must rejoin the group with the member id in this response (KIP-394).
    MemberIdRequired = 79, MEMBER_ID_REQUIRED, retriable: false, metadata: false;
    /// The preferred replica is not available, so it cannot become the leader.
    PreferredLeaderNotAvailable = 80, PREFERRED_LEADER_NOT_AVAILABLE, retriable: true, metadata: true;
    /// The group is full (KIP-389).
    GroupMaxSizeReached = 81, GROUP_MAX_SIZE_REACHED, retriable: false, metadata: false;
    /// Another process has taken this `group.instance.id` (KIP-345).
    FencedInstanceId = 82, FENCED_INSTANCE_ID, retriable: false, metadata: false;
    /// No replica is eligible to become the leader.
    EligibleLeadersNotAvailable = 83, ELIGIBLE_LEADERS_NOT_AVAILABLE, retriable: true, metadata: true;
    /// The election would not change the leader.
    ElectionNotNeeded = 84, ELECTION_NOT_NEEDED, retriable: true, metadata: true;
    /// The partition is not being reassigned (KIP-455).
    NoReassignmentInProgress = 85, NO_REASSIGNMENT_IN_PROGRESS, retriable: false, metadata: false;
    /// The broker rejected a record as invalid for this topic (KIP-467).
    InvalidRecord = 87, INVALID_RECORD, retriable: false, metadata: false;
    /// An open transaction may still change the committed offset (KIP-447).
    UnstableOffsetCommit = 88, UNSTABLE_OFFSET_COMMIT, retriable: true, metadata: false;
    /// A newer producer has the same transactional id, or the transaction timed out (KIP-588).
    ProducerFenced = 90, PRODUCER_FENCED, retriable: false, metadata: false;
    /// The partition epoch in an AlterPartition request does not match the controller's (KIP-497).
    InvalidUpdateVersion = 95, INVALID_UPDATE_VERSION, retriable: false, metadata: false;
    /// The leader of the metadata quorum does not have the requested snapshot (KIP-630).
    SnapshotNotFound = 98, SNAPSHOT_NOT_FOUND, retriable: false, metadata: false;
    /// The requested position is past the end of the snapshot (KIP-630).
    PositionOutOfRange = 99, POSITION_OUT_OF_RANGE, retriable: false, metadata: false;
    /// Another process is registered with this broker id, and its session has not expired (KIP-631).
    DuplicateBrokerRegistration = 101, DUPLICATE_BROKER_REGISTRATION, retriable: false, metadata: false;
    /// The broker is not registered with the controller (KIP-631).
    BrokerIdNotRegistered = 102, BROKER_ID_NOT_REGISTERED, retriable: false, metadata: false;
    /// The coordinator does not know this transactional id.
    TransactionalIdNotFound = 105, TRANSACTIONAL_ID_NOT_FOUND, retriable: false, metadata: false;
    /// The new ISR in an AlterPartition request contains a broker that is not alive or is shutting down (KIP-841).
    IneligibleReplica = 107, INELIGIBLE_REPLICA, retriable: false, metadata: false;
    /// The ISR change in an AlterPartition request completed a reassignment, and the broker that sent the request is no
    /// longer the partition's leader.
    NewLeaderElected = 108, NEW_LEADER_ELECTED, retriable: false, metadata: false;
    /// The transaction can only be aborted (KIP-890).
    TransactionAbortable = 120, TRANSACTION_ABORTABLE, retriable: false, metadata: false;
    /// The directory id in the request does not match that of the voter that received it (KIP-853).
    InvalidVoterKey = 125, INVALID_VOTER_KEY, retriable: false, metadata: false;
    /// A voter with this node id already exists (KIP-853).
    DuplicateVoter = 126, DUPLICATE_VOTER, retriable: false, metadata: false;
    /// No voter has this node id and directory id (KIP-853).
    VoterNotFound = 127, VOTER_NOT_FOUND, retriable: false, metadata: false;

    [further codes]
    /// The client may not use the topic.
    pub TOPIC_AUTHORIZATION_FAILED = 29, retriable: false, metadata: false;
    /// The client may not use the group.
    pub(crate) GROUP_AUTHORIZATION_FAILED = 30, retriable: false, metadata: false;
    /// The client may not send a request that is meant for brokers.
    pub CLUSTER_AUTHORIZATION_FAILED = 31, retriable: false, metadata: false;
    /// The broker has not enabled this SASL mechanism.
    ///
    /// Internal: not covered by the compatibility promise.
    #[doc(hidden)]
    pub UNSUPPORTED_SASL_MECHANISM = 33, retriable: false, metadata: false;
    /// A SASL request arrived on a connection that is not authenticating.
    pub(crate) ILLEGAL_SASL_STATE = 34, retriable: false, metadata: false;
    /// The broker's message format does not support the request.
    pub UNSUPPORTED_FOR_MESSAGE_FORMAT = 43, retriable: false, metadata: false;
    /// The client may not use the transactional id, or sent a transactional batch without one.
    pub TRANSACTIONAL_ID_AUTHORIZATION_FAILED = 53, retriable: false, metadata: false;
    /// The request is about security features, which are disabled.
    pub SECURITY_DISABLED = 54, retriable: false, metadata: false;
    /// The broker has no log directory with this path.
    pub(crate) LOG_DIR_NOT_FOUND = 57, retriable: false, metadata: false;
    /// The login has failed.
    ///
    /// Internal: not covered by the compatibility promise.
    #[doc(hidden)]
    pub SASL_AUTHENTICATION_FAILED = 58, retriable: false, metadata: false;
    /// The topic cannot be changed while one of its partitions is being reassigned.
    pub REASSIGNMENT_IN_PROGRESS = 60, retriable: false, metadata: false;
    /// Delegation tokens are switched off.
    pub(crate) DELEGATION_TOKEN_AUTH_DISABLED = 61, retriable: false, metadata: false;
    /// A connection without a user cannot use delegation tokens.
    pub(crate) DELEGATION_TOKEN_REQUEST_NOT_ALLOWED = 64, retriable: false, metadata: false;
    /// The client may not create delegation tokens for this owner.
    pub(crate) DELEGATION_TOKEN_AUTHORIZATION_FAILED = 65, retriable: false, metadata: false;
    /// The group has members.
    pub NON_EMPTY_GROUP = 68, retriable: false, metadata: false;
    /// The group does not exist.
    pub GROUP_ID_NOT_FOUND = 69, retriable: false, metadata: false;
    /// Topic deletion is disabled.
    pub TOPIC_DELETION_DISABLED = 73, retriable: false, metadata: false;
    /// The group is subscribed to the topic, so its offsets cannot be deleted.
    pub GROUP_SUBSCRIBED_TO_TOPIC = 86, retriable: false, metadata: false;
    /// The user has no such SCRAM credential.
    pub(crate) RESOURCE_NOT_FOUND = 91, retriable: false, metadata: false;
    /// The request names a user twice.
    pub(crate) DUPLICATE_RESOURCE = 92, retriable: false, metadata: false;
    /// The SCRAM credential has no user, or too few or too many iterations.
    pub(crate) UNACCEPTABLE_CREDENTIAL = 93, retriable: false, metadata: false;
    /// No topic has this id.
    pub UNKNOWN_TOPIC_ID = 100, retriable: true, metadata: true;
    /// The partition's log has another topic id than the request (KIP-516).
    pub(crate) INCONSISTENT_TOPIC_ID = 103, retriable: true, metadata: true;
    /// The request has the id of another cluster.
    pub(crate) INCONSISTENT_CLUSTER_ID = 104, retriable: false, metadata: false;
    /// A fetch session names topics by id and the request by name, or the reverse (KIP-516).
    pub(crate) FETCH_SESSION_TOPIC_ID_ERROR = 106, retriable: true, metadata: false;
    /// The member of a consumer group has another epoch than the coordinator has for it.
    pub FENCED_MEMBER_EPOCH = 110, retriable: false, metadata: false;
    /// Another member of the consumer group still has this `group.instance.id`.
    pub UNRELEASED_INSTANCE_ID = 111, retriable: false, metadata: false;
    /// The broker does not have the assignor in `group.remote.assignor`.
    pub UNSUPPORTED_ASSIGNOR = 112, retriable: false, metadata: false;
    /// An offset request of a member of a consumer group has an epoch that is not current.
    pub STALE_MEMBER_EPOCH = 113, retriable: false, metadata: false;
    /// The request is for a controller's listener but was sent to a broker's, or the reverse (KIP-919).
    pub MISMATCHED_ENDPOINT_TYPE = 114, retriable: false, metadata: false;
    /// The request names an unknown type of listener (KIP-919).
    pub UNSUPPORTED_ENDPOINT_TYPE = 115, retriable: false, metadata: false;
    /// The member of a share group does not hold a record that it acknowledges.
    pub INVALID_RECORD_STATE = 121, retriable: false, metadata: false;
    /// The broker has no share session of this member.
    pub SHARE_SESSION_NOT_FOUND = 122, retriable: true, metadata: false;
    /// The request does not have the next epoch of its share session.
    pub INVALID_SHARE_SESSION_EPOCH = 123, retriable: true, metadata: false;
    /// The state of the share-partition has been initialized again.
    pub FENCED_STATE_EPOCH = 124, retriable: false, metadata: false;
    /// The pattern in the request is not a valid regular expression.
    pub INVALID_REGULAR_EXPRESSION = 128, retriable: false, metadata: false;
    /// The client's metadata is out of date, and the client must connect to its bootstrap servers again.
    pub REBOOTSTRAP_REQUIRED = 129, retriable: false, metadata: false;
    /// The broker has `group.share.max.share.sessions` share sessions.
    pub SHARE_SESSION_LIMIT_REACHED = 133, retriable: true, metadata: false;
    /// No controller with this id is registered.
    pub(crate) CONTROLLER_ID_NOT_REGISTERED = 136, retriable: false, metadata: false;
}

impl KafkaError {
    /// Returns the name of the error in the newest Kafka release.
    pub fn newest_name(self) -> &'static str {
        ErrorCode::from(self).newest_name()
    }

    /// Returns whether a client retries automatically after this error. In Kafka, such errors are
    /// `RetriableException`s.
    pub fn is_retriable(self) -> bool {
        ErrorCode::from(self).is_retriable()
    }

    /// Returns whether a client refreshes its metadata after this error. In Kafka, such errors are
    /// `InvalidMetadataException`s.
    pub fn refreshes_metadata(self) -> bool {
        ErrorCode::from(self).refreshes_metadata()
    }

    /// Returns the name of the error in a release. Code 6 is NOT_LEADER_FOR_PARTITION up to 2.5, and code -1 is UNKNOWN
    /// up to 0.11. Up to 0.10.2, the names of the coordinator errors contain GROUP.
    pub fn name(self, era: &Era) -> &'static str {
        let names: &[(Release, &'static str)] = match self {
            KafkaError::NotLeaderOrFollower => &[
                (Release::FIRST, "NOT_LEADER_FOR_PARTITION"),
                (Release::new(2, 6, 0), "NOT_LEADER_OR_FOLLOWER"),
            ],
            KafkaError::UnknownServerError => {
                &[(Release::FIRST, "UNKNOWN"), (Release::new(1, 0, 0), "UNKNOWN_SERVER_ERROR")]
            }
            KafkaError::CoordinatorLoadInProgress => &[
                (Release::FIRST, "GROUP_LOAD_IN_PROGRESS"),
                (Release::new_0(11, 0, 0), "COORDINATOR_LOAD_IN_PROGRESS"),
            ],
            KafkaError::CoordinatorNotAvailable => &[
                (Release::FIRST, "GROUP_COORDINATOR_NOT_AVAILABLE"),
                (Release::new_0(11, 0, 0), "COORDINATOR_NOT_AVAILABLE"),
            ],
            KafkaError::NotCoordinator => &[
                (Release::FIRST, "NOT_COORDINATOR_FOR_GROUP"),
                (Release::new_0(11, 0, 0), "NOT_COORDINATOR"),
            ],
            _ => &[],
        };
        era.release.look_up(names).copied().unwrap_or(self.newest_name())
    }
}

impl ErrorCode {
    /// The code 0, in a response whose error field is not optional.
    pub(crate) const NONE: ErrorCode = ErrorCode(0);

    /// Returns the error with this numeric code.
    pub fn of(code: i16) -> ErrorCode {
        ErrorCode(code)
    }

    /// Returns the numeric error code that is sent on the wire.
    pub fn code(self) -> i16 {
        self.0
    }

    /// Returns the name of the error in a release.
    ///
    /// Internal: not covered by the compatibility promise.
    #[doc(hidden)]
    pub fn name(self, era: &Era) -> &'static str {
        self.known().map_or(self.newest_name(), |known| known.name(era))
    }

    /// Returns the name of the error in the newest Kafka release. As in Kafka, a code without a definition is named
    /// UNKNOWN_SERVER_ERROR.
    ///
    /// Internal: not covered by the compatibility promise.
    #[doc(hidden)]
    pub fn newest_name(self) -> &'static str {
        self.definition().map_or("UNKNOWN_SERVER_ERROR", |definition| definition.newest_name)
    }

    /// Returns whether a client retries automatically after this error.
    ///
    /// Internal: not covered by the compatibility promise.
    #[doc(hidden)]
    pub fn is_retriable(self) -> bool {
        self.definition().is_some_and(|definition| definition.is_retriable)
    }

    /// Returns whether a client refreshes its metadata after this error.
    ///
    /// Internal: not covered by the compatibility promise.
    #[doc(hidden)]
    pub fn refreshes_metadata(self) -> bool {
        self.definition().is_some_and(|definition| definition.refreshes_metadata)
    }
}

impl From<KafkaError> for ErrorCode {
    #[inline]
    fn from(error: KafkaError) -> ErrorCode {
        ErrorCode(error.code())
    }
}

// The run hash covers this text, because some messages are hashed by their `Debug` text.
impl fmt::Debug for ErrorCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.known(), self.definition()) {
            (Some(known), _) => known.fmt(f),
            (None, Some(definition)) => f.write_str(definition.newest_name),
            (None, None) => write!(f, "error code {}", self.0),
        }
    }
}

impl fmt::Display for KafkaError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.newest_name())
    }
}
