//! Tests the errors of topic ids, cluster ids and authorization, as brokers and controllers return them.

use super::refusals::{ask, with_kraft, with_zookeeper};
use super::requests::{alter_isr, assigned, counted, create, fetch_from, produce_to, reassign};
use super::{Cluster, tp};
use crate::common::znode::broker_path;
use crate::era::Era;
use crate::error::ErrorCode;
use crate::ids::{
    BrokerEpoch, BrokerId, ControllerEpoch, DirectoryId, LeaderEpoch, Topic, TopicId, ZkVersion,
};
use crate::log::records::TRANSACTIONAL;
use crate::messages::assign_replicas_to_dirs::{AssignReplicasToDirsRequest, AssignReplicasToDirsResponse};
use crate::messages::create_partitions::*;
use crate::messages::delete_topics::DeleteTopicsRequest;
use crate::messages::fetch::{FetchRequest, FetchResponse};
use crate::messages::leader_and_isr::{LeaderAndIsrPartition, LeaderAndIsrRequest};
use crate::messages::update_metadata::UpdateMetadataRequest;
use crate::messages::{Request, Response};

/// A topic id that no topic has.
const OTHER_ID: TopicId = TopicId(7);

/// Returns the error of each partition in a response.
fn codes(response: Option<Response>) -> Vec<Option<ErrorCode>> {
    match response.expect("a response") {
        Response::Produce(it) => it.partitions.iter().map(|one| one.result.err()).collect(),
        Response::Fetch(it) => it.partitions.iter().map(|one| one.error).collect(),
        Response::LeaderAndIsr(it) => it.partitions.iter().map(|(_, error)| *error).collect(),
        Response::AlterPartition(it) => it.partitions.into_iter().map(|(_, result)| result.err()).collect(),
        Response::AssignReplicasToDirs(AssignReplicasToDirsResponse { partitions: Ok(errors) }) => errors,
        other => panic!("{other:?}"),
    }
}

/// Makes a Produce, Fetch or AlterPartition request for the topic `t` name a topic id.
fn with_id(mut request: Request, id: TopicId) -> Request {
    match &mut request {
        Request::Produce(produce) => produce.topic_ids = vec![(Topic::new("t"), id)],
        Request::Fetch(fetch) => fetch.partitions[0].topic_id = Some(id),
        Request::AlterPartition(alter) => alter.partitions[0].topic_id = Some(id),
        other => panic!("{other:?}"),
    }
    request
}

fn fetch(partition: &str) -> Request {
    fetch_from(tp(partition), 0, None, (0, -1))
}

fn controller(cluster: &Cluster) -> usize {
    (1..=3)
        .find(|node| cluster.broker(*node).is_some_and(|it| it.controller_epoch().is_some()))
        .expect("a controller")
}

#[test]
fn a_leader_tells_an_unknown_topic_id_from_an_unknown_partition() {
    let mut cluster = with_kraft("4.3");
    let id = cluster.broker(1).metadata_image().unwrap().topic_ids[&Topic::new("t")];
    for (partition, id, expected) in [
        ("t-0", id, None),
        ("t-1", id, Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)),
        ("t-0", OTHER_ID, Some(ErrorCode::UNKNOWN_TOPIC_ID)),
        ("t-1", OTHER_ID, Some(ErrorCode::UNKNOWN_TOPIC_ID)),
    ] {
        for request in [fetch(partition), produce_to(partition, |_| ())] {
            assert_eq!(codes(ask(&mut cluster.network, 1, with_id(request, id))), [expected], "{partition}");
        }
    }
}

#[test]
fn a_fetch_session_keeps_the_name_of_a_deleted_topic() {
    let mut cluster = with_kraft("4.3");
    let id = cluster.broker(1).metadata_image().unwrap().topic_ids[&Topic::new("t")];
    let in_session = |session| with_id(fetch_from(tp("t-0"), 0, None, session), id);
    let Some(Response::Fetch(first)) = ask(&mut cluster.network, 1, in_session((0, 0))) else {
        panic!("no response")
    };
    ask(&mut cluster.network, 1, DeleteTopicsRequest::of_one(Topic::new("t")).into());
    cluster.network.run(3_000);
    let mut code = |request| codes(ask(&mut cluster.network, 1, request));
    assert_eq!(code(in_session((first.session, 1))), [Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)]);
    assert_eq!(code(with_id(fetch("t-0"), id)), [Some(ErrorCode::UNKNOWN_TOPIC_ID)]);
}

#[test]
fn an_existing_name_is_reported_before_an_invalid_assignment() {
    let mut cluster = with_kraft("4.3");
    let active = cluster.controller().expect("a controller");
    let response = ask(&mut cluster.network, active, create("t", assigned(&[(1, &[1])]), &[]));
    let error = response.expect("a response").refusal().map(|refusal| refusal.error);
    assert_eq!(error, Some(ErrorCode::TOPIC_ALREADY_EXISTS));
}

