//! The keys, offsets and transaction markers in the batches of compacted logs, as read from the brokers' disks.
//!
//! The checkers judge compaction by these contents, and never by what the log cleaner reports.

use bytes::Bytes;
use kafka::collections::SortedMap;
use kafka::ids::Offset;
use kafka::log::batch::{RecordBatch, crc32c};
use kafka::log::partition_log::BatchInfo;
use kafka::log::records::{CONTROL, ControlRecord, DELETE_HORIZON, Record};
use kafka::time::{Time, Timestamp};

/// The contents of a batch in a compacted log, as far as the compaction checks need them.
#[derive(Clone, Debug)]
pub struct Content {
    /// The producer id of the batch, or -1.
    pub producer: i64,
    /// Whether the batch is a commit marker or an abort marker. `None` for other batches, and for a marker whose
    /// control record compaction has removed.
    pub marker: Option<Marker>,
    /// The time from which the cleaner may remove the batch's tombstones or its marker (KIP-534).
    pub delete_horizon: Option<Timestamp>,
    /// Whether the batch has message format v2, which has room for a delete horizon.
    pub is_v2: bool,
    /// The records of the batch, in offset order.
    pub records: Vec<Entry>,
    /// The time at which the checkers read the batch.
    pub read_at: Time,
}

/// The type of a transaction marker: commit or abort.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Marker {
    Commit,
    Abort,
}

/// One record of a batch in a compacted log. Only a checksum of its value is stored.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Entry {
    pub offset: Offset,
    pub key: Option<Bytes>,
    pub is_tombstone: bool,
    /// A checksum of the record's timestamp, value and headers.
    checksum: u32,
}

impl Entry {
    fn of(record: &Record) -> Entry {
        let mut checksums = record.timestamp.0.to_be_bytes().to_vec();
        let headers =
            record.headers.iter().flat_map(|(name, value)| [Some(name.as_bytes()), value.as_deref()]);
        for part in headers.chain([record.value.as_deref()]) {
            checksums.extend(part.map_or(u32::MAX, crc32c).to_be_bytes());
        }
        Entry {
            offset: record.offset,
            // Copy the key, because a slice would keep the bytes of the whole batch in memory.
            key: record.key.as_deref().map(Bytes::copy_from_slice),
            is_tombstone: record.value.is_none(),
            checksum: crc32c(&checksums),
        }
    }
}

impl Content {
    /// Decodes a batch. Returns `None` if the batch is corrupt.
    pub fn of(batch: &RecordBatch, now: Time) -> Option<Content> {
        let header = batch.is_valid().then_some(&batch.header)?;
        let records = batch.records().map(|record| Some(Entry::of(&record.ok()?))).collect::<Option<_>>()?;
        let control = (header.attributes & CONTROL != 0).then(|| ControlRecord::of(batch)).flatten();
        let is_v2 = header.magic >= 2;
        Some(Content {
            producer: header.producer_id,
            marker: match control {
                Some(ControlRecord::Commit { .. }) => Some(Marker::Commit),
                Some(ControlRecord::Abort { .. }) => Some(Marker::Abort),
                Some(ControlRecord::Other(_)) | None => None,
            },
            delete_horizon: (is_v2 && header.attributes & DELETE_HORIZON != 0)
                .then_some(header.base_timestamp),
            is_v2,
            records,
            read_at: now,
        })
    }

    /// Returns whether the batch has a record at this offset.
    pub fn has(&self, offset: Offset) -> bool {
        self.records.binary_search_by_key(&offset, |entry| entry.offset).is_ok()
    }
}

impl Marker {
    /// Returns `commit` or `abort`.
    pub fn name(self) -> &'static str {
        match self {
            Marker::Commit => "commit",
            Marker::Abort => "abort",
        }
    }
}

/// A batch in a log.
#[derive(Copy, Clone, Debug)]
pub struct Held<'a> {
    /// The batch as its leader appended it.
    pub original: BatchInfo,
    /// The contents of the batch as it is now stored in the log. Compaction may have removed some of its records.
    pub content: &'a Content,
    /// If the batch has records of a transaction: the offset and type (commit or abort) of the marker that ends the
    /// transaction in the same log.
    pub ended_by: Option<(Offset, Marker)>,
}

impl Held<'_> {
    /// Returns whether the batch has the records of a transaction, as opposed to a marker or other records.
    pub fn is_in_transaction(&self) -> bool {
        self.original.is_transactional && !self.original.is_control
    }

    /// Returns the offset of the marker that aborted the batch, if one did.
    pub fn aborted_at(&self) -> Option<Offset> {
        self.ended_by.and_then(|(offset, marker)| (marker == Marker::Abort).then_some(offset))
    }

    /// Returns the batch's records that have a key and that an application can receive. Returns nothing for a
    /// transaction marker or an aborted batch.
    pub fn keyed(&self) -> impl Iterator<Item = (&Bytes, &Entry)> {
        let is_visible = !self.original.is_control && self.aborted_at().is_none();
        let records = self.content.records.iter().filter(move |_| is_visible);
        records.filter_map(|entry| Some((entry.key.as_ref()?, entry)))
    }
}

/// Links each transactional batch of a log to the marker that ends its transaction in that log.
pub(crate) fn with_markers<'a>(log: impl Iterator<Item = (BatchInfo, &'a Content)>) -> Vec<Held<'a>> {
    let mut log: Vec<Held<'a>> =
        log.map(|(original, content)| Held { original, content, ended_by: None }).collect();
    let mut next_marker = SortedMap::new();
    for held in log.iter_mut().rev() {
        if let Some(marker) = held.content.marker {
            next_marker.insert(held.content.producer, (held.original.base_offset, marker));
        } else if held.is_in_transaction() {
            held.ended_by = next_marker.get(&held.content.producer).copied();
        }
    }
    log
}

/// Formats a key for a report: as quoted text if it is short text, and otherwise as hexadecimal bytes.
pub(crate) fn key_name(key: &[u8]) -> String {
    const MOST_BYTES: usize = 16;
    if let Some(text) = crate::base::record_name::own(key) {
        return format!("\"{text}\"");
    }
    let digits = hex::encode(&key[..key.len().min(MOST_BYTES)]);
    format!("0x{digits}{}", if key.len() > MOST_BYTES { "…" } else { "" })
}
