//! Tests the hash that identifies a simulation run: messages that differ in any relevant field must hash differently.

use bytes::Bytes;
use kafka::command::{NodeCommand, Placement, ProducerRecord, SendId, StartAt};
use kafka::common::znode::{PartitionState, ReplicaAssignment, ZnodeData};
use kafka::error::ErrorCode;
use kafka::ids::*;
use kafka::log::batch::{BatchHeader, RecordBatch};
use kafka::messages::alter_partition::*;
use kafka::messages::begin_quorum_epoch::*;
use kafka::messages::controlled_shutdown::*;
use kafka::messages::delete_records::{DeleteRecordsRequest, DeleteRecordsResponse};
use kafka::messages::end_quorum_epoch::*;
use kafka::messages::fetch::*;
use kafka::messages::leader_and_isr::*;
use kafka::messages::list_offsets::*;
use kafka::messages::metadata::*;
use kafka::messages::offsets_for_leader_epoch::*;
use kafka::messages::produce::*;
use kafka::messages::stop_replica::*;
use kafka::messages::update_metadata::*;
use kafka::messages::vote::*;
use kafka::messages::zookeeper::*;
use kafka::messages::{Request, Response};
use kafka::raft::OffsetAndEpoch;
use kafka::time::{Micros, Timestamp};
use simulator::engine::kernel::encoding;
use simulator::engine::kernel::hash::RunningHash;
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Arc;

/// Asserts that no two of the messages have the same hash.
fn all_differ<T: Debug>(messages: &[T], encode: impl Fn(&mut RunningHash, &T)) {
    let hashes: Vec<u64> = messages
        .iter()
        .map(|message| {
            let mut hash = RunningHash::default();
            encode(&mut hash, message);
            hash.value()
        })
        .collect();
    for (index, hash) in hashes.iter().enumerate() {
        if let Some(twin) = hashes[..index].iter().position(|other| other == hash) {
            panic!("equal encodings:\n{:?}\n{:?}", messages[twin], messages[index]);
        }
    }
}

/// Returns a list of test messages: the given message, and one modified copy of it for each `field = value` argument.
macro_rules! variations {
    ($message:expr, $($field:ident $([$index:literal])? $(. $rest:tt)* = $value:expr),* $(,)?) => {{
        let message = $message;
        let mut all = vec![message.clone()];
        $(
            let mut changed = message.clone();
            changed.$field $([$index])? $(. $rest)* = $value;
            all.push(changed);
        )*
        all
    }};
}

fn partition(number: i32) -> TopicPartition {
    TopicPartition::new("orders", number)
}

fn batch() -> RecordBatch {
    let header = BatchHeader {
        base_offset: Offset(3),
        batch_length: 60,
        partition_leader_epoch: LeaderEpoch(1),
        crc: 77,
        base_timestamp: Timestamp(1),
        max_timestamp: Timestamp(1),
        ..BatchHeader::PLAIN
    };
    RecordBatch::new(header, Bytes::from_static(b"recordsrecs"))
}

fn batches() -> Vec<RecordBatch> {
    variations!(
        batch(),
        header.base_offset = Offset(4),
        header.batch_length = 61,
        header.partition_leader_epoch = LeaderEpoch::NONE,
        header.crc = 78,
    )
}

fn leadership() -> LeaderAndIsrPartition {
    LeaderAndIsrPartition {
        partition: partition(0),
        controller_epoch: ControllerEpoch(1),
        leader: BrokerId(1),
        leader_epoch: LeaderEpoch(2),
        isr: vec![BrokerId(1), BrokerId(2)],
        zk_version: ZkVersion(3),
        replicas: vec![BrokerId(1), BrokerId(2), BrokerId(3)],
        adding: Vec::new(),
        removing: Vec::new(),
        is_new: false,
    }
}

