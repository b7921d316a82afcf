//! The commands that applications and operators give to a node, and the results that they receive.

use crate::common::Processing;
use crate::common::RecordRange;
use crate::common::rebalance_event::RebalanceEvent;
use crate::common::topic_pattern::TopicPattern;
use crate::common::znode::ReplicaAssignment;
use crate::era::Era;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, Offset, Topic, TopicPartition};
use crate::log::batch::RecordBatch;
use crate::messages::describe_producers::ProducerState;
use crate::messages::describe_transactions::TransactionDescription;
use crate::messages::list_partition_reassignments::OngoingReassignment;
use crate::messages::list_transactions::TransactionListing;
use crate::messages::offset_commit::OffsetCommitPartition;
use crate::messages::txn_offset_commit::ConsumerGroupMetadata;
use crate::time::Micros;
use bytes::Bytes;
use std::collections::BTreeMap;

pub use crate::common::node_command::NodeCommand;
pub use crate::common::operator_error::OperatorError;
pub(crate) use crate::common::operator_error::refuse;

/// Identifies one `Produce` command, in which the application passes one or more records to a producer. Unique within a
/// simulated run.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct SendId(pub u64);

/// A record that an application passes to a producer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ProducerRecord {
    /// The record's key, if it has one.
    pub key: Option<Bytes>,
    /// The record's value. `None` is a tombstone.
    pub value: Option<Bytes>,
    /// The record's headers, each with its name and value.
    pub headers: Vec<(String, Option<Bytes>)>,
}

/// The position at which a consumer starts to read a partition.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum StartAt {
    /// The consumer has no start position, so `auto.offset.reset` decides where it starts.
    Reset,
    /// The consumer starts at the log start offset.
    Earliest,
    /// The consumer starts at the end of the log, as returned by ListOffsets.
    Latest,
    /// The consumer starts to read at the given offset.
    Offset(Offset),
    /// The consumer starts at the first record whose timestamp is at most this far in the past (`offsetsForTimes`,
    /// KIP-79). If there is no such record, it starts at the end of the log.
    Ago(Micros),
}

/// A command from an application to a consumer that is a group member or is about to become one.
#[derive(Clone, PartialEq, Debug)]
pub enum MemberCommand {
    /// Join the group, subscribe to these topics, and read the assigned partitions. The application starts polling.
    Subscribe(Vec<Topic>),
    /// Join the group and subscribe to all current and future topics whose names match the pattern.
    SubscribeToPattern(TopicPattern),
    /// Set how the application processes records from this point on.
    Process(Processing),
    /// With `false`, make the application stop calling `poll`, as if it were busy. With `true`, make it resume polling.
    Poll(bool),
    /// With `true`, the application blocks in `send()` of its producer, and processes no record. With `false`, that
    /// call has returned.
    InSend(bool),
    /// Pause (`true`) or resume (`false`) these partitions. A pause ends when the group revokes the partition.
    Pause(Vec<TopicPartition>, bool),
    /// Close the consumer, so that it leaves its group.
    Close,
    /// Makes the consumer leave its group without committing offsets. The consumer reads nothing until it subscribes
    /// again.
    Unsubscribe,
}

/// A call from an application to its transactional producer.
#[derive(Clone, PartialEq, Debug)]
pub enum TransactionCommand {
    /// `initTransactions()`: fence any previous producer with the same transactional id.
    Init,
    /// `beginTransaction()`: start a transaction.
    Begin,
    /// `sendOffsetsToTransaction()`: commit these offsets of a consumer group as part of the transaction.
    SendOffsets(ConsumerGroupMetadata, Vec<OffsetCommitPartition>),
    /// `commitTransaction()`: commit the open transaction.
    Commit,
    /// `abortTransaction()`: abort the open transaction.
    Abort,
}

/// The kind of a [`TransactionCommand`], without its arguments.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum TransactionCall {
    /// A call to the producer's `initTransactions()`.
    Init,
    /// A call to the producer's `beginTransaction()`.
    Begin,
    /// A call to the producer's `sendOffsetsToTransaction()`.
    SendOffsets,
    /// A call to the producer's `commitTransaction()`.
    Commit,
    /// A call to the producer's `abortTransaction()`.
    Abort,
}

impl TransactionCommand {
    /// Returns the kind of this call, without its arguments.
    pub fn call(&self) -> TransactionCall {
        match self {
            TransactionCommand::Init => TransactionCall::Init,
            TransactionCommand::Begin => TransactionCall::Begin,
            TransactionCommand::SendOffsets(..) => TransactionCall::SendOffsets,
            TransactionCommand::Commit => TransactionCall::Commit,
            TransactionCommand::Abort => TransactionCall::Abort,
        }
    }
}

