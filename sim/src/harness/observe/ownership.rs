//! Follows the assignments that the members of groups receive, to find the last owner of one partition.

use crate::harness::run_history::waiting::{Owner, Release};
use kafka::collections::SortedMap;
use kafka::consumer::protocol::read_assignment;
use kafka::ids::{TopicId, TopicPartition};
use kafka::messages::{Request, Response};
use kafka::time::Time;
use simulator::base::real_programs::instance::InstanceId;
use std::sync::Arc;

/// A member of a group, as its request names it.
#[derive(Clone)]
pub(super) struct Member {
    group: Arc<str>,
    id: Arc<str>,
}

impl Member {
    /// Returns the sender of a request whose response can have an assignment.
    pub fn asking_with(request: &Request) -> Option<Member> {
        let (group, id) = match request {
            Request::SyncGroup(sync) => (&sync.group, &sync.member),
            Request::ConsumerGroupHeartbeat(heartbeat) => (&heartbeat.group, &heartbeat.member),
            _ => return None,
        };
        Some(Member { group: Arc::clone(group), id: Arc::clone(id) })
    }
}

pub(super) struct Ownership {
    partition: TopicPartition,
    /// The last owner in each group, with its member id.
    owners: SortedMap<Arc<str>, (Arc<str>, Owner)>,
}

impl Ownership {
    pub fn new(partition: TopicPartition) -> Ownership {
        Ownership { partition, owners: SortedMap::new() }
    }

    pub fn on_request(&mut self, request: &Request, now: Time) {
        match request {
            Request::LeaveGroup(leave) => {
                for one in &leave.members {
                    self.release(&leave.group, &one.member, Release::Left(now));
                }
            }
            // A member leaves with a negative epoch.
            Request::ConsumerGroupHeartbeat(heartbeat) if heartbeat.epoch < 0 => {
                self.release(&heartbeat.group, &heartbeat.member, Release::Left(now));
            }
            _ => {}
        }
    }

    /// `topic_id` is that of the partition's topic.
    pub fn on_response(
        &mut self,
        instance: InstanceId,
        member: Member,
        response: &Response,
        topic_id: Option<TopicId>,
        now: Time,
    ) {
        let (id, is_assigned) = match response {
            Response::SyncGroup(sync) if sync.error.is_none() => {
                (member.id, read_assignment(&sync.assignment).is_ok_and(|own| own.contains(&self.partition)))
            }
            Response::ConsumerGroupHeartbeat(heartbeat) => {
                // A heartbeat has the assignment only if that has changed.
                let Some(topics) = &heartbeat.assignment else { return };
                let has_it = |(id, numbers): &(TopicId, Vec<i32>)| {
                    Some(*id) == topic_id && numbers.contains(&self.partition.partition)
                };
                (heartbeat.member.clone().unwrap_or(member.id), topics.iter().any(has_it))
            }
            _ => return,
        };
        if is_assigned {
            self.owners.insert(member.group, (id, Owner { instance, assigned_at: now, release: None }));
        } else {
            self.release(&member.group, &id, Release::Revoked(now));
        }
    }

    fn release(&mut self, group: &str, member: &str, release: Release) {
        if let Some((_, owner)) = self.owners.get_mut(group).filter(|(id, _)| **id == *member) {
            owner.release.get_or_insert(release);
        }
    }

    pub fn into_owners(self) -> SortedMap<Arc<str>, Owner> {
        self.owners.into_iter().map(|(group, (_, owner))| (group, owner)).collect()
    }
}