fn leaderships() -> Vec<LeaderAndIsrPartition> {
    variations!(
        leadership(),
        partition = partition(1),
        controller_epoch = ControllerEpoch(2),
        leader = BrokerId::NONE,
        leader_epoch = LeaderEpoch(3),
        isr = vec![BrokerId(1)],
        isr = vec![BrokerId(2), BrokerId(1)],
        zk_version = ZkVersion(4),
        replicas = vec![BrokerId(1), BrokerId(2)],
        adding = vec![BrokerId(4)],
        removing = vec![BrokerId(4)],
        is_new = true,
    )
}

fn fetches() -> Vec<FetchRequest> {
    let asked = FetchPartition {
        topic_id: None,
        partition: partition(0),
        fetch_offset: Offset(5),
        log_start_offset: Some(Offset(0)),
        max_bytes: 100,
        current_leader_epoch: Some(LeaderEpoch(1)),
        last_fetched_epoch: None,
    };
    let request = FetchRequest {
        cluster_id: None,
        isolation: Default::default(),
        replica_epoch: None,
        replica: BrokerId(1),
        max_wait: Micros(5),
        min_bytes: 1,
        max_bytes: 9,
        rack: None,
        session: Some(FetchMetadata::INITIAL),
        partitions: vec![asked],
        forgotten: Vec::new(),
        directory: None,
    };
    variations!(
        request,
        replica = BrokerId::NONE,
        max_wait = Micros(6),
        min_bytes = 2,
        max_bytes = 10,
        session = None,
        session = Some(FetchMetadata { session: 1, epoch: 0 }),
        session = Some(FetchMetadata { session: 1, epoch: 1 }),
        forgotten = vec![partition(0)],
        forgotten = vec![partition(0), partition(1)],
        partitions = Vec::new(),
        partitions[0].partition = partition(1),
        partitions[0].partition = TopicPartition::new("other", 0),
        partitions[0].fetch_offset = Offset(6),
        partitions[0].log_start_offset = None,
        partitions[0].max_bytes = 101,
        partitions[0].current_leader_epoch = None,
        partitions[0].last_fetched_epoch = Some(LeaderEpoch(-1)),
    )
}

