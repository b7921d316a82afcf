//! Generates the records of a Produce request: batches of every format and codec, with defects behind a correct CRC.

use super::Random;
use crate::command::ProducerRecord;
use crate::log::batch::{BatchHeader, MessageFormat, RecordBatch, RecordSet};
use crate::log::compression::CompressionType;
use crate::log::records::seal;
use crate::time::Timestamp;
use bytes::Bytes;

/// The number of records in a batch without defects.
pub(super) const RECORDS: i32 = 2;

/// The bit of a batch's attributes that marks it as part of a transaction.
const TRANSACTIONAL: i16 = 0x10;

/// The fields of a batch header that depend on the producer's state.
pub(super) struct Producer {
    pub id: i64,
    pub epoch: i16,
    pub sequence: i32,
    pub is_transactional: bool,
    pub now: Timestamp,
}

/// Returns the records for one partition. Each possible defect is added once in `defects` times.
pub(super) fn generate(random: &mut Random, version: i16, producer: &Producer, defects: usize) -> Bytes {
    let records: Vec<_> = (0..RECORDS).map(|_| record(random, producer.now, defects)).collect();
    let is_old = (version < 3) != random.one_in(defects * 4);
    let codec = if random.one_in(4) { random.pick(&CompressionType::ALL) } else { CompressionType::None };
    let mut entries =
        match RecordSet::build(if is_old { MessageFormat::V1 } else { MessageFormat::V2 }, &records) {
            RecordSet::Batch(batch) => {
                let mut plain = batch.records.to_vec();
                if random.one_in(defects * 2) {
                    random.mutate(&mut plain);
                }
                let header = BatchHeader {
                    attributes: codec.attributes()
                        | if producer.is_transactional { TRANSACTIONAL } else { 0 },
                    producer_id: producer.id,
                    producer_epoch: producer.epoch,
                    base_sequence: producer.sequence,
                    ..batch.header
                };
                vec![seal(
                    header,
                    if codec == CompressionType::None { plain } else { codec.compress(&plain) }.into(),
                )]
            }
            messages if codec == CompressionType::None => messages.entries().to_vec(),
            messages => messages.compressed(codec).entries().to_vec(),
        };
    if random.one_in(defects * 8) {
        entries.extend(entries.clone());
    }
    let encode = |mut entry: RecordBatch| {
        if random.one_in(defects.div_ceil(3)) {
            entry = with_defect(random, &entry);
        }
        [&entry.header.encode()[..entry.header.length()], &entry.records].concat()
    };
    entries.into_iter().map(encode).collect::<Vec<_>>().concat().into()
}

fn record(random: &mut Random, now: Timestamp, defects: usize) -> (Timestamp, ProducerRecord) {
    // An extreme timestamp is halved, so that the timestamp deltas within a batch do not overflow.
    let timestamp = if random.one_in(defects) { random.extreme_int(8, now.0) / 2 } else { now.0 };
    let mut bytes = |most| (!random.one_in(12)).then(|| Bytes::from(random.bytes(most)));
    let (key, value, header) = (bytes(1), bytes(40), bytes(4));
    let headers = if random.one_in(4) { vec![("id".to_owned(), header)] } else { Vec::new() };
    (Timestamp(timestamp), ProducerRecord { key, value, headers })
}

/// Changes one header field or the record bytes, and computes the size and the CRC again.
fn with_defect(random: &mut Random, entry: &RecordBatch) -> RecordBatch {
    let (mut header, mut records) = (entry.header, entry.records.to_vec());
    match random.below(12) {
        0 if header.magic < 2 => header.magic = 0,
        0 => header.base_offset.0 = random.extreme_int(8, 0),
        1 => header.partition_leader_epoch.0 = random.extreme_int(4, 0) as i32,
        2 => header.attributes ^= 1 << random.below(16),
        3 | 4 => header.base_timestamp.0 = random.extreme_int(8, header.base_timestamp.0),
        5 => header.max_timestamp.0 = random.extreme_int(8, header.max_timestamp.0),
        6 => header.producer_id = random.extreme_int(8, header.producer_id),
        7 => header.producer_epoch = random.extreme_int(2, header.producer_epoch.into()) as i16,
        8 | 9 => header.base_sequence = random.extreme_int(4, header.base_sequence.into()) as i32,
        10 if header.magic == 2 => {
            header.records_count = random.extreme_int(4, RECORDS.into()) as i32;
            header.last_offset_delta = header.records_count.wrapping_sub(1);
        }
        _ => random.mutate(&mut records),
    }
    seal(header, records.into())
}
