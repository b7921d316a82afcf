//! The assignor `range` (`RangeAssignor`): each subscriber of a topic gets a range of its partitions. Static members
//! come first, ordered by `group.instance.id`, and then the others by member id.

use super::{Subscriber, subscribers_by_topic};
use crate::collections::SharedSort;
use crate::group::consumer_group::Partitions;

pub(super) fn assign(members: &[Subscriber<'_>]) -> Vec<Partitions> {
    let mut ordered: Vec<_> = members.iter().enumerate().collect();
    ordered
        .shared_sort_by_key(|(_, member)| (member.instance.is_none(), member.instance.unwrap_or(member.id)));
    let mut targets = vec![Partitions::new(); members.len()];
    for (id, (count, subscribers)) in subscribers_by_topic(ordered.into_iter()) {
        let (least, extra) = (count as usize / subscribers.len(), count as usize % subscribers.len());
        let mut partitions = (0..count).map(|number| (id, number));
        for (rank, member) in subscribers.into_iter().enumerate() {
            targets[member].extend(partitions.by_ref().take(least + usize::from(rank < extra)));
        }
    }
    targets
}
