//! What applications and operators ask of a node, and what they are told.

use crate::common::Portion;
use crate::common::Processing;
use crate::common::Voter;
use crate::common::rebalance_event::RebalanceEvent;
use crate::common::topic_pattern::TopicPattern;
use crate::common::znode::ReplicaAssignment;
use crate::era::Era;
use crate::error::KafkaError;
use crate::ids::{BrokerId, DirectoryId, NodeId, Offset, Topic, TopicPartition};
use crate::log::batch::RecordBatch;
use crate::messages::describe_producers::ProducerState;
use crate::messages::describe_transactions::TransactionDescription;
use crate::messages::list_partition_reassignments::OngoingReassignment;
use crate::messages::list_transactions::TransactionListing;
use crate::messages::offset_commit::OffsetCommitPartition;
use crate::messages::txn_offset_commit::ConsumerGroupMetadata;
use crate::messages::update_features::UpgradeType;
use crate::time::{Micros, Timestamp};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::Arc;

/// One send of an application, as the application knows it. Unique per trial.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct SendId(pub u64);

/// A record as an application hands it to a producer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ProducerRecord {
    /// Key, if any.
    pub key: Option<Bytes>,
    /// Value; `None` is a tombstone.
    pub value: Option<Bytes>,
    /// Headers: name and value.
    pub headers: Vec<(String, Option<Bytes>)>,
}

/// Where a consumer begins on a partition.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum StartAt {
    /// No position: `auto.offset.reset` decides.
    Reset,
    /// The log start offset.
    Earliest,
    /// The log end, as ListOffsets tells it.
    Latest,
    /// This offset.
    Offset(Offset),
    /// The first record that is no older than this (`offsetsForTimes`, KIP-79); the end if there is none.
    Ago(Micros),
}

/// What an application wants of a consumer that is in a group, or is to be.
#[derive(Clone, PartialEq, Debug)]
pub enum MemberCommand {
    /// Be in its group, and read what that gives it of these topics. Its application polls from now on.
    Subscribe(Vec<Topic>),
    /// The same, of all topics whose names match, now or later.
    SubscribeToPattern(TopicPattern),
    /// Its application does this with records from now on.
    Process(Processing),
    /// Its application is busy with something else, and does not poll (`false`), or polls again.
    Poll(bool),
    /// Give nothing of these partitions (`true`), or give it again. Both end when its group takes them.
    Pause(Vec<TopicPartition>, bool),
    /// Close it, so that it leaves its group.
    Close,
    /// Leave the group without a commit, and read nothing until it subscribes again.
    Unsubscribe,
}

/// A call of an application to its transactional producer.
#[derive(Clone, PartialEq, Debug)]
pub enum TransactionCommand {
    /// `initTransactions()`: fence whoever had the transactional id before.
    Init,
    /// `beginTransaction()`.
    Begin,
    /// `sendOffsetsToTransaction()`: commit these positions of a group with the transaction.
    SendOffsets(ConsumerGroupMetadata, Vec<OffsetCommitPartition>),
    /// `commitTransaction()`.
    Commit,
    /// `abortTransaction()`.
    Abort,
}

/// Which of these calls.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum TransactionCall {
    /// `initTransactions()`.
    Init,
    /// `beginTransaction()`.
    Begin,
    /// `sendOffsetsToTransaction()`.
    SendOffsets,
    /// `commitTransaction()`.
    Commit,
    /// `abortTransaction()`.
    Abort,
}

