//! The records that a step sends, at once or at intervals. They have the sizes of the simulated ones.

use crate::harness::real::layout::NodeId;
use crate::harness::real::running::clients::{SendResult, Sent};
use crate::harness::real::running::cluster::RealCluster;
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use kafka::ids::TopicPartition;
use kafka::time::{Micros, Time};
use serde_json::json;
use simulator::scenarios::step::{RecordTimestamp, Records};
use std::cell::Cell;
use std::collections::VecDeque;
use std::rc::Rc;

/// A `records` step of one producer.
pub(super) struct Style {
    pub records: Records,
    /// The number of keys that it has generated.
    pub keyed: Cell<u32>,
}

pub(super) struct Source {
    pub producer: NodeId,
    pub style: Option<Rc<Style>>,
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
    pub fn take_turn(&mut self, cluster: &mut RealCluster<'_>) {
        let destination = self.destinations[0];
        self.destinations.rotate_left(1);
        self.turns_left -= 1;
        self.next += self.every;
        let mut records = Vec::new();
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
            let prefix = Some(prefix).filter(|_| size > 0);
            let key =
                self.key.clone().or_else(|| self.generated_key()).map(|key| BASE64_STANDARD.encode(key));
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
        let command = json!({
            "do": "send",
            "topic": destination.topic.name(),
            "partition": destination.is_known().then_some(destination.partition),
            "timestamp": self.timestamp(cluster.date_of(self.producer)),
            "records": records,
        });
        cluster.command(self.producer, &command);
    }

    fn generated_key(&self) -> Option<String> {
        let style = self.style.as_ref()?;
        let count = style.records.keys?.count;
        Some(format!("key-{}", style.keyed.replace(style.keyed.get() + 1) % count))
    }

    fn timestamp(&self, date: i64) -> Option<i64> {
        match self.style.as_ref()?.records.timestamp? {
            RecordTimestamp::Shifted(jump) => Some((date + jump.millis).max(0)),
            RecordTimestamp::Seconds => Some(date / 1000),
            RecordTimestamp::Microseconds => Some(date * 1000),
            RecordTimestamp::Fixed(millis) => Some(millis),
            _ => None,
        }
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
