//! Replica placement for new partitions (`StripedReplicaPlacer`).
//!
//! Replicas are assigned round-robin over the racks, and over the brokers of each rack, from random starting positions.
//! The first replica goes to an unfenced broker, and fenced brokers are used last. The racks and brokers are shuffled
//! after every N partitions, where N is the number of unfenced brokers.

use crate::collections::SortedMap;
use crate::command::{OperatorError, refuse};
use crate::error::ErrorCode;
use crate::ids::BrokerId;
use crate::node::{Entropy, Purpose};
use std::sync::Arc;

/// A broker on which replicas can be placed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UsableBroker {
    /// The broker's id.
    pub id: BrokerId,
    /// The broker's `broker.rack`.
    pub rack: Option<Arc<str>>,
    /// Whether the broker is fenced.
    pub fenced: bool,
}

/// A list of brokers that is iterated round-robin.
#[derive(Default)]
struct BrokerList {
    brokers: Vec<BrokerId>,
    turn: usize,
    index: usize,
    offset: usize,
}

fn below(count: usize, entropy: &mut dyn Entropy) -> usize {
    if count < 2 { 0 } else { (entropy.draw(Purpose::Placement) % count as u64) as usize }
}

fn shuffle<T>(all: &mut [T], entropy: &mut dyn Entropy) {
    for index in (1..all.len()).rev() {
        all.swap(index, below(index + 1, entropy));
    }
}

impl BrokerList {
    fn next(&mut self, turn: usize) -> Option<BrokerId> {
        let count = self.brokers.len();
        if count == 0 {
            return None;
        }
        if self.turn != turn {
            (self.turn, self.index, self.offset) = (turn, 0, (self.offset + 1) % count);
        }
        let broker = (self.index < count).then(|| self.brokers[(self.index + self.offset) % count]);
        self.index += usize::from(broker.is_some());
        broker
    }
}

#[derive(Default)]
struct Rack {
    unfenced: BrokerList,
    fenced: BrokerList,
}

/// Returns the replicas for each of `partitions` new partitions.
///
/// # Errors
/// INVALID_REPLICATION_FACTOR, with Kafka's message, in these cases:
/// - The replication factor is not positive.
/// - All brokers are fenced.
/// - There are more replicas than brokers.
pub fn place(
    brokers: &[UsableBroker],
    partitions: i32,
    replication_factor: i16,
    entropy: &mut dyn Entropy,
) -> Result<Vec<Vec<BrokerId>>, OperatorError> {
    let unfenced = brokers.iter().filter(|broker| !broker.fenced).count();
    let replicas = usize::try_from(replication_factor).unwrap_or(0);
    let why = if replicas == 0 {
        "the replication factor must be positive.".to_owned()
    } else if unfenced == 0 {
        "All brokers are currently fenced.".to_owned()
    } else if replicas > brokers.len() {
        let count = brokers.len();
        format!(
            "The target replication factor of {replicas} cannot be reached because only {count} broker(s) are registered."
        )
    } else {
        return Ok(place_all(brokers, partitions, replicas, unfenced, entropy));
    };
    let message = format!("Unable to replicate the partition {replication_factor} time(s): {why}");
    refuse(ErrorCode::INVALID_REPLICATION_FACTOR, message)
}

