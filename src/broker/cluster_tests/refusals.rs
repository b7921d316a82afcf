//! Tests the error codes with which brokers and controllers reject invalid requests, for every API. The tests cover the
//! checks that Kafka makes before it changes any state: in `KafkaApis` and `ControllerApis`, and on entry to the
//! replica manager, coordinators and controllers.
//!
//! The test cases are listed in a `match` over [`ApiKey`], so a new API does not compile until it has an entry. The
//! cases run against clusters with ZooKeeper and with KRaft. Each cluster has the topics `t`, `a.b` and the two
//! internal topics, with one partition each. Broker 1 leads all partitions, broker 2 follows, and broker 3 has no
//! replica.
//!
//! The test cases do not cover:
//!
//! - Authorization, quotas and policies.
//! - Fields that Trial's requests do not have.
//! - Errors that depend on the members of a group. Those are tested in `group::tests`.

use super::requests::*;
use super::{Cluster, kraft, tp};
use crate::collections::SortedSet;
use crate::common::entity::{CLIENT_ID, QuotaEntity};
use crate::common::znode::{ZnodeData, broker_path};
use crate::era::Era;
use crate::error::ErrorCode;
use crate::ids::{BrokerEpoch, BrokerId, LeaderEpoch, ProducerIdAndEpoch, Topic, TopicPartition};
use crate::log::records::{CONTROL, TRANSACTIONAL};
use crate::messages::incremental_alter_configs::ConfigResource;
use crate::messages::*;
use crate::node::Node;
use crate::testing::network::Network;
use crate::time::Micros;
use To::*;

const TOPICS: [&str; 4] = ["t", "a.b", "__consumer_offsets", "__transaction_state"];

/// The node that receives a test case's request. The test case is skipped in a cluster that has no such node.
#[derive(Copy, Clone, PartialEq, Debug)]
enum To {
    /// Broker 1: the leader of all partitions, and the coordinator of all groups and transactions.
    Leader,
    /// Broker 2, which is a follower of every partition.
    Follower,
    /// Broker 3, which hosts no replica.
    NoReplica,
    /// Broker 2 of a cluster with ZooKeeper.
    ZkBroker,
    /// The test sends the request to broker 2 of a KRaft cluster.
    KRaftBroker,
    /// The controller of a cluster with ZooKeeper.
    ZkController,
    /// The active KRaft controller.
    Quorum,
    /// The active controller, in ZooKeeper mode or in KRaft mode.
    Controller,
    /// A node that is eligible to be the controller, but is not the active controller.
    Standby,
    /// A KRaft controller that is not active.
    Voter,
}

/// The Kafka release of a test cluster, and the ids and epochs that a valid request to that cluster must contain.
struct Facts {
    era: Era,
    /// The id and epoch of the test's transactional producer, which uses `transactional.id=known`. This producer has an
    /// open transaction that includes the only partition of `__consumer_offsets`.
    producer: ProducerIdAndEpoch,
    /// The broker epoch of broker 1.
    broker_epoch: BrokerEpoch,
    quorum_epoch: LeaderEpoch,
}

/// The APIs without test cases here. `tools/differ` compares them with recordings of Kafka.
const WITH_OTHER_ERRORS: [ApiKey; 17] = {
    use ApiKey::*;
    [
        SaslHandshake,
        SaslAuthenticate,
        CreateAcls,
        DeleteAcls,
        DescribeClientQuotas,
        DescribeUserScramCredentials,
        AlterUserScramCredentials,
        CreateDelegationToken,
        RenewDelegationToken,
        ExpireDelegationToken,
        DescribeDelegationToken,
        DescribeQuorum,
        ListConfigResources,
        UnregisterController,
        StreamsGroupHeartbeat,
        StreamsGroupDescribe,
        StreamsGroupTopologyDescriptionUpdate,
    ]
};