#[test]
fn a_log_with_another_topic_id_is_inconsistent() {
    let mut cluster = with_zookeeper("3.9");
    let (controller, controller_epoch) = (BrokerId(3), ControllerEpoch(9));
    let state = LeaderAndIsrPartition {
        partition: tp("t-0"),
        controller_epoch,
        leader: BrokerId(1),
        leader_epoch: LeaderEpoch(9),
        isr: vec![BrokerId(1)],
        zk_version: ZkVersion(9),
        replicas: vec![BrokerId(1)],
        adding: Vec::new(),
        removing: Vec::new(),
        is_new: false,
    };
    let (partitions, topic_ids) = (vec![state], vec![(Topic::new("t"), OTHER_ID)]);
    let live_brokers = cluster.broker(1).unwrap().data.replicas.metadata.live().to_vec();
    let lead = LeaderAndIsrRequest {
        controller,
        controller_epoch,
        broker_epoch: None,
        partitions: partitions.clone(),
        topic_ids: topic_ids.clone(),
        live_leaders: Vec::new(),
    };
    assert_eq!(codes(ask(&mut cluster.network, 1, lead.into())), [Some(ErrorCode::INCONSISTENT_TOPIC_ID)]);

    let update = UpdateMetadataRequest {
        controller,
        controller_epoch,
        broker_epoch: None,
        partitions,
        topic_ids,
        live_brokers,
        racks: Vec::new(),
    };
    ask(&mut cluster.network, 1, update.into());
    let mut code = |request| codes(ask(&mut cluster.network, 1, with_id(request, OTHER_ID)));
    assert_eq!(code(fetch("t-0")), [Some(ErrorCode::INCONSISTENT_TOPIC_ID)]);
    assert_eq!(code(produce_to("t-0", |_| ())), [Some(ErrorCode::UNKNOWN_TOPIC_ID)]);
}

#[test]
fn both_controllers_refuse_an_unknown_topic_id() {
    let unknown = [Some(ErrorCode::UNKNOWN_TOPIC_ID)];
    let alter = |epoch| with_id(alter_isr(epoch, "t-0", (0, 0), &[1]), OTHER_ID);

    let mut cluster = with_zookeeper("3.9");
    let (_, stat) = cluster.zookeeper().get(&broker_path(BrokerId(1))).expect("broker 1 is registered");
    let (epoch, active) = (BrokerEpoch(stat.czxid), controller(&cluster));
    assert_eq!(codes(ask(&mut cluster.network, active, alter(epoch))), unknown);

    let mut cluster = with_kraft("4.3");
    let epoch = cluster.broker(1).metadata_image().unwrap().brokers[&BrokerId(1)].epoch;
    let active = cluster.controller().expect("a controller");
    assert_eq!(codes(ask(&mut cluster.network, active, alter(epoch))), unknown);
    let assign = AssignReplicasToDirsRequest {
        broker: BrokerId(1),
        epoch,
        directory: DirectoryId(500),
        partitions: vec![(OTHER_ID, 0)],
    };
    assert_eq!(codes(ask(&mut cluster.network, active, assign.into())), unknown);
}

#[test]
fn a_transactional_batch_without_a_transactional_id_fails_the_whole_request() {
    let batches = [produce_to("t-0", |_| ()), produce_to("none-0", |it| it.attributes |= TRANSACTIONAL)];
    let [Request::Produce(mut request), Request::Produce(other)] = batches else { unreachable!() };
    request.partitions.extend(other.partitions);
    let response = ask(&mut with_kraft("4.3").network, 1, with_id(request.into(), OTHER_ID));
    assert_eq!(codes(response), [Some(ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED); 2]);
}

#[test]
fn a_topic_gets_no_partitions_during_a_reassignment() {
    let mut cluster = Cluster::new(Era::parse("3.9").unwrap(), 3, &[]);
    cluster.create_topic("t", &[1]);
    let active = controller(&cluster);
    // The reassignment cannot complete, because the new replica's broker has crashed and its session has not expired.
    let target = if active == 2 { 3 } else { 2 };
    cluster.kill(target);
    ask(&mut cluster.network, active, reassign("t-0", Some(&[target as i32])));
    let topic = Topic::new("t");
    let topics = [(topic, NewPartitions { topic, count: 2, assignment: None })].into();
    let request = CreatePartitionsRequest { topics, ..Default::default() };
    let response = ask(&mut cluster.network, active, request.into()).expect("a response");
    let mut response = CreatePartitionsResponse::try_from(response).unwrap();
    assert_eq!(
        response.topics.remove(&topic).unwrap().unwrap_err().code,
        ErrorCode::REASSIGNMENT_IN_PROGRESS
    );
}

#[test]
fn a_controller_refuses_a_fetch_from_another_cluster() {
    for release in ["3.3", "4.3"] {
        let Request::Fetch(fetch) = fetch("__cluster_metadata-0") else { unreachable!() };
        let request = FetchRequest { cluster_id: Some("other"), ..fetch };
        let response = ask(&mut with_kraft(release).network, 4, request.into());
        let response = FetchResponse::try_from(response.expect("a response")).unwrap();
        assert_eq!(response.error, Some(ErrorCode::INCONSISTENT_CLUSTER_ID), "{release}");
    }
}

#[test]
fn the_name_of_the_metadata_log_is_unauthorized_up_to_3_8() {
    for (release, code) in
        [("3.8", ErrorCode::TOPIC_AUTHORIZATION_FAILED), ("3.9", ErrorCode::INVALID_REQUEST)]
    {
        let mut cluster = with_kraft(release);
        let active = cluster.controller().expect("a controller");
        let response = ask(&mut cluster.network, active, create("__cluster_metadata", counted(1, 1), &[]));
        assert_eq!(
            response.expect("a response").refusal().map(|refusal| refusal.error),
            Some(code),
            "{release}"
        );
    }
}