impl TransactionCall {
    /// Returns the name of the method in `KafkaProducer`.
    pub fn name(self) -> &'static str {
        match self {
            TransactionCall::Init => "initTransactions",
            TransactionCall::Begin => "beginTransaction",
            TransactionCall::SendOffsets => "sendOffsetsToTransaction",
            TransactionCall::Commit => "commitTransaction",
            TransactionCall::Abort => "abortTransaction",
        }
    }
}

/// How a new topic's replicas are placed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Placement {
    /// An explicit replica assignment for each partition.
    Assigned(BTreeMap<i32, ReplicaAssignment>),
    /// Kafka's replica placement chooses the replicas (`AdminUtils.assignReplicasToBrokers`).
    Counted {
        /// The number of partitions.
        partitions: i32,
        /// The number of replicas of each partition.
        replication_factor: i16,
    },
}

impl Placement {
    /// Returns the number of partitions of the new topic.
    pub fn partitions(&self) -> usize {
        match self {
            Placement::Assigned(all) => all.len(),
            Placement::Counted { partitions, .. } => usize::try_from(*partitions).unwrap_or(0),
        }
    }
}

/// The reason why a client operation failed.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum ClientError {
    /// A broker returned this error.
    Kafka(ErrorCode),
    /// `TimeoutException`: `delivery.timeout.ms` (before 2.1, `request.timeout.ms`) expired.
    TimedOut,
    /// `NetworkException`/`DisconnectException`: the connection was lost and no retry was left.
    Disconnected,
    /// `KafkaException`: the record names a partition that is not in the brokers' metadata.
    NoSuchPartition,
    /// `KafkaException`: the producer is in an error state, because an earlier operation failed with this error. After
    /// a fatal error it rejects all calls. After an abortable error it accepts only `abortTransaction()`.
    Because(ErrorCode),
    /// `IllegalStateException`: the call is not allowed in the current state of the producer's transaction.
    IllegalState,
    /// `TransactionAbortedException`: the transaction was aborted before the batch was sent.
    TransactionAborted,
}

impl ClientError {
    /// Returns Kafka's name for the error in a release: a protocol error code or a client exception.
    pub fn name(self, era: &Era) -> &'static str {
        match self {
            ClientError::Kafka(error) => error.name(era),
            ClientError::TimedOut => "TimeoutException",
            ClientError::Disconnected => "disconnected",
            ClientError::NoSuchPartition | ClientError::Because(_) => "KafkaException",
            ClientError::IllegalState => "IllegalStateException",
            ClientError::TransactionAborted => "TransactionAbortedException",
        }
    }
}

/// The exception that a consumer's offset commit throws.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum CommitError {
    /// The group coordinator returned this error.
    Kafka(ErrorCode),
    /// `DisconnectException`: the connection was lost, and the commit may or may not have succeeded.
    Disconnected,
    /// `CommitFailedException`: the consumer is not a member of its group, and other members may own its partitions.
    Failed,
    /// `RebalanceInProgressException`: the group is rebalancing. The application must poll and then retry the commit.
    RebalanceInProgress,
    /// `TimeoutException`: the commit was retried until its timeout expired.
    TimedOut,
}

impl CommitError {
    /// Returns Kafka's name for the error in a release.
    pub fn name(self, era: &Era) -> &'static str {
        match self {
            CommitError::Kafka(error) => error.name(era),
            CommitError::Disconnected => "disconnected",
            CommitError::Failed => "CommitFailedException",
            CommitError::RebalanceInProgress => "RebalanceInProgressException",
            CommitError::TimedOut => "TimeoutException",
        }
    }
}