fn requests() -> Vec<Request> {
    let mut all: Vec<Request> = Vec::new();
    for batch in batches() {
        let partitions = vec![(partition(0), batch.into())];
        all.push(
            ProduceRequest {
                topic_ids: Vec::new(),
                transactional_id: None,
                acks: Acks::All,
                timeout: Micros(1),
                partitions,
            }
            .into(),
        );
    }
    let produce = ProduceRequest {
        topic_ids: Vec::new(),
        transactional_id: None,
        acks: Acks::Leader,
        timeout: Micros(1),
        partitions: vec![(partition(0), batch().into())],
    };
    all.extend(
        variations!(produce, timeout = Micros(2), partitions[0].0 = partition(1)).into_iter().map(Into::into),
    );
    all.extend(fetches().into_iter().map(Into::into));
    let list = ListOffsetsRequest {
        isolation: Default::default(),
        replica: BrokerId(1),
        partitions: vec![(partition(0), OffsetQuery::Latest, None)],
    };
    let lists = variations!(
        list,
        replica = BrokerId::NONE,
        partitions[0].1 = OffsetQuery::Earliest,
        partitions[0].1 = OffsetQuery::AtOrAfter(Timestamp(4)),
        partitions[0].2 = Some(LeaderEpoch(0)),
    );
    all.extend(lists.into_iter().map(Into::into));
    for topics in
        [None, Some(vec![]), Some(vec![Topic::new("a")]), Some(vec![Topic::new("a"), Topic::new("b")])]
    {
        all.push(MetadataRequest::of(topics).into());
    }
    let control = LeaderAndIsrRequest {
        controller: BrokerId(1),
        controller_epoch: ControllerEpoch(1),
        broker_epoch: None,
        partitions: vec![leadership()],
        topic_ids: Vec::new(),
        live_leaders: vec![(BrokerId(1), NodeId(1).into())],
    };
    let controls = variations!(
        control,
        controller = BrokerId(2),
        controller_epoch = ControllerEpoch(2),
        broker_epoch = Some(BrokerEpoch(0)),
        live_leaders[0].1 = NodeId(2).into(),
        live_leaders[0].1.host = kafka::endpoint::Host::AllBrokers,
    );
    all.extend(controls.into_iter().map(Into::into));
    for changed in leaderships() {
        let request = UpdateMetadataRequest {
            controller: BrokerId(1),
            controller_epoch: ControllerEpoch(1),
            broker_epoch: Some(BrokerEpoch(4)),
            partitions: vec![changed],
            topic_ids: Vec::new(),
            live_brokers: vec![(BrokerId(1), NodeId(1).into())],
            racks: vec![(BrokerId(1), "a".into())],
        };
        all.push(request.into());
    }
    let stopped = StopReplicaPartition { partition: partition(0), delete: false, leader_epoch: None };
    let stop = StopReplicaRequest {
        controller: BrokerId(1),
        controller_epoch: ControllerEpoch(1),
        broker_epoch: None,
        partitions: vec![stopped],
    };
    let stops =
        variations!(stop, partitions[0].delete = true, partitions[0].leader_epoch = Some(LeaderEpoch(-2)));
    all.extend(stops.into_iter().map(Into::into));
    let delete = DeleteRecordsRequest { timeout: Micros(1), partitions: vec![(partition(0), Offset(1))] };
    let deletes = variations!(
        delete,
        timeout = Micros(2),
        partitions[0].0 = partition(1),
        partitions[0].1 = Offset(-1),
        partitions = Vec::new(),
    );
    all.extend(deletes.into_iter().map(Into::into));
    for (broker, broker_epoch) in [(1, None), (2, None), (1, Some(BrokerEpoch(-1)))] {
        all.push(ControlledShutdownRequest { broker: BrokerId(broker), broker_epoch }.into());
    }
    let question =
        EpochQuestion { partition: partition(0), current_leader_epoch: None, leader_epoch: LeaderEpoch(3) };
    let asked = OffsetsForLeaderEpochRequest { replica: BrokerId(1), partitions: vec![question] };
    let questions = variations!(
        asked,
        replica = BrokerId(2),
        partitions[0].current_leader_epoch = Some(LeaderEpoch(-1)),
        partitions[0].leader_epoch = LeaderEpoch(4),
    );
    all.extend(questions.into_iter().map(Into::into));
    let change = IsrChange {
        topic_id: None,
        lives: Vec::new(),
        partition: partition(0),
        leader_epoch: LeaderEpoch(1),
        new_isr: vec![BrokerId(1)],
        zk_version: ZkVersion(1),
    };
    let alter =
        AlterPartitionRequest { broker: BrokerId(1), broker_epoch: BrokerEpoch(9), partitions: vec![change] };
    let alters = variations!(
        alter,
        broker = BrokerId(2),
        broker_epoch = BrokerEpoch(8),
        partitions[0].leader_epoch = LeaderEpoch(2),
        partitions[0].new_isr = vec![BrokerId(1), BrokerId(2)],
        partitions[0].zk_version = ZkVersion(2),
    );
    all.extend(alters.into_iter().map(Into::into));
    let (one, epoch) = (BrokerId(1), LeaderEpoch(1));
    let log_end = OffsetAndEpoch { epoch, offset: Offset(1) };
    let (voter_id, voter, candidate_directory, pre_vote) = (None, None, None, None);
    let votes = variations!(
        VoteRequest { candidate: one, epoch, log_end, voter_id, voter, candidate_directory, pre_vote },
        candidate = BrokerId(2),
        epoch = LeaderEpoch(2),
        log_end.epoch = LeaderEpoch(2),
        log_end.offset = Offset(2),
        voter = Some(DirectoryId(1)),
        pre_vote = Some(false),
        pre_vote = Some(true),
    );
    all.extend(votes.into_iter().map(Into::into));
    let begins = variations!(
        BeginQuorumEpochRequest { leader: one, epoch, voter_id: None },
        leader = BrokerId(2),
        epoch = LeaderEpoch(2)
    );
    all.extend(begins.into_iter().map(Into::into));
    let ends = variations!(
        EndQuorumEpochRequest { leader: one, epoch, preferred_successors: vec![] },
        leader = BrokerId(2),
        epoch = LeaderEpoch(2),
        preferred_successors = vec![BrokerId(2)],
        preferred_successors = vec![BrokerId(2), BrokerId(3)],
    );
    all.extend(ends.into_iter().map(Into::into));
    all.extend(zookeeper_requests().into_iter().map(Into::into));
    all
}

