//! The entry of the known flaw in which a producer uses its sequence numbers twice.

use super::{End, Known};
use crate::search::causes::evidence::Evidence;
use crate::search::causes::prevention::with_rule;
use kafka::rules::Subject;

pub(super) const REUSED_SEQUENCE: Known = Known {
    name: "reused-sequence",
    source: "KAFKA-14397",
    about: "If a batch fails although it was written, a producer can give its sequence numbers to the next batch. \
         The leader takes that batch for a duplicate, and acknowledges it without appending it.",
    end: End::Never,
    subject: Subject::Producing,
    violates: &["acked-durable"],
    evidence: Evidence::SequenceReused,
    without: |case| with_rule(case, "reused-sequence", "reserved"),
};
