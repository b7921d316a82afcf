//! A print queue for the tables that show the state of a partition's replicas. A table is delayed briefly, so that
//! changes that are close in time share one table.

use super::MERGE_WINDOW;
use kafka::collections::SortedMap;
use kafka::ids::TopicPartition;
use kafka::time::Time;

/// The rows of the table that shows a partition's replicas: the broker, role, leader epoch and log of each replica.
pub type Rows = Vec<[String; 4]>;

/// The print queue for tables that show a partition's replicas. Also stores the last printed table of each partition.
#[derive(Clone, Default, Debug)]
pub(super) struct Tables {
    /// The time at which the oldest queued table of replica state was requested for printing.
    since: Time,
    /// The tables that wait to be printed, in the order in which they were requested. Each table shows the replicas of
    /// one partition.
    waiting: Vec<(TopicPartition, Rows)>,
    places: SortedMap<TopicPartition, usize>,
    printed: SortedMap<TopicPartition, Rows>,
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

    /// Returns the partitions whose tables of replica state are queued for printing.
    pub fn waiting(&self) -> Vec<TopicPartition> {
        self.waiting.iter().map(|(partition, _)| *partition).collect()
    }

    /// Returns whether the queued tables of replica state should be printed now, because their delay has passed.
    pub fn are_due(&self, at: Time) -> bool {
        !self.waiting.is_empty() && at > self.since + MERGE_WINDOW
    }

    /// Empties the queue of tables that wait to be printed. Each table shows the replicas of one partition. Returns
    /// only the tables that differ from the previous table of the same partition.
    pub fn take(&mut self) -> Vec<(TopicPartition, Rows)> {
        self.places.clear();
        let mut waiting = std::mem::take(&mut self.waiting);
        waiting.retain(|(partition, rows)| self.is_new(*partition, rows));
        waiting
    }

    /// Returns whether `rows` differ from the last printed table of this partition's replicas. If so, stores `rows` for
    /// the next comparison.
    pub fn is_new(&mut self, partition: TopicPartition, rows: &Rows) -> bool {
        let is_new = self.printed.get(&partition) != Some(rows);
        if is_new {
            self.printed.insert(partition, rows.clone());
        }
        is_new
    }
}
