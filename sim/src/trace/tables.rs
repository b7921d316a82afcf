//! Replica tables that are waiting to be printed. A table is delayed briefly, so that changes that are close in time
//! share one table.

use super::SAME_MOMENT;
use kafka::ids::TopicPartition;
use kafka::time::Time;
use std::collections::BTreeMap;

/// The rows of a replica table: the broker, role, leader epoch and log of each replica.
pub type Rows = Vec<[String; 4]>;

/// The replica tables that are queued for printing, and the last table that was printed for each partition.
#[derive(Clone, Default, Debug)]
pub(super) struct Tables {
    /// The time at which the oldest replica table in the print queue was requested.
    since: Time,
    /// The replica tables that are queued for printing, in the order in which they were requested.
    waiting: Vec<(TopicPartition, Rows)>,
    places: BTreeMap<TopicPartition, usize>,
    drawn: BTreeMap<TopicPartition, Rows>,
}

impl Tables {
    /// Queues the table of a partition's replicas for printing. If a table of this partition is already queued,
    /// replaces that table's rows.
    pub fn ask(&mut self, at: Time, partition: TopicPartition, rows: Rows) {
        if self.waiting.is_empty() {
            self.since = at;
        }
        match self.places.get(&partition) {
            Some(place) => self.waiting[*place].1 = rows,
            None => {
                self.places.insert(partition, self.waiting.len());
                self.waiting.push((partition, rows));
            }
        }
    }

    /// Returns whether a table of the replicas of `partition` is queued for printing.
    pub fn awaits(&self, partition: TopicPartition) -> bool {
        self.places.contains_key(&partition)
    }

    /// Returns the partitions whose replica table is queued for printing.
    pub fn waiting(&self) -> Vec<TopicPartition> {
        self.waiting.iter().map(|(partition, _)| *partition).collect()
    }

    /// Returns whether the queued replica tables should be printed now, because their delay has passed.
    pub fn are_due(&self, at: Time) -> bool {
        !self.waiting.is_empty() && at > self.since + SAME_MOMENT
    }

    /// Removes all queued replica tables. Returns only the tables that differ from the previous table of the same
    /// partition.
    pub fn take(&mut self) -> Vec<(TopicPartition, Rows)> {
        self.places.clear();
        let mut waiting = std::mem::take(&mut self.waiting);
        waiting.retain(|(partition, rows)| self.is_new(*partition, rows));
        waiting
    }

    /// Returns whether `rows` differ from the last table of the partition. If so, stores them as its last table.
    pub fn is_new(&mut self, partition: TopicPartition, rows: &Rows) -> bool {
        let is_new = self.drawn.get(&partition) != Some(rows);
        if is_new {
            self.drawn.insert(partition, rows.clone());
        }
        is_new
    }
}
