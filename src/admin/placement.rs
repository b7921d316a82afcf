//! Places the replicas of new partitions on brokers (`AdminUtils.assignReplicasToBrokers`).
//!
//! 1. The brokers form a ring: in the given order or, if they have racks, alternating between racks.
//! 2. The first replica of partition `p` is the broker at index `start + p` of the ring.
//! 3. The other replicas follow after a shift, which grows by one each time the partitions wrap around the ring.
//! 4. With racks, a broker is skipped if its rack already has a replica and another rack has none.

use crate::collections::{Collect, SharedSort, SortedMap, SortedSet};
use crate::command::OperatorError;
use crate::era::{Era, Release};
use crate::error::ErrorCode;
use crate::ids::BrokerId;
use crate::node::{Entropy, Purpose};
use std::collections::BTreeMap;
use std::sync::Arc;

/// A broker on which replicas can be placed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BrokerMetadata {
    /// The broker id.
    pub id: BrokerId,
    /// `broker.rack`.
    pub rack: Option<Arc<str>>,
}

/// How replica placement chooses its two starting values: the index of the first broker (`startIndex`), and the initial
/// distance in the broker list from a first replica to its followers (`nextReplicaShift`).
pub enum Start<'a> {
    /// Use this number as both `startIndex` and `nextReplicaShift`, so that replica placement is not random.
    Fixed(usize),
    /// Choose the start index and then the replica shift of the placement at random.
    Drawn(&'a mut dyn Entropy),
}

impl Start<'_> {
    fn next(&mut self, brokers: usize) -> usize {
        match self {
            Start::Fixed(index) => *index,
            Start::Drawn(entropy) => (entropy.draw(Purpose::Placement) % brokers as u64) as usize,
        }
    }
}

/// From 1.0 on, Kafka's placement error messages start with a capital letter and end with a full stop.
const SENTENCES: &[(Release, bool)] = &[(Release::FIRST, false), (Release::new(1, 0, 0), true)];

/// Builds a replica placement error in the style of the Kafka release. Pass `text` with a capital ASCII first letter
/// and no full stop. From 1.0 on, a full stop is appended. Before 1.0, the first letter is changed to lower case.
fn refusal(era: &Era, error: ErrorCode, text: &str) -> OperatorError {
    let mut message = text.to_owned();
    if era.release.look_up(SENTENCES) == Some(&true) {
        message.push('.');
    } else {
        message[..1].make_ascii_lowercase();
    }
    OperatorError { error, message }
}

/// Checks that `available` brokers can hold new partitions, and returns the replication factor.
pub(crate) fn check_counts(
    partitions: i32,
    replication_factor: i32,
    available: usize,
    era: &Era,
) -> Result<usize, OperatorError> {
    if partitions <= 0 {
        let text = "Number of partitions must be larger than 0";
        return Err(refusal(era, ErrorCode::INVALID_PARTITIONS, text));
    }
    if replication_factor <= 0 {
        let text = "Replication factor must be larger than 0";
        return Err(refusal(era, ErrorCode::INVALID_REPLICATION_FACTOR, text));
    }
    let replicas = replication_factor as usize;
    if replicas > available {
        let text = format!("Replication factor: {replicas} larger than available brokers: {available}");
        return Err(refusal(era, ErrorCode::INVALID_REPLICATION_FACTOR, &text));
    }
    Ok(replicas)
}

/// Assigns replicas to brokers for new partitions. `partitions` is the number of new partitions, and they are numbered
/// from `first_partition`. Each partition gets `replication_factor` replicas.
///
/// # Errors
/// Returns Kafka's error, with the release's message, if there are no partitions, no replicas, more replicas than
/// brokers, or racks on only some brokers.
pub fn assign_replicas(
    brokers: &[BrokerMetadata],
    partitions: i32,
    replication_factor: i32,
    first_partition: i32,
    mut start: Start<'_>,
    era: &Era,
) -> Result<BTreeMap<i32, Vec<BrokerId>>, OperatorError> {
    let replicas = check_counts(partitions, replication_factor, brokers.len(), era)?;
    let with_rack = brokers.iter().filter(|broker| broker.rack.is_some()).count();
    if with_rack > 0 && with_rack < brokers.len() {
        let text = "Not all brokers have rack information for replica rack aware assignment";
        return Err(refusal(era, ErrorCode::UNKNOWN_SERVER_ERROR, text));
    }

    let ring = if with_rack == 0 { brokers.to_vec() } else { alternating_racks(brokers) };
    let racks: SortedSet<&Arc<str>> = ring.iter().filter_map(|broker| broker.rack.as_ref()).collect_set();
    // If no broker has a rack, treat all brokers as one rack, so that the rack check never skips a broker.
    let rack_count = racks.len().max(1);
    let entered = start.next(ring.len());
    let mut distance = start.next(ring.len());

    let mut placed = BTreeMap::new();
    let lowest = first_partition.max(0);
    for partition in lowest..lowest.saturating_add(partitions) {
        if partition > 0 && (partition as usize).is_multiple_of(ring.len()) {
            distance += 1;
        }
        let first = (partition as usize + entered) % ring.len();
        placed.insert(partition, chain(&ring, first, distance * rack_count, rack_count, replicas));
    }
    Ok(placed)
}