fn znodes() -> Vec<ZnodeData> {
    let state = PartitionState {
        leader: BrokerId(1),
        leader_epoch: LeaderEpoch(1),
        isr: vec![BrokerId(1)],
        controller_epoch: ControllerEpoch(1),
    };
    let states = variations!(
        state,
        leader = BrokerId(2),
        leader_epoch = LeaderEpoch(2),
        isr = vec![BrokerId(2)],
        controller_epoch = ControllerEpoch(2),
    );
    let held = ReplicaAssignment { replicas: vec![BrokerId(1)], ..ReplicaAssignment::default() };
    let assignments =
        variations!(held, replicas = vec![], adding = vec![BrokerId(2)], removing = vec![BrokerId(2)]);
    let mut all = vec![
        ZnodeData::Empty,
        ZnodeData::Broker { endpoints: NodeId(1).into(), rack: None, timestamp: Timestamp(1) },
        ZnodeData::Broker { endpoints: NodeId(2).into(), rack: None, timestamp: Timestamp(1) },
        ZnodeData::Broker { endpoints: NodeId(1).into(), rack: Some("".into()), timestamp: Timestamp(1) },
        ZnodeData::Broker { endpoints: NodeId(1).into(), rack: None, timestamp: Timestamp(2) },
        ZnodeData::Controller { broker: BrokerId(1), timestamp: Timestamp(1) },
        ZnodeData::ControllerEpoch(ControllerEpoch(1)),
        ZnodeData::Config(Arc::new(BTreeMap::from([("a".to_owned(), "b".to_owned())]))),
        ZnodeData::ConfigChange("topics/a".into()),
        ZnodeData::IsrChange([partition(0)].into()),
        ZnodeData::LogDirEvent(BrokerId(1)),
        ZnodeData::PreferredReplicaElection([partition(0)].into()),
        ZnodeData::ProducerIdBlock { broker: BrokerId(1), start: 0, end: 999 },
        ZnodeData::ProducerIdBlock { broker: BrokerId(2), start: 0, end: 999 },
        ZnodeData::ProducerIdBlock { broker: BrokerId(1), start: 1000, end: 1999 },
        ZnodeData::ProducerIdBlock { broker: BrokerId(1), start: 0, end: 1999 },
        ZnodeData::ReassignPartitions(Arc::new(BTreeMap::from([(partition(0), vec![BrokerId(1)])]))),
    ];
    all.extend(states.into_iter().map(ZnodeData::PartitionState));
    all.extend(assignments.into_iter().map(|held| ZnodeData::Topic(Arc::new(BTreeMap::from([(0, held)])))));
    all
}

fn zookeeper_requests() -> Vec<ZooKeeperRequest> {
    let path = || -> Path { "/a".into() };
    let create = |data, ephemeral, sequential| Op::Create { path: path(), data, ephemeral, sequential };
    let mut ops: Vec<Op> = znodes().into_iter().map(|data| create(data, false, false)).collect();
    ops.extend([
        create(ZnodeData::Empty, true, false),
        create(ZnodeData::Empty, false, true),
        Op::Delete { path: path(), version: None },
        Op::Delete { path: path(), version: Some(ZkVersion(0)) },
        Op::SetData { path: path(), data: ZnodeData::Empty, version: None },
        Op::SetData { path: path(), data: ZnodeData::Empty, version: Some(ZkVersion(0)) },
        Op::Check { path: path(), version: ZkVersion(0) },
        Op::GetData { path: path(), watch: false },
        Op::GetData { path: path(), watch: true },
        Op::GetData { path: "/b".into(), watch: true },
        Op::Exists { path: path(), watch: true },
        Op::GetChildren { path: path(), watch: true },
    ]);
    let connect = |session, timeout| ZooKeeperRequest::Connect { session, timeout: Micros(timeout) };
    let mut all = vec![
        connect(None, 1),
        connect(None, 2),
        connect(Some(SessionId(1)), 1),
        ZooKeeperRequest::Ping,
        ZooKeeperRequest::Close,
        ZooKeeperRequest::Multi(Vec::new()),
        ZooKeeperRequest::Multi(ops[..2].to_vec()),
    ];
    all.extend(ops.into_iter().map(ZooKeeperRequest::Op));
    all
}

