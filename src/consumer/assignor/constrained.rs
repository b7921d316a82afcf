//! The sticky assignment for members that all have the same subscription (`constrainedAssign`), from Kafka 2.5.1 on
//! (KAFKA-9987).
//!
//! Every member gets the minimum quota of partitions, or one more. The minimum quota is the partition count divided by
//! the member count, rounded down.
//!
//! From 3.0 on (KAFKA-12464), the algorithm is:
//!
//! 1. Each member keeps its partitions up to the minimum quota. At most `partition count % member count` members keep
//!    one extra partition.
//! 2. Unassigned partitions go round-robin to the members below their quota. From 3.5 on, the assignor prefers members
//!    in the same rack as a replica of the partition (KIP-881).
//!
//! Up to 2.8, any number of members may keep one extra partition at first. Members that are still below the quota at
//! the end take partitions from them ([`assign_by_capacity`]).

use super::general::without;
use super::racks::RackInfo;
use super::{Assigned, Group, Thrown};
use crate::collections::{Collect, SharedSort, SortedMap};
use crate::ids::TopicPartition;
use crate::java_map::{JavaMap, JavaSet};
use std::collections::{BTreeSet, VecDeque};

/// The partitions that the members claim to own.
pub(super) struct Claimed<'a> {
    /// The partitions that each member reports as owned, limited to those that the assignor accepts as valid.
    pub(super) owned: Assigned<'a>,
    /// The partitions that several members claim to own in the same generation. The assignor treats them as having no
    /// owner.
    pub(super) doubly: JavaSet<TopicPartition>,
}

/// The result of the sticky assignor for members with equal subscriptions. `transferring` maps each partition that
/// changes owner to its new owner. The previous owner must revoke such a partition first.
pub(super) struct ConstrainedAssignment<'a> {
    pub(super) assigned: Assigned<'a>,
    pub(super) transferring: SortedMap<TopicPartition, &'a str>,
}

fn all_sorted(group: &Group<'_>) -> Vec<TopicPartition> {
    let mut all: Vec<TopicPartition> =
        group.partitions.keys().flat_map(|topic| group.partitions(*topic)).collect();
    all.sort_unstable();
    all
}

fn illegal<T>(message: impl Into<String>) -> Result<T, Thrown> {
    Err(Thrown::IllegalState(message.into()))
}

/// Computes the sticky assignment for members with equal subscriptions, with the capacity-based algorithm of Kafka
/// 2.5.1 to 2.8.
pub(super) fn assign_by_capacity<'a>(
    group: &Group<'a>,
    claimed: Claimed<'a>,
) -> Result<ConstrainedAssignment<'a>, Thrown> {
    let total = group.total();
    let (min, max) = (total / claimed.owned.len(), total.div_ceil(claimed.owned.len()));
    let mut left: BTreeSet<TopicPartition> = all_sorted(group).into_iter().collect_btree_set();
    let mut revoked: BTreeSet<TopicPartition> = BTreeSet::new();
    let mut transferring = SortedMap::new();
    let mut assigned = JavaMap::default();
    let (mut unfilled, mut at_min, mut at_max) = (Vec::new(), VecDeque::new(), VecDeque::new());
    for (member, owned) in claimed.owned.iter() {
        let owned: Vec<_> = owned.iter().copied().filter(|owned| !claimed.doubly.contains(*owned)).collect();
        let (keeps, gives_up) = owned.split_at(owned.len().min(max));
        for partition in keeps {
            left.remove(partition);
        }
        revoked.extend(gives_up);
        if owned.len() < min {
            unfilled.push(*member);
        } else {
            if keeps.len() == min {
                at_min.push_back(*member);
            }
            if keeps.len() == max {
                at_max.push_back(*member);
            }
        }
        assigned.put(*member, keeps.to_vec());
    }
    let was_owned =
        |partition: TopicPartition| revoked.contains(&partition) || claimed.doubly.contains(partition);
    unfilled.sort_unstable();
    while !unfilled.is_empty() && !left.is_empty() {
        let mut still_unfilled = Vec::new();
        for member in std::mem::take(&mut unfilled) {
            let has: &mut Vec<TopicPartition> = assigned.get_mut(member).expect("every member is in the map");
            let taken = left.pop_first();
            if let Some(partition) = taken {
                has.push(partition);
                if was_owned(partition) {
                    transferring.insert(partition, member);
                }
            }
            if taken.is_some() && has.len() == min {
                at_min.push_back(member);
            } else {
                still_unfilled.push(member);
            }
        }
        unfilled = still_unfilled;
    }
    for member in unfilled {
        let has = assigned.get(member).map_or(0, Vec::len);
        for _ in has..min {
            let Some(overloaded) = at_max.pop_front() else {
                return illegal("Some consumers are under capacity but all partitions have been assigned");
            };
            let partition = assigned.get_mut(overloaded).expect("every member is in the map").remove(0);
            assigned.get_mut(member).expect("every member is in the map").push(partition);
            transferring.insert(partition, member);
        }
        at_min.push_back(member);
    }
    for partition in left {
        let Some(member) = at_min.pop_front() else {
            return illegal("Some partitions are unassigned but all consumers are at maximum capacity");
        };
        assigned.get_mut(member).expect("every member is in the map").push(partition);
        if was_owned(partition) {
            transferring.insert(partition, member);
        }
    }
    Ok(ConstrainedAssignment { assigned, transferring })
}

