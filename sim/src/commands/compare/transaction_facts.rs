//! Formats the transaction state of a cluster, in the same way for a recording and for the simulated cluster.
//!
//! The real cluster was already running before the recording started, so its ids, offsets and epochs differ from the
//! simulated ones. These numbers are therefore made relative to the first one observed:
//!
//! - Producer ids are numbered in order of appearance: `P1`, `P2`. This maps the recorded and simulated ids one to one
//!   over the whole recording.
//! - Offsets and leader epochs of the two internal topics are counted from the first record observed there.
//! - A marker's coordinator epoch is counted from the leader epoch of that first record, and is at least 0. The
//!   coordinator epoch may be lower than the leader epoch of the coordinator's partition, because the leader epoch also
//!   increases when a follower dies.

use super::answers::or_nothing;
use super::facts::{self, About, Facts};
use kafka::ids::TopicPartition;
use std::collections::BTreeMap;

/// One observation of a cluster's transaction state.
#[derive(Clone, PartialEq, Debug, Default)]
pub(super) struct Shown {
    /// The observed state of each partition, except the partitions of Kafka's internal topics.
    pub partitions: BTreeMap<TopicPartition, PartitionShown>,
    /// The records appended to `__transaction_state` during one recorded or replayed step.
    pub states: Vec<StateShown>,
    /// The record batches appended to `__consumer_offsets` during one recorded or replayed step.
    pub offsets: Vec<BatchShown>,
    /// The records that a new consumer receives when it reads a partition from the beginning. The key is the consumer's
    /// isolation level and the partition.
    pub readers: BTreeMap<(String, TopicPartition), ReaderShown>,
}

/// The observed state of a partition.
#[derive(Clone, PartialEq, Debug, Default)]
pub(super) struct PartitionShown {
    /// The broker id of the partition's leader, or -1 if the partition has no leader.
    pub leader: i32,
    /// The batches in the leader's log.
    pub batches: Vec<BatchShown>,
    /// The entries of the leader's `.txnindex`.
    pub index: Vec<AbortedShown>,
    /// The record batches of each follower whose log differs from the leader's log. The key is the follower's broker
    /// id.
    pub other_replicas: BTreeMap<i32, Vec<BatchShown>>,
    /// The transaction index (`.txnindex`) of each follower whose index differs from the leader's. The key is the
    /// follower's broker id.
    pub other_indexes: BTreeMap<i32, Vec<AbortedShown>>,
}

/// An observed record batch.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct BatchShown {
    /// The offsets of the first and the last record in the record batch.
    pub offsets: (i64, i64),
    /// The partition leader epoch of the batch.
    pub epoch: i64,
    /// The producer id and epoch. The id is -1 if the batch has none.
    pub producer: (i64, i64),
    /// The sequence number of the first record in the batch.
    pub sequence: i64,
    /// Whether the batch belongs to a transaction.
    pub is_transactional: bool,
    /// The contents of the batch.
    pub holds: Holds,
}

/// The contents of a record batch: record values, a transaction marker, or offset commits.
#[derive(Clone, PartialEq, Debug)]
pub(super) enum Holds {
    /// The record values of a data batch (a batch that holds neither a transaction marker nor offset commits).
    Values(Vec<String>),
    /// A transaction marker: its type, and the epoch of the coordinator that sent the marker.
    Marker(String, i64),
    /// The offset commits in a record batch of `__consumer_offsets`, each formatted as text.
    Offsets(Vec<String>),
}

/// An entry of a `.txnindex`.
#[derive(Copy, Clone, PartialEq, Debug)]
pub(super) struct AbortedShown {
    pub producer: i64,
    pub first: i64,
    pub last: i64,
    pub last_stable: i64,
}

/// A record of `__transaction_state`.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct StateShown {
    pub offset: i64,
    pub leader_epoch: i64,
    pub id: String,
    pub version: i64,
    pub producer: (i64, i64),
    pub timeout: i64,
    pub state: String,
    /// The partitions in the transaction, sorted by name.
    pub partitions: Option<Vec<String>>,
    pub has_started: bool,
    pub previous: Option<i64>,
    pub next: Option<i64>,
    pub client_version: Option<i64>,
}