fn responses() -> Vec<Response> {
    let mut all = vec![Response::None];
    let outcome = ProduceOutcome {
        current_leader: None,
        partition: partition(0),
        result: Ok(Offset(1)),
        log_append_time: None,
        log_start_offset: None,
    };
    let produce = ProduceResponse::of(vec![outcome]);
    let produced = variations!(
        produce,
        partitions[0].partition = partition(1),
        partitions[0].result = Ok(Offset(2)),
        partitions[0].result = Err(ErrorCode::OFFSET_OUT_OF_RANGE),
        partitions[0].result = Err(ErrorCode::CORRUPT_MESSAGE),
        partitions[0].log_append_time = Some(Timestamp(1)),
        partitions[0].log_start_offset = Some(Offset(1)),
    );
    all.extend(produced.into_iter().map(Into::into));
    let fetched = FetchedPartition {
        last_stable_offset: None,
        aborted: Vec::new(),
        partition: partition(0),
        error: None,
        high_watermark: Offset(1),
        log_start_offset: None,
        diverging_epoch: None,
        preferred_replica: None,
        current_leader: None,
        snapshot: None,
        records: Vec::new(),
    };
    let diverging = |epoch, end| Some(DivergingEpoch { epoch: LeaderEpoch(epoch), end_offset: Offset(end) });
    let fetch = FetchResponse::of(vec![fetched]);
    let fetches = variations!(
        fetch,
        session = 1,
        session = 2,
        error = Some(ErrorCode::FETCH_SESSION_ID_NOT_FOUND),
        error = Some(ErrorCode::INVALID_FETCH_SESSION_EPOCH),
        partitions[0].partition = partition(1),
        partitions[0].error = Some(ErrorCode::OFFSET_OUT_OF_RANGE),
        partitions[0].high_watermark = Offset(2),
        partitions[0].log_start_offset = Some(Offset(-1)),
        partitions[0].snapshot = Some(OffsetAndEpoch { epoch: LeaderEpoch(1), offset: Offset(1) }),
        partitions[0].snapshot = Some(OffsetAndEpoch { epoch: LeaderEpoch(1), offset: Offset(2) }),
        partitions[0].diverging_epoch = diverging(1, 1),
        partitions[0].diverging_epoch = diverging(2, 1),
        partitions[0].diverging_epoch = diverging(1, 2),
        partitions[0].preferred_replica = Some(BrokerId(0)),
        partitions[0].current_leader = Some(CurrentLeader { leader: None, epoch: LeaderEpoch(1) }),
        partitions[0].current_leader = Some(CurrentLeader { leader: None, epoch: LeaderEpoch(2) }),
        partitions[0].current_leader =
            Some(CurrentLeader { leader: Some(BrokerId(1)), epoch: LeaderEpoch(1) }),
        partitions[0].records = vec![batch()],
        partitions[0].records = vec![batch(), batch()],
        cut_off = 1,
        cut_off = 2,
    );
    all.extend(fetches.into_iter().map(Into::into));
    let listed = ListedOffset { offset: Offset(1), timestamp: Timestamp(1), leader_epoch: None };
    for result in
        variations!(listed, offset = Offset(2), timestamp = Timestamp(2), leader_epoch = Some(LeaderEpoch(0)))
    {
        all.push(ListOffsetsResponse { partitions: vec![(partition(0), Ok(result))] }.into());
    }
    let described = PartitionMetadata {
        partition: 0,
        error: None,
        leader: None,
        leader_epoch: None,
        replicas: vec![BrokerId(1)],
        isr: Vec::new(),
    };
    let partitions = variations!(
        described,
        partition = 1,
        error = Some(ErrorCode::LEADER_NOT_AVAILABLE),
        leader = Some(BrokerId(0)),
        leader_epoch = Some(LeaderEpoch(0)),
        replicas = Vec::new(),
        isr = vec![BrokerId(1)],
    );
    let metadata = |partitions, controller, node| MetadataResponse {
        brokers: vec![(BrokerId(1), NodeId(node).into())],
        controller,
        topics: vec![TopicMetadata { topic: Topic::new("orders"), topic_id: None, partitions }],
        ..Default::default()
    };
    for described in partitions {
        all.push(metadata(Ok(vec![described]), None, 1).into());
    }
    all.push(metadata(Ok(Vec::new()), Some(BrokerId(1)), 1).into());
    all.push(metadata(Ok(Vec::new()), None, 2).into());
    all.push(metadata(Err(ErrorCode::INVALID_TOPIC_EXCEPTION), None, 1).into());
    for error in [None, Some(ErrorCode::STALE_CONTROLLER_EPOCH)] {
        all.push(LeaderAndIsrResponse { error, partitions: Vec::new() }.into());
        all.push(LeaderAndIsrResponse { error: None, partitions: vec![(partition(0), error)] }.into());
        all.push(StopReplicaResponse { error, partitions: Vec::new() }.into());
        all.push(StopReplicaResponse { error: None, partitions: vec![(partition(0), error)] }.into());
        all.push(UpdateMetadataResponse { error }.into());
        all.push(ControlledShutdownResponse { error, remaining: Vec::new() }.into());
        all.push(ControlledShutdownResponse { error, remaining: vec![partition(0)] }.into());
        all.push(AlterPartitionResponse { error, partitions: Vec::new() }.into());
    }
    let unknown = ErrorCode::UNKNOWN_LEADER_EPOCH;
    for low_watermark in [Ok(Offset(1)), Ok(Offset(2)), Err(unknown)] {
        all.push(DeleteRecordsResponse { partitions: vec![(partition(0), low_watermark)] }.into());
    }
    for (epoch, end) in [(None, 1), (Some(LeaderEpoch(-1)), 1), (None, 2)] {
        let end = EpochEndOffset { leader_epoch: epoch, end_offset: Offset(end) };
        all.push(OffsetsForLeaderEpochResponse { partitions: vec![(partition(0), Ok(end))] }.into());
    }
    all.push(OffsetsForLeaderEpochResponse { partitions: vec![(partition(0), Err(unknown))] }.into());
    let altered = AlteredPartition {
        leader: BrokerId(1),
        leader_epoch: LeaderEpoch(1),
        isr: vec![BrokerId(1)],
        zk_version: ZkVersion(1),
    };
    let states = variations!(
        altered,
        leader = BrokerId(2),
        leader_epoch = LeaderEpoch(2),
        isr = vec![],
        zk_version = ZkVersion(2),
    );
    for altered in states {
        let partitions = vec![(partition(0), Ok(altered))];
        all.push(AlterPartitionResponse { error: None, partitions }.into());
    }
    let (error, leader) = (Some(ErrorCode::FENCED_LEADER_EPOCH), Some(BrokerId(1)));
    for (error, leader, epoch) in [(None, None, 1), (error, None, 1), (None, leader, 1), (None, None, 2)] {
        let epoch = LeaderEpoch(epoch);
        all.push(VoteResponse { error, leader, epoch, granted: false }.into());
        all.push(VoteResponse { error, leader, epoch, granted: true }.into());
        all.push(BeginQuorumEpochResponse { error, leader, epoch }.into());
        all.push(EndQuorumEpochResponse { error, leader, epoch }.into());
    }
    all.extend(zookeeper_responses().into_iter().map(Into::into));
    // The test needs distinct samples, but the code above adds the same successful response twice for three APIs.
    let mut once: Vec<Response> = Vec::new();
    for response in all {
        if !once.contains(&response) {
            once.push(response);
        }
    }
    once
}