/// A test case for an invalid request: a description of the defect, the node that receives the request, the request,
/// and the expected error.
type Case = (&'static str, To, Request, ErrorCode);

#[rustfmt::skip]
fn cases(api: ApiKey, facts: &Facts) -> Vec<Case> {
    let bad_value = if facts.era.has_quorum() { ErrorCode::INVALID_CONFIG } else { ErrorCode::INVALID_REQUEST };
    let Facts { producer, broker_epoch, quorum_epoch, .. } = *facts;
    let (t, new) = (tp("t-0"), (0, 0));
    let numbered = |partition| TopicPartition { partition, ..t };
    let (other_id, other_epoch) = ((producer.0 + 1, producer.1), (producer.0, producer.1 + 5));
    let assignment = |what, request| (what, Quorum, request, ErrorCode::INVALID_REPLICA_ASSIGNMENT);
    match api {
        ApiKey::ApiVersions => Vec::new(),
        ApiKey::Produce => vec![
            ("unknown topic", Leader, produce_to("none-0", |_| ()), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
            ("unknown partition", Leader, produce_to("t-1", |_| ()), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
            ("offsets topic", Leader, produce_to("__consumer_offsets-0", |_| ()), ErrorCode::INVALID_TOPIC_EXCEPTION),
            ("transaction topic", Follower, produce_to("__transaction_state-0", |_| ()), ErrorCode::INVALID_TOPIC_EXCEPTION),
            ("follower", Follower, produce_to("t-0", |_| ()), ErrorCode::NOT_LEADER_OR_FOLLOWER),
            ("no replica", NoReplica, produce_to("t-0", |_| ()), ErrorCode::NOT_LEADER_OR_FOLLOWER),
            ("control batch", Leader, produce_to("t-0", |it| it.attributes |= CONTROL), ErrorCode::INVALID_RECORD),
            ("no sequence", Leader, produce_to("t-0", |it| it.producer_id = 5), ErrorCode::INVALID_RECORD),
            ("unknown codec", Leader, produce_to("t-0", |it| it.attributes |= 5), ErrorCode::UNKNOWN_SERVER_ERROR),
            ("no transactional id", Leader, produce_to("t-0", |it| it.attributes |= TRANSACTIONAL), ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED),
        ],
        ApiKey::Fetch => vec![
            ("unknown topic", Leader, fetch_from(tp("none-0"), 0, None, new), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
            ("negative partition", Leader, fetch_from(numbered(-1), 0, None, new), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
            ("huge partition", Leader, fetch_from(numbered(i32::MAX), 0, None, new), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
            ("no replica", NoReplica, fetch_from(t, 0, None, new), ErrorCode::NOT_LEADER_OR_FOLLOWER),
            ("newer epoch", Leader, fetch_from(t, 0, Some(9), new), ErrorCode::UNKNOWN_LEADER_EPOCH),
            ("offset, without a session", Leader, fetch_from(t, 99, None, (0, -1)), ErrorCode::OFFSET_OUT_OF_RANGE),
            ("unknown session", Leader, fetch_from(t, 0, None, (-5, 1)), ErrorCode::FETCH_SESSION_ID_NOT_FOUND),
            ("metadata log, older epoch", Quorum, fetch_from(tp("__cluster_metadata-0"), 0, Some(0), new), ErrorCode::FENCED_LEADER_EPOCH),
        ],
        ApiKey::ListOffsets => vec![
            ("unknown partition", Leader, list_offsets_of(&["t-1"], None), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
            ("partition twice", Leader, list_offsets_of(&["t-0", "t-0"], None), ErrorCode::INVALID_REQUEST),
            ("follower", Follower, list_offsets_of(&["t-0"], None), ErrorCode::NOT_LEADER_OR_FOLLOWER),
            ("newer epoch", Leader, list_offsets_of(&["t-0"], Some(9)), ErrorCode::UNKNOWN_LEADER_EPOCH),
        ],
        ApiKey::DescribeCluster => Vec::new(),
        ApiKey::DescribeTopicPartitions => {
            let of = |name: &str| describe_topic_partitions::DescribeTopicPartitionsRequest { topics: [name.to_owned()].into(), ..Default::default() }.into();
            vec![
                ("unknown topic", KRaftBroker, of("none"), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
                ("illegal name", KRaftBroker, of("a b"), ErrorCode::INVALID_TOPIC_EXCEPTION),
            ]
        }
        ApiKey::Metadata => {
            let request = metadata::MetadataRequest::of(Some(vec![Topic::new("none")]));
            vec![("unknown topic", Leader, request.into(), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)]
        }
        ApiKey::LeaderAndIsr | ApiKey::StopReplica | ApiKey::UpdateMetadata => vec![
            ("older controller", ZkBroker, control(api, 0, None), ErrorCode::STALE_CONTROLLER_EPOCH),
            ("older broker epoch", ZkBroker, control(api, 1, Some(0)), ErrorCode::STALE_BROKER_EPOCH),
        ],
        ApiKey::ControlledShutdown => vec![
            ("not the controller", Standby, of_broker(api, 1), ErrorCode::STALE_CONTROLLER_EPOCH),
            ("older broker epoch", ZkController, of_broker(api, 1), ErrorCode::STALE_BROKER_EPOCH),
            // Kafka answers a ControlledShutdown request for an unknown broker with UNKNOWN_SERVER_ERROR. The lookup of
            // the broker epoch throws an exception before the check that would return BROKER_NOT_AVAILABLE.
            ("unknown broker", ZkController, of_broker(api, 9), ErrorCode::UNKNOWN_SERVER_ERROR),
        ],
        // OffsetCommit and TxnOffsetCommit share their test cases. Only TxnOffsetCommit also rejects an empty group id.
        ApiKey::OffsetCommit | ApiKey::TxnOffsetCommit => {
            let by = (api == ApiKey::TxnOffsetCommit).then_some(producer);
            let (simple, long) = (("g", -1, ""), "g".repeat(40_000));
            let mut cases = vec![
                ("unknown topic", Leader, commit(by, simple, "none-0", 0), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
                ("unknown partition", Follower, commit(by, simple, "t-1", 0), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
                ("not the coordinator", Follower, commit(by, simple, "t-0", 0), ErrorCode::NOT_COORDINATOR),
                ("metadata size", Leader, commit(by, simple, "t-0", 4097), ErrorCode::OFFSET_METADATA_TOO_LARGE),
                ("unknown member", Leader, commit(by, ("g", 1, "member"), "t-0", 0), ErrorCode::UNKNOWN_MEMBER_ID),
                ("group id too long", Leader, commit(by, (&long, -1, ""), "t-0", 0), ErrorCode::INVALID_GROUP_ID),
            ];
            let of_unknown = match (by.is_some(), facts.era.has_zookeeper()) {
                (true, true) => ErrorCode::UNKNOWN_MEMBER_ID,
                (false, false) => ErrorCode::GROUP_ID_NOT_FOUND,
                _ => ErrorCode::ILLEGAL_GENERATION,
            };
            cases.push(("unknown group", Leader, commit(by, ("none", 1, "member"), "t-0", 0), of_unknown));
            cases.extend(by.map(|_| ("empty group id", Leader, commit(by, ("", -1, ""), "t-0", 0), ErrorCode::INVALID_GROUP_ID)));
            cases
        }
        ApiKey::OffsetFetch => {
            let request = offset_fetch::OffsetFetchRequest { member: None, group: "g".into(), partitions: None, require_stable: false, topic_ids: Vec::new() };
            vec![("not the coordinator", Follower, request.into(), ErrorCode::NOT_COORDINATOR)]
        }
        // A broker rejects FindCoordinator only in a cluster without internal topics, so this test case runs in
        // `run_in_an_empty_cluster`.
        ApiKey::FindCoordinator => {
            let request = find_coordinator::FindCoordinatorRequest::of_group(&"g".into());
            vec![("no offsets topic", Leader, request.into(), ErrorCode::COORDINATOR_NOT_AVAILABLE)]
        }
        ApiKey::JoinGroup => vec![
            ("empty group id", Leader, join(|it| it.group = "".into()), ErrorCode::INVALID_GROUP_ID),
            ("not the coordinator", Follower, join(|_| ()), ErrorCode::NOT_COORDINATOR),
            ("session timeout", Leader, join(|it| it.session_timeout = Micros(1000)), ErrorCode::INVALID_SESSION_TIMEOUT),
            ("unknown member", Leader, join(|it| it.member = "member".into()), ErrorCode::UNKNOWN_MEMBER_ID),
            ("no protocol", Leader, join(|it| it.protocols.clear()), ErrorCode::INCONSISTENT_GROUP_PROTOCOL),
            ("member id too long", Leader, join(|it| it.client = "c".repeat(32_760).into()), ErrorCode::UNKNOWN_SERVER_ERROR),
            ("protocol type too long", Leader, join(|it| it.protocol_type = "p".repeat(40_000).into()), ErrorCode::UNKNOWN_SERVER_ERROR),
            ("protocol name too long", Leader, join(|it| it.protocols[0].0 = "p".repeat(40_000).into()), ErrorCode::UNKNOWN_SERVER_ERROR),
            ("no member id", Leader, join(|_| ()), ErrorCode::MEMBER_ID_REQUIRED),
        ],
        ApiKey::Heartbeat | ApiKey::LeaveGroup | ApiKey::SyncGroup => vec![
            ("empty group id", Leader, of_member(api, ""), ErrorCode::INVALID_GROUP_ID),
            ("not the coordinator", Follower, of_member(api, "g"), ErrorCode::NOT_COORDINATOR),
            ("unknown member", Leader, of_member(api, "g"), ErrorCode::UNKNOWN_MEMBER_ID),
        ],
        ApiKey::DescribeGroups => {
            vec![("not the coordinator", Follower, describe_groups::DescribeGroupsRequest { group: "g".into() }.into(), ErrorCode::NOT_COORDINATOR)]
        }
        ApiKey::ConsumerGroupDescribe => {
            let error = if facts.era.has_zookeeper() { ErrorCode::UNSUPPORTED_VERSION } else { ErrorCode::NOT_COORDINATOR };
            vec![("not the coordinator", Follower, consumer_group_describe::ConsumerGroupDescribeRequest { group: "g".into() }.into(), error)]
        }
        ApiKey::ConsumerGroupHeartbeat => {
            let error = if facts.era.has_zookeeper() { ErrorCode::UNSUPPORTED_VERSION } else { ErrorCode::NOT_COORDINATOR };
            let request = consumer_group_heartbeat::ConsumerGroupHeartbeatRequest { group: "g".into(), member: "m".into(), epoch: 1, ..Default::default() };
            vec![("not the coordinator", Follower, request.into(), error)]
        }
        // A broker rejects ListGroups only while its coordinator is loading, which `group::tests` covers.
        ApiKey::ListGroups => Vec::new(),
        ApiKey::DeleteGroups => {
            vec![("not the coordinator", Follower, delete_groups::DeleteGroupsRequest { group: "g".into() }.into(), ErrorCode::NOT_COORDINATOR)]
        }
        ApiKey::OffsetDelete => {
            let request = |group: &str| offset_delete::OffsetDeleteRequest { group: group.into(), partitions: vec![t] }.into();
            vec![
                ("empty group id", Leader, request(""), ErrorCode::INVALID_GROUP_ID),
                ("not the coordinator", Follower, request("g"), ErrorCode::NOT_COORDINATOR),
            ]
        }
        ApiKey::CreateTopics => vec![
            ("not the controller", Voter, create("n", counted(1, 1), &[]), ErrorCode::NOT_CONTROLLER),
            ("metadata log", Quorum, create("__cluster_metadata", counted(1, 1), &[]), ErrorCode::INVALID_REQUEST),
            ("illegal name", Quorum, create("a b", counted(1, 1), &[]), ErrorCode::INVALID_TOPIC_EXCEPTION),
            ("colliding name", Quorum, create("a_b", counted(1, 1), &[]), ErrorCode::INVALID_TOPIC_EXCEPTION),
            ("existing name", Quorum, create("t", counted(1, 1), &[]), ErrorCode::TOPIC_ALREADY_EXISTS),
            ("bad setting", Quorum, create("n", counted(1, 1), &[("segment.ms", "x")]), ErrorCode::INVALID_CONFIG),
            ("no partition", Quorum, create("n", counted(0, 1), &[]), ErrorCode::INVALID_PARTITIONS),
            ("too many partitions", Quorum, create("n", counted(i32::MAX, 1), &[]), ErrorCode::POLICY_VIOLATION),
            ("no replica", Quorum, create("n", counted(1, 0), &[]), ErrorCode::INVALID_REPLICATION_FACTOR),
            ("too many replicas", Quorum, create("n", counted(1, 4), &[]), ErrorCode::INVALID_REPLICATION_FACTOR),
            assignment("empty list", create("n", assigned(&[(0, &[])]), &[])),
            assignment("unknown broker", create("n", assigned(&[(0, &[9])]), &[])),
            assignment("broker twice", create("n", assigned(&[(0, &[1, 1])]), &[])),
            assignment("replication factor", create("n", assigned(&[(0, &[1]), (1, &[1, 2])]), &[])),
            assignment("gap", create("n", assigned(&[(1, &[1])]), &[])),
        ],
        ApiKey::DeleteTopics => {
            let request = delete_topics::DeleteTopicsRequest::of_one(Topic::new("none"));
            vec![("unknown topic", Quorum, request.into(), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)]
        }
        ApiKey::AlterReplicaLogDirs => {
            let to = |directory: &str| alter_replica_log_dirs::AlterReplicaLogDirsRequest { partition: t, directory: directory.into(), throttle: None }.into();
            vec![
                ("unknown directory", Leader, to("/other"), ErrorCode::LOG_DIR_NOT_FOUND),
                ("no replica", NoReplica, to("/kafka-logs"), ErrorCode::REPLICA_NOT_AVAILABLE),
            ]
        }
        ApiKey::DeleteRecords => vec![
            ("unknown partition", Leader, delete_before("t-1", 0), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
            ("offsets topic", Leader, delete_before("__consumer_offsets-0", 0), ErrorCode::INVALID_TOPIC_EXCEPTION),
            ("transaction topic", Follower, delete_before("__transaction_state-0", 0), ErrorCode::INVALID_TOPIC_EXCEPTION),
            ("follower", Follower, delete_before("t-0", 0), ErrorCode::NOT_LEADER_OR_FOLLOWER),
            ("negative offset", Leader, delete_before("t-0", -2), ErrorCode::OFFSET_OUT_OF_RANGE),
            ("above the high watermark", Leader, delete_before("t-0", 99), ErrorCode::OFFSET_OUT_OF_RANGE),
        ],
        ApiKey::InitProducerId => vec![
            ("empty id", Leader, init("", MINUTE, None), ErrorCode::INVALID_REQUEST),
            ("id too long", Leader, init(&"a".repeat(40_000), MINUTE, None), ErrorCode::INVALID_REQUEST),
            ("no timeout", Leader, init("known", Micros::ZERO, None), ErrorCode::INVALID_TRANSACTION_TIMEOUT),
            ("long timeout", Leader, init("known", Micros(MINUTE.0 * 16), None), ErrorCode::INVALID_TRANSACTION_TIMEOUT),
            ("not the coordinator", Follower, init("known", MINUTE, None), ErrorCode::NOT_COORDINATOR),
            ("other producer id", Leader, init("known", MINUTE, Some(other_id)), ErrorCode::PRODUCER_FENCED),
        ],
        ApiKey::OffsetsForLeaderEpoch => vec![
            ("unknown partition", Leader, epoch_end("t-1", 0), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
            ("follower", Follower, epoch_end("t-0", 0), ErrorCode::NOT_LEADER_OR_FOLLOWER),
            ("newer epoch", Leader, epoch_end("t-0", 9), ErrorCode::UNKNOWN_LEADER_EPOCH),
        ],
        ApiKey::AddPartitionsToTxn | ApiKey::AddOffsetsToTxn | ApiKey::EndTxn => {
            let mut cases = vec![
                ("empty id", Leader, of_transaction(api, "", producer), ErrorCode::INVALID_REQUEST),
                ("not the coordinator", Follower, of_transaction(api, "known", producer), ErrorCode::NOT_COORDINATOR),
                ("unknown id", Leader, of_transaction(api, "none", producer), ErrorCode::INVALID_PRODUCER_ID_MAPPING),
                ("other producer id", Leader, of_transaction(api, "known", other_id), ErrorCode::INVALID_PRODUCER_ID_MAPPING),
                ("other epoch", Leader, of_transaction(api, "known", other_epoch), ErrorCode::PRODUCER_FENCED),
                ("largest epoch", Leader, of_transaction(api, "known", (producer.0, i16::MAX)), ErrorCode::PRODUCER_FENCED),
            ];
            if api == ApiKey::AddPartitionsToTxn {
                cases.push(("unknown partition", Leader, add_to_txn("known", producer, "t-1", false), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION));
                cases.push(("unknown, verified", Leader, add_to_txn("known", producer, "t-1", true), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION));
            }
            cases
        }
        ApiKey::WriteTxnMarkers => vec![
            ("follower", Follower, marker("t-0", 5, 5), ErrorCode::NOT_LEADER_OR_FOLLOWER),
            ("unknown partition", Leader, marker("t-1", 5, 5), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
            ("older producer epoch", Leader, marker("t-0", 4, 5), ErrorCode::INVALID_PRODUCER_EPOCH),
            ("older coordinator", Leader, marker("t-0", 5, 4), ErrorCode::TRANSACTION_COORDINATOR_FENCED),
        ],
        ApiKey::CreatePartitions => vec![
            ("unknown topic", Quorum, add_partitions("none", 2, None), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
            ("as many", Quorum, add_partitions("t", 1, None), ErrorCode::INVALID_PARTITIONS),
            ("fewer", Quorum, add_partitions("t", -1, None), ErrorCode::INVALID_PARTITIONS),
            ("too many", Quorum, add_partitions("t", i32::MAX, None), ErrorCode::POLICY_VIOLATION),
            assignment("too few lists", add_partitions("t", 3, Some(&[1, 2]))),
            assignment("empty list", add_partitions("t", 2, Some(&[]))),
            assignment("unknown broker", add_partitions("t", 2, Some(&[1, 9]))),
            assignment("broker twice", add_partitions("t", 2, Some(&[1, 1]))),
            assignment("replication factor", add_partitions("t", 2, Some(&[1]))),
        ],
        ApiKey::ElectLeaders => vec![
            ("not the controller", Standby, elect("t-0"), ErrorCode::NOT_CONTROLLER),
            ("unknown partition", Controller, elect("t-1"), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
            ("has a leader", Controller, elect("t-0"), ErrorCode::ELECTION_NOT_NEEDED),
        ],
        ApiKey::IncrementalAlterConfigs => vec![
            ("unknown topic", Quorum, set(Some("none"), "segment.ms", "1"), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
            ("unknown setting", Quorum, set(Some("t"), "none", "1"), ErrorCode::INVALID_CONFIG),
            ("bad value", Quorum, set(Some("t"), "segment.ms", "x"), ErrorCode::INVALID_CONFIG),
            ("static setting", Quorum, set(None, "broker.rack", "a"), ErrorCode::INVALID_REQUEST),
            ("bad value", ZkBroker, set(Some("t"), "segment.ms", "x"), bad_value),
        ],
        ApiKey::AlterConfigs => {
            let replace = |name: &str| alter_configs::AlterConfigsRequest { resource: ConfigResource::Topic(t.topic), settings: [(name.into(), "x".into())].into(), validate_only: false }.into();
            vec![("unknown setting", Leader, replace("none"), ErrorCode::INVALID_CONFIG), ("bad value", Controller, replace("segment.ms"), bad_value)]
        }
        ApiKey::DescribeConfigs => {
            let describe = |resource| describe_configs::DescribeConfigsRequest { resources: vec![(resource, Vec::new())], include_synonyms: false }.into();
            vec![
                ("unknown topic", Leader, describe(ConfigResource::Topic(Topic::new("none"))), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
                ("other broker", Leader, describe(ConfigResource::Broker(Some(BrokerId(2)))), ErrorCode::INVALID_REQUEST),
            ]
        }
        ApiKey::DescribeAcls | ApiKey::DescribeLogDirs => Vec::new(),
        ApiKey::AlterClientQuotas => {
            let quota = |name: &str, value: &str| {
                let (entity, settings) = (QuotaEntity::of([(CLIENT_ID, None)]), vec![(name.to_owned(), Some(value.to_owned()))]);
                let entries = vec![alter_client_quotas::QuotaAlteration { entity, settings }];
                alter_client_quotas::AlterClientQuotasRequest { entries, validate_only: false }.into()
            };
            vec![
                ("unknown quota", Quorum, quota("none", "1"), ErrorCode::INVALID_REQUEST),
                ("zero", Quorum, quota("producer_byte_rate", "0"), ErrorCode::INVALID_REQUEST),
            ]
        }
        ApiKey::AlterPartitionReassignments => vec![
            ("not the controller", Standby, reassign("t-0", None), ErrorCode::NOT_CONTROLLER),
            ("nothing to cancel", Controller, reassign("t-0", None), ErrorCode::NO_REASSIGNMENT_IN_PROGRESS),
            ("unknown partition", Quorum, reassign("t-1", Some(&[1])), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
            assignment("empty list", reassign("t-0", Some(&[]))),
            assignment("unknown broker", reassign("t-0", Some(&[9]))),
            assignment("broker twice", reassign("t-0", Some(&[1, 1]))),
        ],
        ApiKey::ListPartitionReassignments => {
            let request = list_partition_reassignments::ListPartitionReassignmentsRequest {};
            vec![("not the controller", Standby, request.into(), ErrorCode::NOT_CONTROLLER)]
        }
        ApiKey::Vote | ApiKey::BeginQuorumEpoch | ApiKey::EndQuorumEpoch => {
            vec![("older epoch", Voter, of_voter(api, LeaderEpoch(0)), ErrorCode::FENCED_LEADER_EPOCH)]
        }
        ApiKey::FetchSnapshot => vec![
            ("older epoch", Quorum, of_voter(api, LeaderEpoch(0)), ErrorCode::FENCED_LEADER_EPOCH),
            ("not the leader", Voter, of_voter(api, quorum_epoch), ErrorCode::NOT_LEADER_OR_FOLLOWER),
            ("unknown snapshot", Quorum, of_voter(api, quorum_epoch), ErrorCode::SNAPSHOT_NOT_FOUND),
        ],
        ApiKey::AlterPartition => vec![
            ("not the controller", Standby, alter_isr(broker_epoch, "t-0", (0, 0), &[1]), ErrorCode::NOT_CONTROLLER),
            ("older broker epoch", Controller, alter_isr(BrokerEpoch(0), "t-0", (0, 0), &[1]), ErrorCode::STALE_BROKER_EPOCH),
            ("unknown partition", Controller, alter_isr(broker_epoch, "t-1", (0, 0), &[1]), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
            ("older leader epoch", Controller, alter_isr(broker_epoch, "t-0", (-1, 0), &[1]), ErrorCode::FENCED_LEADER_EPOCH),
            ("older partition epoch", Quorum, alter_isr(broker_epoch, "t-0", (0, -1), &[1]), ErrorCode::INVALID_UPDATE_VERSION),
            ("without the leader", Quorum, alter_isr(broker_epoch, "t-0", (0, 0), &[2]), ErrorCode::INVALID_REQUEST),
            ("not a replica", Quorum, alter_isr(broker_epoch, "t-0", (0, 0), &[1, 3]), ErrorCode::INVALID_REQUEST),
        ],
        ApiKey::UnregisterBroker => {
            let request = crate::messages::unregister_broker::UnregisterBrokerRequest { broker: BrokerId(9) };
            vec![("unknown broker", Quorum, request.into(), ErrorCode::BROKER_ID_NOT_REGISTERED)]
        }
        ApiKey::UpdateFeatures => vec![
            ("negative level", Quorum, feature("metadata.version", -1), ErrorCode::INVALID_UPDATE_VERSION),
            ("unsupported level", Quorum, feature("metadata.version", 999), ErrorCode::INVALID_UPDATE_VERSION),
            ("lower level", Quorum, feature("metadata.version", 8), ErrorCode::INVALID_UPDATE_VERSION),
            ("unknown feature", Quorum, feature("none", 1), ErrorCode::INVALID_UPDATE_VERSION),
        ],
        ApiKey::DescribeProducers => {
            let request = |partition| describe_producers::DescribeProducersRequest { partitions: vec![tp(partition)] }.into();
            vec![
                ("unknown topic", Leader, request("none-0"), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
                ("no replica", NoReplica, request("t-0"), ErrorCode::NOT_LEADER_OR_FOLLOWER),
            ]
        }
        ApiKey::BrokerRegistration => vec![
            ("not the controller", Voter, register(9), ErrorCode::NOT_CONTROLLER),
            ("valid session", Quorum, register(1), ErrorCode::DUPLICATE_BROKER_REGISTRATION),
            ("unsupported feature", Quorum, register(9), ErrorCode::UNSUPPORTED_VERSION),
        ],
        ApiKey::BrokerHeartbeat | ApiKey::AssignReplicasToDirs => vec![
            ("not the controller", Voter, of_broker(api, 1), ErrorCode::NOT_CONTROLLER),
            ("older broker epoch", Quorum, of_broker(api, 1), ErrorCode::STALE_BROKER_EPOCH),
            ("unknown broker", Quorum, of_broker(api, 9), ErrorCode::STALE_BROKER_EPOCH),
        ],
        ApiKey::DescribeTransactions => {
            let request = |id: &str| describe_transactions::DescribeTransactionsRequest { transactional_id: id.into() }.into();
            vec![
                ("empty id", Leader, request(""), ErrorCode::INVALID_REQUEST),
                ("not the coordinator", Follower, request("known"), ErrorCode::NOT_COORDINATOR),
                ("unknown id", Leader, request("none"), ErrorCode::TRANSACTIONAL_ID_NOT_FOUND),
            ]
        }
        // A broker rejects ListTransactions only while its coordinator is loading, so this test case runs in
        // `run_in_an_empty_cluster`.
        ApiKey::ListTransactions => {
            vec![("loading", Leader, list_transactions::ListTransactionsRequest::default().into(), ErrorCode::COORDINATOR_LOAD_IN_PROGRESS)]
        }
        ApiKey::AllocateProducerIds => vec![
            ("not the controller", Standby, of_broker(api, 1), ErrorCode::NOT_CONTROLLER),
            ("older broker epoch", Controller, of_broker(api, 1), ErrorCode::STALE_BROKER_EPOCH),
            ("unknown broker", ZkController, of_broker(api, 9), ErrorCode::BROKER_ID_NOT_REGISTERED),
            ("unknown broker", Quorum, of_broker(api, 9), ErrorCode::STALE_BROKER_EPOCH),
        ],
        ApiKey::ControllerRegistration => vec![("not the controller", Voter, register_controller(), ErrorCode::NOT_CONTROLLER)],
        ApiKey::AddRaftVoter | ApiKey::RemoveRaftVoter => vec![
            ("not the leader", Voter, change_voter(api), ErrorCode::NOT_LEADER_OR_FOLLOWER),
            ("kraft.version 0", Quorum, change_voter(api), ErrorCode::UNSUPPORTED_VERSION),
        ],
        // `share_groups.rs` and the recorded cases of share groups test these.
        ApiKey::ShareGroupHeartbeat | ApiKey::ShareGroupDescribe | ApiKey::ShareFetch | ApiKey::ShareAcknowledge
        | ApiKey::InitializeShareGroupState | ApiKey::ReadShareGroupState | ApiKey::WriteShareGroupState
        | ApiKey::DeleteShareGroupState | ApiKey::ReadShareGroupStateSummary | ApiKey::DescribeShareGroupOffsets
        | ApiKey::AlterShareGroupOffsets | ApiKey::DeleteShareGroupOffsets => Vec::new(),
        // ZooKeeper's protocol is not an API of Kafka, so it has no test cases here.
        ApiKey::ZooKeeper => Vec::new(),
        other if WITH_OTHER_ERRORS.contains(&other) => Vec::new(),
        other => panic!("{other:?} has no case"),
    }
}

/// The APIs whose error responses are tested in a cluster that has no internal topics yet (by
/// `run_in_an_empty_cluster`).
const OF_AN_EMPTY_CLUSTER: [ApiKey; 2] = [ApiKey::FindCoordinator, ApiKey::ListTransactions];

/// Sends a request in the newest version of its API, and returns the response.
pub(super) fn ask<N: Node>(network: &mut Network<N>, node: usize, request: Request) -> Option<Response> {
    let version = request.api().newest_version(network.era.release).unwrap_or(0);
    network.replies.clear();
    network.ask(node, version, request);
    network.run(50);
    network.replies.pop()
}

/// All error codes in a response, whatever its API.
fn errors(response: &Option<Response>) -> Vec<ErrorCode> {
    let text = format!("{response:?}");
    let words: SortedSet<&str> = text.split(|letter: char| !letter.is_alphanumeric()).collect();
    ErrorCode::ALL.iter().copied().filter(|error| words.contains(format!("{error:?}").as_str())).collect()
}

/// Prepares the cluster for the tests of invalid requests: opens a transaction and writes a transaction marker. Returns
/// the producer id and epoch of the open transaction.
fn prepare<N: Node>(network: &mut Network<N>) -> ProducerIdAndEpoch {
    let Some(Response::InitProducerId(answer)) = ask(network, 1, init("known", MINUTE, None)) else {
        panic!("InitProducerId is not answered")
    };
    let producer = answer.producer.expect("a producer id");
    for request in [of_transaction(ApiKey::AddOffsetsToTxn, "known", producer), marker("t-0", 5, 5)] {
        assert_eq!(errors(&ask(network, 1, request)), []);
    }
    producer
}

/// Runs the test cases whose API and receiving node exist in the cluster. Returns a line for each wrong response.
fn run<N: Node>(
    network: &mut Network<N>,
    facts: &Facts,
    node_of: impl Fn(To) -> Option<usize>,
) -> Vec<String> {
    let mut wrong = Vec::new();
    for api in ApiKey::ALL.iter().filter(|api| !OF_AN_EMPTY_CLUSTER.contains(api)) {
        let cases = cases(*api, facts);
        assert!(
            !cases.is_empty()
                || matches!(api, ApiKey::DescribeAcls | ApiKey::DescribeLogDirs | ApiKey::ListGroups)
                || WITH_OTHER_ERRORS.contains(api)
                || api.name().contains("Share")
                || matches!(api, ApiKey::ZooKeeper | ApiKey::ApiVersions | ApiKey::DescribeCluster),
            "{api:?} has no case"
        );
        for (what, to, request, error) in cases {
            assert_eq!(request.api(), *api, "{what}");
            let node = match to {
                Leader => Some(1),
                Follower => Some(2),
                NoReplica => Some(3),
                Standby if *api == ApiKey::ControlledShutdown => node_of(ZkBroker).and(node_of(to)),
                _ => node_of(to),
            };
            let Some(node) = node.filter(|_| api.newest_version(facts.era.release).is_some()) else {
                continue;
            };
            let response = ask(network, node, request);
            if errors(&response) != [error] {
                wrong.push(format!("{} {api:?}, {what}: expected {error}, got {response:?}", facts.era));
            }
        }
    }
    wrong
}

pub(super) fn with_zookeeper(release: &str) -> Cluster {
    let mut cluster = Cluster::of(release);
    TOPICS.iter().for_each(|topic| cluster.create_topic(topic, &[1, 2]));
    cluster
}

pub(super) fn with_kraft(release: &str) -> kraft::Cluster {
    let mut cluster = kraft::Cluster::new(release);
    TOPICS.iter().for_each(|topic| cluster.create_topic(topic, &[1, 2]));
    cluster
}

#[test]
fn clusters_with_zookeeper_refuse_what_kafka_refuses() {
    for release in ["2.8", "3.9"] {
        let mut cluster = with_zookeeper(release);
        let is_active =
            |node: &usize| cluster.broker(*node).is_some_and(|it| it.controller_epoch().is_some());
        let active = (1..=3).find(is_active).expect("a controller");
        let Some((ZnodeData::Broker { .. }, stat)) = cluster.zookeeper().get(&broker_path(BrokerId(1)))
        else {
            panic!("broker 1 is not registered")
        };
        let (era, broker_epoch) = (cluster.era.clone(), BrokerEpoch(stat.czxid));
        let facts = Facts {
            era,
            producer: prepare(&mut cluster.network),
            broker_epoch,
            quorum_epoch: LeaderEpoch::NONE,
        };
        let wrong = run(&mut cluster.network, &facts, |to| match to {
            ZkBroker => Some(2),
            ZkController | Controller => Some(active),
            Standby => Some(active % 3 + 1),
            _ => None,
        });
        assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    }
}

#[test]
fn clusters_with_kraft_refuse_what_kafka_refuses() {
    for release in ["3.9", "4.0", "4.3"] {
        let mut cluster = with_kraft(release);
        let active = cluster.controller().expect("a controller");
        let broker_epoch = cluster.broker(1).metadata_image().expect("KRaft").brokers[&BrokerId(1)].epoch;
        let (era, quorum_epoch) =
            (cluster.network.era.clone(), LeaderEpoch(cluster.broker(1).obeyed_controller().0));
        let facts = Facts { era, producer: prepare(&mut cluster.network), broker_epoch, quorum_epoch };
        let wrong = run(&mut cluster.network, &facts, |to| match to {
            KRaftBroker => Some(2),
            Quorum | Controller => Some(active),
            Standby | Voter => (4..=6).find(|node| *node != active),
            _ => None,
        });
        assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    }
}

/// Tests two errors that need a cluster without internal topics. FindCoordinator fails before the offsets topic exists.
/// ListTransactions fails while the newly created transaction topic is loading.
#[test]
fn run_in_an_empty_cluster() {
    let mut cluster = kraft::Cluster::new("4.3");
    let era = cluster.network.era.clone();
    let facts =
        Facts { era, producer: (0, 0), broker_epoch: BrokerEpoch(0), quorum_epoch: LeaderEpoch::NONE };
    let [find, list] = OF_AN_EMPTY_CLUSTER.map(|api| cases(api, &facts).remove(0));
    assert_eq!(errors(&ask(&mut cluster.network, 1, find.2)), [find.3]);
    cluster.network.run(1_000);
    cluster.network.ask(2, 7, create("__transaction_state", assigned(&[(0, &[1])]), &[]));
    let has_replica =
        |cluster: &kraft::Cluster| cluster.broker(1).replica(tp("__transaction_state-0")).is_some();
    for _ in 0..2_000 {
        if !has_replica(&cluster) {
            cluster.network.run(1);
        }
    }
    assert_eq!(errors(&ask(&mut cluster.network, 1, list.2)), [list.3]);
}

#[test]
fn a_leader_refuses_produce_and_fetch_for_a_partition_that_its_metadata_cache_lacks() {
    let mut cluster = with_zookeeper("2.8");
    let Some(super::Process::Broker(broker)) = &mut cluster.nodes[1] else { panic!("broker 1 runs") };
    broker.data.replicas.metadata = Default::default();
    for request in [produce_to("t-0", |_| ()), fetch_from(tp("t-0"), 0, None, (0, 0))] {
        assert_eq!(errors(&ask(&mut cluster.network, 1, request)), [ErrorCode::UNKNOWN_TOPIC_OR_PARTITION]);
    }
}

#[test]
fn old_versions_have_their_own_refusals() {
    let mut cluster = with_kraft("3.9");
    let producer = prepare(&mut cluster.network);
    for (version, request, error) in [
        (6, produce_to("t-0", |header| header.attributes |= 4), ErrorCode::UNSUPPORTED_COMPRESSION_TYPE),
        (3, add_to_txn("known", producer, "t-1", false), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
        (1, add_to_txn("known", (producer.0, 5), "t-0", false), ErrorCode::INVALID_PRODUCER_EPOCH),
    ] {
        cluster.network.ask(1, version, request);
        assert_eq!(errors(&cluster.network.replies.pop()), [error]);
    }
}

#[test]
fn a_controller_refuses_what_its_release_or_the_metadata_version_lacks() {
    for (release, level) in [("3.6", None), ("3.9", Some(11))] {
        let mut cluster = kraft::Cluster::formatted(release, level);
        let active = cluster.controller().expect("a controller");
        for request in [
            register_controller(),
            of_broker(ApiKey::AssignReplicasToDirs, 1),
            change_voter(ApiKey::RemoveRaftVoter),
        ] {
            assert_eq!(
                errors(&ask(&mut cluster.network, active, request)),
                [ErrorCode::UNSUPPORTED_VERSION],
                "{release}"
            );
        }
    }
}

#[test]
fn an_upgrade_of_kraft_version_to_its_present_level_changes_nothing() {
    let mut cluster = kraft::Cluster::new("4.3");
    let active = cluster.controller().expect("a controller");
    assert_eq!(errors(&ask(&mut cluster.network, active, feature("kraft.version", 0))), []);
    let refused = ask(&mut cluster.network, active, change_voter(ApiKey::RemoveRaftVoter));
    assert_eq!(errors(&refused), [ErrorCode::UNSUPPORTED_VERSION]);
}
