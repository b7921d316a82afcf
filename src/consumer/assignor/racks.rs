//! Rack awareness of the sticky assignors, from 3.5 on (KIP-881; `RackInfo` of `AbstractStickyAssignor`).

use super::Group;
use crate::collections::{Collect, SharedSort, SortedMap, SortedSet};
use crate::ids::TopicPartition;

/// Returns whether the assignor takes racks into account. It does if both of these conditions hold:
///
/// - At least one group member is in the same rack as some replica.
/// - At least one partition lacks a replica in a rack where another partition has one.
pub(super) fn is_rack_aware<'r, 'a: 'r>(
    consumer_racks: &SortedSet<&str>,
    racks: impl Iterator<Item = &'r SortedSet<&'a str>> + Clone,
) -> bool {
    let all: SortedSet<&str> = racks.clone().flatten().copied().collect_set();
    consumer_racks.iter().any(|rack| all.contains(rack)) && racks.clone().any(|racks| *racks != all)
}

/// The racks of members and partitions. Both maps are empty if rack-aware assignment does not apply.
#[derive(Default)]
pub(super) struct RackInfo<'a> {
    consumer_racks: SortedMap<&'a str, &'a str>,
    partition_racks: SortedMap<TopicPartition, SortedSet<&'a str>>,
    /// For each partition, the number of group members that are in the same rack as one of its replicas. If any member
    /// has `client.rack` set, the sticky assignor sorts the partitions by this number. It does so even when it does not
    /// assign partitions by rack.
    members_near: SortedMap<TopicPartition, usize>,
}

impl<'a> RackInfo<'a> {
    /// Collects the racks of a group's members and partitions. The result is empty in releases whose sticky assignor
    /// ignores racks.
    pub(super) fn new(group: &Group<'a>) -> RackInfo<'a> {
        if !group.era.rules.sticky_assignor.knows_racks() {
            return RackInfo::default();
        }
        let mut consumer_racks = SortedMap::new();
        for (member, subscription) in group.subscriptions.iter() {
            if let Some(rack) = subscription.rack.as_deref().filter(|rack| !rack.is_empty()) {
                consumer_racks.insert(*member, rack);
            }
        }
        if consumer_racks.is_empty() {
            return RackInfo::default();
        }
        let partitions = group.partitions.keys().flat_map(|topic| group.partitions(*topic));
        let of = |partition| (partition, group.racks(partition).into_iter().collect_set());
        let partition_racks: SortedMap<_, _> = partitions.map(of).collect_map();
        let near =
            |racks: &SortedSet<&str>| consumer_racks.values().filter(|rack| racks.contains(*rack)).count();
        let members_near =
            partition_racks.iter().map(|(partition, racks)| (*partition, near(racks))).collect_map();
        let own: SortedSet<&str> = consumer_racks.values().copied().collect_set();
        if is_rack_aware(&own, partition_racks.values()) {
            RackInfo { consumer_racks, partition_racks, members_near }
        } else {
            RackInfo { members_near, ..RackInfo::default() }
        }
    }

    /// Whether rack-aware assignment applies.
    pub(super) fn is_used(&self) -> bool {
        !self.consumer_racks.is_empty()
    }

    /// Returns a member's `client.rack`, if rack-aware assignment applies and the member has one.
    pub(super) fn rack(&self, member: &str) -> Option<&'a str> {
        self.consumer_racks.get(member).copied()
    }

    /// Whether a rack has a replica of the partition.
    pub(super) fn has_replica(&self, rack: &str, partition: TopicPartition) -> bool {
        self.partition_racks.get(&partition).is_some_and(|racks| racks.contains(rack))
    }

    /// Whether assigning the partition to this group member would cause cross-rack fetches: the member has a rack, and
    /// that rack has no replica of the partition.
    pub(super) fn mismatch(&self, member: &str, partition: TopicPartition) -> bool {
        self.rack(member).is_some_and(|rack| !self.has_replica(rack, partition))
    }

    /// Sorts partitions by their number of rack-local group members, in ascending order. A member is rack-local if its
    /// rack has a replica of the partition.
    pub(super) fn sort_by_members_near(&self, partitions: &mut [TopicPartition]) {
        if !self.members_near.is_empty() {
            partitions.shared_sort_by_key(|partition| self.members_near.get(partition).copied().unwrap_or(0));
        }
    }

    /// Finds a group member that is in the same rack as a replica of the partition, and returns its index in `members`.
    /// The search starts at index `first`, and wraps around at the end of the list.
    pub(super) fn next_near(
        &self,
        partition: TopicPartition,
        members: &[&str],
        first: usize,
    ) -> Option<usize> {
        (0..members.len())
            .map(|step| (first + step) % members.len())
            .find(|index| self.rack(members[*index]).is_some_and(|rack| self.has_replica(rack, partition)))
    }
}
