//! The records that a step sends, at once or at intervals. They have the sizes of the simulated ones.

use crate::harness::real::running::clients::{SendResult, Sent};
use crate::harness::real::running::cluster::RealCluster;
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;
use kafka::command::ProducerRecord;
use kafka::ids::{NodeId, TopicPartition};
use kafka::time::{Micros, Time, Timestamp};
use serde_json::json;
use simulator::engine::schedule::entropy::Entropy;
use simulator::runner::record_styles::{StyleId, Styles};
use std::collections::VecDeque;

/// What the `records` steps have said, and the random values with which the simulated run has followed them.
pub(super) struct Generator {
    pub styles: Styles,
    pub entropy: Entropy,
}

pub(super) struct Source {
    pub producer: NodeId,
    pub style: Option<StyleId>,
    /// The destinations, of which the first has the next turn.
    pub destinations: VecDeque<TopicPartition>,
    pub key: Option<String>,
    /// The values that remain. Without any, values of `size` bytes are generated, and 0 gives a tombstone.
    pub names: VecDeque<String>,
    pub size: u32,
    pub records_per_turn: u64,
    pub turns_left: u64,
    pub next: Time,
    pub every: Micros,
    /// Whether `stop_workload` ends it.
    pub is_stoppable: bool,
}

impl Source {
    pub fn last_turn(&self) -> Time {
        self.next + Micros(self.every.0.saturating_mul(self.turns_left.saturating_sub(1)))
    }

    pub fn take_turn(&mut self, cluster: &mut RealCluster<'_>, generator: &mut Generator) {
        let destination = self.destinations[0];
        self.destinations.rotate_left(1);
        self.turns_left -= 1;
        self.next += self.every;
        let mut records = Vec::new();
        let mut timestamp = None;
        for _ in 0..self.records_per_turn {
            let name = self.names.pop_front();
            if !cluster.is_running(self.producer) {
                continue;
            }
            let size = name.as_ref().map_or(self.size as usize, String::len);
            let prefix = match &name {
                Some(name) => name.clone().into_bytes(),
                None => generated_prefix(cluster.clients.sent.len() as u64, size),
            };
            let mut record = ProducerRecord {
                key: self.key.clone().map(Bytes::from),
                value: (size > 0).then(|| prefix.into()),
                headers: Vec::new(),
            };
            if let Some(style) = self.style {
                let wall_clock = |_| Timestamp(cluster.date_of(self.producer));
                let only = std::slice::from_mut(&mut record);
                timestamp =
                    generator.styles.apply(style, only, name.is_some(), &generator.entropy, wall_clock);
            }
            let prefix = record.value.map(Vec::from);
            let key = record.key.map(|key| BASE64_STANDARD.encode(key));
            let encoded = prefix.as_ref().map(|prefix| BASE64_STANDARD.encode(prefix));
            let id = cluster.clients.add(Sent {
                producer: self.producer,
                partition: destination,
                name,
                prefix,
                has_key: key.is_some(),
                at: cluster.now(),
                result: SendResult::Open,
                waited_until: None,
                is_deleted: false,
            });
            records.push(json!({ "id": id, "key": key, "prefix": encoded, "size": size }));
        }
        let aged = (cluster.clocks.aged != 0).then(|| cluster.date_of(self.producer));
        let command = json!({
            "do": "send",
            "topic": destination.topic.name(),
            "partition": destination.is_known().then_some(destination.partition),
            "timestamp": timestamp.map(|timestamp| timestamp.0).or(aged),
            "records": records,
        });
        cluster.command(self.producer, &command);
    }
}

/// A generated value begins with a zero byte and its number.
const GENERATED_PREFIX: usize = 1 + size_of::<u64>();

fn generated_prefix(number: u64, size: usize) -> Vec<u8> {
    [0].into_iter().chain(number.to_le_bytes()).take(size).collect()
}

/// Returns the [`Sent::prefix`] of a value.
pub(super) fn prefix_of(value: &[u8]) -> &[u8] {
    if value.first() == Some(&0) { &value[..value.len().min(GENERATED_PREFIX)] } else { value }
}
