//! Reads and appends to the partitions of internal topics on behalf of the coordinators (`CoordinatorLoader`,
//! `PartitionWriter`).

use crate::broker::data_plane::DataPlane;
use crate::broker::replica::produce::{ForCoordinator, Owner};
use crate::coordinator::{End, Reading, Store};
use crate::ids::{Offset, TopicPartition};
use crate::log::batch::{MessageFormat, RecordSet};
use crate::node::Env;

impl DataPlane {
    /// Reads a partition of an internal topic from its log start offset up to `end`, `buffer` bytes at a time.
    pub(super) fn read_state(
        &mut self,
        tp: TopicPartition,
        end: Offset,
        buffer: u32,
        env: &mut Env<'_>,
    ) -> Reading {
        let mut reading = Reading::default();
        let Some(partition) = self.replicas.partition(tp) else { return reading };
        let mut from = partition.log.start_offset();
        loop {
            let read = match partition.log.read(from, end, buffer, true, &mut *env.disk) {
                Ok(read) => read,
                Err(error) => {
                    reading.end = End::Failed;
                    self.replicas.log_error(error);
                    self.replicas.exit_if_failed(env);
                    return reading;
                }
            };
            let Some(last) = read.last() else { return reading };
            if !self.era.rules.load_buffer.fits(read[0].size(), buffer) {
                reading.end = End::Never;
                return reading;
            }
            from = last.header.next_offset();
            reading.buffers.push(read);
        }
    }

    /// Appends a coordinator's records to a partition of its internal topic.
    pub(super) fn store_for(&mut self, owner: Owner, store: Store, env: &mut Env<'_>) {
        let Store { ticket, partition, records, producer, acks, timeout } = store;
        let record =
            |(key, value)| crate::command::ProducerRecord { key: Some(key), value, headers: Vec::new() };
        let records: Vec<_> = records.into_iter().map(record).collect();
        let mut records = RecordSet::build_at(MessageFormat::of(&self.era), env.wall, &records);
        if let (Some(producer), RecordSet::Batch(batch)) = (producer, &records) {
            records = crate::log::records::transactional(batch, producer).into();
        }
        let append = ForCoordinator { owner, ticket, records, acks, timeout, own: self.node };
        self.replicas.append_for_coordinator(partition, append, env);
    }
}
