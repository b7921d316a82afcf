//! The history of the in-flight records of each share-partition, at each leader that has loaded it.

use crate::base::facts::EventId;
use crate::base::nodes::{Nodes, Process};
use crate::story::timeline::Series;
use kafka::collections::SortedMap;
use kafka::ids::{NodeId, TopicPartition};
use kafka::share::{RecordState, SharePartition};
use std::sync::Arc;

/// The most ranges of one share-partition that are kept for one moment.
const MOST_RANGES: usize = 40;

/// Consecutive offsets with the same state, delivery count and holder.
#[derive(Clone, PartialEq, Debug)]
pub struct InFlightRange {
    pub first: i64,
    pub last: i64,
    pub state: RecordState,
    pub count: i16,
    /// The id of the member that has acquired the records.
    pub holder: Option<Arc<str>>,
}

#[derive(Clone, PartialEq, Debug)]
pub struct Window {
    pub start: i64,
    pub end: i64,
    /// The group's limit of in-flight records.
    pub limit: i64,
    /// The first ranges from the start offset on.
    pub ranges: Vec<InFlightRange>,
}

#[derive(Clone, Default, Debug)]
pub struct Shares {
    /// By leader, group and partition. A value is `None` while the broker does not have the share-partition.
    pub windows: SortedMap<(NodeId, Arc<str>, TopicPartition), Series<Option<Window>>>,
    /// The simulated consumer that has used each member id.
    pub members: SortedMap<Arc<str>, NodeId>,
}

impl Window {
    fn of(partition: &SharePartition, limit: i64) -> Window {
        let mut ranges = Vec::<InFlightRange>::new();
        for (offset, record) in partition.records() {
            let (holder, is_full) =
                (record.lock.as_ref().map(|(member, _)| member), ranges.len() == MOST_RANGES);
            match ranges.last_mut() {
                Some(it)
                    if (it.last + 1, it.state, it.count, it.holder.as_ref())
                        == (offset, record.state, record.count, holder) =>
                {
                    it.last = offset
                }
                _ if is_full => break,
                _ => ranges.push(InFlightRange {
                    first: offset,
                    last: offset,
                    state: record.state,
                    count: record.count,
                    holder: holder.cloned(),
                }),
            }
        }
        Window { start: partition.start, end: partition.end, limit, ranges }
    }
}

impl Shares {
    /// Records what the last step of `node` has changed.
    pub(super) fn record(&mut self, event: EventId, node: NodeId, nodes: &Nodes) {
        if let Process::Consumer(consumer) = &*nodes.slot(node).process {
            self.members.extend(consumer.share().map(|it| (it.member_id().clone(), node)));
            return;
        }
        let broker = nodes.broker(node);
        if broker.is_some_and(|broker| broker.share_changes().is_empty()) {
            return;
        }
        let mut now = SortedMap::new();
        if let Some(broker) = broker {
            for (key, loaded) in broker.share_partitions() {
                let limit = broker.share_group_config(&key.group).max_locks;
                now.insert((node, key.group.clone(), loaded.partition), Window::of(loaded, limit));
            }
        }
        now.keys().for_each(|key| _ = self.windows.entry(key.clone()).or_default());
        for (key, series) in self.windows.iter_mut().filter(|((leader, ..), _)| *leader == node) {
            series.set(event, now.remove(key));
        }
    }
}