impl TransactionCommand {
    /// Which call it is.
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
    /// Its name in Kafka's producer.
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

/// What an application or an operator wants of a node.
#[derive(Clone, PartialEq, Debug)]
pub enum Command {
    /// Broker: stop in order (SIGTERM): controlled shutdown, flush, clean-shutdown marker, exit. Producer: `close()`.
    ShutDown,
    /// ZooKeeper: end every session that this node holds, as if it had been silent too long.
    ExpireSession(NodeId),
    /// Producer: send these records, in one batch if they fit, to this partition.
    Produce {
        /// The application's handle.
        send: SendId,
        /// Where; if the partition is unknown, the producer chooses one by the first record.
        partition: TopicPartition,
        /// What.
        records: Vec<ProducerRecord>,
    },
    /// Producer: send each of these records by itself, to the partition that it chooses for it. It answers with
    /// [`Delivery::Taken`].
    ProduceEach {
        /// The application's handle for the first record; the others have those that follow.
        first: SendId,
        /// Where.
        topic: Topic,
        /// What.
        records: Vec<ProducerRecord>,
    },
    /// Producer: something about its transactions.
    Transaction(TransactionCommand),
    /// Consumer: read these partitions and no others from now on.
    Assign(Vec<(TopicPartition, StartAt)>),
    /// Consumer: go to this offset.
    Seek(TopicPartition, StartAt),
    /// Consumer: something about its group, or what its application does there.
    Member(MemberCommand),
    /// Operator's tool: create a topic.
    CreateTopic {
        /// Its name.
        topic: Topic,
        /// Its replicas, or how many partitions and replicas to place.
        placement: Placement,
        /// Its settings, by Kafka's names.
        settings: BTreeMap<String, String>,
    },
    /// Operator's tool: more partitions for a topic.
    AddPartitions {
        /// Which topic.
        topic: Topic,
        /// How many in all.
        partitions: i32,
        /// The replicas of the new ones; placed as Kafka places them if left out.
        assignment: Option<Vec<Vec<BrokerId>>>,
    },
    /// Operator's tool: change settings of a topic; `None` removes one.
    AlterTopicConfig {
        /// Which topic.
        topic: Topic,
        /// What changes.
        settings: BTreeMap<String, Option<String>>,
    },
    /// Operator's tool: delete a topic.
    DeleteTopic(Topic),
    /// Operator's tool: delete the records of a partition below an offset.
    DeleteRecords {
        /// Which partition.
        partition: TopicPartition,
        /// The first offset that stays; -1 is the high watermark.
        before: Offset,
    },
    /// Operator's tool: end the oldest transaction that is open in a partition, whatever its coordinator says (KIP-664).
    AbortTransaction(TopicPartition),
    /// Operator's tool: list the transactional ids of all coordinators (KIP-664).
    ListTransactions,
    /// Operator's tool: describe a transactional id (KIP-664).
    DescribeTransaction(String),
    /// Operator's tool: describe the producers that the leader of a partition knows (KIP-664).
    DescribeProducers(TopicPartition),
    /// Operator's tool: elect the preferred leader of these partitions; of all if empty.
    ElectPreferredLeaders(Vec<TopicPartition>),
    /// Operator's tool: have anybody alive lead what nobody leads, whatever may be lost (KIP-460).
    ElectUncleanLeaders(Vec<TopicPartition>),
    /// Operator's tool: move partitions to these replicas.
    ReassignPartitions(BTreeMap<TopicPartition, Vec<BrokerId>>),
    /// Operator's tool: give up the moves of these partitions (KIP-455).
    CancelReassignments(Vec<TopicPartition>),
    /// Operator's tool: say which partitions move (KIP-455).
    ListReassignments,
    /// Operator's tool: change settings of brokers that run (KIP-226); `None` removes one.
    AlterBrokerConfig {
        /// Which broker, and its address; all of the cluster if left out.
        broker: Option<(BrokerId, NodeId)>,
        /// What changes.
        settings: BTreeMap<String, Option<String>>,
    },
    /// Operator's tool: another level of a feature.
    UpdateFeature {
        /// Its name.
        feature: Arc<str>,
        /// Its level.
        level: i16,
        /// Which way it may go.
        upgrade_type: UpgradeType,
    },
    /// Operator's tool: another voter for the metadata quorum.
    AddVoter(Voter),
    /// Operator's tool: one voter less, by its id and its disk.
    RemoveVoter(BrokerId, DirectoryId),
    /// Operator's tool: delete a znode, whatever its version.
    DeleteZnode(String),
}

/// How a new topic's replicas are placed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Placement {
    /// Exactly so.
    Assigned(BTreeMap<i32, ReplicaAssignment>),
    /// As Kafka places them (`AdminUtils.assignReplicasToBrokers`).
    Counted {
        /// How many partitions.
        partitions: i32,
        /// How many replicas of each.
        replication_factor: i16,
    },
}

