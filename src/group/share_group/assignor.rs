//! The assignor of share groups (`SimpleAssignor`).
//!
//! With M members and P partitions, each partition gets ceil(M / P) members, and the members get nearly equal numbers
//! of partitions. If the members subscribe to different topics, that holds for each topic and its subscribers. Members
//! keep as many partitions as they can. Kafka breaks ties in the order of its hash tables, and this code in sorted
//! order.

use crate::collections::{Collect, SortedMap, SortedSet};
use crate::group::consumer_group::Partitions;
use std::collections::VecDeque;

/// Returns the next target of each member, from its previous target and the partitions that it can get.
pub(super) fn assign(members: &[(&Partitions, Partitions)]) -> Vec<Partitions> {
    let is_homogeneous = members.windows(2).all(|pair| pair[0].1 == pair[1].1);
    let mut pools = SortedMap::<_, (SortedSet<usize>, Partitions)>::new();
    for (index, (_, assignable)) in members.iter().enumerate() {
        for partition in assignable {
            let (subscribers, partitions) =
                pools.entry((!is_homogeneous).then_some(partition.0)).or_default();
            subscribers.insert(index);
            partitions.insert(*partition);
        }
    }
    let mut targets = vec![Partitions::new(); members.len()];
    for (subscribers, partitions) in pools.into_values() {
        let previous = Vec::from_iter(subscribers.iter().map(|index| members[*index].0));
        subscribers
            .into_iter()
            .zip(spread(&previous, &partitions))
            .for_each(|(index, own)| targets[index].extend(own));
    }
    for ((_, assignable), target) in members.iter().zip(&targets) {
        assert!(target.is_subset(assignable), "a member gets a partition that it does not subscribe to");
    }
    targets
}

/// Spreads partitions over members that can all get each of them.
fn spread(previous: &[&Partitions], partitions: &Partitions) -> Vec<Partitions> {
    let sharing = previous.len().div_ceil(partitions.len());
    let up_to = |members: usize| (sharing * partitions.len() * members).div_ceil(previous.len());
    let quota = |index: usize| up_to(index + 1) - up_to(index);
    let mut shared = partitions.iter().map(|partition| (*partition, 0)).collect_map();
    let mut targets = vec![Partitions::new(); previous.len()];
    for (index, own) in previous.iter().enumerate() {
        for partition in own.intersection(partitions).take(quota(index)) {
            if let Some(members) = shared.get_mut(partition).filter(|members| **members < sharing) {
                *members += 1;
                targets[index].insert(*partition);
            }
        }
    }
    let mut unfilled =
        VecDeque::from_iter((0..previous.len()).filter(|index| targets[*index].len() < quota(*index)));
    for (partition, members) in shared {
        for _ in members..sharing {
            let next = unfilled.iter().position(|index| !targets[*index].contains(&partition));
            let Some(index) = next.and_then(|position| unfilled.remove(position)) else { break };
            targets[index].insert(partition);
            unfilled.extend((targets[index].len() < quota(index)).then_some(index));
        }
    }
    assert!(
        targets.iter().flatten().collect_set().len() == partitions.len(),
        "no member gets one of the partitions"
    );
    targets
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::TopicId;

    fn partitions(topic: u128, count: i32) -> Partitions {
        (0..count).map(|number| (TopicId(topic), number)).collect()
    }

    #[test]
    fn every_member_and_every_partition_is_used_as_the_group_grows() {
        for count in 1..8 {
            let (all, mut targets) = (partitions(1, count), Vec::new());
            for _ in 0..12 {
                targets.push(Partitions::new());
                targets = assign(&Vec::from_iter(targets.iter().map(|own| (own, all.clone()))));
                assert!(targets.iter().all(|own| !own.is_empty()), "{targets:?}");
                assert_eq!(Partitions::from_iter(targets.iter().flatten().copied()), all);
                assert_eq!(assign(&Vec::from_iter(targets.iter().map(|own| (own, all.clone())))), targets);
            }
        }
    }

    #[test]
    fn counts_are_those_of_kafka() {
        let none = Partitions::new();
        let counts = |members| {
            Vec::from_iter(assign(&vec![(&none, partitions(1, 3)); members]).iter().map(Partitions::len))
        };
        assert_eq!((counts(2), counts(4)), (vec![2, 1], vec![2, 1, 2, 1]));
    }

    #[test]
    fn a_member_gets_only_the_topics_that_it_subscribes_to() {
        let (none, both) =
            (Partitions::new(), partitions(1, 2).union(&partitions(2, 1)).copied().collect::<Partitions>());
        let targets = assign(&[(&none, partitions(1, 2)), (&none, both)]);
        assert_eq!(targets, [[(TopicId(1), 0)].into(), [(TopicId(1), 1), (TopicId(2), 0)].into()]);
    }
}
