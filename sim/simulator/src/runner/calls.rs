//! Tracks the calls that applications make on transactional producers, and the result of each call.

use kafka::collections::SortedMap;
use kafka::command::{ClientError, TransactionCall};
use kafka::ids::NodeId;

/// The result of a call on a transactional producer: `None` while it is pending, then success or an exception.
pub type Outcome = Option<Result<(), ClientError>>;

/// The last transactional call of each kind (such as `commitTransaction`) on each producer.
#[derive(Clone, Default, Debug)]
pub struct Calls {
    count: u64,
    last: SortedMap<(NodeId, TransactionCall), (u64, Outcome)>,
}

impl Calls {
    /// Stores a call that an application has made on a transactional producer.
    pub fn made(&mut self, by: NodeId, call: TransactionCall) {
        self.count += 1;
        self.last.insert((by, call), (self.count, None));
    }

    /// Stores the result of a call on a transactional producer.
    pub fn returned(&mut self, by: NodeId, call: TransactionCall, result: Result<(), ClientError>) {
        let number = self.last.get(&(by, call)).map_or(0, |(number, _)| *number);
        self.last.insert((by, call), (number, Some(result)));
    }

    /// Returns the last transactional call (such as `commitTransaction`) on the producer `by`, and the call's result.
    /// If `wanted` is given, returns the last call of that kind.
    pub fn last(&self, by: NodeId, wanted: Option<TransactionCall>) -> Option<(TransactionCall, Outcome)> {
        let own = self.last.iter().filter(|((node, _), _)| *node == by);
        let fits = own.filter(|((_, call), _)| wanted.is_none_or(|wanted| wanted == *call));
        let last = fits.max_by_key(|(_, (number, _))| *number);
        last.map(|((_, call), (_, outcome))| (*call, *outcome))
    }
}
