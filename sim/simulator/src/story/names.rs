//! The names under which records and batches are printed, such as `m1`. A record's name is its value, if the scenario
//! gives it a short text as its value.
//!
//! The names are read once, when a leader appends a batch. They are stored by the batch's partition, base offset and
//! CRC, which identify the batch in any replica's log. In message formats before v2, each record is handled as its own
//! batch.
//!
//! Whether a batch was acknowledged to its producer is tracked separately, in `Ledger`.

use crate::base::record_name;
use crate::history::accounts::ledger::{Ledger, Outcome};
use kafka::collections::{SortedMap, SortedSet};
use kafka::consumer::work::RecordRange;
use kafka::ids::{Offset, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::log::partition_log::BatchInfo;
use kafka::log::records::{ControlRecord, Record};
use kafka::time::Time;
use std::sync::Arc;

/// The names of the records in a batch.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BatchName {
    /// The printed names of the batch's records, such as `m1`. There is at least one.
    pub records: Arc<[Arc<str>]>,
    /// Whether the batch is a transaction marker, which applications never receive.
    is_marker: bool,
}

/// A group id, and an offset of a partition.
type GroupOffset = (Arc<str>, TopicPartition, Offset);

/// Maps record batches to the names under which their records are printed, such as `m1`. Also tracks which named
/// records each consumer group has processed.
#[derive(Clone, Default, Debug)]
pub struct Names {
    batches: Arc<SortedMap<(TopicPartition, Offset, u32), BatchName>>,
    /// The batches that compaction has rewritten, with the names of their remaining records.
    rewritten: Arc<SortedMap<(TopicPartition, Offset, u32), BatchName>>,
    /// The name of the tombstone that a leader has most recently appended at each offset.
    tombstones: Arc<SortedMap<(TopicPartition, Offset), Arc<str>>>,
    /// The name of the record that `poll` has most recently returned to each group at each offset. After a data loss,
    /// several records have had the same offset.
    polled: Arc<SortedMap<GroupOffset, Arc<str>>>,
    /// The records that each group has processed, as pairs of group id and record name.
    done: Arc<SortedSet<(Arc<str>, Arc<str>)>>,
    /// The names of the records that a consumer application has just processed, and that its consumer group had already
    /// processed before.
    done_again: Vec<Arc<str>>,
}

/// The maximum number of batches that are printed in a list. Longer lists are abbreviated.
const MOST_NAMED: usize = 6;

/// Returns a record's value, for use as the record's name in output. Only a short text from the scenario is used as a
/// name. Returns `None` for any other value, such as one that a `workload` step generated. A tombstone is named
/// by its key, as in `tombstone(a)`, unless a workload generated the key.
fn name(record: &Record) -> Option<Arc<str>> {
    match &record.value {
        Some(value) => record_name::own(value).map(Arc::from),
        None => {
            let key = record_name::own(record.key.as_deref()?)?;
            let is_generated = key.strip_prefix("key-").is_some_and(|number| number.parse::<u32>().is_ok());
            (!is_generated).then(|| format!("tombstone({key})").into())
        }
    }
}

/// Returns `COMMIT` or `ABORT` if the batch is a transaction marker.
pub fn marker(batch: &RecordBatch) -> Option<&'static str> {
    match ControlRecord::of(batch)? {
        ControlRecord::Commit { .. } => Some("COMMIT"),
        ControlRecord::Abort { .. } => Some("ABORT"),
        ControlRecord::Other(_) => None,
    }
}

impl Names {
    /// Stores the names of the records in a batch that a leader appended. A record's name is the value that the
    /// scenario gives it. Batches of unnamed records are not stored, because a workload can produce any number of them.
    pub fn on_append(&mut self, partition: TopicPartition, batch: &RecordBatch) {
        if let Some(name) = Names::read(batch) {
            for (record, name) in batch.records().map_while(Result::ok).zip(name.records.iter()) {
                if record.value.is_none() {
                    Arc::make_mut(&mut self.tombstones).insert((partition, record.offset), Arc::clone(name));
                }
            }
            Arc::make_mut(&mut self.batches)
                .insert((partition, batch.header.base_offset, batch.header.crc), name);
        }
    }

    /// Stores the names of the records that remain in a batch that a log cleaner has rewritten.
    pub(super) fn on_rewritten(&mut self, partition: TopicPartition, batch: &RecordBatch) {
        let empty = || BatchName { records: [Arc::from("(empty)")].into(), is_marker: false };
        if let Some(name) = (batch.header.records_count == 0).then(empty).or_else(|| Names::read(batch)) {
            Arc::make_mut(&mut self.rewritten)
                .insert((partition, batch.header.base_offset, batch.header.crc), name);
        }
    }

