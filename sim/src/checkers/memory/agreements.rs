//! Up to which offset two replicas of a partition are known to agree: what was compared once is not compared again.

use kafka::ids::{NodeId, Offset};

/// Two replicas, in the order in which a checker compares them.
pub type Pair = (NodeId, NodeId);

/// What is known of all pairs.
#[derive(Clone, Default, Debug)]
pub struct Agreements(Vec<(Pair, Offset)>);

impl Agreements {
    /// These two agree below this offset.
    #[inline]
    pub fn upto(&self, pair: Pair) -> Offset {
        self.0.iter().find(|(of, _)| *of == pair).map_or(Offset::ZERO, |(_, upto)| *upto)
    }

    /// These two have been compared, and agree below this offset.
    #[inline]
    pub fn set(&mut self, pair: Pair, upto: Offset) {
        match self.0.iter_mut().find(|(of, _)| *of == pair) {
            Some((_, known)) => *known = upto,
            None => self.0.push((pair, upto)),
        }
    }

    /// A replica has cut its log to this offset: what comes behind is compared anew.
    pub fn cut(&mut self, node: NodeId, to: Offset) {
        for ((one, other), upto) in &mut self.0 {
            if [*one, *other].contains(&node) {
                *upto = (*upto).min(to);
            }
        }
    }

    /// A replica is gone.
    pub fn forget(&mut self, node: NodeId) {
        self.0.retain(|((one, other), _)| ![*one, *other].contains(&node));
    }
}
