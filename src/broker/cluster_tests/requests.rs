//! Builds the invalid requests that `refusals.rs` sends to brokers and controllers. Each builder takes the fields that
//! the test cases vary.

use super::tp;
use crate::command::Placement;
use crate::common::znode::ReplicaAssignment;
use crate::ids::*;
use crate::log::batch::{BatchHeader, RecordSet};
use crate::log::records::seal;
use crate::messages::*;
use crate::raft::OffsetAndEpoch;
use crate::time::Micros;
use bytes::Bytes;

pub const MINUTE: Micros = Micros::from_millis(60_000);

fn ids(brokers: &[i32]) -> Vec<BrokerId> {
    brokers.iter().copied().map(BrokerId).collect()
}

/// Builds a Produce request with one record. The function `change` modifies the batch header.
pub fn produce_to(partition: &str, change: fn(&mut BatchHeader)) -> Request {
    let mut batch = crate::testing::batch(Offset(0), LeaderEpoch::NONE, Bytes::from_static(b"m"));
    change(&mut batch.header);
    let partitions = vec![(tp(partition), RecordSet::Batch(seal(batch.header, batch.records)))];
    produce::ProduceRequest {
        topic_ids: Vec::new(),
        transactional_id: None,
        acks: produce::Acks::All,
        timeout: MINUTE,
        partitions,
    }
    .into()
}

/// Builds a consumer's Fetch request.
pub fn fetch_from(
    partition: TopicPartition,
    offset: i64,
    epoch: Option<i32>,
    session: (i32, i32),
) -> Request {
    let asked = fetch::FetchPartition {
        topic_id: None,
        partition,
        fetch_offset: Offset(offset),
        log_start_offset: None,
        max_bytes: 1000,
        current_leader_epoch: epoch.map(LeaderEpoch),
        last_fetched_epoch: None,
    };
    fetch::FetchRequest {
        cluster_id: None,
        isolation: fetch::IsolationLevel::ReadUncommitted,
        replica_epoch: None,
        replica: BrokerId::NONE,
        directory: None,
        max_wait: Micros::ZERO,
        min_bytes: 0,
        max_bytes: 1000,
        rack: None,
        session: Some(fetch::FetchMetadata { session: session.0, epoch: session.1 }),
        partitions: vec![asked],
        forgotten: Vec::new(),
    }
    .into()
}

pub fn list_offsets_of(partitions: &[&str], epoch: Option<i32>) -> Request {
    let latest = |name: &&str| (tp(name), list_offsets::OffsetQuery::Latest, epoch.map(LeaderEpoch));
    let (isolation, partitions) = (Default::default(), partitions.iter().map(latest).collect());
    list_offsets::ListOffsetsRequest { isolation, replica: BrokerId::NONE, partitions }.into()
}

pub fn epoch_end(partition: &str, current: i32) -> Request {
    let (current_leader_epoch, leader_epoch) = (Some(LeaderEpoch(current)), LeaderEpoch(0));
    let question = offsets_for_leader_epoch::EpochQuestion {
        partition: tp(partition),
        current_leader_epoch,
        leader_epoch,
    };
    offsets_for_leader_epoch::OffsetsForLeaderEpochRequest {
        replica: BrokerId::NONE,
        partitions: vec![question],
    }
    .into()
}

pub fn delete_before(partition: &str, offset: i64) -> Request {
    delete_records::DeleteRecordsRequest {
        timeout: MINUTE,
        partitions: vec![(tp(partition), Offset(offset))],
    }
    .into()
}

/// Builds a LeaderAndIsr, StopReplica or UpdateMetadata request without partitions.
pub fn control(api: ApiKey, controller_epoch: i32, broker_epoch: Option<i64>) -> Request {
    let (controller, controller_epoch) = (BrokerId(3), ControllerEpoch(controller_epoch));
    let broker_epoch = broker_epoch.map(BrokerEpoch);
    match api {
        ApiKey::LeaderAndIsr => leader_and_isr::LeaderAndIsrRequest {
            topic_ids: Vec::new(),
            controller,
            controller_epoch,
            broker_epoch,
            partitions: Vec::new(),
            live_leaders: Vec::new(),
        }
        .into(),
        ApiKey::StopReplica => stop_replica::StopReplicaRequest {
            controller,
            controller_epoch,
            broker_epoch,
            partitions: Vec::new(),
        }
        .into(),
        _ => update_metadata::UpdateMetadataRequest {
            controller,
            controller_epoch,
            broker_epoch,
            partitions: Vec::new(),
            topic_ids: Vec::new(),
            live_brokers: Vec::new(),
            racks: Vec::new(),
        }
        .into(),
    }
}