/// A result or event that a node reports to an application or an operator.
#[derive(Clone, PartialEq, Debug)]
pub enum Delivery {
    /// A producer has accepted `count` records of a `ProduceEach` command. These records succeed or fail
    /// together, so the producer later reports one result for all of them.
    Taken {
        /// The identifier of the first record that the producer has accepted. The producer's later report of success or
        /// failure for all `count` records has the same identifier.
        send: SendId,
        /// The target topic.
        topic: Topic,
        /// The value of the first record.
        value: Option<Bytes>,
        /// The number of records.
        count: usize,
    },
    /// Producer: a `send()` call has completed successfully.
    Acked {
        /// The id of the `send()` call that completed.
        send: SendId,
        /// The partition that the records were sent to.
        partition: TopicPartition,
        /// The offset of the first record that was sent. `None` with `acks=0`.
        base_offset: Option<Offset>,
        /// The broker that responded.
        broker: BrokerId,
    },
    /// Producer: a `send()` call has failed.
    Failed {
        /// The id of the `send()` call that failed.
        send: SendId,
        /// The target partition. Its number is unknown if sending failed before the producer chose one.
        partition: TopicPartition,
        /// The exception that the application receives.
        error: ClientError,
        /// Whether any attempt to send the records may have appended them to the log. If so, the application cannot
        /// know whether the records were written.
        may_have_been_appended: bool,
    },
    /// Producer: a method of the transaction API has returned or thrown an exception.
    Transaction {
        /// The method that was called.
        call: TransactionCall,
        /// Success, or the exception that the method threw.
        result: Result<(), ClientError>,
    },
    /// Consumer: `poll` returned the records in `batches`, starting at offset `from`.
    Polled {
        /// The partition that the records were read from.
        partition: TopicPartition,
        /// The consumer's position before the poll.
        from: Offset,
        /// The consumer's position after the poll.
        position: Offset,
        /// The complete record batches. The first batch may start before `from`.
        batches: Vec<RecordBatch>,
        /// The broker that the records were fetched from.
        broker: BrokerId,
        /// The high watermark in the fetch response, or the last stable offset with `read_committed`.
        high_watermark: Offset,
    },
    /// Consumer: the application has finished processing these records.
    Worked(RecordRange),
    /// Consumer: the group assigned or revoked partitions (`ConsumerRebalanceListener`), or `poll` threw an exception.
    Rebalanced(RebalanceEvent),
    /// Consumer: an offset commit has succeeded or failed.
    Committed {
        /// The offsets in the commit. For each partition, this is the offset of the next record to read.
        offsets: Vec<(TopicPartition, Offset)>,
        /// Whether the application requested the commit. False for a commit caused by `enable.auto.commit`.
        asked: bool,
        /// The result of the commit.
        result: Result<(), CommitError>,
    },
    /// Consumer: its position was changed by `auto.offset.reset`.
    PositionReset {
        /// The partition whose position was reset.
        partition: TopicPartition,
        /// The position before the reset, if the consumer had one.
        from: Option<Offset>,
        /// The position after the reset.
        to: Offset,
    },
    /// Consumer: the log was truncated below its position and no reset policy is set (`LogTruncationException`,
    /// KIP-320).
    LogTruncated {
        /// The partition that was truncated.
        partition: TopicPartition,
        /// The consumer's position.
        position: Offset,
        /// The offset at which the leader's log diverges from the records that the consumer has read, if known.
        diverges_at: Option<Offset>,
    },
    /// Consumer: its offset is out of range and `auto.offset.reset` is `none`.
    OffsetOutOfRange {
        /// The partition whose offset is out of range.
        partition: TopicPartition,
        /// The consumer's position.
        position: Offset,
    },
    /// A consumer or producer reports the end offset of a partition, which it got from a ListOffsets request.
    EndOffset {
        /// The partition that the end offset belongs to.
        partition: TopicPartition,
        /// The end offset.
        offset: Offset,
        /// The broker that returned the offset.
        broker: BrokerId,
    },
    /// The result of an admin command that lists the partition reassignments in progress.
    Moving(Vec<OngoingReassignment>),
    /// The result of an admin command that lists all transactional ids, sorted by name.
    TransactionsListed(Vec<TransactionListing>),
    /// The result of an admin command that describes one transactional id.
    TransactionDescribed(Box<TransactionDescription>),
    /// The result of an admin command that describes the producers of a partition.
    ProducersDescribed(TopicPartition, Vec<ProducerState>),
    /// Admin tool: the last command has succeeded, or was rejected with this error.
    Done(Result<(), OperatorError>),
}

impl Delivery {
    /// Returns the name of this enum variant, such as `Acked`. These names are stable.
    pub fn name(&self) -> &'static str {
        match self {
            Delivery::Taken { .. } => "Taken",
            Delivery::Acked { .. } => "Acked",
            Delivery::Failed { .. } => "Failed",
            Delivery::Transaction { .. } => "Transaction",
            Delivery::Polled { .. } => "Polled",
            Delivery::Worked(_) => "Worked",
            Delivery::Rebalanced(_) => "Rebalanced",
            Delivery::Committed { .. } => "Committed",
            Delivery::PositionReset { .. } => "PositionReset",
            Delivery::LogTruncated { .. } => "LogTruncated",
            Delivery::OffsetOutOfRange { .. } => "OffsetOutOfRange",
            Delivery::EndOffset { .. } => "EndOffset",
            Delivery::Moving(_) => "Moving",
            Delivery::TransactionsListed(_) => "TransactionsListed",
            Delivery::TransactionDescribed(_) => "TransactionDescribed",
            Delivery::ProducersDescribed(..) => "ProducersDescribed",
            Delivery::Done(_) => "Done",
        }
    }
}
