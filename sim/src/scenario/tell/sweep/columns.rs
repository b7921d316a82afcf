//! The columns of a sweep: what each says of a run, and when it is told.

use super::Came;
use crate::figures::kinds;
use crate::metrics::Value;
use kafka::time::Micros;
use serde_json::Value as Json;

/// When a column is told.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Told {
    /// What clients did not get: always, if there is room.
    Always,
    /// Where it differs between the rows.
    WhereItDiffers,
    /// Where any row has some.
    WhereAnyHasSome,
}

/// What is counted or measured.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Unit {
    /// Whole things.
    Count,
    /// Microseconds, told in milliseconds.
    Time,
    /// Thousandths.
    Rate,
}

/// A column: one figure of a run.
#[derive(Copy, Clone, Debug)]
pub(super) struct Column {
    pub head: &'static str,
    /// Its name for programs.
    pub key: &'static str,
    pub told: Told,
    /// The least is the worst, not the most.
    pub is_gain: bool,
    unit: Unit,
    /// What the head does not say; nothing if it says all.
    pub means: &'static str,
    /// The figure; none if there was nothing to measure.
    pub value: fn(&Came) -> Option<u64>,
}

impl Column {
    /// A figure as people read it.
    pub fn text(&self, value: Option<u64>) -> String {
        let Some(value) = value else { return "-".to_owned() };
        match self.unit {
            Unit::Count => value.to_string(),
            Unit::Time => millis(Micros(value)),
            Unit::Rate => Value(Some(value)).to_string(),
        }
    }

    /// A figure for programs.
    pub fn json(&self, value: Option<u64>) -> Json {
        match (self.unit, value) {
            (_, None) => Json::Null,
            (Unit::Rate, value) => Value(value).to_string().parse().map_or(Json::Null, Json::Number),
            (_, Some(value)) => value.into(),
        }
    }

    /// What stands in the row of one run.
    pub fn cell(&self, came: &Came) -> String {
        match self.key {
            POLLS if !came.figures.failed_polls.is_empty() => kinds(&came.figures.failed_polls),
            _ => self.text((self.value)(came)),
        }
    }
}

/// The key of the column that names exceptions.
const POLLS: &str = "polls_failed";

const fn damage(head: &'static str, key: &'static str, value: fn(&Came) -> Option<u64>) -> Column {
    Column { head, key, told: Told::Always, is_gain: false, unit: Unit::Count, means: "", value }
}

const fn detail(head: &'static str, key: &'static str, value: fn(&Came) -> Option<u64>) -> Column {
    Column { told: Told::WhereItDiffers, ..damage(head, key, value) }
}

const fn trouble(head: &'static str, key: &'static str, value: fn(&Came) -> Option<u64>) -> Column {
    Column { told: Told::WhereAnyHasSome, ..damage(head, key, value) }
}

impl Column {
    const fn means(self, means: &'static str) -> Column {
        Column { means, ..self }
    }

    const fn time(self) -> Column {
        Column { unit: Unit::Time, ..self }
    }

    const fn rate(self) -> Column {
        Column { unit: Unit::Rate, ..self }
    }

    const fn gain(self) -> Column {
        Column { is_gain: true, ..self }
    }
}

/// All of them, in their order.
pub(super) const COLUMNS: [Column; 23] = [
    damage("lost", "records_lost", |came| Some(came.figures.lost)),
    damage("failed", "records_failed", |came| Some(came.figures.failed())),
    damage("unanswered", "records_unanswered", |came| {
        Some(came.figures.unanswered + came.figures.never_sent)
    })
    .means("records without an answer when the run ended"),
    damage("longest wait", "longest_wait_us", |came| Some(came.figures.waited().0))
        .time()
        .means("until a record was written or failed"),
    damage("longest no leader", "longest_leaderless_us", |came| Some(came.figures.leaderless().0))
        .time()
        .means("of any partition, without a break"),
    damage("written", "records_that_count", |came| Some(came.figures.committed()))
        .gain()
        .means("records, without those of aborted and open transactions"),
    trouble("aborted", "records_aborted", |came| Some(came.figures.aborted)),
    trouble("open", "records_in_open_transactions", |came| Some(came.figures.open))
        .means("records in transactions that have no end"),
    trouble("calls threw", "transaction_calls_failed", |came| Some(came.figures.failed_calls.values().sum()))
        .means("calls about transactions"),
    detail("written/s", "written_per_second", |came| Some(a_second(came.figures.committed(), came.lasted)))
        .rate()
        .gain()
        .means("over the whole story, however long it has waited"),
    detail("longest below min ISR", "longest_below_min_isr_us", |came| Some(came.figures.below_min_isr().0))
        .time()
        .means("a partition had fewer in-sync replicas than min.insync.replicas"),
    detail("mean wait", "mean_wait_us", |came| came.figures.mean_wait.map(|wait| wait.0)).time(),
    detail("per batch", "records_per_batch", |came| in_a_batch(came.story.batches))
        .rate()
        .gain()
        .means("records in a batch"),
    detail("bytes", "bytes_per_record", |came| {
        let records = came.story.batches.1;
        (came.story.bytes + records / 2).checked_div(records)
    })
    .means("of a record on its way, with its share of the batch's header"),
    detail("read/s", "read_per_second", |came| Some(a_second(came.story.read, came.lasted))).rate().gain(),
    detail("resent", "records_sent_again", |came| Some(came.story.retried))
        .means("records that a producer sent again"),
    detail("time-outs", "connections_timed_out", |came| Some(came.story.timed_out))
        .means("connections that a client closed after request.timeout.ms"),
    trouble("duplicates", "duplicates", |came| Some(came.noticed.0)),
    trouble("out of order", "records_out_of_order", |came| Some(came.noticed.1)),
    trouble("not read", "records_not_read", |came| Some(came.figures.not_read()))
        .means("records that were written, and that no consumer got"),
    trouble("read again", "records_read_more_than_once", |came| Some(came.figures.read_again)),
    trouble("longest no reader", "longest_unread_us", |came| Some(came.figures.unread().0))
        .time()
        .means("a partition had no consumer of its group"),
    trouble("poll threw", POLLS, |came| Some(came.figures.failed_polls.values().sum())),
];

/// How many records a batch had, in thousandths, to a tenth.
fn in_a_batch((batches, records): (u64, u64)) -> Option<u64> {
    (records * 10 + batches / 2).checked_div(batches).map(|tenths| tenths * 100)
}

/// So many in this time, a second: in thousandths, to a tenth, or to a hundredth if they are few.
fn a_second(count: u64, lasted: Micros) -> u64 {
    let thousandths = (count * 1_000_000_000).checked_div(lasted.0).unwrap_or(0);
    let step = if thousandths < 10_000 { 10 } else { 100 };
    (thousandths + step / 2) / step * step
}

/// Milliseconds, to a tenth.
fn millis(span: Micros) -> String {
    Value(Some((span.0 + 50) / 100 * 100)).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_told_to_a_tenth() {
        assert_eq!(a_second(100, Micros(3_000_000)), 33_300);
        assert_eq!((a_second(0, Micros(0)), a_second(20, Micros(10_000_000))), (0, 2000));
        assert_eq!(in_a_batch((3, 10)), Some(3300));
        assert_eq!(
            (millis(Micros(1049)), millis(Micros(1050)), millis(Micros(2000))),
            ("1".into(), "1.1".into(), "2".into())
        );
    }
}
