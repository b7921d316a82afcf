//! Tests of a consumer group in a whole cluster: creating the offsets topic, finding the coordinator, writing the
//! group's state, and loading that state on another broker.

use super::*;
use crate::broker::control_plane::metadata_cache::LEADER_DURING_DELETE;
use crate::error::ErrorCode;
use crate::group::OFFSETS_TOPIC;
use crate::group::metadata::GroupState;
use crate::ids::{ControllerEpoch, LeaderEpoch, Offset, ZkVersion};
use crate::messages::ApiKey;
use crate::messages::find_coordinator::FindCoordinatorRequest;
use crate::messages::heartbeat::HeartbeatRequest;
use crate::messages::join_group::{JoinGroupRequest, JoinGroupResponse};
use crate::messages::leader_and_isr::{LeaderAndIsrPartition, LeaderAndIsrRequest};
use crate::messages::offset_commit::{OffsetCommitPartition, OffsetCommitRequest};
use crate::messages::offset_fetch::OffsetFetchRequest;
use crate::messages::sync_group::SyncGroupRequest;
use crate::messages::update_metadata::UpdateMetadataRequest;

impl Cluster {
    /// Sends a request in the newest version and runs the cluster for `millis` ms. Returns the response.
    fn answer(&mut self, node: usize, request: impl Into<Request>, millis: i64) -> Option<Response> {
        let request = request.into();
        let version = request.api().newest_version(self.era.release).expect("known");
        self.replies.clear();
        self.ask(node, version, request);
        self.run(millis);
        self.replies.pop()
    }

    fn coordinator(&mut self, node: usize) -> Result<usize, ErrorCode> {
        match self.answer(node, FindCoordinatorRequest::of_group(&"g".into()), 0) {
            Some(Response::FindCoordinator(answer)) => {
                answer.coordinator.map(|(_, endpoint)| usize::from(endpoint.node.0))
            }
            other => panic!("{other:?}"),
        }
    }

    fn join(&mut self, node: usize, member: &str) -> JoinGroupResponse {
        let request = JoinGroupRequest {
            group: "g".into(),
            client: "c".into(),
            session_timeout: Micros::from_millis(30_000),
            rebalance_timeout: Micros::from_millis(60_000),
            member: member.into(),
            instance: None,
            protocol_type: "consumer".into(),
            protocols: vec![("range".into(), Bytes::from_static(b"orders"))],
            reason: None,
        };
        match self.answer(node, request, 4_000) {
            Some(Response::JoinGroup(answer)) => answer,
            other => panic!("{other:?}"),
        }
    }

    fn commit(&mut self, node: usize, member: &str, partition: &str, offset: i64) -> Option<ErrorCode> {
        let committed = OffsetCommitPartition {
            partition: tp(partition),
            offset: Offset(offset),
            leader_epoch: None,
            metadata: "".into(),
        };
        let request = OffsetCommitRequest {
            group: "g".into(),
            generation: if member.is_empty() { -1 } else { 1 },
            member: member.into(),
            instance: None,
            retention: None,
            partitions: vec![committed],
            topic_ids: Vec::new(),
        };
        match self.answer(node, request, 2_000) {
            Some(Response::OffsetCommit(answer)) => answer.partitions[0].1,
            other => panic!("{other:?}"),
        }
    }

    fn committed(&mut self, node: usize) -> Result<i64, ErrorCode> {
        let partitions = Some(vec![tp("orders-0")]);
        let request = OffsetFetchRequest {
            member: None,
            group: "g".into(),
            partitions,
            require_stable: false,
            topic_ids: Vec::new(),
        };
        match self.answer(node, request, 0) {
            Some(Response::OffsetFetch(answer)) => match answer.error {
                Some(error) => Err(error),
                None => answer.partitions[0].1.clone().map(|committed| committed.offset.0),
            },
            other => panic!("{other:?}"),
        }
    }
}

fn three(release: &str, settings: &[(&str, &str)]) -> Cluster {
    let mut all = vec![
        ("zookeeper.session.timeout.ms", "6000"),
        ("auto.leader.rebalance.enable", "false"),
        ("offsets.topic.num.partitions", "4"),
    ];
    all.extend(settings);
    Cluster::new(Era::parse(release).expect("a release"), 3, &all)
}