/// Returns the replicas of one partition, starting with the broker at index `first` of the circular broker list `ring`.
fn chain(
    ring: &[BrokerMetadata],
    first: usize,
    distance: usize,
    rack_count: usize,
    replicas: usize,
) -> Vec<BrokerId> {
    let mut chosen = vec![ring[first].id];
    let mut racks = SortedSet::from([&ring[first].rack]);
    let mut step = 0;
    while chosen.len() < replicas {
        // Choose a follower by counting forward from the first replica's broker in the circular broker list `ring`. The
        // distance is between 1 and `ring.len() - 1`, so the follower is never on the first replica's broker.
        let broker = &ring[(first + 1 + (distance + step) % (ring.len() - 1)) % ring.len()];
        step += 1;
        let rack_is_due = !racks.contains(&broker.rack) || racks.len() == rack_count;
        if rack_is_due && !chosen.contains(&broker.id) {
            chosen.push(broker.id);
            racks.insert(&broker.rack);
        }
    }
    chosen
}

/// Orders brokers by taking one from each rack in turn, with racks sorted by name and their brokers by id.
fn alternating_racks(brokers: &[BrokerMetadata]) -> Vec<BrokerMetadata> {
    let mut by_rack: SortedMap<&Option<Arc<str>>, Vec<&BrokerMetadata>> = SortedMap::new();
    for broker in brokers {
        by_rack.entry(&broker.rack).or_default().push(broker);
    }
    by_rack.values_mut().for_each(|members| members.shared_sort_by_key(|broker| broker.id));
    let longest = by_rack.values().map(Vec::len).max().unwrap_or(0);
    let rounds =
        (0..longest).flat_map(|round| by_rack.values().filter_map(move |members| members.get(round)));
    rounds.map(|broker| (*broker).clone()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::Counting;

    fn brokers(racks: &[(i32, Option<&str>)]) -> Vec<BrokerMetadata> {
        racks
            .iter()
            .map(|(id, rack)| BrokerMetadata { id: BrokerId(*id), rack: rack.map(Arc::from) })
            .collect()
    }

    fn era(release: &str) -> Era {
        Era::parse(release).expect("a release")
    }

    #[test]
    fn start_and_distance_are_drawn_in_this_order() {
        let four = brokers(&[(0, None), (1, None), (2, None), (3, None)]);
        // Replica placement draws two random numbers. The test's generator returns 2 for `startIndex`, then 3 for
        // `nextReplicaShift`.
        let placed = assign_replicas(&four, 5, 2, -1, Start::Drawn(&mut Counting(2)), &era("2.8"))
            .expect("enough brokers");
        let lists: Vec<Vec<i32>> = placed.values().map(|list| list.iter().map(|id| id.0).collect()).collect();
        assert_eq!(lists, [[2, 3], [3, 0], [0, 1], [1, 2], [2, 0]]);
    }

    #[test]
    fn racks_alternate_and_each_gets_a_replica() {
        let six = brokers(&[
            (0, Some("rack1")),
            (1, Some("rack3")),
            (2, Some("rack3")),
            (3, Some("rack2")),
            (4, Some("rack2")),
            (5, Some("rack1")),
        ]);
        let placed = assign_replicas(&six, 7, 3, 0, Start::Fixed(0), &era("0.10.2")).expect("enough brokers");
        let ids = |partition: i32| placed[&partition].iter().map(|id| id.0).collect::<Vec<i32>>();
        assert_eq!((ids(0), ids(1), ids(6)), (vec![0, 3, 1], vec![3, 1, 5], vec![0, 4, 2]));
    }

    #[test]
    fn error_messages_match_the_release() {
        let one = brokers(&[(0, None)]);
        let refused = |partitions, factor, release| {
            assign_replicas(&one, partitions, factor, 0, Start::Fixed(0), &era(release))
                .expect_err("too many")
                .message
        };
        assert_eq!(refused(0, 1, "0.11.0"), "number of partitions must be larger than 0");
        assert_eq!(refused(0, 1, "1.0"), "Number of partitions must be larger than 0.");
        assert_eq!(refused(1, 2, "0.10.2"), "replication factor: 2 larger than available brokers: 1");
        assert_eq!(refused(1, 2, "2.8"), "Replication factor: 2 larger than available brokers: 1.");
        assert_eq!(refused(1, -1, "2.8"), "Replication factor must be larger than 0.");
    }
}
