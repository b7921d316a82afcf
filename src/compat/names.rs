//! Former names of types, and deprecated functions.

use crate::broker::Broker;
use crate::broker::replica::purgatory::{Delayed, OperationId, Purgatory};
use crate::broker::replica::replica_manager::ReplicaManager;
use crate::command::{ProducerRecord, SendId};
use crate::consumer::Consumer;
use crate::disk::HEADER_LENGTH;
use crate::ids::{Offset, TopicPartition};
use crate::log::batch::{MessageFormat, RecordSet};
use crate::log::{message_set, varint};
use crate::node::Env;
use crate::producer::accumulator::Accumulator;
use crate::producer::batches::{Part, ProducerBatch, record_size};
use crate::time::{Time, Timestamp};

pub use crate::broker::data_plane::ControlPlaneRequest as Wish;
pub use crate::common::{CustomAssignment as Deals, RecordRange as Portion};
pub use crate::coordinator::Requester as Asker;
pub use crate::quorum::partition_change::ElectionContext as Circumstances;
pub use crate::rules::{Rules as ControllerRules, Rules as QuorumRules};

impl Consumer {
    /// A deprecated alias of the method `lost_fetches`, which counts the fetches that failed because of a disconnect.
    #[deprecated(note = "this method was renamed to `lost_fetches`")]
    pub fn fetched_in_vain(&self, partition: TopicPartition) -> Option<(Offset, u32)> {
        self.lost_fetches(partition)
    }
}

#[doc(hidden)]
impl Broker {
    /// Deprecated alias of the method `has_completable_produce`.
    #[deprecated(note = "this method was renamed to `has_completable_produce`")]
    pub fn has_ripe_produce(&self, partition: TopicPartition) -> bool {
        self.has_completable_produce(partition)
    }
}

impl<T: Delayed> Purgatory<T> {
    /// The `index`-th request that watches `partition`, oldest first.
    #[deprecated(since = "0.1.1", note = "use `watching`")]
    pub fn watcher(&self, partition: TopicPartition, index: usize) -> Option<OperationId> {
        self.watching(partition).nth(index)
    }
}

impl ReplicaManager {
    /// Deprecated: the replica manager does not need to know when the broker's ZooKeeper session expires. The only
    /// effect of a call is that the broker process exits if it has had a fatal disk failure.
    #[deprecated(
        since = "0.1.1",
        note = "remove the call: ReplicaManager does not need to be notified of ZooKeeper session expiry"
    )]
    pub fn on_session_expired(&mut self, env: &mut Env<'_>) {
        self.exit_if_failed(env);
    }
}

impl Accumulator {
    /// Returns whether the records of several `send()` calls can share one batch. This is always true.
    #[deprecated(
        since = "0.1.1",
        note = "this method always returns true: the records of several `send()` calls can share a batch"
    )]
    pub fn gathers(&self) -> bool {
        true
    }

    /// The batches in the queue of a partition, oldest first.
    #[deprecated(
        since = "0.1.1",
        note = "to read the queued batches, use the method `retries`, `first` or `all`"
    )]
    pub fn waiting(&self, partition: TopicPartition) -> impl Iterator<Item = &ProducerBatch> {
        self.queues.get(partition).into_iter().flat_map(|queue| &queue.batches)
    }

    /// Returns mutable references to the batches in the queue of a partition, oldest first.
    #[deprecated(since = "0.1.1", note = "use `retries_mut`")]
    pub fn waiting_mut(&mut self, partition: TopicPartition) -> impl Iterator<Item = &mut ProducerBatch> {
        self.queues.get_mut(partition).into_iter().flat_map(|queue| &mut queue.batches)
    }
}

/// Divides the records of one simulated `send()` call into closed, uncompressed batches. The batches keep the order of
/// the records, and each has at least one record.
#[deprecated(
    since = "0.1.1",
    note = "use `Accumulator::gather`, which can put the records of several `send()` calls into one batch"
)]
pub fn batches_of(
    send: SendId,
    partition: TopicPartition,
    given: &[ProducerRecord],
    (format, batch_size): (MessageFormat, u32),
    now: Time,
    wall: Timestamp,
) -> impl Iterator<Item = ProducerBatch> {
    let mut pieces = Vec::new();
    let mut rest = given;
    while !rest.is_empty() {
        let mut size = if format == MessageFormat::V1 { 0 } else { HEADER_LENGTH as u64 };
        let fits = |(record, offset_delta): &(&ProducerRecord, i64)| {
            size += match format {
                MessageFormat::V1 => message_set::entry_size(record),
                MessageFormat::V2 => record_size(record, 0, *offset_delta),
            };
            size <= u64::from(batch_size)
        };
        let (piece, others) = rest.split_at(rest.iter().zip(0..).take_while(fits).count().max(1));
        pieces.push(RecordSet::build_at(format, wall, piece));
        rest = others;
    }
    let count = pieces.len() as u32;
    pieces.into_iter().zip(0..).map(move |(records, index)| {
        ProducerBatch::new(Part { send, piece: (index, count), first: 0 }, partition, records, now)
    })
}

/// A temporary buffer in which a few varints and bytes are encoded before they are copied to an output buffer. Prefer
/// [`varint::write`], which is faster.
#[derive(Default)]
pub struct Gathered(Vec<u8>);

impl Gathered {
    /// Adds one byte to the buffer.
    pub fn byte(&mut self, byte: u8) {
        self.0.push(byte);
    }

    /// Adds a signed varint to the buffer.
    pub fn number(&mut self, value: i64) {
        varint::write(&mut self.0, value);
    }

    /// Appends the buffered bytes to `out`, and empties the buffer.
    pub fn flush(&mut self, out: &mut Vec<u8>) {
        out.append(&mut self.0);
    }
}
