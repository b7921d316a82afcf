//! Finds the anomalies that are visible from the clients alone, in what the applications sent and received. The
//! anomalies and their names are those of Jepsen's Kafka tests.
//!
//! Broker state is not used, and an anomaly is reported even if it has a valid reason. For example, a position that
//! `auto.offset.reset` has moved looks like skipped records, because `poll` does not report the reset. So there can be
//! an anomaly although no property is violated. The report then explains it ([`Kind::because`]).
//!
//! This file has the kinds of anomaly, and finds those that show in one `poll`. `anomalies.rs` finds the others when
//! the run ends.

use crate::history::observation::cleanup::CleanupHistory;
use kafka::ids::Offset;
use kafka::log::batch::RecordBatch;

/// A kind of anomaly that Kafka clients can observe, as classified by Jepsen's Kafka tests.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Kind {
    /// A record was acknowledged and a consumer has read past its offset, but no consumer received it.
    LostWrite,
    /// Consumers received the same record at two different offsets.
    Duplicate,
    /// A consumer received later records without receiving some earlier ones.
    PollSkip,
    /// A consumer's position moved back, so that it received records again or received earlier ones.
    NonmonotonicPoll,
    /// A producer's later record has a lower offset than an earlier one.
    NonmonotonicSend,
    /// Two different records were read at one offset, or a record was read where another was acknowledged.
    InconsistentOffsets,
    /// A record was acknowledged, but no consumer has reached its offset yet.
    Unseen,
}

impl Kind {
    /// Returns Jepsen's name for the anomaly.
    pub fn name(self) -> &'static str {
        match self {
            Kind::LostWrite => "lost-write",
            Kind::Duplicate => "duplicate",
            Kind::PollSkip => "poll-skip",
            Kind::NonmonotonicPoll => "nonmonotonic-poll",
            Kind::NonmonotonicSend => "nonmonotonic-send",
            Kind::InconsistentOffsets => "inconsistent-offsets",
            Kind::Unseen => "unseen",
        }
    }
}

/// Returns where a `poll` skips or repeats offsets. It starts at `from`, and the one before ended at `previous`.
pub(super) fn jumps(
    previous: Option<Offset>,
    from: Offset,
    batches: &[RecordBatch],
    cleanup: Option<&CleanupHistory>,
) -> Vec<(Kind, Offset)> {
    let mut jumps = Vec::new();
    match previous {
        Some(previous) if from > previous => jumps.push((Kind::PollSkip, previous)),
        Some(previous) if from < previous => jumps.push((Kind::NonmonotonicPoll, from)),
        _ => {}
    }
    let mut next = from;
    for batch in batches {
        let base = batch.header.base_offset;
        let is_compacted = |cleanup: &CleanupHistory| {
            cleanup.first_not_cleaned(next.max(cleanup.retained_from), base).is_none()
        };
        if base > next && !cleanup.is_some_and(is_compacted) {
            jumps.push((Kind::PollSkip, next));
        }
        next = next.max(batch.header.next_offset());
    }
    jumps
}
