//! Generates a producer workload whose records retention and compaction can delete.
//!
//! Every record of the generated scenario has a key. Each partition gets a steady stream of updates and tombstones for
//! a few keys, which fills its segments. A compacted partition also has keys that are written once or twice, and then
//! often deleted and never used again. In some scenarios one producer has a wrong clock, or replays old records.

use crate::language::grammar::step::{
    KeyDistribution, Keys, Percent, Produce, RecordTimestamp, RecordValue, Records, Step,
};
use crate::language::grammar::words::{Destination, Jump, Many, Span};
use crate::trials::draft::Draft;
use crate::trials::draw::Random;
use crate::trials::shape::{CONSUMER, is_compacted, millis};
use crate::trials::steps::consumption;
use crate::trials::workload::produce;
use kafka::command::StartAt;
use kafka::time::Micros;

/// Roughly how many records producers send continuously to fill the log segments, summed over all partitions. The
/// number is small to keep trials fast.
const STREAM_RECORDS: u64 = 100;

/// The size in bytes of each record value that producers send continuously to fill the log segments.
const VALUE_BYTES: u32 = 20;

pub(super) fn add(plan: &mut Draft<'_>, random: &Random) {
    let styles = styles(random, plan);
    plan.planned.splice(0..0, styles.into_iter().map(|style| (Micros::ZERO, Step::Records(style))));
    for (index, (partition, _)) in plan.shape.partitions.clone().into_iter().enumerate() {
        let by_any = produce(&plan.shape, random.up_to(7) as usize, index);
        let record = Produce { to: Destination(partition), key: None, ..by_any };
        let count = (STREAM_RECORDS / plan.shape.partitions.len() as u64).clamp(20, 60);
        let every = Some(Span(millis(plan.window.millis() / count)));
        let stream = Produce { count: Some(count), size: Some(VALUE_BYTES), every, ..record.clone() };
        plan.planned.push((millis(random.between(1, 300)), Step::Produce(stream)));
        let spec = plan.cluster.topics.get(partition.topic.name());
        if spec.is_some_and(|spec| is_compacted(&plan.cluster, spec)) {
            for number in 0..random.between(1, 5) as usize {
                let record = Produce { key: Some(format!("row{index}-{number}")), ..record.clone() };
                write_and_delete(random, record, plan);
            }
        }
    }
    if plan.shape.second_consumer {
        // At the end of the scenario, make the second consumer seek to the latest offsets. It may have
        // `auto.offset.reset=none`, in which case only a seek lets it recover from an OffsetOutOfRangeException.
        plan.cleanup.push(consumption(CONSUMER, plan.shape.all_partitions(), StartAt::Latest));
    }
}

/// Chooses how the producers of a generated scenario pick record keys, and how often they send tombstones. Sometimes
/// also gives one producer unusual record timestamps.
fn styles(random: &Random, plan: &Draft<'_>) -> Vec<Records> {
    let distribution =
        random.of(&[KeyDistribution::Uniform, KeyDistribution::Zipf, KeyDistribution::RoundRobin]);
    let keys = Some(Keys::new(random.of(&[1, 3, 6, 12]), distribution));
    let tombstones = random.of(&[None, Some(10), Some(30)]).and_then(Percent::new);
    let of_all = Records { keys, tombstones, ..Records::default() };
    let shifted = |minutes: i64| RecordTimestamp::Shifted(Jump { millis: minutes * 60_000 });
    let of_one = random.one_in(3).then(|| Records {
        by: Some(Many(vec![random.of(&plan.shape.producers).0])),
        timestamp: Some(random.of(&[shifted(-1), shifted(-120), shifted(-1_200), shifted(1)])),
        ..of_all.clone()
    });
    [of_all].into_iter().chain(of_one).collect()
}

/// Adds scenario steps that produce records with the key of `record`: a first value, sometimes a second value, and
/// usually a final tombstone.
fn write_and_delete(random: &Random, record: Produce, plan: &mut Draft<'_>) {
    let key = record.key.clone().unwrap_or_default();
    let values = [
        Some(RecordValue::Text(format!("{key}a"))),
        random.one_in(3).then(|| RecordValue::Text(format!("{key}b"))),
        random.in_ten(7).then_some(RecordValue::Tombstone),
    ];
    let mut at = 0;
    for value in values.into_iter().flatten() {
        at += random.between(1, plan.window.millis() / 3);
        plan.planned.push((millis(at), Step::Produce(Produce { value: Some(value), ..record.clone() })));
    }
}
