//! A share group and its members. A group changes only by replaying its records.

use super::records::Record;
use crate::collections::{Collect, SortedMap, SortedSet};
use crate::group::Name;
use crate::group::consumer::Partitions;
use crate::ids::TopicId;
use crate::rules::Rules;
use crate::time::Timestamp;
use std::collections::BTreeSet;
use std::sync::Arc;

#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct ShareSubscription {
    pub rack: Option<Name>,
    /// The `client.id`.
    pub client: Name,
    pub topics: BTreeSet<Name>,
}

#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct ShareMember {
    pub subscription: Arc<ShareSubscription>,
    pub epoch: i32,
    /// The epoch that the member had before its current one.
    ///
    /// Internal: not covered by the compatibility promise.
    #[doc(hidden)]
    pub previous_epoch: i32,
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

#[derive(Clone, PartialEq, Debug)]
pub struct ShareGroup {
    pub epoch: i32,
    /// The hash of the subscribed topics.
    pub(super) hash: i64,
    pub(super) assignment_epoch: i32,
    pub(super) assigned_at: Option<Timestamp>,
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
