//! The requests that can be late: those that change state, and those on whose responses a client bases its position.
//! Each has the changes that make it outdated.

use kafka::group::OFFSETS_TOPIC;
use kafka::messages::ApiKey;
use kafka::share::SHARE_STATE_TOPIC;
use kafka::transaction::TRANSACTION_STATE_TOPIC;

/// Something that happens in an episode. It affects the partition, the nodes and the coordinator of the episode.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(super) enum Change {
    /// The applications only continue their work.
    Work,

    NewLeader,
    Election,
    ReelectedLeader,
    NewCoordinator,
    ReelectedCoordinator,
    LaggingFollower,
    FollowerRestart,
    BrokerRestart,
    BrokerFencing,
    CancelledReassignment,

    TornWrites,
    DamagedSegment,
    DamagedSnapshot,
    MovedReplica,
    FailedDirectory,

    RecreatedTopic,
    AddedPartition,
    DeletedRecords,
    TopicSetting,
    BrokerSetting,
    Quota,
    Feature,
    Unregistration,

    NewController,
    ControllerRestart,
    NewVoters,
    NewControllerDisk,
    MissedMetadata,

    WriterRestart,
    ExpiredBatch,
    FailedSend,
    TransactorRestart,
    NewTransactor,
    WholeTransaction,
    EndedTransaction,
    SentOffsets,
    TransactionTimeout,
    Expiry,
    Seek,
    SeekBeyondEnd,

    /// Another member joins or leaves.
    NewGeneration,
    Rejoin,
    Eviction,
    MemberRestart,
    Successor,
    Stranger,
    NewSubscription,
    ExpiredLocks,
}

/// The part of Kafka whose state an episode replaces.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(super) enum Subject {
    Partition,
    /// What an operator changes about topics and brokers.
    Operation,
    Quorum,
    Transaction,
    /// The offsets that transactions commit for the members of a group.
    Offsets,
    Group,
    /// A consume-transform-produce application.
    Transform,
    Share,
}

/// The node that sends a request.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(super) enum Sender {
    Writer,
    Reader,
    Transactor,
    /// A member of a consumer group or a share group.
    Member,
    /// The producer of a consume-transform-produce application.
    Transformer,
    Leader,
    Follower,
    /// The leader of a partition of this internal topic.
    Coordinator(&'static str),
    Controller,
    /// The broker that forwards an operator's request to the controller.
    Forwarder,
    Operator,
}

/// A request that can be late.
#[derive(Copy, Clone)]
pub(super) struct Request {
    pub api: ApiKey,
    pub sender: Sender,
    /// The change that makes the sender send the request.
    pub cause: Change,
    /// The changes that replace the state which the request or its response carries.
    pub outdated_by: &'static [Change],
}

impl Subject {
    pub const ALL: [Subject; 8] = [
        Subject::Partition,
        Subject::Operation,
        Subject::Quorum,
        Subject::Transaction,
        Subject::Offsets,
        Subject::Group,
        Subject::Transform,
        Subject::Share,
    ];