fn place_all(
    brokers: &[UsableBroker],
    partitions: i32,
    replicas: usize,
    unfenced: usize,
    entropy: &mut dyn Entropy,
) -> Vec<Vec<BrokerId>> {
    let mut racks: SortedMap<Option<Arc<str>>, Rack> = SortedMap::new();
    for broker in brokers {
        let rack = racks.entry(broker.rack.clone()).or_default();
        let list = if broker.fenced { &mut rack.fenced } else { &mut rack.unfenced };
        list.brokers.push(broker.id);
    }
    let mut racks: Vec<Rack> = racks.into_values().collect();
    for rack in &mut racks {
        for list in [&mut rack.fenced, &mut rack.unfenced] {
            list.brokers.sort_unstable();
            list.offset = below(list.brokers.len(), entropy);
        }
    }
    let mut offset = below(racks.len(), entropy);
    let (mut turn, mut placed) = (0, Vec::new());
    for _ in 0..partitions {
        if turn == unfenced && unfenced > 1 {
            shuffle(&mut racks, entropy);
            for rack in &mut racks {
                shuffle(&mut rack.fenced.brokers, entropy);
                shuffle(&mut rack.unfenced.brokers, entropy);
            }
            turn = 0;
        }
        placed.push(place_one(&mut racks, offset, replicas, turn));
        turn += 1;
        offset = (offset + 1) % racks.len();
    }
    placed
}

/// Chooses the replicas of one partition: first an unfenced broker as the leader, and then one broker from each rack in
/// turn.
fn place_one(racks: &mut [Rack], offset: usize, replicas: usize, turn: usize) -> Vec<BrokerId> {
    let count = racks.len();
    let mut first_rack = offset;
    let leader = loop {
        match racks[first_rack].unfenced.next(turn) {
            Some(leader) => break leader,
            None => first_rack = (first_rack + 1) % count,
        }
    };
    let (mut placed, mut rack, mut passes_over) = (vec![leader], offset, Some(first_rack));
    while placed.len() < replicas {
        if passes_over == Some(rack) {
            // The partition's leader is already in this rack, so skip the rack once when placing the followers.
            passes_over = None;
        } else {
            let rack = &mut racks[rack];
            placed.extend(rack.unfenced.next(turn).or_else(|| rack.fenced.next(turn)));
        }
        rack = (rack + 1) % count;
    }
    placed
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::Counting;

    fn brokers(racks: &[(i32, Option<&str>, bool)]) -> Vec<UsableBroker> {
        let broker = |(id, rack, fenced): &(i32, Option<&str>, bool)| UsableBroker {
            id: BrokerId(*id),
            rack: rack.map(Into::into),
            fenced: *fenced,
        };
        racks.iter().map(broker).collect()
    }

    fn placed(of: &[UsableBroker], partitions: i32, replicas: i16) -> Vec<Vec<i32>> {
        let placed = place(of, partitions, replicas, &mut Counting(0)).expect("there are enough");
        placed.iter().map(|replicas| replicas.iter().map(|id| id.0).collect()).collect()
    }

    #[test]
    fn brokers_take_turns_and_fenced_ones_come_last() {
        let three = brokers(&[(1, None, false), (2, None, false), (3, None, false)]);
        let all = placed(&three, 3, 3);
        let mut leaders: Vec<i32> = all.iter().map(|replicas| replicas[0]).collect();
        leaders.sort_unstable();
        assert_eq!(leaders, [1, 2, 3], "{all:?}");
        let fenced = brokers(&[(1, None, true), (2, None, false), (3, None, false)]);
        assert!(placed(&fenced, 4, 3).iter().all(|replicas| replicas[2] == 1));
        let racks = brokers(&[
            (1, Some("a"), false),
            (2, Some("a"), false),
            (3, Some("b"), false),
            (4, Some("b"), false),
        ]);
        for replicas in placed(&racks, 4, 2) {
            assert_ne!(replicas[0] <= 2, replicas[1] <= 2, "one in each rack: {replicas:?}");
        }
    }

    #[test]
    fn an_impossible_placement_fails_with_kafkas_message() {
        let two = brokers(&[(1, None, false), (2, None, true)]);
        let message = |of: &[UsableBroker], replicas| {
            place(of, 1, replicas, &mut Counting(0)).expect_err("cannot be").message
        };
        assert!(message(&two, 3).ends_with("because only 2 broker(s) are registered."));
        assert!(message(&two[1..], 1).ends_with("All brokers are currently fenced."));
    }
}
