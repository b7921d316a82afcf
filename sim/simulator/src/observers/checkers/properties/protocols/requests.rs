//! Reads from a request the group, the member and the producer that it is about.

use crate::observers::checkers::findings::Subject;
use kafka::group::coordinator::GroupCoordinator;
use kafka::ids::TopicPartition;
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

/// Returns the group, the member and the transactional id that a request names.
pub(super) fn subject_of(request: &Request) -> Subject {
    let subject = Subject { transactional_id: transactional_id(request).cloned(), ..Subject::cluster() };
    if let Some(sender) = Sender::of(request) {
        return subject.with_group(sender.group).with_member(sender.member);
    }
    match request {
        Request::LeaveGroup(leave) => subject.with_group(&leave.group),
        Request::OffsetFetch(fetch) => subject.with_group(&fetch.group),
        Request::ShareFetch(fetch) => {
            subject.with_group(&fetch.session.group).with_member(&fetch.session.member)
        }
        Request::ShareAcknowledge(session) => subject.with_group(&session.group).with_member(&session.member),
        _ => match share_state::calls(request).and_then(|calls| calls.first()) {
            Some((key, _)) => subject.with_group(&key.group),
            None => subject,
        },
    }
}
