//! The messages of the protocol, one file per API, in the order of their API keys.
//!
//! Inside, a message has every field that any version has; a field that some versions lack is an `Option` and `None`
//! there. Nobody but these files looks at a version number: a sender picks one with [`ApiKey::version`] and calls the
//! message's `for_version`, which drops what that version does not carry.

/// Declares that every version of a request carries all of its fields.
macro_rules! same_in_all_versions {
    ($request:ident) => {
        impl $request {
            pub(super) fn for_version(self, _version: i16) -> Self {
                self
            }
        }
    };
}

/// Implements [`ControllerResponse`] for an admin response whose only field is `outcome`.
macro_rules! admin_response {
    ($response:ident) => {
        impl super::ControllerResponse for $response {
            fn refused(error: crate::error::KafkaError, message: &str) -> Self {
                let outcome = crate::command::refuse(error, message).map(|()| Default::default());
                $response { outcome }
            }

            fn top_level_error(&self) -> Option<crate::error::KafkaError> {
                self.outcome.as_ref().err().map(|refusal| refusal.error)
            }
        }
    };
}

pub mod add_offsets_to_txn;
pub mod add_partitions_to_txn;
pub mod add_raft_voter;
pub mod allocate_producer_ids;
pub mod alter_partition;
pub mod alter_partition_reassignments;
pub mod assign_replicas_to_dirs;
pub mod begin_quorum_epoch;
pub mod broker_heartbeat;
pub mod broker_registration;
pub mod controlled_shutdown;
pub mod controller_registration;
pub mod create_partitions;
pub mod create_topics;
pub mod delete_records;
pub mod delete_topics;
pub mod describe_producers;
pub mod describe_transactions;
pub mod elect_leaders;
pub mod end_quorum_epoch;
pub mod end_txn;
pub mod fetch;
pub mod fetch_snapshot;
pub mod find_coordinator;
pub(crate) mod flexible;
pub mod heartbeat;
pub mod incremental_alter_configs;
pub mod init_producer_id;
pub mod join_group;
pub mod leader_and_isr;
pub mod leave_group;
pub mod list_offsets;
pub mod list_partition_reassignments;
pub mod list_transactions;
pub mod metadata;
pub mod offset_commit;
pub mod offset_fetch;
pub mod offsets_for_leader_epoch;
pub mod produce;
pub mod remove_raft_voter;
pub mod schema;
pub mod stop_replica;
pub mod sync_group;
pub mod txn_offset_commit;
pub mod update_features;
pub mod update_metadata;
pub mod vote;
pub mod write_txn_markers;
pub mod zookeeper;

use crate::command::OperatorError;
use crate::era::{Era, Release};
use crate::error::KafkaError;

/// The component that handles an API in a KRaft cluster.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Route {
    /// A controller does not handle the API.
    Broker,
    /// The controller handles it. Only brokers and controllers send it.
    Controller,
    /// The controller handles it. A client sends it to a broker, which forwards it.
    ControllerAdmin,
    /// The Raft client of a controller node handles it. Only brokers and controllers send it.
    Raft,
    /// The Raft client of a controller node handles it. A client sends it to a broker, which forwards it.
    RaftAdmin,
}

/// The response of an API that a controller handles. The controller can refuse such a request as a whole.
pub(crate) trait ControllerResponse {
    /// The response that refuses the request (`getErrorResponse`). Only admin responses carry the message.
    fn refused(error: KafkaError, message: &str) -> Self;

    /// The error with which the request was refused as a whole.
    fn top_level_error(&self) -> Option<KafkaError>;
}

/// Evaluates to `$value` for an API that the controller handles, and to `None` for other APIs.
macro_rules! for_controller {
    (Controller, $value:expr) => {
        $value
    };
    (ControllerAdmin, $value:expr) => {
        $value
    };
    ($route:ident, $value:expr) => {
        None
    };
}

