//! Finds the offsets that a group has committed past without fetching them.
//!
//! A Fetch request does not name a group. A group's fetches are therefore those of the clients that have joined it or
//! committed its offsets. If these clients never fetch, others read for the group, and all clients' fetches count.

use crate::history::accounts::spans::Spans;
use kafka::collections::{SortedMap, SortedSet};
use kafka::ids::{NodeId, Offset, TopicPartition};
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

/// The most end offsets of a partition that are remembered for one client as places where it may have started.
const MOST_STARTS: usize = 256;

/// Offsets below a group's committed offset that its clients have not fetched.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Skipped {
    pub group: Arc<str>,
    pub partition: TopicPartition,
    pub offsets: Range<i64>,
    /// Whether these are all offsets below the end offset that one of the group's clients asked for and began at.
    pub started_at_end: bool,
}

/// What external clients have fetched, and for which groups.
#[derive(Clone, Default, Debug)]
pub struct Fetches {
    /// For each partition, what each client has fetched. The client `None` stands for all clients together.
    fetched: SortedMap<TopicPartition, SortedMap<Option<NodeId>, Fetched>>,
    /// The clients that have sent a Fetch request.
    consumers: BTreeSet<NodeId>,
    /// The clients that have joined each group or committed its offsets.
    clients_of: SortedMap<Arc<str>, BTreeSet<NodeId>>,
}

/// What one client has fetched from one partition.
#[derive(Clone, Default, Debug)]
struct Fetched {
    offsets: Spans<i64>,
    /// The end offsets that the client has received before it had fetched up to them.
    end_offsets: SortedSet<i64>,
}

/// Returns the parts of `offsets` that none of `readers` has fetched.
fn gaps(readers: &[&Fetched], offsets: &Range<i64>) -> Vec<(i64, i64)> {
    let mut fetched = Spans::default();
    for (from, to) in readers.iter().flat_map(|reader| reader.offsets.ranges()) {
        fetched.add(*from, *to);
    }
    fetched.missing(offsets.start, offsets.end)
}

impl Fetches {
    pub fn on_fetch_request(&mut self, client: NodeId) {
        self.consumers.insert(client);
    }

    /// Stores that a client joins a group, or commits its offsets.
    pub fn on_group_request(&mut self, client: NodeId, group: &Arc<str>) {
        self.clients_of.entry(Arc::clone(group)).or_default().insert(client);
    }

    pub fn on_fetched(&mut self, client: NodeId, partition: TopicPartition, offsets: Range<i64>) {
        let of_partition = self.fetched.entry(partition).or_default();
        for reader in [Some(client), None] {
            of_partition.entry(reader).or_default().offsets.add(offsets.start, offsets.end);
        }
    }

    /// Stores that a client has received the end offset of a partition.
    pub fn on_end_offset(&mut self, client: NodeId, partition: TopicPartition, end: Offset) {
        let fetched = self.fetched.entry(partition).or_default().entry(Some(client)).or_default();
        if !fetched.offsets.contains(end.0 - 1) && fetched.end_offsets.len() < MOST_STARTS {
            fetched.end_offsets.insert(end.0);
        }
    }

    pub fn topic_is_deleted(&mut self, partition: TopicPartition) {
        self.fetched.remove(&partition);
    }

    /// Forgets which offsets below `start` of their partition were fetched.
    pub fn forget_below(&mut self, start: impl Fn(TopicPartition) -> Offset) {
        for (partition, readers) in &mut self.fetched {
            let start = start(*partition).0;
            for fetched in readers.values_mut() {
                fetched.offsets.remove(0, start);
                fetched.end_offsets.retain(|end| *end > start);
            }
        }
    }

    /// Returns the parts of `offsets` that were not fetched for a group.
    pub fn skipped(&self, group: &Arc<str>, partition: TopicPartition, offsets: Range<i64>) -> Vec<Skipped> {
        let of = |reader: Option<NodeId>| self.fetched.get(&partition)?.get(&reader);
        let clients = self.clients_of.get(group).into_iter().flatten();
        let own: Vec<&Fetched> = clients.clone().filter_map(|client| of(Some(*client))).collect();
        let has_consumer = clients.into_iter().any(|client| self.consumers.contains(client));
        let readers = if has_consumer { own.clone() } else { Vec::from_iter(of(None)) };
        let skipped = |(from, to)| Skipped {
            group: Arc::clone(group),
            partition,
            started_at_end: from == offsets.start
                && own.iter().any(|fetched| fetched.end_offsets.contains(&to)),
            offsets: from..to,
        };
        gaps(&readers, &offsets).into_iter().map(skipped).collect()
    }
}
