//! Checks the guarantee `in-order`, and decides whether Trial could have seen a violation of it.

use crate::harness::run_history::{Entry, Lane, Position, ServiceHistory};
use kafka::collections::SortedMap;
use simulator::language::grammar::step::expectation::{Dataset, Expectation};

#[derive(Default)]
pub(crate) struct Order {
    /// For each pair of an input and an output lane: the latest first output so far.
    latest: SortedMap<(Lane, Lane), Latest>,
    /// The number of ids whose output was compared with that of an earlier one.
    compared: u64,
}

struct Latest {
    /// The rank of the output, and the id's place among those of its line, request or record.
    highest: (i64, u32),
    /// The id and the position of the last input that has kept the order.
    id: Box<str>,
    input: Position,
}

impl Order {
    /// Takes the next input with its outputs. Returns the id of an earlier input that it has overtaken, if any.
    pub fn overtaken_by(&mut self, id: &str, input: Position, copies: &[&Entry]) -> Option<Box<str>> {
        let first = copies[0];
        // Offsets do not show which of the copies in several partitions was the first.
        if copies.iter().any(|copy| copy.position.lane != first.position.lane) {
            return None;
        }
        let mut own = Latest { highest: (first.position.rank, first.place_in_item), id: id.into(), input };
        let lanes = (input.lane, first.position.lane);
        if let Some(earlier) = self.latest.get(&lanes) {
            // The ids in one input have no order among each other.
            let has_order = earlier.input != input;
            self.compared += u64::from(has_order);
            if has_order && earlier.highest > own.highest {
                return Some(earlier.id.clone());
            }
            own.highest = own.highest.max(earlier.highest);
        }
        self.latest.insert(lanes, own);
        None
    }

    /// Returns why the outputs would be in order whatever the service does, if they would.
    pub fn why_blind(&self, expectation: &Expectation, service: &ServiceHistory) -> Option<String> {
        for output in &expectation.outputs {
            if let Dataset::Store(store) = output
                && service.observed.system.read.get(store).is_some_and(|reading| reading.is_sorted_by_id)
            {
                return Some(format!(
                    "the store {store} sorts its lines by their ids, which hides their order"
                ));
            }
        }
        (self.compared == 0).then(|| {
            format!("no two records that have an order in {} have one in the output", expectation.input)
        })
    }
}