fn zookeeper_responses() -> Vec<ZooKeeperResponse> {
    let stat = Stat { czxid: 1, mzxid: 1, version: ZkVersion(1), ephemeral_owner: None };
    let stats = variations!(
        stat,
        czxid = 2,
        mzxid = 2,
        version = ZkVersion(2),
        ephemeral_owner = Some(SessionId(1)),
    );
    let mut results = vec![
        OpResult::Created { path: "/a".into(), zxid: 1 },
        OpResult::Created { path: "/b".into(), zxid: 1 },
        OpResult::Created { path: "/a".into(), zxid: 2 },
        OpResult::Deleted,
        OpResult::Checked,
        OpResult::Data(ZnodeData::Empty, stat),
        OpResult::Data(ZnodeData::ControllerEpoch(ControllerEpoch(1)), stat),
        OpResult::Exists(None),
        OpResult::Exists(Some(stat)),
        OpResult::Children(vec![]),
        OpResult::Children(vec!["a".to_owned(), "b".to_owned()]),
        OpResult::Children(vec!["ab".to_owned(), String::new()]),
    ];
    results.extend(stats.into_iter().map(OpResult::Set));
    let connected = |session, timeout| ZooKeeperAnswer::Connected {
        session: SessionId(session),
        timeout: Micros(timeout),
    };
    let errors = [
        ZkError::NoNode,
        ZkError::NodeExists,
        ZkError::BadVersion,
        ZkError::NotEmpty,
        ZkError::SessionExpired,
        ZkError::RuntimeInconsistency,
    ];
    let mut all = vec![
        connected(1, 1),
        connected(2, 1),
        connected(1, 2),
        ZooKeeperAnswer::SessionExpired,
        ZooKeeperAnswer::Pong,
        ZooKeeperAnswer::WatchesSet,
        ZooKeeperAnswer::Closed,
        ZooKeeperAnswer::Multi(Ok(results[..2].to_vec())),
        ZooKeeperAnswer::Multi(Ok(Vec::new())),
        ZooKeeperAnswer::Multi(Err((0, ZkError::NoNode))),
        ZooKeeperAnswer::Multi(Err((1, ZkError::NoNode))),
        ZooKeeperAnswer::Multi(Err((0, ZkError::BadVersion))),
    ];
    all.extend(errors.into_iter().map(|error| ZooKeeperAnswer::Op(Err(error))));
    all.extend(results.into_iter().map(|result| ZooKeeperAnswer::Op(Ok(result))));
    let later = ZooKeeperResponse { zxid: 2, answer: ZooKeeperAnswer::Pong };
    all.into_iter().map(|answer| ZooKeeperResponse { zxid: 1, answer }).chain([later]).collect()
}

