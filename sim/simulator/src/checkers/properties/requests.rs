//! Reads from a request the group, the member and the producer that it is about, and finds the replica that serves it.

use crate::checkers::findings::Subject;
use kafka::broker::Broker;
use kafka::broker::replica::view::{ReplicaView, Role};
use kafka::group::coordinator::GroupCoordinator;
use kafka::ids::TopicPartition;
use kafka::messages::share_acknowledge::ShareAcknowledgeRequest;
use kafka::messages::{Request, share_state};
use std::sync::Arc;

/// The member that a request to a group coordinator names.
pub(super) struct Sender<'a> {
    pub group: &'a Arc<str>,
    pub member: &'a Arc<str>,
    pub instance: Option<&'a Arc<str>>,
    /// The generation or member epoch, if the request has one.
    pub generation: Option<i32>,
}

impl<'a> Sender<'a> {
    pub fn of(request: &'a Request) -> Option<Sender<'a>> {
        let (group, member, instance, generation) = match request {
            Request::JoinGroup(it) => (&it.group, &it.member, it.instance.as_ref(), None),
            Request::SyncGroup(it) => (&it.group, &it.member, it.instance.as_ref(), Some(it.generation)),
            Request::Heartbeat(it) => (&it.group, &it.member, it.instance.as_ref(), Some(it.generation)),
            Request::OffsetCommit(it) => (&it.group, &it.member, it.instance.as_ref(), Some(it.generation)),
            Request::TxnOffsetCommit(it) => {
                (&it.group.group, &it.group.member, it.group.instance.as_ref(), Some(it.group.generation))
            }
            Request::ConsumerGroupHeartbeat(it) => {
                (&it.group, &it.member, it.instance.as_ref(), Some(it.epoch))
            }
            Request::ShareGroupHeartbeat(it) => (&it.group, &it.member, None, Some(it.epoch)),
            _ => return None,
        };
        Some(Sender { group, member, instance, generation })
    }
}

/// Returns the partition of `__consumer_offsets` that stores a group.
pub(super) fn partition_of_group(groups: &GroupCoordinator, group: &str) -> TopicPartition {
    TopicPartition { topic: groups.topic(), partition: groups.partition_of(group) }
}

/// Returns the transactional id of a request to a transaction coordinator.
pub(super) fn transactional_id(request: &Request) -> Option<&Arc<str>> {
    match request {
        Request::InitProducerId(init) => init.transactional_id.as_ref(),
        Request::AddPartitionsToTxn(add) => Some(&add.transactional_id),
        Request::AddOffsetsToTxn(add) => Some(&add.transactional_id),
        Request::EndTxn(end) => Some(&end.transactional_id),
        _ => None,
    }
}

/// Returns the group of a request that a member or a consumer sends to a group coordinator.
pub(super) fn group_of(request: &Request) -> Option<&Arc<str>> {
    match request {
        Request::LeaveGroup(leave) => Some(&leave.group),
        Request::OffsetFetch(fetch) => Some(&fetch.group),
        _ => Some(Sender::of(request)?.group),
    }
}

/// Returns the share session of a request.
pub(super) fn session_of(request: &Request) -> Option<&ShareAcknowledgeRequest> {
    match request {
        Request::ShareFetch(fetch) => Some(&fetch.session),
        Request::ShareAcknowledge(session) => Some(session),
        _ => None,
    }
}

/// Returns the group, the member and the transactional id that a request names.
pub(super) fn subject_of(request: &Request) -> Subject {
    if let Some(session) = session_of(request) {
        return Subject::cluster().with_group(&session.group).with_member(&session.member);
    }
    let of_share_state = || share_state::calls(request)?.first().map(|(key, _)| &key.group);
    Subject {
        group: group_of(request).or_else(of_share_state).cloned(),
        member: Sender::of(request).map(|sender| sender.member.clone()),
        transactional_id: transactional_id(request).cloned(),
        ..Subject::cluster()
    }
}

/// Returns a broker's replica of a partition, if that replica is the leader.
pub(super) fn led(broker: &Broker, partition: TopicPartition) -> Option<ReplicaView<'_>> {
    broker.replica(partition).filter(|view| view.role == Role::Leader)
}