impl Placement {
    /// How many partitions that makes.
    pub fn partitions(&self) -> usize {
        match self {
            Placement::Assigned(all) => all.len(),
            Placement::Counted { partitions, .. } => usize::try_from(*partitions).unwrap_or(0),
        }
    }
}

/// Why a client gave up on something.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum ClientError {
    /// A broker answered this.
    Kafka(KafkaError),
    /// `TimeoutException`: `delivery.timeout.ms`, or `request.timeout.ms` before 2.1, ran out.
    TimedOut,
    /// `NetworkException`/`DisconnectException`: the connection was lost and no retry was left.
    Disconnected,
    /// `KafkaException`: the record names a partition that there is not, as far as the brokers know.
    NoSuchPartition,
    /// `KafkaException`: an earlier call or send has failed with this, and nothing is done any more, or only an abort.
    Because(KafkaError),
    /// `IllegalStateException`: the call does not fit the state of the producer's transaction.
    IllegalState,
    /// `TransactionAbortedException`: its transaction was aborted before it was sent.
    TransactionAborted,
}

impl ClientError {
    /// Kafka's name of it in `era`: an error of the protocol, or an exception of the client.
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

/// What a consumer's commit throws.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum CommitError {
    /// The coordinator answered this.
    Kafka(KafkaError),
    /// `DisconnectException`: nobody knows whether it is done.
    Disconnected,
    /// `CommitFailedException`: the consumer is out of its group, and others may own its partitions.
    Failed,
    /// `RebalanceInProgressException`: its group is not ready for it. Poll, and try again.
    RebalanceInProgress,
    /// `TimeoutException`: it has tried for as long as it may.
    TimedOut,
}

