//! An application calls `send()` for many records in a loop, before the sender has its next turn ([`Command::ProduceEach`]).
//!
//! Each record goes where it would go if it were handed over alone. Records that follow each other into one batch share their fate,
//! so they are one send from then on, under the handle of the first ([`Delivery::Taken`]).
//!
//! [`Command::ProduceEach`]: crate::command::Command::ProduceEach

use super::Producer;
use super::batches::is_larger_than;
use crate::command::{Delivery, ProducerRecord, SendId};
use crate::ids::{Topic, TopicPartition};
use crate::log::batch::MessageFormat;
use crate::node::{Effect, Env};
use bytes::Bytes;
use std::vec::IntoIter;

impl Producer {
    pub(super) fn on_many_sends(
        &mut self,
        first: SendId,
        topic: Topic,
        records: Vec<ProducerRecord>,
        env: &mut Env<'_>,
    ) {
        let to = TopicPartition { topic, partition: TopicPartition::UNKNOWN };
        let (mut send, mut records) = (first, records.into_iter());
        while let Some(record) = records.next() {
            let (key, value) = (record.key.clone(), record.value.clone());
            let (effects, left) = (env.effects.len(), records.len());
            self.on_send_in_turn(send, to, vec![record], env);
            // No memory is released during the loop, so all later records wait behind the first one that has to.
            if !self.accumulator.is_exhausted {
                self.admit(env);
            }
            // In the old format each record is an entry of the log, which can be lost by itself.
            if self.format == MessageFormat::V2 {
                self.add_followers(send, to, key, &mut records, env);
            }
            let count = 1 + left - records.len();
            // Before whatever has been said of it.
            env.effects.insert(effects, Effect::Deliver(Delivery::Taken { send, topic, value, count }));
            send.0 += count as u64;
        }
    }

    /// If a send has just gone into a batch, takes the records that would go there, too.
    fn add_followers(
        &mut self,
        send: SendId,
        to: TopicPartition,
        key: Option<Bytes>,
        records: &mut IntoIter<ProducerRecord>,
        env: &Env<'_>,
    ) {
        let most = self.largest_record();
        let Some((partition, batch)) = self.accumulator.just_gathered(send) else { return };
        let before = batch.size();
        let is_free = self.partitioner.is_free(to, key.as_deref());
        let stays = self.partitioner.stays_after(to.topic);
        while let [next, ..] = records.as_slice()
            && next.key == key
            && !is_larger_than(most, next, self.format)
            && batch.has_room(next, env.wall)
            && (!is_free || stays(batch.size() - before))
        {
            batch.expect(records.len());
            batch.push(records.next().expect("it was just looked at"), env.wall);
        }
        self.partitioner.appended(partition, !is_free, batch.size() - before, false);
    }
}
