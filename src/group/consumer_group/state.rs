//! The state of a consumer group (`ConsumerGroup`, `ConsumerGroupMember`), and how each record changes it.

use super::records::Record;
use crate::collections::{Collect, SortedMap, SortedSet};
use crate::config::ServerAssignor;
use crate::group::Name;
use crate::hash_order::HashOrder;
use crate::ids::TopicId;
use crate::messages::consumer_group_heartbeat::{LEAVE, TopicPartitions};
use crate::rules::Rules;
use crate::safety::GroupCheck;
use crate::time::Timestamp;
use bytes::Bytes;
use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Partitions, each as the id of its topic and its number.
pub type Partitions = SortedSet<(TopicId, i32)>;

/// Partitions that a member owns, each with the epoch in which it got the partition.
pub type Owned = SortedMap<(TopicId, i32), i32>;

/// The state of a consumer group, which follows from its epochs and its members.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum ConsumerGroupState {
    /// The group has no members.
    Empty,
    /// No target assignment has been computed for the group epoch yet.
    Assigning,
    /// A member has not reached its target assignment yet.
    Reconciling,
    /// Every member has its target assignment.
    Stable,
}

impl ConsumerGroupState {
    /// Returns Kafka's name for the state.
    pub fn name(self) -> &'static str {
        match self {
            ConsumerGroupState::Empty => "Empty",
            ConsumerGroupState::Assigning => "Assigning",
            ConsumerGroupState::Reconciling => "Reconciling",
            ConsumerGroupState::Stable => "Stable",
        }
    }
}

/// How far a member has come towards its target assignment. The numbers are those in the log.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum MemberState {
    /// The member has its whole assignment for its epoch.
    Stable = 0,
    /// The member must revoke partitions before its epoch can rise.
    Unrevoked = 1,
    /// The member waits for partitions that others have not revoked yet.
    Unreleased = 2,
}

/// What a member of the classic protocol has sent in JoinGroup.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ClassicProtocols {
    /// The member's `session.timeout.ms`.
    pub session_timeout: i32,
    /// The member's assignors, each with its serialized subscription.
    pub protocols: Vec<(Name, Bytes)>,
}

/// What a member has told the coordinator about itself.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Subscription {
    /// The `group.instance.id` of a static member.
    pub instance: Option<Name>,
    /// The member's `client.rack`.
    pub rack: Option<Name>,
    /// The member's `client.id`.
    pub client: Name,
    /// The member's host address.
    pub host: Name,
    /// The names of the subscribed topics.
    pub topics: Arc<BTreeSet<Name>>,
    /// The regular expression that further topics match.
    pub pattern: Option<Name>,
    /// How many milliseconds the member may take to revoke partitions.
    pub rebalance_timeout: i32,
    /// The assignor that the member prefers.
    pub assignor: Option<Name>,
    /// `None` unless the member uses the classic protocol.
    pub classic: Option<ClassicProtocols>,
}

/// The epoch and the partitions of a member.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Assignment {
    /// The member epoch.
    pub epoch: i32,
    /// The member epoch before the last change. A member may still send it, if it has missed a response.
    pub previous_epoch: i32,
    /// How far the member has come.
    pub state: MemberState,
    /// The partitions that the member may own.
    pub assigned: Owned,
    /// The partitions that the member has been told to revoke, and may still own.
    pub revoking: Owned,
}

impl Assignment {
    /// Returns the partitions that no other member may get.
    pub fn taken(&self) -> impl Iterator<Item = &(TopicId, i32)> {
        self.assigned.keys().chain(self.revoking.keys())
    }

    /// Returns whether the member has reached the target assignment of this epoch.
    pub fn is_reconciled_to(&self, epoch: i32) -> bool {
        self.state == MemberState::Stable && self.epoch == epoch
    }
}

