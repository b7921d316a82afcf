//! `StickyAssignor`, and the code that it shares with the cooperative sticky assignor (`AbstractStickyAssignor`):
//! members keep their partitions as long as the assignment stays balanced (KIP-54).
//!
//! 1. The leader reads the partitions that each member claims, and their generation. An eager member revokes everything
//!    before it joins, so it sends its last assignment as user data ([`Claims::UserData`]).
//! 2. If all members have the same subscription, `constrained.rs` assigns the partitions. Otherwise `general.rs` does.
//!
//! Left out: the messages that are logged by Kafka's assignor.

use super::constrained::{Claimed, ConstrainedAssignment, assign_by_capacity, assign_by_quota};
use super::general::{self, Previous};
use super::racks::RackInfo;
use super::{Assigned, AssignorState, Group, NO_GENERATION, Subscription, Thrown};
use crate::collections::{SortedMap, SortedSet};
use crate::era::Era;
use crate::ids::{Topic, TopicPartition};
use crate::java_map::{Grouping, JavaMap, JavaSet};
use crate::safety::ClientCheck;
use bytes::{Buf, BufMut, Bytes, BytesMut};
use std::collections::BTreeSet;

/// The source from which a sticky assignor learns which partitions a member claims to own.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Claims {
    /// The sticky assignor reads a member's owned partitions from the assignor's user data (`StickyAssignor`).
    UserData,
    /// The sticky assignor reads a member's owned partitions from the subscription field (`CooperativeStickyAssignor`).
    Owned,
}

/// The partitions that a member claims to own, and their generation (`MemberData`).
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct MemberData {
    pub(super) partitions: Vec<TopicPartition>,
    pub(super) generation: Option<i32>,
}

/// The result of the sticky assignor: the assignment, and the partitions that move from one group member to another.
/// The moving partitions are computed only if all members have the same subscription.
pub(super) struct Outcome<'a> {
    pub(super) assigned: Assigned<'a>,
    pub(super) transferring: Option<SortedMap<TopicPartition, &'a str>>,
}

impl Claims {
    fn of(self, subscription: &Subscription) -> MemberData {
        match self {
            Claims::UserData => read_user_data(subscription.user_data.as_ref()),
            Claims::Owned => super::cooperative_sticky::member_data(subscription),
        }
    }

    /// Returns the partitions that a group member claims to own, as Kafka's sticky assignor sees them when it reads the
    /// member's subscription a second time. The user data then appears empty, because the first read has consumed its
    /// `ByteBuffer`.
    fn of_read_bytes(self, subscription: &Subscription) -> MemberData {
        match self {
            Claims::UserData => MemberData { partitions: Vec::new(), generation: None },
            Claims::Owned => MemberData {
                partitions: subscription.owned.clone(),
                generation: subscription.user_data.as_ref().map(|_| NO_GENERATION),
            },
        }
    }
}

/// Computes a sticky assignment. The algorithm depends on the Kafka release and on the members' subscriptions.
pub(super) fn assign<'a>(
    group: &Group<'a>,
    claims: Claims,
    state: &mut AssignorState,
) -> Result<Outcome<'a>, Thrown> {
    let rule = group.era.rules.sticky_assignor;
    if rule.needs_all_topics() {
        // Up to Kafka 2.2, the sticky assignor throws `NullPointerException` if a subscribed topic does not exist.
        let topics = group.subscriptions.values().flat_map(|subscription| &subscription.topics);
        if topics.into_iter().any(|topic| group.count(*topic).is_none()) {
            return Err(Thrown::NullPointer);
        }
    }
    let racks = RackInfo::new(group);
    if !rule.treats_equals_apart() {
        let (current, previous) = claims_by_generation(group, claims, &SortedSet::new());
        let assigned = general::assign(group, &racks, current, previous)?;
        return Ok(Outcome { assigned, transferring: None });
    }
    let mut max_generation = if rule.remembers_generation() { state.max_generation } else { NO_GENERATION };
    let (claimed, read) = owned_partitions(group, claims, &mut max_generation);
    if rule.remembers_generation() {
        state.max_generation = max_generation;
    }
    if read.len() == group.subscriptions.len() {
        let assignment = if rule.deals_by_quota() {
            assign_by_quota(group, &racks, claimed)?
        } else {
            assign_by_capacity(group, claimed)?
        };
        let ConstrainedAssignment { assigned, transferring } = assignment;
        return Ok(Outcome { assigned, transferring: Some(transferring) });
    }
    let (current, previous) = if rule.remembers_generation() {
        (claimed.owned, older_claims(group, claims, max_generation))
    } else {
        claims_by_generation(group, claims, &read)
    };
    let assigned = general::assign(group, &racks, current, previous)?;
    Ok(Outcome { assigned, transferring: None })
}