/// Builds an OffsetCommit request whose metadata string is `metadata` bytes long. If `producer` is given, builds a
/// TxnOffsetCommit request instead, with the string "known" as its transactional id.
pub fn commit(
    producer: Option<ProducerIdAndEpoch>,
    (group, generation, member): (&str, i32, &str),
    partition: &str,
    metadata: usize,
) -> Request {
    let (group, member, metadata) = (group.into(), member.into(), "x".repeat(metadata).into());
    let (partition, offset) = (tp(partition), Offset(0));
    let partitions =
        vec![offset_commit::OffsetCommitPartition { partition, offset, leader_epoch: None, metadata }];
    let Some(producer) = producer else {
        return offset_commit::OffsetCommitRequest {
            group,
            generation,
            member,
            instance: None,
            retention: None,
            partitions,
            topic_ids: Vec::new(),
        }
        .into();
    };
    let group = txn_offset_commit::ConsumerGroupMetadata { group, generation, member, instance: None };
    txn_offset_commit::TxnOffsetCommitRequest {
        transactional_id: "known".into(),
        producer,
        group,
        partitions,
    }
    .into()
}

pub fn join(change: fn(&mut join_group::JoinGroupRequest)) -> Request {
    let mut request = join_group::JoinGroupRequest {
        group: "joined".into(),
        client: "client".into(),
        session_timeout: MINUTE,
        rebalance_timeout: MINUTE,
        member: "".into(),
        instance: None,
        protocol_type: "consumer".into(),
        protocols: vec![("range".into(), Bytes::new())],
        reason: None,
    };
    change(&mut request);
    request.into()
}

/// Builds a Heartbeat, LeaveGroup or SyncGroup request with a member id that is not in any group.
pub fn of_member(api: ApiKey, group: &str) -> Request {
    let (group, generation, member, instance) = (group.into(), 1, "member".into(), None);
    match api {
        ApiKey::Heartbeat => heartbeat::HeartbeatRequest { group, generation, member, instance }.into(),
        ApiKey::LeaveGroup => {
            let members = vec![leave_group::LeavingMember { member, instance, reason: None }];
            leave_group::LeaveGroupRequest { group, members }.into()
        }
        _ => {
            let (protocol_type, protocol, assignments) = (None, None, Vec::new());
            sync_group::SyncGroupRequest {
                group,
                generation,
                member,
                instance,
                protocol_type,
                protocol,
                assignments,
            }
            .into()
        }
    }
}

pub fn init(id: &str, timeout: Micros, producer: Option<ProducerIdAndEpoch>) -> Request {
    init_producer_id::InitProducerIdRequest { transactional_id: Some(id.into()), timeout, producer }.into()
}

pub fn add_to_txn(id: &str, producer: ProducerIdAndEpoch, partition: &str, verify_only: bool) -> Request {
    let (transactional_id, partitions) = (id.into(), vec![tp(partition)]);
    add_partitions_to_txn::AddPartitionsToTxnRequest { transactional_id, producer, verify_only, partitions }
        .into()
}

/// Builds an AddPartitionsToTxn, AddOffsetsToTxn or EndTxn request.
pub fn of_transaction(api: ApiKey, id: &str, producer: ProducerIdAndEpoch) -> Request {
    let transactional_id = id.into();
    match api {
        ApiKey::AddPartitionsToTxn => add_to_txn(id, producer, "t-0", false),
        ApiKey::AddOffsetsToTxn => {
            add_offsets_to_txn::AddOffsetsToTxnRequest { transactional_id, producer, group: "g".into() }
                .into()
        }
        _ => end_txn::EndTxnRequest { transactional_id, producer, committed: true }.into(),
    }
}

pub fn marker(partition: &str, epoch: i16, coordinator_epoch: i32) -> Request {
    let (producer, partitions) = ((77, epoch), vec![tp(partition)]);
    let marker = write_txn_markers::TxnMarker {
        producer,
        committed: false,
        coordinator_epoch,
        transaction_version: 0,
        partitions,
    };
    write_txn_markers::WriteTxnMarkersRequest { markers: vec![marker] }.into()
}

pub fn counted(partitions: i32, replication_factor: i16) -> Placement {
    Placement::Counted { partitions, replication_factor }
}

pub fn assigned(lists: &[(i32, &[i32])]) -> Placement {
    let held = |replicas| ReplicaAssignment { replicas: ids(replicas), ..ReplicaAssignment::default() };
    Placement::Assigned(lists.iter().map(|(number, replicas)| (*number, held(replicas))).collect())
}

pub fn create(topic: &str, placement: Placement, settings: &[(&str, &str)]) -> Request {
    let settings = settings.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    create_topics::CreateTopicsRequest::of_one(Topic::new(topic), placement, settings).into()
}

pub fn add_partitions(topic: &str, count: i32, replicas: Option<&[i32]>) -> Request {
    let assignment = replicas.map(|replicas| vec![ids(replicas)]);
    create_partitions::CreatePartitionsRequest::of_one(create_partitions::NewPartitions {
        topic: Topic::new(topic),
        count,
        assignment,
    })
    .into()
}

pub fn elect(partition: &str) -> Request {
    elect_leaders::ElectLeadersRequest { partitions: Some(vec![tp(partition)]), unclean: true }.into()
}