/// Declares the APIs. A row has the module, the name, the request and response types, the API key and the [`Route`].
macro_rules! apis {
    ($($(#[$doc:meta])* $module:ident: $name:ident($request:ident, $response:ident) = $key:literal, $route:ident;)*) => {
        /// Which API a message belongs to.
        #[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        pub enum ApiKey { $($(#[$doc])* $name,)* }

        /// A request of any API.
        #[derive(Clone, PartialEq, Debug)]
        pub enum Request { $($(#[$doc])* $name($module::$request),)* }

        /// A response of any API.
        #[derive(Clone, PartialEq, Debug)]
        pub enum Response {
            /// No response: releases the channel after a produce with `acks=0`.
            None,
            $($(#[$doc])* $name($module::$response),)*
        }

        impl ApiKey {
            /// All of them.
            pub const ALL: &'static [ApiKey] = &[$(ApiKey::$name,)*];

            /// The newest name.
            pub fn name(self) -> &'static str {
                match self { $(ApiKey::$name => stringify!($name),)* }
            }

            /// Kafka's number; ZooKeeper's own protocol has none and is -1.
            pub fn key(self) -> i16 {
                match self { $(ApiKey::$name => $key,)* }
            }

            /// The component that handles this API in a KRaft cluster.
            pub(crate) fn route(self) -> Route {
                match self { $(ApiKey::$name => Route::$route,)* }
            }

            /// The response with which a controller refuses a request of this API as a whole.
            ///
            /// # Panics
            /// If a controller does not handle this API.
            pub(crate) fn refused(self, error: KafkaError, message: &str) -> Response {
                let response: Option<Response> = match self {
                    $(ApiKey::$name => for_controller!(
                        $route,
                        Some(<$module::$response as ControllerResponse>::refused(error, message).into())
                    ),)*
                };
                response.unwrap_or_else(|| panic!("a controller does not handle {self:?}"))
            }

            /// The newest version that a release speaks, or `None` if it does not know the API.
            #[inline]
            pub fn newest_version(self, release: Release) -> Option<i16> {
                if self.is_of_zookeeper() && !release.has_zookeeper() {
                    return None;
                }
                let versions = match self { $(ApiKey::$name => $module::VERSIONS,)* };
                release.look_up(versions).copied()
            }
        }

        impl Request {
            /// The API.
            pub fn api(&self) -> ApiKey {
                match self { $(Request::$name(_) => ApiKey::$name,)* }
            }

            /// Without what this version does not carry.
            fn for_version(self, version: i16) -> Request {
                match self { $(Request::$name(request) => request.for_version(version).into(),)* }
            }

            /// About how many bytes this is on the wire: what bandwidth is charged for.
            pub fn wire_size(&self) -> u64 {
                match self { $(Request::$name(request) => request.wire_size(),)* }
            }
        }

        impl Response {
            /// The API, or `None` for no response.
            pub fn api(&self) -> Option<ApiKey> {
                match self {
                    Response::None => None,
                    $(Response::$name(_) => Some(ApiKey::$name),)*
                }
            }

            /// The error with which a controller refused the request as a whole.
            pub(crate) fn controller_error(&self) -> Option<KafkaError> {
                let error = match self {
                    Response::None => None,
                    $(Response::$name(_response) => for_controller!($route, _response.top_level_error()),)*
                };
                error.or_else(|| self.refusal().map(|refusal| refusal.error))
            }

            /// About how many bytes this is on the wire.
            pub fn wire_size(&self) -> u64 {
                match self {
                    Response::None => 0,
                    $(Response::$name(response) => response.wire_size(),)*
                }
            }
        }

        $(
            impl From<$module::$request> for Request {
                fn from(request: $module::$request) -> Request {
                    Request::$name(request)
                }
            }
            impl From<$module::$response> for Response {
                fn from(response: $module::$response) -> Response {
                    Response::$name(response)
                }
            }
        )*
    };
}

apis! {
    /// Append records.
    produce: Produce(ProduceRequest, ProduceResponse) = 0, Broker;
    /// Read records: followers and consumers.
    fetch: Fetch(FetchRequest, FetchResponse) = 1, Broker;
    /// Where does a partition begin, end, or reach a timestamp?
    list_offsets: ListOffsets(ListOffsetsRequest, ListOffsetsResponse) = 2, Broker;
    /// Who leads what, and where are they?
    metadata: Metadata(MetadataRequest, MetadataResponse) = 3, Broker;
    /// The controller tells a broker which partitions it leads and follows.
    leader_and_isr: LeaderAndIsr(LeaderAndIsrRequest, LeaderAndIsrResponse) = 4, Broker;
    /// The controller tells a broker to stop, perhaps delete, a replica.
    stop_replica: StopReplica(StopReplicaRequest, StopReplicaResponse) = 5, Broker;
    /// The controller tells a broker what all partitions look like.
    update_metadata: UpdateMetadata(UpdateMetadataRequest, UpdateMetadataResponse) = 6, Broker;
    /// A broker asks the controller to move its leaders away.
    controlled_shutdown: ControlledShutdown(ControlledShutdownRequest, ControlledShutdownResponse) = 7, Broker;
    /// Up to where a group has read.
    offset_commit: OffsetCommit(OffsetCommitRequest, OffsetCommitResponse) = 8, Broker;
    /// Up to where has a group committed?
    offset_fetch: OffsetFetch(OffsetFetchRequest, OffsetFetchResponse) = 9, Broker;
    /// Which broker coordinates a group? First called GroupCoordinator.
    find_coordinator: FindCoordinator(FindCoordinatorRequest, FindCoordinatorResponse) = 10, Broker;
    /// A member wants to be in the next generation of its group.
    join_group: JoinGroup(JoinGroupRequest, JoinGroupResponse) = 11, Broker;
    /// A member is alive, and asks whether its generation still stands.
    heartbeat: Heartbeat(HeartbeatRequest, HeartbeatResponse) = 12, Broker;
    /// A member goes.
    leave_group: LeaveGroup(LeaveGroupRequest, LeaveGroupResponse) = 13, Broker;
    /// A member asks what it was assigned; the leader hands in what everybody gets.
    sync_group: SyncGroup(SyncGroupRequest, SyncGroupResponse) = 14, Broker;
    /// Make a topic.
    create_topics: CreateTopics(CreateTopicsRequest, CreateTopicsResponse) = 19, ControllerAdmin;
    /// Delete a topic.
    delete_topics: DeleteTopics(DeleteTopicsRequest, DeleteTopicsResponse) = 20, ControllerAdmin;
    /// Delete what is below an offset.
    delete_records: DeleteRecords(DeleteRecordsRequest, DeleteRecordsResponse) = 21, Broker;
    /// A producer asks for an id.
    init_producer_id: InitProducerId(InitProducerIdRequest, InitProducerIdResponse) = 22, Broker;
    /// Where did an epoch end, in your log?
    offsets_for_leader_epoch: OffsetsForLeaderEpoch(OffsetsForLeaderEpochRequest, OffsetsForLeaderEpochResponse) = 23, Broker;
    /// Partitions belong to a transaction.
    add_partitions_to_txn: AddPartitionsToTxn(AddPartitionsToTxnRequest, AddPartitionsToTxnResponse) = 24, Broker;
    /// A transaction will commit offsets of a group.
    add_offsets_to_txn: AddOffsetsToTxn(AddOffsetsToTxnRequest, AddOffsetsToTxnResponse) = 25, Broker;
    /// A transaction is committed or aborted.
    end_txn: EndTxn(EndTxnRequest, EndTxnResponse) = 26, Broker;
    /// The end of a transaction is written into its partitions.
    write_txn_markers: WriteTxnMarkers(WriteTxnMarkersRequest, WriteTxnMarkersResponse) = 27, Broker;
    /// Up to where a group has read, as a part of a transaction.
    txn_offset_commit: TxnOffsetCommit(TxnOffsetCommitRequest, TxnOffsetCommitResponse) = 28, Broker;
    /// More partitions for a topic.
    create_partitions: CreatePartitions(CreatePartitionsRequest, CreatePartitionsResponse) = 37, ControllerAdmin;
    /// Have leaders elected; first called ElectPreferredLeaders.
    elect_leaders: ElectLeaders(ElectLeadersRequest, ElectLeadersResponse) = 43, ControllerAdmin;
    /// Change settings.
    incremental_alter_configs: IncrementalAlterConfigs(IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse) = 44, ControllerAdmin;
    /// Move partitions to other brokers.
    alter_partition_reassignments: AlterPartitionReassignments(AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse) = 45, ControllerAdmin;
    /// Which partitions move?
    list_partition_reassignments: ListPartitionReassignments(ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse) = 46, ControllerAdmin;
    /// A voter wants to lead the metadata quorum.
    vote: Vote(VoteRequest, VoteResponse) = 52, Raft;
    /// The new leader of the metadata quorum makes itself known.
    begin_quorum_epoch: BeginQuorumEpoch(BeginQuorumEpochRequest, BeginQuorumEpochResponse) = 53, Raft;
    /// The leader of the metadata quorum gives up.
    end_quorum_epoch: EndQuorumEpoch(EndQuorumEpochRequest, EndQuorumEpochResponse) = 54, Raft;
    /// A leader asks the controller to change its ISR; first called AlterIsr.
    alter_partition: AlterPartition(AlterPartitionRequest, AlterPartitionResponse) = 56, Controller;
    /// Another level of a feature.
    update_features: UpdateFeatures(UpdateFeaturesRequest, UpdateFeaturesResponse) = 57, ControllerAdmin;
    /// Whoever is far behind copies a snapshot of the metadata log.
    fetch_snapshot: FetchSnapshot(FetchSnapshotRequest, FetchSnapshotResponse) = 59, Raft;
    /// Who writes to a partition, and whose transaction is open there?
    describe_producers: DescribeProducers(DescribeProducersRequest, DescribeProducersResponse) = 61, Broker;
    /// A broker registers with the controller quorum.
    broker_registration: BrokerRegistration(BrokerRegistrationRequest, BrokerRegistrationResponse) = 62, Controller;
    /// A broker is alive, and says how far it has read the metadata log.
    broker_heartbeat: BrokerHeartbeat(BrokerHeartbeatRequest, BrokerHeartbeatResponse) = 63, Controller;
    /// How far is the transaction of an id?
    describe_transactions: DescribeTransactions(DescribeTransactionsRequest, DescribeTransactionsResponse) = 65, Broker;
    /// Which transactional ids does a broker coordinate?
    list_transactions: ListTransactions(ListTransactionsRequest, ListTransactionsResponse) = 66, Broker;
    /// A broker asks for producer ids.
    allocate_producer_ids: AllocateProducerIds(AllocateProducerIdsRequest, AllocateProducerIdsResponse) = 67, Controller;
    /// A controller tells the active one that it is there.
    controller_registration: ControllerRegistration(ControllerRegistrationRequest, ControllerRegistrationResponse) = 70, Controller;
    /// A broker says in which log directory its replicas are.
    assign_replicas_to_dirs: AssignReplicasToDirs(AssignReplicasToDirsRequest, AssignReplicasToDirsResponse) = 73, Controller;
    /// Another voter for the metadata quorum.
    add_raft_voter: AddRaftVoter(AddRaftVoterRequest, AddRaftVoterResponse) = 80, RaftAdmin;
    /// One voter less.
    remove_raft_voter: RemoveRaftVoter(RemoveRaftVoterRequest, RemoveRaftVoterResponse) = 81, RaftAdmin;
    /// ZooKeeper's own protocol.
    zookeeper: ZooKeeper(ZooKeeperRequest, ZooKeeperResponse) = -1, Broker;
}

impl Request {
    /// Drops what this version does not carry. Most requests are fetches, and they are the largest: they stay in their place.
    pub(crate) fn keep_to(&mut self, version: i16) {
        match self {
            Request::Fetch(fetch) => fetch.keep_to(version),
            other => {
                let meanwhile = Request::ListTransactions(list_transactions::ListTransactionsRequest);
                *other = std::mem::replace(other, meanwhile).for_version(version);
            }
        }
    }
}

impl Response {
    /// Why an operator's request was refused, if this says so.
    pub fn refusal(&self) -> Option<&OperatorError> {
        match self {
            Response::CreateTopics(answer) => answer.outcome.as_ref().err(),
            Response::DeleteTopics(answer) => answer.outcome.as_ref().err(),
            Response::CreatePartitions(answer) => answer.outcome.as_ref().err(),
            Response::IncrementalAlterConfigs(answer) => answer.outcome.as_ref().err(),
            Response::ElectLeaders(answer) => answer.outcome.as_ref().err(),
            Response::UpdateFeatures(answer) => answer.outcome.as_ref().err(),
            Response::AlterPartitionReassignments(answer) => answer.outcome.as_ref().err(),
            Response::ListPartitionReassignments(answer) => answer.outcome.as_ref().err(),
            Response::AddRaftVoter(answer) => answer.outcome.as_ref().err(),
            Response::RemoveRaftVoter(answer) => answer.outcome.as_ref().err(),
            _ => None,
        }
    }
}

impl ApiKey {
    /// The response of a node that is not the active controller.
    pub(crate) fn not_controller(self) -> Response {
        self.refused(KafkaError::NotController, "This server is not the controller.")
    }

    /// The names that Kafka has given it since a release.
    fn names(self) -> &'static [(Release, &'static str)] {
        // Renamed by KIP-704.
        const ALTER_PARTITION: &[(Release, &str)] =
            &[(Release::FIRST, "AlterIsr"), (Release::new(3, 2, 0), "AlterPartition")];
        // Asks for other coordinators too since KIP-98.
        const FIND_COORDINATOR: &[(Release, &str)] =
            &[(Release::FIRST, "GroupCoordinator"), (Release::new_0(11, 0, 0), "FindCoordinator")];
        match self {
            ApiKey::AlterPartition => ALTER_PARTITION,
            ApiKey::FindCoordinator => FIND_COORDINATOR,
            _ => &[],
        }
    }

    /// The name in `era`: AlterPartition was called AlterIsr up to 3.1, FindCoordinator GroupCoordinator up to 0.10.2.
    pub fn name_in(self, era: &Era) -> &'static str {
        era.release.look_up(self.names()).copied().unwrap_or(self.name())
    }

    /// The API that is, or once was, called so.
    pub fn called(name: &str) -> Option<ApiKey> {
        let is = |api: &ApiKey| api.name() == name || api.names().iter().any(|(_, old)| *old == name);
        ApiKey::ALL.iter().copied().find(is)
    }

    /// Whether it went with ZooKeeper (4.0): what only a controller there tells its brokers, and is asked by them.
    fn is_of_zookeeper(self) -> bool {
        matches!(
            self,
            ApiKey::LeaderAndIsr
                | ApiKey::StopReplica
                | ApiKey::UpdateMetadata
                | ApiKey::ControlledShutdown
                | ApiKey::ZooKeeper
        )
    }

    /// The oldest version that a release speaks, if it knows the API at all. From 4.0 on much of what only releases before 2.1
    /// need is gone (KIP-896).
    #[inline]
    pub fn oldest_version(self, release: Release) -> i16 {
        const V4: Release = Release::new(4, 0, 0);
        let versions: &[(Release, i16)] = match self {
            ApiKey::Produce => &[(V4, 3)],
            ApiKey::Fetch => &[(V4, 4)],
            ApiKey::ListOffsets | ApiKey::OffsetFetch | ApiKey::DeleteTopics => &[(V4, 1)],
            ApiKey::WriteTxnMarkers => &[(V4, 1)],
            ApiKey::OffsetCommit | ApiKey::CreateTopics => &[(V4, 2)],
            ApiKey::OffsetsForLeaderEpoch | ApiKey::AlterPartition => &[(V4, 2)],
            ApiKey::JoinGroup => &[(V4, 2), (Release::new(4, 0, 1), 0)],
            ApiKey::ControlledShutdown => &[(Release::FIRST, 1), (Release::new(1, 0, 0), 0)],
            _ => &[],
        };
        release.look_up(versions).copied().unwrap_or(0)
    }

    /// The version two releases use between them, or `None` if they have none in common.
    pub fn version(self, own: &Era, peer: &Era) -> Option<i16> {
        let newest = self.newest_version(own.release)?.min(self.newest_version(peer.release)?);
        let oldest = self.oldest_version(own.release).max(self.oldest_version(peer.release));
        (oldest <= newest).then_some(newest)
    }
}