/// The result of reading one partition from the beginning with a new consumer: the records and the final offsets.
#[derive(Clone, PartialEq, Debug, Default)]
pub(super) struct ReaderShown {
    /// The records that the consumer read from the partition, each formatted as `offset=value`.
    pub records: Vec<String>,
    /// The partition's end offset, as seen by the consumer that read the partition. It depends on the consumer's
    /// isolation level.
    pub end: i64,
    /// The consumer's position (the next offset to fetch) after it has read the partition.
    pub position: i64,
}

/// The first producer ids, offsets and epochs that were observed in a cluster. The absolute numbers differ between a
/// real and a simulated cluster, so all later numbers are compared relative to these first ones.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Baselines {
    producers: Vec<i64>,
    /// The offset and leader epoch of the first record observed in `__transaction_state`. They are subtracted from the
    /// offsets and epochs of later records, so that a real and a simulated cluster can be compared.
    state: Option<(i64, i64)>,
    /// The offset and leader epoch of the first record observed in `__consumer_offsets`. They are subtracted from the
    /// offsets and epochs of later records, so that a real and a simulated cluster can be compared.
    offsets: Option<(i64, i64)>,
}

impl Baselines {
    fn producer(&mut self, id: i64) -> String {
        if id < 0 {
            return "none".to_owned();
        }
        let place = self.producers.iter().position(|known| *known == id).unwrap_or_else(|| {
            self.producers.push(id);
            self.producers.len() - 1
        });
        format!("P{}", place + 1)
    }

    fn batch(&mut self, batch: &BatchShown, (offset, epoch): (i64, i64)) -> String {
        let what = match &batch.holds {
            Holds::Values(values) => values.clone(),
            Holds::Offsets(offsets) => offsets.clone(),
            Holds::Marker(marker_type, coordinator) => {
                let first = self.state.map_or(*coordinator, |(_, epoch)| epoch);
                let relative_epoch = (coordinator - first).max(0);
                vec![format!("{marker_type} marker with coordinator epoch {relative_epoch}")]
            }
        };
        let ((first, last), of_leader) = (batch.offsets, Some(batch.epoch - epoch));
        let batch_description =
            facts::batch(first - offset, last - offset, of_leader, &what, Some(batch.sequence));
        let in_transaction = if batch.is_transactional { " in a transaction" } else { "" };
        match batch.producer {
            (-1, _) => batch_description,
            (id, producer_epoch) => {
                let producer = self.producer(id);
                format!("{batch_description} {producer}@{producer_epoch}{in_transaction}")
            }
        }
    }

    fn batches(&mut self, batches: &[BatchShown]) -> String {
        or_nothing(batches.iter().map(|batch| self.batch(batch, (0, 0))).collect())
    }

    fn index(&mut self, entries: &[AbortedShown]) -> String {
        let entry = |entry: &AbortedShown| {
            let AbortedShown { producer, first, last, last_stable } = entry;
            let producer = self.producer(*producer);
            format!(
                "producer {producer} aborted a transaction at offsets {first}..{last}, last stable offset {last_stable}"
            )
        };
        or_nothing(entries.iter().map(entry).collect())
    }

    fn state(&mut self, record: &StateShown) -> String {
        let (offset, epoch) = *self.state.get_or_insert((record.offset, record.leader_epoch));
        let partitions = record.partitions.as_ref().map_or("null".to_owned(), |all| all.join(" "));
        let (offset, leader_epoch) = (record.offset - offset, record.leader_epoch - epoch);
        let (producer, producer_epoch) = (self.producer(record.producer.0), record.producer.1);
        let StateShown { id, state, timeout, version, .. } = record;
        let mut text = format!(
            "offset {offset}, leader epoch {leader_epoch}: transactional id {id} is in state {state}, \
             producer {producer} with epoch {producer_epoch}, partitions [{partitions}], \
             timeout {timeout} ms, record version {version}"
        );
        text += if record.has_started { ", started" } else { "" };
        for (previous_or_next, id) in [("previous", record.previous), ("next", record.next)] {
            if let Some(id) = id.filter(|id| *id >= 0) {
                let producer_id = self.producer(id);
                text += &format!(", {previous_or_next} producer id {producer_id}");
            }
        }
        text + &record
            .client_version
            .map_or(String::new(), |version| format!(", the client uses transaction version {version}"))
    }
}

