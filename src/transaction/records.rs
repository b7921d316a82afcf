//! The records of `__transaction_state`, in Kafka's binary format (`TransactionLog`). Each holds the state of a
//! transactional id.
//!
//! The key holds the version number 0 and the transactional id. The value has these fields:
//!
//! | field                       | since                  | notes                                                        |
//! |-----------------------------|------------------------|--------------------------------------------------------------|
//! | producer id, epoch          | 0                      | the current producer of this id                              |
//! | timeout                     | 0                      | how long a transaction may last, in milliseconds             |
//! | state                       | 0                      | [`TransactionState`]                                         |
//! | partitions                  | 0                      | null in `Empty`, an empty list after completion              |
//! | last update, start          | 0                      | start is -1 until a partition is added                       |
//! | previous, next producer id  | 1 (KIP-890), tags 0, 1 | when epochs are exhausted; next from 4.3 on                  |
//! | client's version            | 1, tag 2               | the `transaction.version` of the producer                    |
//!
//! Version 1 is flexible, and is written if the cluster's `transaction.version` is at least 1. A null value is a
//! tombstone: the transactional id has expired.

use crate::collections::Collect;
pub use crate::common::TransactionState;
use crate::hash_order::HashOrder;
use crate::ids::{ProducerIdAndEpoch, Topic, TopicPartition};
use crate::messages::schema::{Malformed, Reader, Writer};
use crate::time::{Micros, Timestamp};
use bytes::Bytes;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The value of a transaction log record: the state of one transactional id.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TransactionLogValue {
    /// The current producer id and epoch.
    pub producer: ProducerIdAndEpoch,
    /// The transaction timeout (`transaction.timeout.ms`).
    pub timeout: Micros,
    /// The state of the transaction.
    pub state: TransactionState,
    /// The partitions in the transaction, or `None` in the state `Empty`.
    pub partitions: Option<BTreeSet<TopicPartition>>,
    /// The time of the last state change.
    pub last_update: Timestamp,
    /// The start time of the transaction, or -1.
    pub start: Timestamp,
    /// The previous producer id of the transactional id. Stored from record version 1 on.
    pub previous_producer_id: Option<i64>,
    /// The producer id that the next transaction will have. Stored from record version 1 on.
    pub next_producer_id: Option<i64>,
    /// The `transaction.version` that the producer uses. Stored from record version 1 on.
    pub client_version: i16,
}

/// Serializes the record key of a transactional id.
pub fn write_key(transactional_id: &str) -> Bytes {
    let mut writer = Writer::versioned(0);
    writer.string(transactional_id);
    writer.finish()
}

/// Returns the transactional id in a record key, or `None` for a record type that this release does not know.
///
/// # Errors
/// If the bytes are not a valid key.
pub fn read_key(bytes: &Bytes) -> Result<Option<Arc<str>>, Malformed> {
    let mut reader = Reader::new(bytes);
    match reader.int16()? {
        0 => reader.string().map(Some),
        _ => Ok(None),
    }
}

impl TransactionLogValue {
    /// Serializes the value of a `__transaction_state` record. Kafka keeps a transaction's partitions in a hash set,
    /// whose iteration order depends on the release. `order` selects the order in which the partitions are written.
    pub fn write(&self, version: i16, order: HashOrder) -> Bytes {
        // A transaction log value starts with its schema version. That is always an int16, even in the flexible
        // encoding.
        let mut writer = if version > 0 { Writer::flexible() } else { Writer::default() };
        writer.int16(version);
        writer.int64(self.producer.0);
        writer.int16(self.producer.1);
        writer.int32(self.timeout.millis() as i32);
        writer.int8(self.state as i8);
        match &self.partitions {
            None => writer.null(),
            Some(partitions) => {
                let are_added = self.state == TransactionState::Ongoing;
                write_partitions(&mut writer, order.by_topic(partitions, are_added), version);
            }
        }
        writer.int64(self.last_update.0);
        writer.int64(self.start.0);
        if version > 0 {
            let id = |id: Option<i64>| id.map(|id| Bytes::copy_from_slice(&id.to_be_bytes()));
            let client = (self.client_version != 0)
                .then(|| Bytes::copy_from_slice(&self.client_version.to_be_bytes()));
            let tags = [(0, id(self.previous_producer_id)), (1, id(self.next_producer_id)), (2, client)];
            let tags: Vec<(u32, Bytes)> =
                tags.into_iter().filter_map(|(tag, value)| Some((tag, value?))).collect();
            writer.tagged_fields(&tags);
        }
        writer.finish()
    }