/// A member of a consumer group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConsumerMember {
    /// What the member has sent.
    pub subscription: Arc<Subscription>,
    /// What the coordinator has given the member.
    pub assignment: Arc<Assignment>,
}

impl Default for ConsumerMember {
    fn default() -> ConsumerMember {
        let subscription = Subscription {
            instance: None,
            rack: None,
            client: "".into(),
            host: "".into(),
            topics: Arc::default(),
            pattern: None,
            rebalance_timeout: -1,
            assignor: None,
            classic: None,
        };
        let (assigned, revoking) = Default::default();
        let assignment =
            Assignment { epoch: 0, previous_epoch: -1, state: MemberState::Stable, assigned, revoking };
        ConsumerMember { subscription: Arc::new(subscription), assignment: Arc::new(assignment) }
    }
}

impl ConsumerMember {
    /// Returns whether the member uses the classic protocol.
    pub fn is_classic(&self) -> bool {
        self.subscription.classic.is_some()
    }
}

/// The topics that matched a regular expression.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Matches {
    /// The names of the topics.
    pub topics: BTreeSet<Name>,
    /// The offset of the metadata log at which they matched.
    pub version: i64,
    /// When they matched.
    pub timestamp: Timestamp,
}

/// The id and the partition count of topics, by name.
pub(super) type TopicSizes = SortedMap<Name, (TopicId, i32)>;

/// A record does not fit the state of its group, and Kafka throws an exception. The text says why.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(in crate::group) struct Inconsistent(pub &'static str);

impl Inconsistent {
    pub const MIXED_GROUP: Inconsistent = Inconsistent("a classic group has the record of a consumer group");
}

/// A consumer group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConsumerGroup {
    /// The group epoch.
    pub epoch: i32,
    /// The group epoch for which the target assignment was computed.
    pub assignment_epoch: i32,
    /// When the target assignment was computed, if that limits when the next may be.
    pub(super) assigned_at: Option<Timestamp>,
    /// The members, by member id.
    pub members: SortedMap<Name, ConsumerMember>,
    /// The target assignment of each member that has one.
    pub targets: SortedMap<Name, Arc<Partitions>>,
    /// The topics that matched each regular expression.
    pub matches: SortedMap<Name, Matches>,
    /// The hash of the subscribed topics in the group epoch, from Kafka 4.1 on.
    pub(super) topics_hash: i64,
    /// The subscribed topics, if a coordinator of Kafka 4.0 has stored them.
    pub(super) topic_sizes: Option<TopicSizes>,
    /// The member id of each `group.instance.id`.
    pub(super) instances: SortedMap<Name, Name>,
    /// The epoch of the member that owns each partition.
    pub(super) owners: SortedMap<(TopicId, i32), i32>,
    /// The number of members with each regular expression.
    pub(super) patterns: SortedMap<Name, usize>,
}

impl ConsumerGroup {
    pub(in crate::group) fn new(rules: &Rules) -> ConsumerGroup {
        let epoch = rules.first_group_epoch.epoch();
        ConsumerGroup {
            epoch,
            assignment_epoch: epoch,
            assigned_at: None,
            members: SortedMap::new(),
            targets: SortedMap::new(),
            matches: SortedMap::new(),
            topics_hash: 0,
            topic_sizes: None,
            instances: SortedMap::new(),
            owners: SortedMap::new(),
            patterns: SortedMap::new(),
        }
    }

    /// Returns the state of the group.
    pub fn state(&self) -> ConsumerGroupState {
        if self.members.is_empty() {
            ConsumerGroupState::Empty
        } else if self.epoch > self.assignment_epoch {
            ConsumerGroupState::Assigning
        } else if self
            .members
            .values()
            .all(|member| member.assignment.is_reconciled_to(self.assignment_epoch))
        {
            ConsumerGroupState::Stable
        } else {
            ConsumerGroupState::Reconciling
        }
    }