/// Builds an IncrementalAlterConfigs request for a topic, or for all brokers.
pub fn set(topic: Option<&str>, name: &str, value: &str) -> Request {
    use incremental_alter_configs::{ConfigResource, IncrementalAlterConfigsRequest};
    let resource =
        topic.map_or(ConfigResource::Broker(None), |topic| ConfigResource::Topic(Topic::new(topic)));
    IncrementalAlterConfigsRequest::of_settings(resource, [(name.to_owned(), Some(value.to_owned()))].into())
        .into()
}

pub fn reassign(partition: &str, target: Option<&[i32]>) -> Request {
    let partitions = [(tp(partition), target.map(ids))].into();
    alter_partition_reassignments::AlterPartitionReassignmentsRequest {
        partitions,
        allow_replication_factor_change: true,
    }
    .into()
}

pub fn feature(name: &str, level: i16) -> Request {
    let upgrade_type = update_features::UpgradeType::Upgrade;
    update_features::UpdateFeaturesRequest {
        updates: vec![update_features::FeatureUpdate { feature: name.into(), level, upgrade_type }],
        validate_only: false,
    }
    .into()
}

/// Builds an AlterPartition request from broker 1.
pub fn alter_isr(
    broker_epoch: BrokerEpoch,
    partition: &str,
    (leader_epoch, version): (i32, i32),
    isr: &[i32],
) -> Request {
    let change = alter_partition::IsrChange {
        topic_id: None,
        partition: tp(partition),
        leader_epoch: LeaderEpoch(leader_epoch),
        new_isr: ids(isr),
        lives: Vec::new(),
        zk_version: ZkVersion(version),
    };
    alter_partition::AlterPartitionRequest { broker: BrokerId(1), broker_epoch, partitions: vec![change] }
        .into()
}

/// Builds a BrokerRegistration request from a new broker process that supports no features.
pub fn register(broker: i32) -> Request {
    broker_registration::BrokerRegistrationRequest {
        broker: BrokerId(broker),
        incarnation: IncarnationId(7),
        endpoints: NodeId(9).into(),
        rack: None,
        features: Vec::new(),
        log_dirs: None,
        previous_epoch: None,
    }
    .into()
}

/// Builds a BrokerHeartbeat, AllocateProducerIds, AssignReplicasToDirs or ControlledShutdown request with an invalid
/// broker epoch.
pub fn of_broker(api: ApiKey, broker: i32) -> Request {
    let (broker, epoch) = (BrokerId(broker), BrokerEpoch(0));
    match api {
        ApiKey::BrokerHeartbeat => broker_heartbeat::BrokerHeartbeatRequest {
            broker,
            epoch,
            metadata_offset: Offset(0),
            want_fence: false,
            want_shut_down: false,
            offline_log_dirs: Vec::new(),
            cordoned_log_dirs: None,
        }
        .into(),
        ApiKey::AllocateProducerIds => {
            allocate_producer_ids::AllocateProducerIdsRequest { broker, epoch }.into()
        }
        ApiKey::AssignReplicasToDirs => {
            let (directory, partitions) = (DirectoryId::default(), Vec::new());
            assign_replicas_to_dirs::AssignReplicasToDirsRequest { broker, epoch, directory, partitions }
                .into()
        }
        _ => controlled_shutdown::ControlledShutdownRequest { broker, broker_epoch: Some(epoch) }.into(),
    }
}

/// Builds a Vote, BeginQuorumEpoch, EndQuorumEpoch or FetchSnapshot request from controller 101, with the given quorum
/// epoch.
pub fn of_voter(api: ApiKey, epoch: LeaderEpoch) -> Request {
    let (id, end) = (BrokerId(101), OffsetAndEpoch { epoch, offset: Offset(1) });
    match api {
        ApiKey::Vote => vote::VoteRequest {
            candidate: id,
            epoch,
            log_end: end,
            voter_id: None,
            voter: None,
            candidate_directory: None,
            pre_vote: None,
        }
        .into(),
        ApiKey::BeginQuorumEpoch => {
            begin_quorum_epoch::BeginQuorumEpochRequest { leader: id, epoch, voter_id: None }.into()
        }
        ApiKey::EndQuorumEpoch => {
            end_quorum_epoch::EndQuorumEpochRequest { leader: id, epoch, preferred_successors: Vec::new() }
                .into()
        }
        _ => fetch_snapshot::FetchSnapshotRequest {
            replica: id,
            directory: None,
            snapshot: end,
            position: 0,
            max_bytes: 1,
            epoch,
        }
        .into(),
    }
}

pub fn register_controller() -> Request {
    let (controller, incarnation) = (BrokerId(104), IncarnationId(7));
    controller_registration::ControllerRegistrationRequest { controller, incarnation, features: Vec::new() }
        .into()
}

/// Builds an AddRaftVoter or RemoveRaftVoter request.
pub fn change_voter(api: ApiKey) -> Request {
    let voter =
        crate::raft::Voter { id: BrokerId(104), node: NodeId(9), directory: crate::ids::DirectoryId(4) };
    match api {
        ApiKey::AddRaftVoter => {
            add_raft_voter::AddRaftVoterRequest { voter, ack_when_committed: None }.into()
        }
        _ => remove_raft_voter::RemoveRaftVoterRequest { voter: voter.id, directory: voter.directory }.into(),
    }
}
