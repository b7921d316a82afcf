//! Simulates an application that calls `send()` for many records in a loop (the command `ProduceEach`). The producer's
//! sender thread does not run during the loop.
//!
//! With message format v2, the records of one batch always succeed or fail together. The simulator therefore merges
//! consecutive `send()` calls for the same batch into one call with one result. The merged call has the id of the first
//! original call ([`Delivery::Taken`]). Merging does not change which partition or batch a record goes to.

use super::Producer;
use super::application::Call;
use super::batches::is_larger_than;
use crate::command::{Delivery, ProducerRecord, SendId};
use crate::ids::{Topic, TopicPartition};
use crate::log::batch::MessageFormat;
use crate::node::{Effect, Env};
use crate::time::Timestamp;
use bytes::Bytes;
use std::vec::IntoIter;

impl Producer {
    pub(super) fn on_many_sends(
        &mut self,
        first: SendId,
        topic: Topic,
        records: Vec<ProducerRecord>,
        timestamps: &[Option<Timestamp>],
        env: &mut Env<'_>,
    ) {
        assert!(
            timestamps.is_empty() || timestamps.len() == records.len(),
            "a list of timestamps must have an entry for each record"
        );
        let to = TopicPartition { topic, partition: TopicPartition::UNKNOWN };
        let (mut send, mut records) = (first, records.into_iter());
        while let Some(record) = records.next() {
            let (key, value) = (record.key.clone(), record.value.clone());
            let (effects, left) = (env.effects.len(), records.len());
            self.enqueue(Call::Send(send, to, vec![record], timestamp_from_end(timestamps, left + 1)), env);
            // Try to append the record to a batch now. Skip the attempt if an earlier record is already waiting for
            // buffer memory: no memory is freed during this loop, so this record must wait too.
            if !self.accumulator.is_exhausted {
                self.admit(env);
            }
            // With message format v2, merge consecutive `send()` calls into one simulated call with one result, because
            // their batch is written or lost as a whole. Do not merge with format v1, where each record can be lost on
            // its own.
            if self.format == MessageFormat::V2 {
                self.append_following_records(send, to, key, &mut records, timestamps, env);
            }
            let count = 1 + left - records.len();
            // Tell the application that the producer has accepted these records. Insert this notification before any
            // success or failure that the code above has queued for them, because the application must receive it
            // first.
            env.effects.insert(effects, Effect::Deliver(Delivery::Taken { send, topic, value, count }));
            send.0 += count as u64;
        }
    }

    /// Appends the application's next `records` to the batch that holds the record of the `send()` call `send`, and
    /// treats them as part of that call. Stops at the first record that needs a call of its own, for example because it
    /// has a different key or does not fit into the batch.
    fn append_following_records(
        &mut self,
        send: SendId,
        to: TopicPartition,
        key: Option<Bytes>,
        records: &mut IntoIter<ProducerRecord>,
        timestamps: &[Option<Timestamp>],
        env: &Env<'_>,
    ) {
        let most = self.largest_record();
        let Some((partition, batch)) = self.accumulator.last_appended_batch(send) else { return };
        let before = batch.size();
        let is_free = self.partitioner.is_free(to, key.as_deref());
        let stays = self.partitioner.stays_after(to.topic);
        while let [next, ..] = records.as_slice()
            && next.key == key
            && timestamp_from_end(timestamps, records.len()).is_none()
            && !is_larger_than(most, next, self.format)
            && batch.has_room(next, env.wall)
            && (!is_free || stays(batch.size() - before))
        {
            batch.reserve(records.len());
            batch.push(records.next().expect("the loop condition found a next record"), env.wall);
        }
        self.partitioner.appended(partition, !is_free, batch.size() - before, false);
    }
}

/// Returns the timestamp of the first of the last `remaining` records, if the application has given it one.
fn timestamp_from_end(timestamps: &[Option<Timestamp>], remaining: usize) -> Option<Timestamp> {
    timestamps[timestamps.len().checked_sub(remaining)?]
}
