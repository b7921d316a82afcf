//! The known flaw `overtaken-parts`: records are reordered.

use crate::causes::flaws::prelude::*;
use crate::language::grammar::words::Setting;

pub const FLAW: Known = Known {
    name: "overtaken-parts",
    source: "KIP-126",
    about: "A producer splits a batch that was too large and sends the parts, even with retries=0. Without \
        idempotence, a later batch that was already in flight is written before those parts.",
    end: End::Never,
    subject: Subject::Producing,
    violates: &["producer-order"],
    evidence: Evidence::marked(
        &[Part::Partition, Part::Offsets, Part::Node, Part::Property],
        "{node} had split a batch, and a part of it was written at offset {offset} of {partition}.",
    ),
    without: with_one_in_flight,
};

pub const DETAILS: Details = Details {
    consequence: "records are reordered",
    needs: "a split batch, no idempotence",
    clusters: "from 0.11",
    description: "A producer sends the parts of a split batch even with `retries=0`. Without idempotence, a later \
        batch that was already in flight is written before them.",
    source: "`Sender.completeBatch` splits and enqueues a batch after `MESSAGE_TOO_LARGE` without calling `canRetry`.",
    scenarios: &["producer/split-batch-overtaken"],
    prevention: "`max.in.flight.requests.per.connection=1`, or `batch.size` below `max.message.bytes`.",
    test: "producers without retries have one request in flight. The overtaken record must be in a split batch.",
    real_remark: None,
};

/// Prevents the known Kafka bug `overtaken-parts`, in which a later batch is written before the parts of a split batch.
/// Returns a copy of the test case in which each producer with `retries=0` has at most one request in flight. This
/// change may also hide unrelated failures that depend on when those producers send.
///
/// Returns `None` if no scenario step sets `max.message.bytes`, or if there is no producer to change.
fn with_one_in_flight(case: &Case) -> Option<Case> {
    without_size_limits(case)?;
    let mut plan = case.plan.clone();
    for (_, client) in &mut plan.cluster.clients.0 {
        if client.settings.get("retries").is_some_and(|Setting(retries)| retries == "0") {
            client.settings.replace("max.in.flight.requests.per.connection", "1");
        }
    }
    case.with_other_plan(plan)
}
