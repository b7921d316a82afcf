//! Reads the records of a log, each with what has become of its transaction.

use crate::history::accounts::transactions::{Decided, decided};
use kafka::ids::Offset;
use kafka::log::batch::RecordBatch;
use kafka::log::records::{CONTROL, Record};

/// Whether a `read_committed` consumer receives a record.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum RecordState {
    /// The record is below the high watermark, and its transaction is committed if it has one.
    Committed,
    Aborted,
    /// The record's transaction is open, or the record is not below the high watermark yet.
    Open,
}

/// Returns the records of `log` in the order of their offsets, without transaction markers.
pub fn log_records(
    log: &[RecordBatch],
    high_watermark: Offset,
) -> impl Iterator<Item = (Record, RecordState)> {
    let decided = decided(log);
    log.iter().filter(|batch| batch.header.attributes & CONTROL == 0).flat_map(move |batch| {
        let outcome = decided.get(&batch.header.base_offset).copied();
        batch.records().map_while(Result::ok).map(move |record| {
            let state = match outcome {
                Some(Decided::Aborted(_)) => RecordState::Aborted,
                None | Some(Decided::Committed(_)) if record.offset < high_watermark => {
                    RecordState::Committed
                }
                _ => RecordState::Open,
            };
            (record, state)
        })
    })
}
