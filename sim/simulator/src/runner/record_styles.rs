//! Sets the timestamps, keys and null values of produced records, as configured by a scenario's `records` step.
//!
//! The settings of one `records` step are called a style. A `produce` or `workload` step keeps the style that its
//! producer had when the step started. A later `records` step does not affect it.
//!
//! Each random choice depends only on the seed, the producer, the style and the record's number. Other events in the
//! simulation therefore do not change the generated records.

use crate::engine::schedule::entropy::{Entropy, RecordPart, up_to};
use crate::language::grammar::step::records::{KEY_PREFIX, KeyDistribution, Keys, RecordTimestamp, Records};
use bytes::Bytes;
use kafka::command::ProducerRecord;
use kafka::ids::NodeId;
use kafka::time::Timestamp;
use std::sync::Arc;

/// The weight of the most frequent key in a Zipf distribution. The key with rank `n` has this weight divided by `n`.
const ZIPF_SCALE: u64 = 1 << 40;

/// A producer's settings for the timestamps, keys and tombstones of its records.
#[derive(Clone, Debug)]
pub struct Style {
    timestamp: RecordTimestamp,
    keys: Option<Keys>,
    /// The cumulative weights of the record keys, used to choose a random key from a Zipf distribution. Empty if the
    /// keys do not follow a Zipf distribution.
    zipf_sums: Arc<[u64]>,
    tombstone_percent: u64,
    /// The number of records created with these timestamp, key and tombstone settings so far. Each record's random
    /// choices are derived from this count.
    made: u32,
    /// The number of records that were given a generated key (`key-0`, `key-1` and so on). Round-robin key selection
    /// uses this count to choose the next key.
    keyed: u32,
}

impl Style {
    /// Creates a producer's settings for record timestamps, keys and tombstones from a scenario's `records` step.
    pub fn of(records: &Records) -> Style {
        let zipf = records.keys.filter(|keys| keys.distribution == KeyDistribution::Zipf);
        let sums = (1..=zipf.map_or(0, |keys| u64::from(keys.count))).scan(0, |sum, rank| {
            *sum += ZIPF_SCALE / rank;
            Some(*sum)
        });
        Style {
            timestamp: records.timestamp.unwrap_or(RecordTimestamp::Now),
            keys: records.keys,
            zipf_sums: sums.collect(),
            tombstone_percent: records.tombstones.map_or(0, |share| u64::from(share.get())),
            made: 0,
            keyed: 0,
        }
    }

    /// Returns the timestamp that the application sets on a record when its wall clock time is `wall`. Returns `None`
    /// if the application leaves it to the producer to set the timestamp.
    fn timestamp(&self, wall: Timestamp) -> Option<Timestamp> {
        Some(Timestamp(match self.timestamp {
            RecordTimestamp::Now => return None,
            RecordTimestamp::Shifted(jump) => (wall.0 + jump.millis).max(0),
            RecordTimestamp::Seconds => wall.0.max(0) / 1000,
            RecordTimestamp::Microseconds => wall.0.max(0).saturating_mul(1000),
            RecordTimestamp::Fixed(millis) => millis,
        }))
    }

    /// Chooses the key of the next produced record from the configured key distribution. Keys have the form `key-0`,
    /// `key-1` and so on, and only the number is returned. The callback `draw` supplies a random number.
    fn key_number(&self, keys: Keys, draw: impl FnOnce() -> u64) -> u64 {
        match keys.distribution {
            KeyDistribution::RoundRobin => u64::from(self.keyed % keys.count),
            KeyDistribution::Uniform => up_to(draw(), u64::from(keys.count) - 1),
            KeyDistribution::Zipf => {
                let point = up_to(draw(), self.zipf_sums[self.zipf_sums.len() - 1] - 1);
                self.zipf_sums.partition_point(|sum| *sum <= point) as u64
            }
        }
    }
}

/// The id of one set of record settings (timestamps, keys and tombstones). A scenario's `records` step creates such a
/// set for a producer.
#[derive(Copy, Clone, Debug)]
pub struct StyleId(usize);

/// The timestamp, key and tombstone settings that a scenario's `records` steps have given to producers, oldest first.
#[derive(Clone, Default, Debug)]
pub struct Styles(Vec<(NodeId, Style)>);

impl Styles {
    /// Sets the timestamp, key and tombstone settings that `producer` uses in later `produce` and `workload` steps.
    pub fn set(&mut self, producer: NodeId, style: Style) {
        self.0.push((producer, style));
    }

    /// Returns the id of a producer's current settings for timestamps, keys and tombstones. Returns `None` if no
    /// `records` step has configured that producer.
    pub fn of(&self, producer: NodeId) -> Option<StyleId> {
        self.0.iter().rposition(|(own, _)| *own == producer).map(StyleId)
    }

    /// Sets the keys and null values of `records`, using the producer settings that `id` identifies, and returns their
    /// timestamp. A record that already has a key keeps it. If the values are written in the scenario file
    /// (`are_named`), no record is turned into a tombstone.
    pub fn apply(
        &mut self,
        id: StyleId,
        records: &mut [ProducerRecord],
        are_named: bool,
        entropy: &Entropy,
        wall_clock: impl FnOnce(NodeId) -> Timestamp,
    ) -> Option<Timestamp> {
        let (producer, style) = &mut self.0[id.0];
        let timestamp = style.timestamp(wall_clock(*producer));
        for record in records {
            let ordinal = style.made;
            let draw = |part| entropy.of_record(*producer, id.0 as u32, part, ordinal);
            if let Some(keys) = style.keys.filter(|_| record.key.is_none()) {
                let number = style.key_number(keys, || draw(RecordPart::Key));
                record.key = Some(Bytes::from(format!("{KEY_PREFIX}{number}")));
                style.keyed += 1;
            }
            let may_be_tombstone = !are_named && style.tombstone_percent > 0;
            if may_be_tombstone && up_to(draw(RecordPart::Value), 99) < style.tombstone_percent {
                record.value = None;
            }
            style.made += 1;
        }
        timestamp
    }
}
