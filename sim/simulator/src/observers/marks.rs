//! Keeps the marks with which the nodes of a run have reported that they performed a known flaw ([`kafka::flaw`]).

use crate::base::facts::EventId;
use kafka::collections::SortedMap;
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::subject::Subject;
use kafka::time::Time;
use std::collections::VecDeque;
use std::sync::Arc;

/// The number of marks that are kept for one flaw and partition. The oldest are dropped, so that the memory of a long
/// run is bounded. A follower that copies a compacted log can make dozens of marks in one step.
const KEPT: usize = 256;

/// One occurrence of a known flaw.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Mark {
    /// What the flaw has affected.
    pub subject: Subject,
    /// The node that performed the flaw.
    pub node: NodeId,
    /// The virtual time at which it did.
    pub at: Time,
    /// The event in which it did.
    pub event: EventId,
}

impl Mark {
    /// Returns whether the flaw has affected this offset.
    pub(crate) fn covers(&self, offset: Offset) -> bool {
        self.subject.offsets.as_ref().is_some_and(|offsets| offsets.contains(&offset))
    }
}

/// The name of a flaw, and the partition of its subject.
type Key = (&'static str, Option<TopicPartition>);

/// The latest marks of a run. A clone shares them.
#[derive(Clone, Default, Debug)]
pub struct Marks(Arc<SortedMap<Key, Arc<VecDeque<Mark>>>>);

impl Marks {
    /// Adds the marks that `node` has made in one step.
    #[cold]
    pub fn add(&mut self, marked: Vec<(&'static str, Subject)>, node: NodeId, at: Time, event: EventId) {
        for (flaw, subject) in marked {
            let marks =
                Arc::make_mut(Arc::make_mut(&mut self.0).entry((flaw, subject.partition)).or_default());
            if marks.len() == KEPT {
                marks.pop_front();
            }
            marks.push_back(Mark { subject, node, at, event });
        }
    }

    /// Returns the marks of the flaw with this name.
    pub fn of(&self, flaw: &str) -> impl Iterator<Item = &Mark> {
        self.0.iter().filter(move |((name, _), _)| *name == flaw).flat_map(|(_, marks)| marks.iter())
    }
}