    /// Returns the internal topic of the coordinator that a request of this subject concerns.
    pub fn internal_topic(self, api: ApiKey) -> Option<&'static str> {
        match self {
            Subject::Partition | Subject::Operation | Subject::Quorum => None,
            Subject::Transaction if api != ApiKey::TxnOffsetCommit => Some(TRANSACTION_STATE_TOPIC),
            Subject::Share if api != ApiKey::ShareGroupHeartbeat => Some(SHARE_STATE_TOPIC),
            _ => Some(OFFSETS_TOPIC),
        }
    }

    pub fn requests(self) -> Vec<Request> {
        use {ApiKey::*, Change::*, Sender::*};
        let row =
            |api, sender, cause, outdated_by: &'static [Change]| Request { api, sender, cause, outdated_by };
        let markers = Coordinator(TRANSACTION_STATE_TOPIC);
        let groups = Coordinator(OFFSETS_TOPIC);
        match self {
            Subject::Partition => vec![
                row(Produce, Writer, Work, &[NewLeader, ReelectedLeader, ExpiredBatch]),
                row(Produce, Writer, Work, &[RecreatedTopic, ExpiredBatch]),
                row(Metadata, Writer, Election, &[NewLeader, RecreatedTopic]),
                row(InitProducerId, Writer, WriterRestart, &[]),
                row(Fetch, Follower, Work, &[NewLeader, ReelectedLeader]),
                row(Fetch, Follower, Work, &[FollowerRestart, DeletedRecords, RecreatedTopic]),
                row(Fetch, Reader, Work, &[NewLeader, Seek]),
                row(Fetch, Reader, SeekBeyondEnd, &[Seek]),
                row(ListOffsets, Reader, Seek, &[Seek, NewLeader, DeletedRecords, RecreatedTopic]),
                row(OffsetsForLeaderEpoch, Reader, Election, &[NewLeader, Seek]),
                row(AlterPartition, Leader, FollowerRestart, &[FollowerRestart]),
                row(AlterPartition, Leader, FollowerRestart, &[NewLeader, BrokerRestart]),
                row(AlterPartition, Leader, LaggingFollower, &[ReelectedLeader, FollowerRestart]),
                row(BrokerHeartbeat, Leader, Work, &[BrokerRestart, FailedDirectory]),
                row(BrokerRegistration, Follower, BrokerRestart, &[BrokerRestart]),
                row(AllocateProducerIds, Leader, WriterRestart, &[BrokerRestart]),
                row(AssignReplicasToDirs, Follower, MovedReplica, &[BrokerRestart, RecreatedTopic]),
                row(AssignReplicasToDirs, Leader, FailedDirectory, &[Work, BrokerRestart]),
            ],
            Subject::Operation => vec![
                row(CreateTopics, Forwarder, RecreatedTopic, &[RecreatedTopic]),
                row(DeleteTopics, Forwarder, RecreatedTopic, &[]),
                row(CreatePartitions, Forwarder, AddedPartition, &[AddedPartition, RecreatedTopic]),
                row(ElectLeaders, Forwarder, Election, &[NewLeader, LaggingFollower]),
                row(AlterPartitionReassignments, Forwarder, Election, &[CancelledReassignment]),
                row(IncrementalAlterConfigs, Forwarder, TopicSetting, &[TopicSetting]),
                row(IncrementalAlterConfigs, Forwarder, BrokerSetting, &[]),
                row(AlterClientQuotas, Forwarder, Quota, &[Quota]),
                row(UpdateFeatures, Forwarder, Feature, &[]),
                row(UnregisterBroker, Forwarder, Unregistration, &[]),
                row(DeleteRecords, Operator, DeletedRecords, &[NewLeader]),
                row(AlterReplicaLogDirs, Operator, MovedReplica, &[FailedDirectory, NewLeader]),
            ],
            Subject::Quorum => vec![
                row(Vote, Controller, NewController, &[NewController, NewControllerDisk]),
                row(Vote, Controller, NewController, &[Work]),
                row(BeginQuorumEpoch, Controller, NewController, &[NewController]),
                row(EndQuorumEpoch, Controller, NewController, &[NewController]),
                row(Fetch, Controller, Election, &[NewController, NewVoters]),
                row(FetchSnapshot, Controller, MissedMetadata, &[NewController]),
                row(ControllerRegistration, Controller, ControllerRestart, &[ControllerRestart, Feature]),
                row(AddRaftVoter, Forwarder, NewVoters, &[NewVoters, NewControllerDisk]),
                row(RemoveRaftVoter, Forwarder, NewVoters, &[NewVoters]),
                row(AlterPartition, Leader, FollowerRestart, &[NewController]),
                row(BrokerHeartbeat, Leader, Work, &[NewController, BrokerRestart]),
            ],
            Subject::Transaction => vec![
                row(InitProducerId, Transactor, TransactorRestart, &[NewTransactor]),
                row(InitProducerId, Transactor, ExpiredBatch, &[NewTransactor, Expiry]),
                row(Produce, Transactor, WholeTransaction, &[NewTransactor, TransactionTimeout]),
                row(Produce, Transactor, Work, &[Work, Feature]),
                row(AddPartitionsToTxn, Leader, Work, &[TransactionTimeout, NewTransactor, Expiry]),
                row(AddPartitionsToTxn, Transactor, Work, &[NewTransactor, Expiry, RecreatedTopic]),
                row(AddOffsetsToTxn, Transactor, SentOffsets, &[NewTransactor, Expiry]),
                row(TxnOffsetCommit, Transactor, SentOffsets, &[NewTransactor, TransactionTimeout]),
                row(EndTxn, Transactor, EndedTransaction, &[Work, TransactionTimeout]),
                row(EndTxn, Transactor, EndedTransaction, &[NewTransactor, Expiry]),
                row(WriteTxnMarkers, markers, EndedTransaction, &[NewCoordinator, ReelectedCoordinator]),
                row(WriteTxnMarkers, markers, EndedTransaction, &[NewTransactor, NewLeader]),
            ],
            Subject::Offsets => vec![
                row(TxnOffsetCommit, Transactor, SentOffsets, &[NewGeneration]),
                row(TxnOffsetCommit, Transactor, SentOffsets, &[NewGeneration, Eviction]),
                row(WriteTxnMarkers, markers, EndedTransaction, &[NewGeneration, ReelectedCoordinator]),
                row(OffsetCommit, Member, Work, &[Expiry]),
            ],
            Subject::Group => vec![
                row(JoinGroup, Member, NewGeneration, &[NewGeneration, Eviction, Successor]),
                row(JoinGroup, Member, MemberRestart, &[MemberRestart, Successor]),
                row(SyncGroup, Member, NewGeneration, &[NewGeneration]),
                row(Heartbeat, Member, Work, &[NewGeneration]),
                row(ConsumerGroupHeartbeat, Member, NewGeneration, &[NewGeneration, NewSubscription]),
                row(LeaveGroup, Member, Rejoin, &[Successor]),
                row(OffsetCommit, Member, Work, &[NewGeneration]),
                row(OffsetCommit, Member, Work, &[NewGeneration, Eviction, Successor]),
                row(OffsetFetch, Member, Rejoin, &[Seek, NewGeneration]),
                row(Fetch, Member, Work, &[Seek, NewGeneration, NewSubscription]),
            ],
            Subject::Transform => vec![
                row(TxnOffsetCommit, Transformer, Work, &[Eviction]),
                row(TxnOffsetCommit, Transformer, Work, &[NewGeneration]),
                row(EndTxn, Transformer, Work, &[Eviction]),
                row(Produce, Transformer, Work, &[Eviction]),
            ],
            Subject::Share => vec![
                row(ShareFetch, Member, Work, &[ExpiredLocks, ReelectedLeader]),
                row(ShareAcknowledge, Member, Work, &[ExpiredLocks, ReelectedLeader]),
                row(ShareGroupHeartbeat, Member, Work, &[NewGeneration]),
                row(WriteShareGroupState, Leader, Work, &[NewLeader, BrokerFencing]),
                row(WriteShareGroupState, Leader, Work, &[ExpiredLocks, NewCoordinator]),
                row(ReadShareGroupState, Leader, ReelectedLeader, &[NewLeader]),
                row(InitializeShareGroupState, groups, AddedPartition, &[NewGeneration, BrokerFencing]),
            ],
        }
    }
}

/// Returns the APIs whose requests arrive late in episodes. An API may occur several times.
pub fn late_apis() -> Vec<ApiKey> {
    Subject::ALL.into_iter().flat_map(Subject::requests).map(|request| request.api).collect()
}
