//! `CooperativeStickyAssignor` (KIP-429): the sticky assignment, except that a partition that changes owner is left
//! unassigned at first. Its old owner revokes it and rejoins, and the next rebalance assigns it to the new owner.
//!
//! Members report the partitions that they own. They also report the generation of that ownership: from 2.8.1 on in the
//! assignor's user data (KAFKA-13081), and from 3.4 on in a field of the subscription (KIP-792).

use super::sticky::{self, Claims, MemberData};
use super::{Assigned, AssignorState, Group, NO_GENERATION, Subscription, Thrown, remove_first};
use crate::collections::{SortedMap, SortedSet};
use crate::era::Era;
use crate::ids::TopicPartition;
use crate::safety::ClientCheck;
use bytes::{Buf, Bytes};

/// Computes the sticky assignment, but leaves a partition unassigned if it must move from a member that still owns it.
pub(super) fn assign<'a>(group: &Group<'a>, state: &mut AssignorState) -> Result<Assigned<'a>, Thrown> {
    let outcome = sticky::assign(group, Claims::Owned, state)?;
    let mut assigned = outcome.assigned;
    let transferring = match outcome.transferring {
        Some(transferring) => transferring,
        None => transferring_ownership(group, &assigned),
    };
    for (partition, member) in
        transferring.into_iter().filter(|_| ClientCheck::TransferBeforeRevocation.decides(true))
    {
        remove_first(assigned.get_mut(member).ok_or(Thrown::NullPointer)?, partition);
    }
    Ok(assigned)
}

/// Returns the partitions that are assigned to one member but owned by another, each with its new owner
/// (`computePartitionsTransferringOwnership`).
fn transferring_ownership<'a>(
    group: &Group<'a>,
    assigned: &Assigned<'a>,
) -> SortedMap<TopicPartition, &'a str> {
    let mut added = SortedMap::new();
    let mut revoked = SortedSet::new();
    for (member, partitions) in assigned.iter() {
        let owned = &group.subscription(member).owned;
        let gets = partitions.iter().copied().filter(|partition| !owned.contains(partition));
        added.extend(gets.map(|partition| (partition, *member)));
        revoked.extend(owned.iter().copied().filter(|partition| !partitions.contains(partition)));
    }
    added.retain(|partition, _| revoked.contains(partition));
    added
}

/// Returns the user data for a member's subscription: the group generation in which the member got its current
/// partitions. Returns `None` in Kafka releases that do not send the generation as user data.
pub(super) fn user_data(state: &AssignorState, era: &Era) -> Option<Bytes> {
    let says = era.rules.subscription_generation.in_user_data();
    says.then(|| Bytes::copy_from_slice(&state.generation.to_be_bytes()))
}

/// Returns the partitions that a member owns, and the group generation in which it got them. The generation comes from
/// the subscription's generation field, or else from its user data.
pub(super) fn member_data(subscription: &Subscription) -> MemberData {
    let of_bytes = |data: &Bytes| data.clone().try_get_i32().unwrap_or(NO_GENERATION);
    let generation = subscription.generation.or(subscription.user_data.as_ref().map(of_bytes));
    MemberData { partitions: subscription.owned.clone(), generation }
}
