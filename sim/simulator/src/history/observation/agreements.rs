//! The offsets up to which pairs of replicas are known to have identical logs, so that no range is compared twice.

use kafka::ids::{NodeId, Offset};

/// The node ids of two replicas whose logs are compared. `(a, b)` and `(b, a)` are different pairs.
pub type Pair = (NodeId, NodeId);

/// For each pair of replicas, the offset below which their logs are known to agree.
#[derive(Clone, Default, Debug)]
pub struct Agreements(Vec<(Pair, Offset)>);

impl Agreements {
    /// Returns the offset below which the logs of the two replicas are known to be identical.
    #[inline]
    pub fn upto(&self, pair: Pair) -> Offset {
        self.0.iter().find(|(of, _)| *of == pair).map_or(Offset::ZERO, |(_, upto)| *upto)
    }

    /// Stores `upto` as the offset below which the logs of the two replicas are known to be identical.
    #[inline]
    pub fn set(&mut self, pair: Pair, upto: Offset) {
        match self.0.iter_mut().find(|(of, _)| *of == pair) {
            Some((_, known)) => *known = upto,
            None => self.0.push((pair, upto)),
        }
    }

    /// Handles the truncation of a replica's log to offset `to`. From that offset on, the log must be compared with the
    /// other replicas' logs again.
    pub fn cut(&mut self, node: NodeId, to: Offset) {
        for ((one, other), upto) in &mut self.0 {
            if [*one, *other].contains(&node) {
                *upto = (*upto).min(to);
            }
        }
    }

    /// Forgets the results of all log comparisons that involve a replica that was deleted.
    pub fn forget(&mut self, node: NodeId) {
        self.0.retain(|((one, other), _)| ![*one, *other].contains(&node));
    }
}
