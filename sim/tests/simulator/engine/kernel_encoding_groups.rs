//! Tests of `simulator::engine::kernel::encoding::groups`.

use bytes::Bytes;
use kafka::error::ErrorCode;
use kafka::ids::{BrokerId, LeaderEpoch, NodeId, Offset, TopicPartition};
use kafka::messages::find_coordinator::{CoordinatorType, FindCoordinatorRequest, FindCoordinatorResponse};
use kafka::messages::heartbeat::{HeartbeatRequest, HeartbeatResponse};
use kafka::messages::join_group::{JoinGroupRequest, JoinGroupResponse, JoinedMember};
use kafka::messages::leave_group::{LeaveGroupRequest, LeaveGroupResponse, LeavingMember, LeftMember};
use kafka::messages::offset_commit::{OffsetCommitPartition, OffsetCommitRequest, OffsetCommitResponse};
use kafka::messages::offset_fetch::{CommittedOffset, OffsetFetchRequest, OffsetFetchResponse};
use kafka::messages::sync_group::{SyncGroupRequest, SyncGroupResponse};
use kafka::messages::{Request, Response};
use kafka::time::Micros;
use simulator::engine::kernel::hash::RunningHash;
use std::sync::Arc;

/// Test helper that adds `$message` to the list `$all`, and then adds one modified copy of the message for each
/// closure argument.
macro_rules! vary {
    ($all:ident, $message:expr, $(|$it:ident| $change:expr),* $(,)?) => {
        let message = $message;
        $all.push(message.clone().into());
        $({
            let mut changed = message.clone();
            let $it = &mut changed;
            $change;
            $all.push(changed.into());
        })*
    };
}

fn all_differ<T: std::fmt::Debug>(messages: &[T], encode: impl Fn(&mut RunningHash, &T)) {
    let mut seen = std::collections::BTreeMap::new();
    for message in messages {
        let mut hash = RunningHash::default();
        encode(&mut hash, message);
        if let Some(twin) = seen.insert(hash.value(), message) {
            panic!("two messages have the same encoding:\n{twin:?}\n{message:?}");
        }
    }
}

fn x() -> Arc<str> {
    "x".into()
}

fn p(number: i32) -> TopicPartition {
    TopicPartition::new("t", number)
}

#[test]
fn different_requests_have_different_hashes() {
    let mut all: Vec<Request> = Vec::new();
    let committed =
        OffsetCommitPartition { partition: p(0), offset: Offset(1), leader_epoch: None, metadata: "".into() };
    vary!(
        all,
        OffsetCommitRequest {
            group: "g".into(),
            generation: 1,
            member: "m".into(),
            instance: None,
            retention: None,
            partitions: vec![committed],
            topic_ids: Vec::new()
        },
        |it| it.group = x(),
        |it| it.generation = 2,
        |it| it.member = x(),
        |it| it.instance = Some("".into()),
        |it| it.retention = Some(Micros(1)),
        |it| it.partitions[0].partition = p(1),
        |it| it.partitions[0].offset = Offset(2),
        |it| it.partitions[0].leader_epoch = Some(LeaderEpoch(0)),
        |it| it.partitions[0].metadata = x(),
        |it| it.partitions.clear(),
    );
    vary!(
        all,
        OffsetFetchRequest {
            member: None,
            group: "g".into(),
            partitions: None,
            require_stable: false,
            topic_ids: Vec::new()
        },
        |it| it.group = x(),
        |it| it.partitions = Some(Vec::new()),
        |it| it.partitions = Some(vec![p(0)]),
        |it| it.require_stable = true,
    );
    vary!(all, FindCoordinatorRequest::of_group(&"g".into()), |it| it.key = x(), |it| it.key_type =
        CoordinatorType::Transaction,);
    vary!(
        all,
        JoinGroupRequest {
            group: "g".into(),
            client: "c".into(),
            session_timeout: Micros(1),
            rebalance_timeout: Micros(1),
            member: "".into(),
            instance: None,
            protocol_type: "consumer".into(),
            protocols: vec![("range".into(), Bytes::from_static(b"1"))],
            reason: None,
        },
        |it| it.group = x(),
        |it| it.client = x(),
        |it| it.session_timeout = Micros(2),
        |it| it.rebalance_timeout = Micros(2),
        |it| it.member = x(),
        |it| it.instance = Some("".into()),
        |it| it.protocol_type = x(),
        |it| it.protocols[0].0 = x(),
        |it| it.protocols[0].1 = Bytes::from_static(b"2"),
        |it| it.protocols.clear(),
        |it| it.reason = Some("".into()),
    );
    vary!(
        all,
        HeartbeatRequest { group: "g".into(), generation: 1, member: "m".into(), instance: None },
        |it| it.group = x(),
        |it| it.generation = 2,
        |it| it.member = x(),
        |it| it.instance = Some("".into()),
    );
    let leaving = LeavingMember { member: "m".into(), instance: None, reason: None };
    vary!(
        all,
        LeaveGroupRequest { group: "g".into(), members: vec![leaving] },
        |it| it.group = x(),
        |it| it.members[0].member = x(),
        |it| it.members[0].instance = Some("".into()),
        |it| it.members[0].reason = Some("".into()),
        |it| it.members.clear(),
    );
    vary!(
        all,
        SyncGroupRequest {
            group: "g".into(),
            generation: 1,
            member: "m".into(),
            instance: None,
            protocol_type: None,
            protocol: None,
            assignments: vec![("m".into(), Bytes::from_static(b"1"))],
        },
        |it| it.group = x(),
        |it| it.generation = 2,
        |it| it.member = x(),
        |it| it.instance = Some("".into()),
        |it| it.protocol_type = Some("".into()),
        |it| it.protocol = Some("".into()),
        |it| it.assignments[0].0 = x(),
        |it| it.assignments[0].1 = Bytes::from_static(b"2"),
        |it| it.assignments.clear(),
    );
    all_differ(&all, simulator::engine::kernel::encoding::request);
}

