//! Finds the offsets at which a fetched batch has records.
//!
//! A batch keeps its first and last offset when the log cleaner removes some or all of its records. Only the remaining
//! records count for `max.poll.records` and reach the application.

use crate::ids::Offset;
use crate::log::batch::RecordBatch;
use std::ops::Range;

/// Returns the ranges of consecutive offsets, from offset `from` on, at which a batch has records. Only a compacted
/// batch is decoded.
pub fn record_ranges(batch: &RecordBatch, from: Offset) -> impl Iterator<Item = Range<Offset>> {
    let header = &batch.header;
    let is_complete = i64::from(header.records_count) == header.next_offset() - header.base_offset;
    let whole = from.max(header.base_offset)..header.next_offset();
    let compacted = if is_complete { Vec::new() } else { decode_ranges(batch, from) };
    Some(whole).filter(|whole| is_complete && whole.start < whole.end).into_iter().chain(compacted)
}

#[cold]
fn decode_ranges(batch: &RecordBatch, from: Offset) -> Vec<Range<Offset>> {
    let mut ranges: Vec<Range<Offset>> = Vec::new();
    let offsets = batch.records().map_while(Result::ok).map(|record| record.offset);
    for offset in offsets.filter(|offset| *offset >= from) {
        match ranges.last_mut() {
            Some(last) if last.end == offset => last.end = offset + 1,
            _ => ranges.push(offset..offset + 1),
        }
    }
    ranges
}

/// Builds a batch that spans `offsets`, and has records only at the offsets `kept`.
#[cfg(test)]
pub(super) fn compacted_batch(offsets: Range<i64>, kept: &[i64]) -> RecordBatch {
    use crate::log::{batch::BatchHeader, records};
    let record = crate::command::ProducerRecord { key: None, value: None, headers: Vec::new() };
    let mut bytes = Vec::new();
    for offset in kept {
        records::encode(&mut bytes, 0, (offset - offsets.start) as i32, None, None, &[]);
    }
    let header = BatchHeader {
        base_offset: Offset(offsets.start),
        last_offset_delta: (offsets.end - offsets.start - 1) as i32,
        records_count: kept.len() as i32,
        ..records::build(&[(crate::time::Timestamp(1), record)]).header
    };
    records::seal(header, bytes.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_compacted_batch_has_records_only_at_the_remaining_offsets() {
        let ranges = |kept: &[i64], from| -> Vec<(i64, i64)> {
            let batch = compacted_batch(10..15, kept);
            record_ranges(&batch, Offset(from)).map(|range| (range.start.0, range.end.0)).collect()
        };
        assert_eq!(ranges(&[10, 11, 12, 13, 14], 12), [(12, 15)]);
        assert_eq!(ranges(&[10, 12, 13], 0), [(10, 11), (12, 14)]);
        assert_eq!(ranges(&[10, 12, 13], 14), []);
        assert_eq!(ranges(&[], 0), []);
    }
}
