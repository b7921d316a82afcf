//! The assignor `uniform` for members with equal subscriptions (`UniformHomogeneousAssignmentBuilder`).
//!
//! Each member has a quota, and the quotas differ by at most one. A member keeps as many of its partitions as its quota
//! allows. The others, after the partitions that no member had, fill the quotas in the order of the members.

use super::Subscriber;
use crate::collections::Collect;
use crate::group::consumer_group::Partitions;
use crate::hash_order::HashOrder;
use crate::ids::TopicId;
use crate::rules::group::uniform_quota::UniformQuota;
use std::collections::VecDeque;

pub(super) fn assign(members: &[Subscriber<'_>], rule: UniformQuota) -> Vec<Partitions> {
    let topics = &members[0].topics;
    let order = HashOrder::Java.keys(topics.keys().copied());
    let taken: Partitions = members.iter().flat_map(|member| member.target.iter().copied()).collect_set();
    let all = order.iter().flat_map(|id| (0..topics[id]).map(|number| (*id, number)));
    let mut free: VecDeque<(TopicId, i32)> = all.filter(|partition| !taken.contains(partition)).collect();
    let total = topics.values().sum::<i32>() as usize;
    let (least, mut extras) = (total / members.len(), total % members.len());
    let mut shares = Vec::with_capacity(members.len());
    for (position, member) in members.iter().enumerate() {
        let mut kept = in_hash_order(&member.target);
        kept.retain(|(id, _)| topics.contains_key(id));
        let can_pass = rule.prefers_owners() && kept.len() <= least && members.len() - position > extras;
        let quota = least + usize::from(extras > 0 && !can_pass);
        extras -= quota - least;
        free.extend(kept.drain(quota.min(kept.len())..));
        shares.push((kept, quota));
    }
    let fill = |(kept, quota): (Vec<_>, usize)| {
        let missing = (quota - kept.len()).min(free.len());
        kept.into_iter().chain(free.drain(..missing)).collect_set()
    };
    shares.into_iter().map(fill).collect()
}

/// Returns partitions in the order of a Java map from topic ids to sets of partition numbers.
fn in_hash_order(partitions: &Partitions) -> Vec<(TopicId, i32)> {
    let mut ids: Vec<TopicId> = partitions.iter().map(|(id, _)| *id).collect();
    ids.dedup();
    let of_topic = |id: TopicId| {
        let numbers = partitions.range((id, i32::MIN)..=(id, i32::MAX)).map(|(_, number)| i64::from(*number));
        HashOrder::Java.keys(numbers).into_iter().map(move |number| (id, number as i32))
    };
    HashOrder::Java.keys(ids.into_iter()).into_iter().flat_map(of_topic).collect()
}