    /// Returns the name of the tombstone that a leader has appended at this offset.
    pub(super) fn tombstone_at(&self, partition: TopicPartition, offset: Offset) -> Option<Arc<str>> {
        self.tombstones.get(&(partition, offset)).cloned()
    }

    fn get(&self, key: (TopicPartition, Offset, u32)) -> Option<&BatchName> {
        self.batches.get(&key).or_else(|| self.rewritten.get(&key))
    }

    /// Returns the names of the records in a batch, if all of them have one.
    fn read(batch: &RecordBatch) -> Option<BatchName> {
        let mut named = Vec::new();
        let end = marker(batch);
        named.extend(end.map(Arc::from));
        for record in batch.records().filter(|_| end.is_none()) {
            named.push(name(&record.ok()?)?);
        }
        (!named.is_empty()).then(|| BatchName { records: named.into(), is_marker: end.is_some() })
    }

    /// Stores the names of the records that `poll` has returned to a member of a group.
    pub(super) fn on_poll(&mut self, group: &Arc<str>, partition: TopicPartition, batches: &[RecordBatch]) {
        for batch in batches {
            let place = |offset| (Arc::clone(group), partition, offset);
            let offsets = place(batch.header.base_offset)..place(batch.header.next_offset());
            let replaced: Vec<GroupOffset> = self.polled.range(offsets).map(|(key, _)| key.clone()).collect();
            for key in replaced {
                Arc::make_mut(&mut self.polled).remove(&key);
            }
            let names = self.get((partition, batch.header.base_offset, batch.header.crc));
            if names.is_none_or(|names| names.is_marker) {
                continue;
            }
            // All tombstones of a key have the same printed name, so a repeated name would not prove a repetition.
            for record in batch.records().map_while(Result::ok).filter(|record| record.value.is_some()) {
                Arc::make_mut(&mut self.polled)
                    .extend(name(&record).map(|name| (place(record.offset), name)));
            }
        }
    }

    /// Marks the records in the offset range `portion` as processed by a consumer group. The story uses these marks to
    /// name the records that the group processes twice.
    pub fn on_work(&mut self, group: &Arc<str>, portion: &RecordRange) {
        let RecordRange { partition, from, to } = *portion;
        self.done_again.clear();
        let place = |offset| (Arc::clone(group), partition, offset);
        for name in self.polled.range(place(from)..place(to)).map(|(_, name)| name) {
            if !Arc::make_mut(&mut self.done).insert((Arc::clone(group), Arc::clone(name))) {
                self.done_again.push(Arc::clone(name));
            }
        }
    }

    /// Returns the names of the records that a consumer application has just processed, and that its consumer group had
    /// already processed before.
    pub fn done_again(&self) -> &[Arc<str>] {
        &self.done_again
    }

    /// Returns the printed names of a batch's records, such as `m1`. Returns an empty list if the records have no
    /// names.
    pub fn of(&self, partition: TopicPartition, batch: &RecordBatch) -> &[Arc<str>] {
        let key = (partition, batch.header.base_offset, batch.header.crc);
        self.get(key).map_or(&[], |batch| &batch.records)
    }

    /// Returns the printed names of a batch's records at or above the offset `from`. A broker sends whole batches, so a
    /// fetched batch can contain records below the consumer's position, which the consumer discards.
    pub(super) fn starting_at(
        &self,
        partition: TopicPartition,
        batch: &RecordBatch,
        from: Offset,
    ) -> &[Arc<str>] {
        let names = self.of(partition, batch);
        if names.is_empty() || from <= batch.header.base_offset {
            return names;
        }
        let discarded =
            batch.records().map_while(Result::ok).take_while(|record| record.offset < from).count();
        names.get(discarded..).unwrap_or_default()
    }

    /// Returns whether a batch has a printed name, such as `m1`. Records that a scenario lists explicitly have names;
    /// records that a workload generates do not.
    pub fn is_named(&self, partition: TopicPartition, offset: Offset, crc: u32) -> bool {
        self.get((partition, offset, crc)).is_some()
    }

    /// Formats a batch with its leader epoch, for printing a replica's log: `m1@0`, `r1..r9@2`, `#17@0`. The epoch is
    /// left out if the message format has none.
    pub fn cell(&self, partition: TopicPartition, batch: &BatchInfo) -> String {
        with_epoch(self.called(partition, batch), batch)
    }

