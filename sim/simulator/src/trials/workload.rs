//! Generates the workload of a trial. Every partition gets a stream of records with distinct values. Single records are
//! also sent close to the times of the faults.

use super::draw::{Draws, Random};
use super::shape::{CONSUMER, Shape, millis};
use super::steps::consumption;
use crate::language::grammar::step::{Produce, RecordValue, Step};
use crate::language::grammar::words::{Destination, Many, Partition, Span};
use kafka::command::StartAt;
use kafka::ids::TopicPartition;
use kafka::time::Micros;

/// A step of a generated scenario, such as sending a record, and the time at which the step runs.
pub type Planned = (Micros, Step);

/// The maximum number of records that the generated workload sends at regular intervals to one partition.
const MOST_RECORDS: u64 = 40;

/// Returns a `produce` step whose record values are not yet set. `which` selects one of the scenario's producers, and
/// `to` is an index into the scenario's partitions.
pub fn produce(shape: &Shape, which: usize, to: usize) -> Produce {
    let (partition, _) = &shape.partitions[to];
    // If the generated scenario uses record keys, one `produce` step in three gets a key. The producer then chooses the
    // partition.
    let key = (shape.has_keys && (which + to).is_multiple_of(3)).then(|| format!("k{}", which % 4));
    let to = if key.is_some() { TopicPartition::any_of(partition.topic.name()) } else { *partition };
    Produce { key, ..produce_as(&writer(shape, which), to) }
}

/// Returns a `produce` step without a key, whose record values are not yet set.
pub(super) fn produce_as(producer: &str, to: TopicPartition) -> Produce {
    Produce {
        to: Destination(to),
        value: None,
        values: None,
        count: None,
        size: None,
        acks: None,
        by: Some(producer.to_owned()),
        key: None,
        every: None,
    }
}

/// Returns the name of the producer that sends a generated record. Chooses a non-transactional producer if there is
/// one, because it does not need an open transaction to send.
fn writer(shape: &Shape, which: usize) -> String {
    let names = shape.producers.iter().map(|(name, _)| name);
    let writers: Vec<&String> = names.clone().filter(|name| !shape.transactional.contains(name)).collect();
    let writers = if writers.is_empty() { names.collect() } else { writers };
    writers[which % writers.len()].clone()
}

/// Returns a step in which any producer sends one record to the partition with the index `to`, or sometimes a batch.
pub(super) fn one_or_batch(random: &Random, shape: &Shape, to: usize, value: &str) -> Step {
    let mut step = produce(shape, random.up_to(7) as usize, to);
    if random.one_in(4) {
        step.values = Some(batch(value));
    } else {
        step.value = Some(RecordValue::Text(value.to_owned()));
    }
    Step::Produce(step)
}

/// Generates the records that producers send while faults are being injected. This includes single records that are
/// sent close to the times of the faults (`moments`).
pub fn workload(draws: &Draws, shape: &Shape, window: Micros, moments: &[Micros]) -> Vec<Planned> {
    let random = &draws.stream("workload");
    let mut planned = Vec::new();
    // In half of the trials, the stream has at most five records for each partition. Many leader election bugs appear
    // only when few records are written.
    let most = random.weighed(&[(MOST_RECORDS, 3), (5, 1), (2, 1), (1, 1)]);
    for to in 0..shape.partitions.len() {
        let every = random.of(&[100_000, 250_000, 400_000, 700_000, 1_500_000]);
        let count = (window.0 / every).clamp(most.min(3), most);
        let letter = char::from(b'a' + to as u8);
        let values = (1..=count).map(|number| format!("{letter}{number}")).collect();
        let by = random.up_to(7) as usize;
        let begins = random.up_to(300) * 1000;
        if random.one_in(4) {
            // For one partition in four, start the workload with a batch of three records.
            let values = Some(batch(&format!("{letter}0")));
            planned.push((Micros(begins), Step::Produce(Produce { values, ..produce(shape, by, to) })));
        }
        let step =
            Produce { values: Some(values), every: Some(Span(Micros(every))), ..produce(shape, by, to) };
        planned.push((Micros(begins + 1000), Step::Produce(step)));
    }
    for (index, moment) in moments.iter().enumerate() {
        for number in 1..=random.up_to(3) as usize {
            let at = millis((moment.millis() + random.up_to(1_500)).saturating_sub(500));
            let value = format!("x{}", index * 4 + number);
            planned.push((at, one_or_batch(random, shape, random.index_in(&shape.partitions), &value)));
        }
    }
    planned.extend(ends(random, shape, window));
    planned
}

/// Returns three distinct record values for one batch: `value` itself, and `value` with the suffixes `+` and `++`.
pub fn batch(value: &str) -> Vec<String> {
    ["", "+", "++"].map(|more| format!("{value}{more}")).to_vec()
}

/// Generates scenario steps in which a consumer repeatedly seeks to the end of a partition. Returns no steps unless the
/// generated scenario has a second consumer for this purpose.
fn ends(random: &Random, shape: &Shape, window: Micros) -> Vec<Planned> {
    if !shape.second_consumer {
        return Vec::new();
    }
    let every = random.of(&[150_000, 400_000, 1_000_000]);
    let (of, _) = random.of(&shape.partitions);
    let seek = consumption(CONSUMER, Many(vec![Partition(of)]), StartAt::Latest);
    let from = random.up_to(window.0 / 2);
    let count = ((window.0 - from) / every).min(MOST_RECORDS);
    (0..count).map(|number| (Micros(from + number * every), seek.clone())).collect()
}