fn commands() -> Vec<NodeCommand> {
    let bytes = |text: &'static str| Some(Bytes::from_static(text.as_bytes()));
    let record = ProducerRecord { key: None, value: bytes("v"), headers: Vec::new() };
    let records = variations!(
        record,
        key = bytes(""),
        value = None,
        value = bytes("w"),
        headers = vec![("h".to_owned(), None)],
        headers = vec![("h".to_owned(), bytes(""))],
    );
    let produce =
        |send, partition, records| NodeCommand::Produce { send, partition, records, timestamp: None };
    let mut all: Vec<NodeCommand> =
        records.into_iter().map(|record| produce(SendId(1), partition(0), vec![record])).collect();
    let settings = |value: &str| BTreeMap::from([("a".to_owned(), value.to_owned())]);
    let counted = |partitions, replication_factor| Placement::Counted { partitions, replication_factor };
    let create =
        |placement, settings| NodeCommand::CreateTopic { topic: Topic::new("t"), placement, settings };
    let held = ReplicaAssignment { replicas: vec![BrokerId(1)], ..ReplicaAssignment::default() };
    all.extend([
        produce(SendId(2), partition(0), Vec::new()),
        produce(SendId(1), partition(1), Vec::new()),
        NodeCommand::ShutDown,
        NodeCommand::ExpireSession(NodeId(1)),
        NodeCommand::ExpireSession(NodeId(2)),
        NodeCommand::Assign(Vec::new()),
        NodeCommand::Assign(vec![(partition(0), StartAt::Reset)]),
        NodeCommand::Assign(vec![(partition(0), StartAt::Earliest)]),
        NodeCommand::Seek(partition(0), StartAt::Latest),
        NodeCommand::Seek(partition(0), StartAt::Ago(Micros(1))),
        NodeCommand::Seek(partition(0), StartAt::Ago(Micros(2))),
        NodeCommand::Seek(partition(0), StartAt::Offset(Offset(1))),
        NodeCommand::Seek(partition(0), StartAt::Offset(Offset(2))),
        create(counted(1, 2), BTreeMap::new()),
        create(counted(2, 1), BTreeMap::new()),
        create(counted(1, 2), settings("b")),
        create(counted(1, 2), settings("c")),
        create(Placement::Assigned(BTreeMap::from([(0, held.clone())])), BTreeMap::new()),
        create(Placement::Assigned(BTreeMap::from([(1, held)])), BTreeMap::new()),
        NodeCommand::AlterTopicConfig {
            topic: Topic::new("t"),
            settings: BTreeMap::from([("a".to_owned(), None)]),
        },
        NodeCommand::AlterTopicConfig {
            topic: Topic::new("t"),
            settings: BTreeMap::from([("a".to_owned(), Some(String::new()))]),
        },
        NodeCommand::ElectPreferredLeaders(Vec::new()),
        NodeCommand::ElectPreferredLeaders(vec![partition(0)]),
        NodeCommand::ReassignPartitions(BTreeMap::from([(partition(0), vec![BrokerId(1)])])),
        NodeCommand::ElectUncleanLeaders(vec![partition(0)]),
        NodeCommand::CancelReassignments(vec![partition(0)]),
        NodeCommand::ListReassignments,
        NodeCommand::AlterBrokerConfig { broker: None, settings: BTreeMap::from([("a".to_owned(), None)]) },
        NodeCommand::AlterBrokerConfig {
            broker: Some((BrokerId(1), NodeId(1))),
            settings: BTreeMap::from([("a".to_owned(), None)]),
        },
        NodeCommand::DeleteZnode("/a".to_owned()),
        NodeCommand::DeleteTopic(Topic::new("a")),
        NodeCommand::DeleteTopic(Topic::new("b")),
        NodeCommand::DeleteRecords { partition: partition(0), before: Offset(1) },
        NodeCommand::DeleteRecords { partition: partition(0), before: Offset(-1) },
        NodeCommand::DeleteRecords { partition: partition(1), before: Offset(1) },
    ]);
    all
}

#[test]
fn different_requests_are_encoded_differently() {
    let all = requests();
    assert!(all.len() > 80, "{}", all.len());
    all_differ(&all, encoding::request);
}

#[test]
fn different_responses_are_encoded_differently() {
    let all = responses();
    assert!(all.len() > 80, "{}", all.len());
    all_differ(&all, encoding::response);
}

#[test]
fn different_commands_and_watch_events_are_encoded_differently() {
    all_differ(&commands(), encoding::command);
    let kinds = [WatchKind::Created, WatchKind::Deleted, WatchKind::DataChanged, WatchKind::ChildrenChanged];
    let mut events: Vec<WatchEvent> = kinds.map(|kind| WatchEvent { path: "/a".into(), kind }).to_vec();
    events.push(WatchEvent { path: "/b".into(), kind: WatchKind::Created });
    all_differ(&events, encoding::watch_event);
}
