//! Sends records at regular intervals in the background while the scenario continues.

use super::record_styles::StyleId;
use super::sends::{Payload, Sends};
use crate::history::accounts::audit::NeverSent;
use kafka::command::NodeCommand;
use kafka::ids::{NodeId, TopicPartition};
use kafka::time::{Micros, Time};
use std::collections::VecDeque;

/// The records that a producer which sends at a fixed interval still has to send.
#[derive(Clone, Debug)]
pub enum Load {
    /// A producer sends records whose values are written in the scenario file, one record at each fixed interval.
    Named(VecDeque<String>),
    /// A producer sends records with generated values, the same number of records at each fixed interval.
    Filler {
        /// How many more times the producer sends records. It sends once per interval.
        left: u64,
        /// The number of records that the producer sends at each fixed interval.
        records: u64,
        /// The size in bytes of each record value that the producer generates, or 0 for tombstones.
        size: u32,
        /// Whether these records are background traffic, which is the case for a `workload` step without a `count`. The
        /// run may end before all of them are sent.
        steady: bool,
    },
}

/// The schedule and the remaining records of one producer that sends records at a fixed interval.
#[derive(Clone, Debug)]
struct Source {
    producer: NodeId,
    style: Option<StyleId>,
    partitions: Vec<TopicPartition>,
    turn: usize,
    key: Option<String>,
    next: Time,
    every: Micros,
    load: Load,
}

/// All producers in a run that send records at a fixed interval.
#[derive(Clone, Default, Debug)]
pub struct Traffic {
    sources: Vec<Source>,
    next: Option<Time>,
}

impl Traffic {
    /// Adds a producer that sends records at a fixed interval, starting at the time `from`. The records go to
    /// `partitions` in round-robin order.
    pub fn add(
        &mut self,
        (producer, style): (NodeId, Option<StyleId>),
        partitions: Vec<TopicPartition>,
        key: Option<String>,
        from: Time,
        every: Micros,
        load: Load,
    ) {
        self.sources.push(Source { producer, style, partitions, turn: 0, key, next: from, every, load });
        self.find_next();
    }

    /// Returns the next time at which a producer that sends at a fixed interval is due to send records, if any.
    pub fn next(&self) -> Option<Time> {
        self.next
    }

    /// Returns the records that the producers which send at a fixed interval still have to send.
    pub fn left(&self) -> Vec<NeverSent> {
        let of = |source: &Source| -> Vec<NeverSent> {
            let one = |name: Option<&String>, records| NeverSent {
                name: name.cloned(),
                records,
                producer: source.producer,
            };
            match &source.load {
                Load::Named(values) => values.iter().map(|value| one(Some(value), 1)).collect(),
                // A `workload` step without a `count` is background traffic, and need not finish before the run ends.
                // Do not report its remaining records as "never sent".
                Load::Filler { steady: true, .. } => Vec::new(),
                Load::Filler { left, records, .. } => vec![one(None, left * records)],
            }
        };
        self.sources.iter().flat_map(of).collect()
    }

    /// Returns the send commands of all fixed-interval producers that are due at `now`, in the order in which the
    /// producers were added. Each command comes with its producer, and with the id of the timestamp, key and tombstone
    /// settings to apply to its records.
    pub fn due(&mut self, now: Time, sends: &mut Sends) -> Vec<(NodeId, Option<StyleId>, NodeCommand)> {
        let mut commands = Vec::new();
        for source in self.sources.iter_mut().filter(|source| source.next <= now) {
            let partition = source.partitions[source.turn % source.partitions.len()];
            let key = source.key.as_deref();
            let payload = match &mut source.load {
                Load::Named(values) => values.pop_front().map(|value| Payload::Named(vec![value])),
                Load::Filler { left, records, size, .. } => left.checked_sub(1).map(|less| {
                    *left = less;
                    Payload::Filler(*records, *size)
                }),
            };
            let due = payload.map(|payload| sends.produce_at_once(source.producer, partition, payload, key));
            source.turn += 1;
            source.next = now + source.every;
            commands
                .extend(due.into_iter().flatten().map(|command| (source.producer, source.style, command)));
        }
        self.sources.retain(|source| match &source.load {
            Load::Named(values) => !values.is_empty(),
            Load::Filler { left, .. } => *left > 0,
        });
        self.find_next();
        commands
    }

    fn find_next(&mut self) {
        self.next = self.sources.iter().map(|source| source.next).min();
    }
}

impl Source {
    fn is_workload_of(&self, producer: NodeId) -> bool {
        self.producer == producer && matches!(self.load, Load::Filler { steady: true, .. })
    }
}

impl Traffic {
    /// Returns whether a producer is sending background traffic.
    pub fn has_workload(&self, producer: NodeId) -> bool {
        self.sources.iter().any(|source| source.is_workload_of(producer))
    }

    /// Ends a producer's background traffic.
    pub fn stop_workload(&mut self, producer: NodeId) {
        self.sources.retain(|source| !source.is_workload_of(producer));
        self.find_next();
    }
}