    /// Deserializes a transaction log value of version 0 or 1.
    ///
    /// # Errors
    /// If the bytes are not a valid value.
    pub fn read(bytes: &Bytes) -> Result<TransactionLogValue, Malformed> {
        let mut reader = Reader::new(bytes);
        let version = reader.int16()?;
        if !(0..=1).contains(&version) {
            return Err(Malformed);
        }
        reader.flexible = version > 0;
        let producer = (reader.int64()?, reader.int16()?);
        let timeout = Micros::from_millis(i64::from(reader.int32()?.max(0)));
        let state = usize::try_from(reader.int8()?).map_err(|_| Malformed)?;
        let state = *TransactionState::WRITTEN.get(state).ok_or(Malformed)?;
        let topics = reader.nullable_list(|reader| {
            let topic = Topic::new(&reader.string()?);
            let partitions = reader.list(|reader| reader.int32())?;
            reader.end_of_struct()?;
            Ok(partitions.into_iter().map(move |partition| TopicPartition { topic, partition }))
        })?;
        let (last_update, start) = (Timestamp(reader.int64()?), Timestamp(reader.int64()?));
        let mut value = TransactionLogValue {
            producer,
            timeout,
            state,
            partitions: topics.map(|topics| topics.into_iter().flatten().collect_btree_set()),
            last_update,
            start,
            previous_producer_id: None,
            next_producer_id: None,
            client_version: 0,
        };
        if version > 0 {
            reader.tagged_fields(|tag, mut reader| {
                match tag {
                    0 => value.previous_producer_id = Some(reader.int64()?),
                    1 => value.next_producer_id = Some(reader.int64()?),
                    2 => value.client_version = reader.int16()?,
                    _ => {}
                }
                Ok(())
            })?;
        }
        Ok(value)
    }
}

fn write_partitions(writer: &mut Writer, topics: Vec<(Topic, Vec<i32>)>, version: i16) {
    writer.length(topics.len());
    for (topic, numbers) in topics {
        writer.string(topic.name());
        writer.length(numbers.len());
        numbers.into_iter().for_each(|number| writer.int32(number));
        if version > 0 {
            writer.tagged_fields(&[]);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_and_values_round_trip() {
        let partitions = BTreeSet::from([TopicPartition::new("a", 0), TopicPartition::new("a", 3)]);
        let value = TransactionLogValue {
            producer: (7, 1),
            timeout: Micros::from_millis(60_000),
            state: TransactionState::Ongoing,
            partitions: Some(partitions),
            last_update: Timestamp(1000),
            start: Timestamp(900),
            previous_producer_id: Some(7),
            next_producer_id: None,
            client_version: 2,
        };
        assert_eq!(TransactionLogValue::read(&value.write(1, HashOrder::Java)), Ok(value.clone()));
        let old = TransactionLogValue { previous_producer_id: None, client_version: 0, ..value };
        assert_eq!(TransactionLogValue::read(&old.write(0, HashOrder::Java)), Ok(old.clone()));
        let empty = TransactionLogValue { partitions: None, state: TransactionState::Empty, ..old };
        assert_eq!(TransactionLogValue::read(&empty.write(0, HashOrder::Java)), Ok(empty));
        assert_eq!(read_key(&write_key("id")), Ok(Some("id".into())));
    }
}