/// Computes the sticky assignment for members with equal subscriptions, with the quota-based algorithm of Kafka 3.0 and
/// later.
pub(super) fn assign_by_quota<'a>(
    group: &Group<'a>,
    racks: &RackInfo<'a>,
    claimed: Claimed<'a>,
) -> Result<ConstrainedAssignment<'a>, Thrown> {
    let (members, total) = (claimed.owned.len(), group.total());
    let mut quotas = Quotas {
        racks,
        min: total / members,
        max: total.div_ceil(members),
        more_expected: total % members,
        more: 0,
        under_min: Vec::new(),
        at_min: VecDeque::new(),
        fixed_in_3_7_1: group.era.rules.sticky_assignor.counts_by_rack(),
        assigned: JavaMap::default(),
        revoked: SortedMap::new(),
        doubly: claimed.doubly,
        transferring: SortedMap::new(),
    };
    let mut kept = Vec::new();
    for (member, owned) in claimed.owned.iter() {
        kept.extend(quotas.keep(member, owned));
    }
    kept.sort_unstable();
    let mut left = without(&all_sorted(group), &kept);
    quotas.under_min.sort_unstable();
    quotas.at_min.make_contiguous().sort_unstable();
    racks.sort_by_members_near(&mut left);
    if racks.is_used() {
        left = quotas.assign_near(left);
    }
    quotas.assign_round(left)?;
    quotas.verify()?;
    Ok(ConstrainedAssignment { assigned: quotas.assigned, transferring: quotas.transferring })
}

struct Quotas<'r, 'a> {
    racks: &'r RackInfo<'a>,
    min: usize,
    max: usize,
    /// The number of group members that must get more than the minimum quota of partitions. Zero if the partitions
    /// divide evenly among the members.
    more_expected: usize,
    /// The number of group members that have been assigned more than the minimum quota of partitions so far.
    more: usize,
    /// The group members that have fewer partitions than the minimum quota. That quota is the number of partitions
    /// divided by the number of members, rounded down.
    under_min: Vec<&'a str>,
    /// The group members that have exactly the minimum quota of partitions, and may get one more.
    at_min: VecDeque<&'a str>,
    /// Whether the sticky assignor has the fix for KAFKA-15170 (Kafka 3.7.1). With the fix:
    /// - When the assignor places partitions by rack, it counts the members that get more than the minimum quota.
    /// - When it takes a partition from a member whose rack has no replica of it, it treats the partition as revoked.
    fixed_in_3_7_1: bool,
    assigned: Assigned<'a>,
    /// The revoked partitions, each with its previous owner.
    revoked: SortedMap<TopicPartition, &'a str>,
    doubly: JavaSet<TopicPartition>,
    transferring: SortedMap<TopicPartition, &'a str>,
}

