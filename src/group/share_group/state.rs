//! A share group and its members. A group changes only by replaying its records.

use super::records::Record;
use crate::collections::{Collect, SortedMap, SortedSet};
use crate::group::Name;
use crate::group::consumer_group::Partitions;
use crate::ids::TopicId;
use crate::rules::Rules;
use crate::time::Timestamp;
use std::collections::BTreeSet;
use std::sync::Arc;

/// What a member of a share group tells its coordinator about itself.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct ShareSubscription {
    /// The member's `client.rack`.
    pub rack: Option<Name>,
    /// The `client.id`.
    pub client: Name,
    /// The names of the topics that the member subscribes to.
    pub topics: BTreeSet<Name>,
}

/// A member of a share group, as its coordinator knows it.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct ShareMember {
    /// The member's latest subscription.
    pub subscription: Arc<ShareSubscription>,
    /// The member epoch.
    pub epoch: i32,
    /// The epoch that the member had before its current one.
    pub previous_epoch: i32,
    /// The partitions that are assigned to the member.
    pub assigned: Arc<Partitions>,
}

/// Which partitions have a state in the share coordinator.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(in crate::group) struct StatePartitions {
    pub initializing: Partitions,
    pub initialized: Partitions,
    /// The topics whose state is being deleted.
    pub deleting: SortedSet<TopicId>,
    /// The names of all these topics.
    pub names: SortedMap<TopicId, Name>,
}

/// A share group, as its coordinator knows it.
#[derive(Clone, PartialEq, Debug)]
pub struct ShareGroup {
    /// The group epoch.
    pub epoch: i32,
    /// The hash of the subscribed topics.
    pub(super) hash: i64,
    pub(super) assignment_epoch: i32,
    pub(super) assigned_at: Option<Timestamp>,
    /// The members, by their ids.
    pub members: SortedMap<Name, ShareMember>,
    pub(super) targets: SortedMap<Name, Arc<Partitions>>,
    pub(super) partitions: Arc<StatePartitions>,
}

impl ShareGroup {
    pub(in crate::group) fn new(rules: &Rules) -> ShareGroup {
        let (epoch, (members, targets, partitions)) = (rules.first_group_epoch.epoch(), Default::default());
        ShareGroup {
            epoch,
            hash: 0,
            assignment_epoch: epoch,
            assigned_at: None,
            members,
            targets,
            partitions,
        }
    }

    /// Returns the name of the group's state in ListGroups and ShareGroupDescribe.
    pub fn state(&self) -> &'static str {
        if self.members.is_empty() { "Empty" } else { "Stable" }
    }

    /// Returns the names of the topics that any member subscribes to.
    pub fn subscribed_topics(&self) -> SortedSet<&Name> {
        self.members.values().flat_map(|member| &member.subscription.topics).collect_set()
    }

    pub(in crate::group) fn replay(&mut self, record: &Record) {
        match record.clone() {
            Record::Epoch(epoch) => (self.epoch, self.hash) = epoch.unwrap_or((self.epoch, 0)),
            Record::Subscription(id, Some(subscription)) => {
                self.members.entry(id).or_default().subscription = subscription
            }
            Record::Subscription(id, None) => _ = self.members.remove(&id),
            Record::TargetEpoch(epoch) => {
                (self.assignment_epoch, self.assigned_at) = epoch.unwrap_or((-1, None))
            }
            Record::Target(id, Some(target)) => _ = self.targets.insert(id, target),
            Record::Target(id, None) => _ = self.targets.remove(&id),
            Record::Assignment(id, Some((epochs, assigned))) => {
                let member = self.members.entry(id).or_default();
                ((member.epoch, member.previous_epoch), member.assigned) = (epochs, assigned);
            }
            // The tombstone of the member's subscription follows.
            Record::Assignment(_, None) => {}
            Record::Partitions(partitions) => self.partitions = partitions.unwrap_or_default(),
        }
    }
}