    /// Returns the target assignment of a member.
    pub fn target(&self, member: &str) -> Arc<Partitions> {
        self.targets.get(member).cloned().unwrap_or_default()
    }

    /// Returns the topics to which a member subscribes, by name or by regular expression.
    pub fn topics_of<'a>(&'a self, subscription: &'a Subscription) -> SortedSet<&'a Name> {
        let matches = subscription.pattern.as_ref().and_then(|pattern| self.matches.get(pattern));
        subscription
            .topics
            .iter()
            .chain(matches.into_iter().flat_map(|matches| &matches.topics))
            .collect_set()
    }

    /// Returns whether the coordinator has matched the pattern of every member against the topics.
    pub fn has_matched_patterns(&self) -> bool {
        let mut patterns = self.members.values().filter_map(|member| member.subscription.pattern.as_ref());
        patterns.all(|pattern| self.matches.contains_key(pattern))
    }

    /// Returns the topics to which any member subscribes.
    pub fn subscribed_topics(&self) -> SortedSet<&Name> {
        let named = self.members.values().flat_map(|member| member.subscription.topics.iter());
        named.chain(self.matches.values().flat_map(|matches| &matches.topics)).collect_set()
    }

    /// Returns the assignor that most members prefer, if any prefers one. Kafka counts them in a hash map, whose order
    /// decides a tie.
    pub(super) fn preferred_assignor(&self) -> Option<&str> {
        let mut votes = SortedMap::<&str, usize>::new();
        let named = self.members.values().filter_map(|member| member.subscription.assignor.as_deref());
        named.for_each(|name| *votes.entry(name).or_default() += 1);
        HashOrder::Java.keys(votes.keys().copied()).into_iter().min_by_key(|name| Reverse(votes[name]))
    }

    /// Returns the assignor that computes the next target assignment, among those of the broker.
    pub fn assignor(&self, offered: &[ServerAssignor]) -> ServerAssignor {
        let preferred = self.preferred_assignor();
        offered.iter().copied().find(|assignor| Some(assignor.name()) == preferred).unwrap_or(offered[0])
    }

    /// Returns the records that delete the group.
    pub(in crate::group) fn tombstones(&self) -> Vec<Record> {
        let for_each_member = |record: fn(Name) -> Record| self.members.keys().cloned().map(record);
        for_each_member(|id| Record::Assignment(id, None))
            .chain(for_each_member(|id| Record::Target(id, None)))
            .chain([Record::TargetEpoch(None)])
            .chain(for_each_member(|id| Record::Subscription(id, None)))
            .chain(self.matches.keys().map(|pattern| Record::Matches(pattern.clone(), None)))
            .chain([Record::Topics(None), Record::Epoch(None)])
            .collect()
    }