impl<'a> Quotas<'_, 'a> {
    /// Returns the partitions that a group member keeps in the new assignment, out of the partitions that it currently
    /// owns (`owned`).
    fn keep(&mut self, member: &'a str, owned: &[TopicPartition]) -> Vec<TopicPartition> {
        let (mut owned, far): (Vec<_>, Vec<_>) =
            owned.iter().copied().partition(|partition| !self.racks.mismatch(member, *partition));
        if self.fixed_in_3_7_1 {
            self.revoked.extend(far.into_iter().map(|partition| (partition, member)));
            owned.shared_sort_by_key(|owned| (owned.partition, owned.topic));
        }
        owned.retain(|partition| !self.doubly.contains(*partition));
        let keeps = if owned.len() < self.min {
            self.under_min.push(member);
            owned.len()
        } else if owned.len() >= self.max && self.more < self.more_expected {
            self.more += 1;
            if self.more == self.more_expected {
                self.at_min.clear();
            }
            self.max
        } else {
            if self.more < self.more_expected {
                self.at_min.push_back(member);
            }
            self.min
        };
        let gives_up = owned.split_off(keeps);
        self.revoked.extend(gives_up.into_iter().map(|partition| (partition, member)));
        self.assigned.put(member, owned.clone());
        owned
    }

    fn has(&self, member: &str) -> usize {
        self.assigned.get(member).map_or(0, Vec::len)
    }

    /// Assigns a partition to a member. Returns the member's new number of partitions.
    fn give(&mut self, partition: TopicPartition, member: &'a str) -> usize {
        let had_by = self.revoked.get(&partition);
        let given_up = had_by.is_some_and(|former| !(self.fixed_in_3_7_1 && *former == member));
        if given_up || self.doubly.contains(partition) {
            self.transferring.insert(partition, member);
        }
        let has = self.assigned.get_mut(member).expect("every member is in the map");
        has.push(partition);
        has.len()
    }

    /// Assigns each partition to a member in the same rack as one of its replicas, if such a member can take another
    /// partition. Returns the partitions that remain unassigned.
    fn assign_near(&mut self, partitions: Vec<TopicPartition>) -> Vec<TopicPartition> {
        let mut first = 0;
        let mut left = Vec::new();
        for partition in partitions {
            let mut found = None;
            if let Some(index) = self.racks.next_near(partition, &self.under_min, first) {
                let member = self.under_min[index];
                found = Some(member);
                let count = self.has(member) + 1;
                let mut next = index;
                if count >= self.min {
                    self.under_min.remove(index);
                    if count < self.max && (!self.fixed_in_3_7_1 || self.more < self.more_expected) {
                        self.at_min.push_back(member);
                    }
                } else {
                    next += 1;
                }
                first = if self.under_min.is_empty() { 0 } else { next % self.under_min.len() };
            } else if let Some(index) = self.racks.next_near(partition, self.at_min.make_contiguous(), 0) {
                let member = self.at_min[index];
                found = Some(member);
                if self.has(member) + 1 == self.max {
                    self.at_min.remove(index);
                    if self.fixed_in_3_7_1 {
                        self.more += 1;
                        if self.more == self.more_expected {
                            self.at_min.clear();
                        }
                    }
                }
            }
            match found {
                Some(member) => _ = self.give(partition, member),
                None => left.push(partition),
            }
        }
        left
    }

    /// Assigns partitions round-robin to the members that are below their quota.
    fn assign_round(&mut self, partitions: Vec<TopicPartition>) -> Result<(), Thrown> {
        let mut next = 0;
        for partition in partitions {
            if next >= self.under_min.len() {
                next = 0;
            }
            let (member, in_turn) = match self.under_min.get(next) {
                Some(member) => (*member, true),
                None => match self.at_min.pop_front() {
                    Some(member) => (member, false),
                    None => return illegal("No more unfilled consumers to be assigned."),
                },
            };
            let has = self.give(partition, member);
            next += usize::from(in_turn);
            if has == self.min {
                if !in_turn {
                    return illegal("");
                }
                next -= 1;
                self.under_min.remove(next);
                self.at_min.push_back(member);
            } else if has == self.max {
                self.more += 1;
            }
        }
        Ok(())
    }

    fn verify(&self) -> Result<(), Thrown> {
        if self.under_min.is_empty() {
            return Ok(());
        }
        if self.more != self.more_expected {
            return illegal(
                "We haven't reached the expected number of members with more than the minQuota partitions, \
                 but no more partitions to be assigned",
            );
        }
        match self.under_min.iter().find(|member| self.has(member) != self.min) {
            Some(member) => illegal(format!(
                "Consumer: [{member}] doesn't reach minQuota partitions, and no more partitions to be assigned"
            )),
            None => Ok(()),
        }
    }
}