/// Returns the current and the previous owner of each partition, as Kafka's sticky assignor determines them up to 2.8.
///
/// Several members can claim to own the same partition. The member with the newest generation is the current owner, and
/// the member with the second newest is the previous owner. Up to Kafka 2.2, all of them count as current owners.
///
/// `read` lists the members whose user data the assignor has already read once, which consumes the byte buffer.
fn claims_by_generation<'a>(
    group: &Group<'a>,
    claims: Claims,
    read: &SortedSet<&str>,
) -> (Assigned<'a>, Previous<'a>) {
    let reads_once = group.era.rules.sticky_assignor.reads_claims_once();
    let (mut current, mut previous) = (JavaMap::default(), JavaMap::default());
    if !group.era.rules.sticky_assignor.compares_claims() {
        for (member, subscription) in group.subscriptions.iter() {
            if subscription.user_data.as_ref().is_some_and(|data| !data.is_empty()) {
                current.put(*member, claims.of(subscription).partitions);
            }
        }
        return (current, previous);
    }
    let mut by_partition: JavaMap<TopicPartition, SortedMap<i32, &'a str>> = JavaMap::default();
    for (member, subscription) in group.subscriptions.iter() {
        let data = if reads_once && read.contains(member) {
            claims.of_read_bytes(subscription)
        } else {
            claims.of(subscription)
        };
        for partition in data.partitions {
            if !by_partition.contains(partition) {
                by_partition.put(partition, SortedMap::new());
            }
            let claimants = by_partition.get_mut(partition).expect("the partition was inserted above");
            match data.generation {
                // If a second member claims to own the partition in the same generation, its claim is ignored.
                Some(generation) => _ = claimants.entry(generation).or_insert(*member),
                None => _ = claimants.insert(NO_GENERATION, *member),
            }
        }
    }
    for (partition, claimants) in by_partition.iter() {
        let mut newest_first = claimants.iter().rev();
        if let Some((_, member)) = newest_first.next() {
            current.compute_if_absent(*member, Vec::new).push(*partition);
        }
        if let Some((generation, member)) = newest_first.next() {
            previous.put(*partition, (*member, *generation));
        }
    }
    (current, previous)
}

/// Returns the partitions that each group member owns, and checks whether all members have the same subscription
/// (`allSubscriptionsEqual`).
///
/// The second return value is the result of that check: the members that were visited before the first different
/// subscription was found. It contains every member if all subscriptions are equal.
///
/// If several members claim to own a partition, or a claim is from an older generation, the owner depends on the Kafka
/// release.
fn owned_partitions<'a>(
    group: &Group<'a>,
    claims: Claims,
    max_generation: &mut i32,
) -> (Claimed<'a>, SortedSet<&'a str>) {
    let rule = group.era.rules.sticky_assignor;
    let mut claimed = Claimed { owned: JavaMap::default(), doubly: JavaSet::default() };
    let mut owners: SortedMap<TopicPartition, &'a str> = SortedMap::new();
    let mut newest: Vec<&'a str> = Vec::new();
    let mut topics: BTreeSet<Topic> = BTreeSet::new();
    let (mut read, mut all_equal) = (SortedSet::new(), true);
    for (member, subscription) in group.subscriptions.iter() {
        if topics.is_empty() {
            // To check whether all group members have the same subscription, compare each with the first subscription
            // that is not empty, as Kafka does.
            topics.extend(&subscription.topics);
        } else if subscription.topics.len() != topics.len()
            || !subscription.topics.iter().all(|topic| topics.contains(topic))
        {
            all_equal = false;
        }
        if all_equal {
            read.insert(*member);
        }
        let data = claims.of(subscription);
        claimed.owned.put(*member, Vec::new());
        let generation = data.generation.unwrap_or(NO_GENERATION);
        let known = data.partitions.into_iter().filter(|partition| group.count(partition.topic).is_some());
        if rule.honours_older_claims() {
            *max_generation = generation.max(*max_generation);
            for partition in known {
                let Some(other) = owners.get(&partition).copied() else {
                    owners.insert(partition, *member);
                    claimed.give(member, partition);
                    continue;
                };
                let other_generation = group.subscription(other).generation.unwrap_or(NO_GENERATION);
                if ClientCheck::DoubleClaim.decides(generation == other_generation) {
                    claimed.doubly.add(partition);
                    claimed.take(other, partition);
                } else if ClientCheck::ClaimOfOlderGeneration.decides(generation > other_generation) {
                    claimed.give(member, partition);
                    claimed.take(other, partition);
                }
                if generation >= other_generation || rule.forgets_the_newer_owner() {
                    owners.insert(partition, *member);
                }
            }
            continue;
        }
        let counts = match data.generation {
            Some(generation) => generation >= *max_generation,
            None => *max_generation == NO_GENERATION,
        };
        if !counts {
            continue;
        }
        if generation > *max_generation {
            // This member has a newer generation than all members before it, so discard the partitions that those
            // members claim to own.
            owners.clear();
            claimed.doubly.clear();
            for older in newest.drain(..) {
                claimed.owned.put(older, Vec::new());
            }
            *max_generation = generation;
        }
        newest.push(*member);
        for partition in known {
            match owners.get(&partition).copied().filter(|_| rule.voids_double_claims()) {
                None => {
                    owners.insert(partition, *member);
                    claimed.give(member, partition);
                }
                Some(other) => {
                    claimed.take(other, partition);
                    claimed.doubly.add(partition);
                }
            }
        }
    }
    (claimed, read)
}