    /// Applies a record. After the tombstone of the group epoch, the caller must remove the group.
    pub(in crate::group) fn replay(&mut self, record: &Record, rules: &Rules) -> Result<(), Inconsistent> {
        let require = |holds: bool, otherwise| holds.then_some(()).ok_or(Inconsistent(otherwise));
        match record {
            Record::Subscription(id, Some(subscription)) => {
                let member = self.members.entry(id.clone()).or_default();
                let former = std::mem::replace(&mut member.subscription, Arc::clone(subscription));
                self.forget(&former, rules.changed_instance.is_released());
                self.instances.extend(subscription.instance.clone().map(|instance| (instance, id.clone())));
                subscription
                    .pattern
                    .iter()
                    .for_each(|pattern| *self.patterns.entry(pattern.clone()).or_default() += 1);
            }
            Record::Subscription(id, None) => {
                let Some(member) = self.members.remove(id) else { return Ok(()) };
                require(
                    member.assignment.epoch == LEAVE,
                    "a member is removed although it has an assignment",
                )?;
                require(
                    !self.targets.contains_key(id),
                    "a member is removed although it has a target assignment",
                )?;
                self.forget(&member.subscription, true);
            }
            Record::Assignment(id, Some(assignment)) => self.assign(id, Arc::clone(assignment), rules)?,
            Record::Assignment(id, None) => {
                let Some(member) = self.members.get(id) else { return Ok(()) };
                let (state, (assigned, revoking)) = (member.assignment.state, Default::default());
                let left = Assignment { epoch: LEAVE, previous_epoch: LEAVE, state, assigned, revoking };
                self.assign(id, Arc::new(left), rules)?;
            }
            Record::Target(id, Some(target)) => drop(self.targets.insert(id.clone(), Arc::clone(target))),
            Record::Target(id, None) => drop(self.targets.remove(id)),
            Record::TargetEpoch(Some((epoch, at))) => {
                (self.assignment_epoch, self.assigned_at) = (*epoch, *at)
            }
            Record::TargetEpoch(None) => {
                require(
                    self.targets.is_empty(),
                    "the target assignment is removed although members have one",
                )?;
                (self.assignment_epoch, self.assigned_at) = (-1, None);
            }
            Record::Epoch(Some((epoch, hash))) => (self.epoch, self.topics_hash) = (*epoch, *hash),
            Record::Epoch(None) => {
                let is_empty =
                    self.members.is_empty() && self.targets.is_empty() && self.assignment_epoch == -1;
                require(is_empty, "the group is removed although it has members or a target assignment")?;
            }
            Record::Topics(sizes) => self.topic_sizes.clone_from(sizes),
            Record::Matches(pattern, Some(matches)) => {
                drop(self.matches.insert(pattern.clone(), matches.clone()))
            }
            Record::Matches(pattern, None) => drop(self.matches.remove(pattern)),
        }
        Ok(())
    }

    /// Removes a member's former subscription from the indexes.
    fn forget(&mut self, former: &Subscription, releases_instance: bool) {
        if let Some(instance) = former.instance.as_ref().filter(|_| releases_instance) {
            self.instances.remove(instance);
        }
        if let Some(pattern) = &former.pattern {
            let count = self.patterns.get_mut(pattern).expect("every member's expression is counted");
            *count -= 1;
            if *count == 0 {
                self.patterns.remove(pattern);
            }
        }
    }

    /// Replaces the assignment of a member, and records the owner of each partition.
    fn assign(&mut self, id: &Name, assignment: Arc<Assignment>, rules: &Rules) -> Result<(), Inconsistent> {
        const TWO_OWNERS: Inconsistent = Inconsistent("a partition has two owners");
        let (member, is_tolerant) =
            (self.members.entry(id.clone()).or_default(), rules.loaded_owners.tolerates_older_owner());
        let former = std::mem::replace(&mut member.assignment, Arc::clone(&assignment));
        for partition in former.taken() {
            match self.owners.get(partition) {
                Some(epoch) if *epoch == former.epoch => drop(self.owners.remove(partition)),
                _ if is_tolerant => {}
                _ => return Err(TWO_OWNERS),
            }
        }
        for partition in assignment.taken() {
            let other = self.owners.insert(*partition, assignment.epoch);
            let is_taken = other.is_some_and(|other| !is_tolerant || other >= assignment.epoch);
            if GroupCheck::SecondOwner.decides(is_taken) {
                return Err(TWO_OWNERS);
            }
        }
        Ok(())
    }
}

/// Groups sorted partitions by topic, in the order of a Java map of topic ids.
pub(in crate::group) fn by_topic<'a>(
    partitions: impl IntoIterator<Item = &'a (TopicId, i32)>,
) -> TopicPartitions {
    let mut numbers = SortedMap::<TopicId, Vec<i32>>::new();
    partitions.into_iter().for_each(|(id, number)| numbers.entry(*id).or_default().push(*number));
    let ids = HashOrder::Java.keys(numbers.keys().copied());
    ids.into_iter().filter_map(|id| numbers.remove_entry(&id)).collect()
}