    /// Formats a batch without its leader epoch: by its record names (`m1`, `r1..r9`), or else by its offsets (`#17`).
    pub fn called(&self, partition: TopicPartition, batch: &BatchInfo) -> String {
        let known = self.get((partition, batch.base_offset, batch.crc));
        label(known.map_or(&[], |batch| &batch.records), batch.base_offset, batch.last_offset)
    }

    /// Formats a list of batches, each with its leader epoch, as in `m1@0 m2@1`. A long list is abbreviated.
    pub fn cells<'a>(
        &self,
        partition: TopicPartition,
        batches: impl IntoIterator<Item = &'a RecordBatch>,
    ) -> String {
        self.cells_from(partition, batches, Offset(i64::MIN))
    }

    /// Formats a list of record batches like [`Names::cells`], but omits the records below the offset `from`.
    pub(super) fn cells_from<'a>(
        &self,
        partition: TopicPartition,
        batches: impl IntoIterator<Item = &'a RecordBatch>,
        from: Offset,
    ) -> String {
        let batches: Vec<&RecordBatch> = batches.into_iter().collect();
        let cell = |batch: &&RecordBatch| {
            let (names, batch) = (self.starting_at(partition, batch, from), info(batch));
            with_epoch(label(names, batch.base_offset.max(from), batch.last_offset), &batch)
        };
        match &batches[..] {
            [first, second, .., last] if batches.len() > MOST_NAMED => {
                let (first_batch, second_batch, last_batch) = (cell(first), cell(second), cell(last));
                let batch_count = batches.len();
                format!("{first_batch} {second_batch} … {last_batch} ({batch_count} batches)")
            }
            few => few.iter().map(cell).collect::<Vec<_>>().join(" "),
        }
    }

    /// Formats the batches that a log truncation removes. Each batch that was acknowledged to its producer is shown
    /// with the time of the acknowledgement. A long list is abbreviated, and says only how many batches were
    /// acknowledged.
    pub fn dropped(&self, partition: TopicPartition, batches: &[RecordBatch], ledger: &Ledger) -> String {
        let acked: Vec<Option<Time>> = batches.iter().map(|batch| acked(partition, batch, ledger)).collect();
        match acked.iter().flatten().count() {
            0 => self.cells(partition, batches),
            acked_count if batches.len() > MOST_NAMED => {
                let truncated_batches = self.cells(partition, batches);
                format!("{truncated_batches}; {acked_count} of these batches were already acknowledged")
            }
            _ => {
                let cell = |(batch, acked): (&RecordBatch, &Option<Time>)| {
                    let batch_name = self.cell(partition, &info(batch));
                    match acked.map(|at| at.millis()) {
                        Some(ack_time) => format!("{batch_name} (acked at {ack_time} ms)"),
                        None => batch_name,
                    }
                };
                batches.iter().zip(&acked).map(cell).collect::<Vec<_>>().join(", ")
            }
        }
    }
}

/// Formats a range of records by their `names` (`m1`, `r1..r9`), or by their offsets (`#17`) if they have no names.
fn label(names: &[Arc<str>], first_offset: Offset, last_offset: Offset) -> String {
    match names {
        [one] => one.to_string(),
        [first, .., last] => format!("{first}..{last}"),
        [] if first_offset == last_offset => format!("#{first_offset}"),
        [] => format!("#{first_offset}..#{last_offset}"),
    }
}

/// Appends a batch's leader epoch to its label, unless the message format has no leader epoch.
fn with_epoch(label: String, batch: &BatchInfo) -> String {
    match batch.epoch.0 {
        -1 => label,
        epoch => format!("{label}@{epoch}"),
    }
}

/// Returns the time at which the producer received the acknowledgement for this batch. Returns `None` if the batch was
/// not acknowledged, or was sent with `acks=0`. If a retry wrote the batch twice, in different leader epochs, only the
/// acknowledged copy has a time.
pub(super) fn acked(partition: TopicPartition, batch: &RecordBatch, ledger: &Ledger) -> Option<Time> {
    let batch = info(batch);
    let send = ledger.send_of(partition, &batch)?;
    match send.outcome {
        Outcome::Acked(at, Some(_)) if send.became(&batch) => Some(at),
        _ => None,
    }
}

/// Returns the metadata that a partition log stores for a batch, such as its offsets, leader epoch and CRC.
pub fn info(batch: &RecordBatch) -> BatchInfo {
    BatchInfo::of(&batch.header)
}