impl CommitError {
    /// Kafka's name of it in `era`.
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

/// What an application or an operator is told.
#[derive(Clone, PartialEq, Debug)]
pub enum Delivery {
    /// Producer: so many records of a [`Command::ProduceEach`] stay together, and are one send from now on.
    Taken {
        /// The handle of the first.
        send: SendId,
        /// Where they go.
        topic: Topic,
        /// The value of the first.
        value: Option<Bytes>,
        /// How many they are.
        count: usize,
    },
    /// Producer: this send is done.
    Acked {
        /// Which send.
        send: SendId,
        /// Where.
        partition: TopicPartition,
        /// The offset of its first record; `None` with `acks=0`.
        base_offset: Option<Offset>,
        /// The broker that answered.
        broker: BrokerId,
    },
    /// Producer: this send failed.
    Failed {
        /// Which send.
        send: SendId,
        /// Where; the partition is unknown if it failed before the producer had chosen one.
        partition: TopicPartition,
        /// What the caller's exception says.
        error: ClientError,
        /// Whether any attempt may have been appended: then the outcome is open, never a failure.
        may_have_been_appended: bool,
    },
    /// Producer: a call about its transactions has returned, or thrown.
    Transaction {
        /// Which.
        call: TransactionCall,
        /// What it threw.
        result: Result<(), ClientError>,
    },
    /// Consumer: records were returned by `poll`: those of `batches` from offset `from` on.
    Polled {
        /// Which partition.
        partition: TopicPartition,
        /// The consumer's position before.
        from: Offset,
        /// Its position after.
        position: Offset,
        /// Whole batches; the first may begin below `from`.
        batches: Vec<RecordBatch>,
        /// The broker read from.
        broker: BrokerId,
        /// That broker's high watermark, as the fetch said; or where a transaction stops `read_committed`.
        high_watermark: Offset,
    },
    /// Consumer: its application has worked on these records, to the end.
    Worked(Portion),
    /// Consumer: its group gives it partitions or takes them (`ConsumerRebalanceListener`), or `poll` throws.
    Rebalanced(RebalanceEvent),
    /// Consumer: it has committed these positions, or not.
    Committed {
        /// The next offsets to read.
        offsets: Vec<(TopicPartition, Offset)>,
        /// Whether the application asked for it; else `enable.auto.commit` did.
        asked: bool,
        /// What was answered.
        result: Result<(), CommitError>,
    },
    /// Consumer: its position was changed by `auto.offset.reset`.
    PositionReset {
        /// Which partition.
        partition: TopicPartition,
        /// From where, if it had a position.
        from: Option<Offset>,
        /// To where.
        to: Offset,
    },
    /// Consumer: the log was truncated below its position and no reset policy is set (`LogTruncationException`, KIP-320).
    LogTruncated {
        /// Which partition.
        partition: TopicPartition,
        /// Its position.
        position: Offset,
        /// Where the logs part, if known.
        diverges_at: Option<Offset>,
    },
    /// Consumer: its offset is out of range and `auto.offset.reset` is `none`.
    OffsetOutOfRange {
        /// Which partition.
        partition: TopicPartition,
        /// Its position.
        position: Offset,
    },
    /// Consumer or producer: an end offset that ListOffsets told.
    EndOffset {
        /// Which partition.
        partition: TopicPartition,
        /// The offset.
        offset: Offset,
        /// The broker that said so.
        broker: BrokerId,
    },
    /// Operator's tool: the partitions that move.
    Moving(Vec<OngoingReassignment>),
    /// Operator's tool: all transactional ids, by name.
    TransactionsListed(Vec<TransactionListing>),
    /// Operator's tool: one of them.
    TransactionDescribed(Box<TransactionDescription>),
    /// Operator's tool: the producers of a partition.
    ProducersDescribed(TopicPartition, Vec<ProducerState>),
    /// Operator's tool: the last command is done, or why it was refused.
    Done(Result<(), OperatorError>),
}

impl Delivery {
    /// A stable name, such as `Acked`.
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

/// Why an operator's command was refused, with Kafka's error and words.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OperatorError {
    /// Kafka's error.
    pub error: KafkaError,
    /// What is wrong.
    pub message: String,
}

impl OperatorError {
    /// A refusal in these words.
    pub fn new(error: KafkaError, message: impl Into<String>) -> OperatorError {
        OperatorError { error, message: message.into() }
    }

    /// The name of error 73, which only tools receive, and for which [`KafkaError`] has no variant.
    pub const TOPIC_DELETION_DISABLED: &'static str = "TOPIC_DELETION_DISABLED";

    /// The refusal of DeleteTopics with `delete.topic.enable=false`. Its code and message are those that Kafka sends
    /// before version 3 of the request; [`OperatorError::name`] gives the name that tools get from version 3 on, and so
    /// from every KRaft controller.
    pub(crate) fn topic_deletion_disabled() -> OperatorError {
        OperatorError::new(KafkaError::InvalidRequest, "Topic deletion is disabled.")
    }

    /// The name of the error in `era`.
    pub fn name(&self, era: &Era) -> &'static str {
        self.own_name().unwrap_or_else(|| self.error.name(era))
    }

    /// The name of the error in the newest release.
    pub fn newest_name(&self) -> &'static str {
        self.own_name().unwrap_or_else(|| self.error.newest_name())
    }

    fn own_name(&self) -> Option<&'static str> {
        (*self == OperatorError::topic_deletion_disabled()).then_some(OperatorError::TOPIC_DELETION_DISABLED)
    }
}

/// Refuses an operator's command.
pub(crate) fn refuse<T>(error: KafkaError, message: impl Into<String>) -> Result<T, OperatorError> {
    Err(OperatorError::new(error, message))
}

/// A record as a consumer returns it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConsumerRecord {
    /// Its offset.
    pub offset: Offset,
    /// Its timestamp.
    pub timestamp: Timestamp,
    /// Key, if any.
    pub key: Option<Bytes>,
    /// Value; `None` is a tombstone.
    pub value: Option<Bytes>,
}