#[test]
fn a_group_is_stored_in_the_offsets_topic_and_survives_a_coordinator_crash() {
    for release in ["0.10.2", "0.11.0", "2.0", "2.8", "3.9"] {
        let mut cluster = three(release, &[]);
        cluster.create_topic("orders", &[1, 2, 3]);
        // Two brokers create the offsets topic concurrently. The second creation fails, which is harmless.
        assert_eq!(cluster.coordinator(1), Err(ErrorCode::COORDINATOR_NOT_AVAILABLE), "{release}: none yet");
        assert_eq!(cluster.coordinator(2), Err(ErrorCode::COORDINATOR_NOT_AVAILABLE), "{release}: none yet");
        cluster.run(3_000);
        let coordinator = cluster.coordinator(1).expect("the offsets topic exists");
        let partition = crate::group::partition_for("g", 4);
        let partition = format!("{OFFSETS_TOPIC}-{partition}");
        assert_eq!(cluster.leader(&partition), Some(coordinator), "{release}");
        let other = if coordinator == 1 { 2 } else { 1 };
        assert_eq!(cluster.join(other, "").error, Some(ErrorCode::NOT_COORDINATOR), "{release}");

        let mut joined = cluster.join(coordinator, "");
        let member = joined.member.clone();
        if joined.error.is_some() {
            assert_eq!(joined.error, Some(ErrorCode::MEMBER_ID_REQUIRED), "{release}");
            joined = cluster.join(coordinator, &member);
        }
        assert_eq!((joined.error, joined.generation, &joined.leader), (None, 1, &member), "{release}");
        let sync = SyncGroupRequest {
            group: "g".into(),
            generation: 1,
            member: member.clone(),
            instance: None,
            protocol_type: None,
            protocol: None,
            assignments: vec![(member.clone(), Bytes::from_static(b"all"))],
        };
        let Some(Response::SyncGroup(synced)) = cluster.answer(coordinator, sync, 1_000) else {
            panic!("{release}: not written")
        };
        assert_eq!((synced.error, &synced.assignment[..]), (None, &b"all"[..]), "{release}");
        assert_eq!(cluster.commit(coordinator, &member, "orders-0", 42), None, "{release}");
        let unknown = Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
        assert_eq!(cluster.commit(coordinator, &member, "nowhere-0", 42), unknown, "{release}");
        assert_eq!(cluster.committed(coordinator), Ok(42), "{release}");

        cluster.kill(coordinator);
        cluster.run(9_000);
        let next = cluster.coordinator(other).expect("a new coordinator exists");
        assert_ne!(next, coordinator, "{release}");
        assert_eq!(cluster.committed(next), Ok(42), "{release}");
        let groups = cluster.broker(next).expect("the broker runs").groups();
        let group = groups.group("g").expect("the group was loaded from the log");
        assert_eq!((group.state, group.generation), (GroupState::Stable, 1), "{release}");
        let heartbeat =
            HeartbeatRequest { group: "g".into(), generation: 1, member: member.clone(), instance: None };
        let Some(Response::Heartbeat(answer)) = cluster.answer(next, heartbeat, 0) else {
            panic!("{release}")
        };
        assert_eq!(answer.error, None, "{release}: the member need not rejoin");

        // The old coordinator restarts as a follower and rejects requests for the group.
        cluster.start(coordinator);
        cluster.run(5_000);
        assert_eq!(cluster.committed(coordinator), Err(ErrorCode::NOT_COORDINATOR), "{release}");
    }
}