impl<'a> Claimed<'a> {
    fn give(&mut self, member: &'a str, partition: TopicPartition) {
        self.owned.get_mut(member).expect("the member is in the map of owned partitions").push(partition);
    }

    fn take(&mut self, member: &'a str, partition: TopicPartition) {
        super::remove_first(
            self.owned.get_mut(member).expect("the member is in the map of owned partitions"),
            partition,
        );
    }
}

/// Returns the previous owners of partitions, as the sticky assignor determines them from Kafka 3.0 on. A previous
/// owner is a group member that reports owning the partition in a generation older than `max_generation`.
fn older_claims<'a>(group: &Group<'a>, claims: Claims, max_generation: i32) -> Previous<'a> {
    let mut previous: Previous<'a> = JavaMap::default();
    for (member, subscription) in group.subscriptions.iter() {
        let data = claims.of(subscription);
        let generation = data.generation.unwrap_or(NO_GENERATION);
        if generation >= max_generation {
            continue;
        }
        for partition in data.partitions {
            if previous.get(partition).is_none_or(|(_, known)| generation > *known) {
                previous.put(partition, (*member, generation));
            }
        }
    }
    previous
}

/// Encodes a member's last assignment as sticky assignor user data: partitions by topic, and from 2.3 on the generation
/// (KIP-341).
pub(super) fn user_data(state: &AssignorState, era: &Era) -> Option<Bytes> {
    let by = Grouping::of(era);
    let mut by_topic: JavaMap<Topic, Vec<i32>> = JavaMap::default();
    for partition in state.assigned.as_ref()? {
        by_topic.group(by, partition.topic, Vec::new).push(partition.partition);
    }
    let mut bytes = BytesMut::new();
    bytes.put_i32(by_topic.len() as i32);
    for (topic, partitions) in by_topic.iter() {
        bytes.put_i16(topic.name().len() as i16);
        bytes.put_slice(topic.name().as_bytes());
        bytes.put_i32(partitions.len() as i32);
        for partition in partitions {
            bytes.put_i32(*partition);
        }
    }
    if era.rules.sticky_assignor.compares_claims() {
        bytes.put_i32(state.generation);
    }
    Some(bytes.freeze())
}

/// Decodes the sticky assignor's [`user_data`], with or without a generation. Malformed data means that the member owns
/// no partitions.
fn read_user_data(data: Option<&Bytes>) -> MemberData {
    let Some(data) = data.filter(|data| !data.is_empty()) else {
        return MemberData { partitions: Vec::new(), generation: None };
    };
    let mut rest = data.clone();
    match read_partitions(&mut rest) {
        Some(partitions) => MemberData { partitions, generation: rest.try_get_i32().ok() },
        None => MemberData { partitions: Vec::new(), generation: Some(NO_GENERATION) },
    }
}

fn read_partitions(bytes: &mut Bytes) -> Option<Vec<TopicPartition>> {
    let mut partitions = Vec::new();
    for _ in 0..bytes.try_get_i32().ok()? {
        let length = usize::try_from(bytes.try_get_i16().ok()?).ok()?;
        let name = (bytes.len() >= length).then(|| bytes.split_to(length))?;
        // Skip a topic name that this process has not interned: no such topic exists, and a real client's user data may
        // contain any number of names.
        let topic = Topic::existing(std::str::from_utf8(&name).ok()?);
        for _ in 0..bytes.try_get_i32().ok()? {
            let partition = bytes.try_get_i32().ok()?;
            partitions.extend(topic.map(|topic| TopicPartition { topic, partition }));
        }
    }
    Some(partitions)
}
