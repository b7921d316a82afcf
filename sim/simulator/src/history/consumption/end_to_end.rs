//! Measures the time from `send()` until a record is first processed.
//!
//! A consumer can process a record before its producer has the acknowledgement, which gives the record's offset. The
//! times of processing are therefore kept, and matched with the `send()` calls when the run ends. This takes memory for
//! each batch, so a run does it only on request.

use super::figures::ReaderFigures;
use super::readers::Consumption;
use crate::base::histogram::Histogram;
use crate::history::accounts::audit::{Audit, RecordFate};
use crate::history::accounts::ledger::{Ledger, Outcome};
use kafka::collections::SortedMap;
use kafka::ids::{Offset, TopicPartition};
use kafka::time::Time;
use std::sync::Arc;

/// Maps the first offset of each acknowledged `send()` call that is not lost to its end offset and its time.
fn sends_by_offset(audit: &Audit) -> SortedMap<(TopicPartition, Offset), (Offset, Time)> {
    let mut sends = SortedMap::new();
    for it in audit.records.acknowledged().filter(|it| !matches!(it.fate, RecordFate::Lost { .. })) {
        sends.insert((it.send.partition, it.offsets.start), (it.offsets.end, it.send.at));
    }
    sends
}

impl Consumption {
    /// Makes the run keep what [`Consumption::end_to_end_latency`] needs. Call this before the run starts.
    pub fn keep_processing_times(&mut self) {
        Arc::make_mut(&mut self.0).processing_times = Some(Vec::new());
    }

    /// Returns the time from `send()` to processing, for each record and each of its readers. A record that still waits
    /// for its acknowledgement or for its reader counts with its time so far.
    pub fn end_to_end_latency(
        &self,
        ledger: &Ledger,
        audit: &Audit,
        readers: &[ReaderFigures],
        now: Time,
    ) -> Histogram {
        let times = self.0.processing_times.as_ref().expect("the run has kept the times of processing");
        let sends = sends_by_offset(audit);
        let mut latency = Histogram::default();
        for (partition, offsets, processed_at) in times {
            let earlier = sends.range(..(*partition, offsets.end)).rev();
            for ((_, start), (end, sent_at)) in
                earlier.take_while(|((of, _), (end, _))| of == partition && *end > offsets.start)
            {
                // After a loss, a later `send()` can have the offsets of a record that was processed before.
                if sent_at <= processed_at {
                    let records = *end.min(&offsets.end) - *start.max(&offsets.start);
                    latency.record_times(processed_at.since(*sent_at), records as u64);
                }
            }
        }
        readers.iter().for_each(|reader| latency.merge(&reader.unprocessed_since_send));
        for send in ledger.sends().filter(|send| send.outcome == Outcome::Open && !readers.is_empty()) {
            latency.record_times(send.waited(now), send.count as u64);
        }
        latency
    }
}