#[test]
fn a_coordinator_resigns_only_for_a_live_leader_and_drops_offsets_of_deleted_topics() {
    let mut cluster = three("2.0", &[]);
    cluster.create_topic("orders", &[1, 2, 3]);
    assert!(cluster.coordinator(1).is_err());
    cluster.run(3_000);
    let coordinator = cluster.coordinator(1).expect("the offsets topic exists");
    assert_eq!(cluster.commit(coordinator, "", "orders-0", 42), None);
    let partition = tp(&format!("{OFFSETS_TOPIC}-{}", crate::group::partition_for("g", 4)));
    let state = |partition, leader, epoch| LeaderAndIsrPartition {
        partition,
        controller_epoch: ControllerEpoch(9),
        leader: BrokerId(leader),
        leader_epoch: LeaderEpoch(epoch),
        isr: vec![BrokerId(leader)],
        zk_version: ZkVersion(9),
        replicas: vec![BrokerId(1), BrokerId(2), BrokerId(3)],
        adding: Vec::new(),
        removing: Vec::new(),
        is_new: false,
    };
    let next = if coordinator == 1 { 2 } else { 1 };
    // Send the group coordinator two LeaderAndIsr requests that move the leadership of the group's offsets partition.
    // The first names broker 9, which is not alive, so the coordinator must keep the group. The second names a live
    // broker, so the coordinator must resign.
    for (leader, epoch, committed) in [(9, 20, Ok(42)), (next, 21, Err(ErrorCode::NOT_COORDINATOR))] {
        if leader == next {
            let deleted = state(tp("orders-0"), LEADER_DURING_DELETE.0, 9);
            let update = UpdateMetadataRequest {
                controller: BrokerId(1),
                controller_epoch: ControllerEpoch(9),
                broker_epoch: None,
                partitions: vec![deleted],
                topic_ids: Vec::new(),
                live_brokers: (1..=3).map(|id| (BrokerId(id), NodeId(id as u16).into())).collect(),
                racks: Vec::new(),
            };
            cluster.answer(coordinator, update, 0);
            assert_eq!(cluster.committed(coordinator), Ok(-1));
        }
        let request = LeaderAndIsrRequest {
            controller: BrokerId(1),
            controller_epoch: ControllerEpoch(9),
            broker_epoch: None,
            partitions: vec![state(partition, leader, epoch)],
            topic_ids: Vec::new(),
            live_leaders: Vec::new(),
        };
        cluster.answer(coordinator, request, 0);
        assert_eq!(cluster.committed(coordinator), committed, "{leader} leads");
    }
}

#[test]
fn an_offset_commit_fails_without_enough_replicas() {
    let mut cluster = three("2.8", &[("min.insync.replicas", "3"), ("offsets.commit.timeout.ms", "1000")]);
    cluster.create_topic("orders", &[1, 2, 3]);
    assert!(cluster.coordinator(1).is_err());
    cluster.run(3_000);
    let coordinator = cluster.coordinator(1).expect("the offsets topic exists");
    let follower = if coordinator == 3 { 2 } else { 3 };
    cluster.kill(follower);
    let commit = |cluster: &mut Cluster| {
        let request = |offset| OffsetCommitRequest {
            group: "g".into(),
            generation: -1,
            member: "".into(),
            instance: None,
            retention: None,
            partitions: vec![OffsetCommitPartition {
                partition: tp("orders-0"),
                offset: Offset(offset),
                leader_epoch: None,
                metadata: "".into(),
            }],
            topic_ids: Vec::new(),
        };
        match cluster.answer(coordinator, request(7), 2_000) {
            Some(Response::OffsetCommit(answer)) => answer.partitions[0].1,
            other => panic!("{other:?}"),
        }
    };
    assert_eq!(commit(&mut cluster), Some(ErrorCode::REQUEST_TIMED_OUT), "a dead follower is in the ISR");
    assert_eq!(cluster.committed(coordinator), Ok(-1));
    cluster.run(40_000);
    assert_eq!(commit(&mut cluster), Some(ErrorCode::COORDINATOR_NOT_AVAILABLE), "NOT_ENOUGH_REPLICAS");
    assert_eq!(cluster.committed(coordinator), Ok(-1));
}

#[test]
fn the_offsets_topic_is_created_with_fewer_replicas_only_before_0_11() {
    for (release, made) in [("0.10.2", true), ("0.11.0", false)] {
        let settings = [("offsets.topic.num.partitions", "1")];
        let mut cluster = Cluster::new(Era::parse(release).expect("a release"), 2, &settings);
        assert!(cluster.coordinator(1).is_err());
        cluster.run(3_000);
        assert_eq!(cluster.coordinator(1).is_ok(), made, "{release}: KAFKA-3959");
        let api = ApiKey::FindCoordinator.name_in(&cluster.era);
        assert_eq!(api, if made { "GroupCoordinator" } else { "FindCoordinator" });
    }
}