impl Shown {
    /// Converts this observation of a cluster's transaction state into text values, so that a real and a simulated
    /// cluster can be compared.
    pub fn facts(&self, baselines: &mut Baselines) -> Facts {
        let mut found = Facts::new();
        let states = self.states.iter().map(|record| baselines.state(record)).collect();
        found.insert(About::TransactionState, or_nothing(states));
        for (of, partition) in &self.partitions {
            let leader = if partition.leader < 0 { "none".to_owned() } else { partition.leader.to_string() };
            found.insert(About::Leader(*of), leader);
            found.insert(About::Batches(*of), baselines.batches(&partition.batches));
            found.insert(About::AbortedIndex(*of), baselines.index(&partition.index));
            let others = partition.other_replicas.iter();
            let others = others.map(|(id, log)| format!("{id}: {}", baselines.batches(log))).collect();
            found.insert(About::OtherReplicas(*of), or_nothing(others));
            let others = partition.other_indexes.iter();
            let others = others.map(|(id, index)| format!("{id}: {}", baselines.index(index))).collect();
            found.insert(About::OtherIndexes(*of), or_nothing(others));
        }
        if let Some(batch) = self.offsets.first() {
            baselines.offsets.get_or_insert((batch.offsets.0, batch.epoch));
        }
        let first = baselines.offsets.unwrap_or_default();
        let offsets = self.offsets.iter().map(|batch| baselines.batch(batch, first)).collect();
        found.insert(About::ConsumerOffsets, or_nothing(offsets));
        for ((isolation, of), reader) in &self.readers {
            let records = or_nothing(reader.records.clone());
            let (end_offset, position) = (&reader.end, &reader.position);
            let is = format!(
                "the consumer read {records} (end offset {end_offset}, consumer position {position})"
            );
            found.insert(About::Reader(isolation.clone(), *of), is);
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn marker(producer: i64, coordinator: i64) -> BatchShown {
        BatchShown {
            offsets: (1, 1),
            epoch: 0,
            producer: (producer, 0),
            sequence: -1,
            is_transactional: true,
            holds: Holds::Marker("COMMIT".to_owned(), coordinator),
        }
    }

    fn record(producer: i64, offset: i64, leader_epoch: i64) -> StateShown {
        StateShown {
            offset,
            leader_epoch,
            id: "a".to_owned(),
            version: 0,
            producer: (producer, 0),
            timeout: 60_000,
            state: "Empty".to_owned(),
            partitions: None,
            has_started: false,
            previous: None,
            next: None,
            client_version: None,
        }
    }

    /// Test helper: builds two successive snapshots of a cluster's transaction state and formats them for comparison.
    /// The snapshots use the given producer ids, and their `__transaction_state` records start at the given offset and
    /// leader epoch.
    fn facts_of(producers: [i64; 2], offset: i64, epoch: i64) -> Vec<Facts> {
        let mut baselines = Baselines::default();
        let one = Shown { states: vec![record(producers[0], offset, epoch)], ..Shown::default() };
        let of = TopicPartition::new("t", 0);
        let batches = vec![marker(producers[1], epoch + 1), marker(producers[0], epoch)];
        let partition = PartitionShown { leader: 1, batches, ..PartitionShown::default() };
        let other = Shown {
            states: vec![record(producers[1], offset + 3, epoch + 1)],
            partitions: BTreeMap::from([(of, partition)]),
            ..Shown::default()
        };
        [one, other].iter().map(|shown| shown.facts(&mut baselines)).collect()
    }

    #[test]
    fn clusters_of_different_ages_give_the_same_facts() {
        assert_eq!(facts_of([7, 9], 60, 2), facts_of([4000, 3], 0, 0));
        assert_ne!(
            facts_of([7, 9], 60, 2),
            facts_of([7, 7], 60, 2),
            "different producer ids must not compare equal"
        );
        let batches = &facts_of([7, 9], 60, 2)[1][&About::Batches(TopicPartition::new("t", 0))];
        let expected = "1:COMMIT marker with coordinator epoch 1@0 P2@0 in a transaction; \
                        1:COMMIT marker with coordinator epoch 0@0 P1@0 in a transaction";
        assert_eq!(batches, expected);
    }
}