#[test]
fn different_responses_have_different_hashes() {
    let refused = Some(ErrorCode::NOT_COORDINATOR);
    let mut all: Vec<Response> = Vec::new();
    vary!(
        all,
        OffsetCommitResponse { partitions: vec![(p(0), None)] },
        |it| it.partitions[0].0 = p(1),
        |it| it.partitions[0].1 = refused,
    );
    let committed = CommittedOffset { offset: Offset(1), leader_epoch: None, metadata: "".into() };
    vary!(
        all,
        OffsetFetchResponse { error: None, partitions: vec![(p(0), Ok(committed.clone()))] },
        |it| it.error = refused,
        |it| it.partitions[0].0 = p(1),
        |it| it.partitions[0].1 = Err(ErrorCode::NOT_COORDINATOR),
        |it| it.partitions[0].1 = Ok(CommittedOffset { offset: Offset(-1), ..committed.clone() }),
        |it| it.partitions[0].1 =
            Ok(CommittedOffset { leader_epoch: Some(LeaderEpoch(0)), ..committed.clone() }),
        |it| it.partitions[0].1 = Ok(CommittedOffset { metadata: x(), ..committed.clone() }),
    );
    vary!(
        all,
        FindCoordinatorResponse { coordinator: Ok((BrokerId(1), NodeId(1).into())) },
        |it| it.coordinator = Ok((BrokerId(2), NodeId(1).into())),
        |it| it.coordinator = Ok((BrokerId(1), NodeId(2).into())),
        |it| it.coordinator = Err(ErrorCode::COORDINATOR_NOT_AVAILABLE),
    );
    let member = JoinedMember { member: "m".into(), instance: None, subscription: Bytes::new() };
    vary!(
        all,
        JoinGroupResponse {
            error: None,
            generation: 1,
            protocol_type: None,
            protocol: None,
            leader: "m".into(),
            skip_assignment: false,
            member: "m".into(),
            members: vec![member],
        },
        |it| it.error = refused,
        |it| it.generation = 2,
        |it| it.protocol_type = Some("".into()),
        |it| it.protocol = Some("".into()),
        |it| it.leader = x(),
        |it| it.skip_assignment = true,
        |it| it.member = x(),
        |it| it.members[0].member = x(),
        |it| it.members[0].instance = Some("".into()),
        |it| it.members[0].subscription = Bytes::from_static(b"1"),
        |it| it.members.clear(),
    );
    vary!(all, HeartbeatResponse { error: None }, |it| it.error = refused);
    let left = LeftMember { member: "m".into(), instance: None, error: None };
    vary!(
        all,
        LeaveGroupResponse { error: None, members: vec![left] },
        |it| it.error = refused,
        |it| it.members[0].member = x(),
        |it| it.members[0].instance = Some("".into()),
        |it| it.members[0].error = refused,
        |it| it.members.clear(),
    );
    vary!(
        all,
        SyncGroupResponse { error: None, protocol_type: None, protocol: None, assignment: Bytes::new() },
        |it| it.error = refused,
        |it| it.protocol_type = Some("".into()),
        |it| it.protocol = Some("".into()),
        |it| it.assignment = Bytes::from_static(b"1"),
    );
    all_differ(&all, simulator::engine::kernel::encoding::response);
}
