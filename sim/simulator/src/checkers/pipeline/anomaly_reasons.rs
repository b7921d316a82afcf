//! Relates the anomalies that clients observe to the properties. An anomaly that no violation accounts for gets a
//! reason why it can occur in a correct cluster.

use crate::checkers::violation::Violation;
use crate::history::accounts::anomalies::Found;
use crate::history::accounts::client_side::Kind;

impl Found<'_> {
    /// Explains the anomaly, unless one of the violations can account for it.
    pub fn because(&self, violations: &[Violation]) -> Option<&'static str> {
        self.kind.because(self.count(), self.by_loss(), violations)
    }
}

impl Kind {
    /// Returns the names of the properties whose violation can cause this anomaly. Also returns a text to print if none
    /// of them was violated. The text explains how the anomaly can occur in a correct cluster.
    fn properties_and_reason(self) -> (&'static [&'static str], &'static str) {
        match self {
            Kind::LostWrite => (
                &[
                    "acked-durable",
                    "leader-completeness",
                    "consistent-read",
                    "no-silent-gap",
                    "whole-transaction",
                    "compaction-keeps-latest",
                    "compacted-replicas-agree",
                ],
                "the record was lost as the settings allow, or the consumer started after the record",
            ),
            Kind::Duplicate => (
                &["exactly-once-append", "appended-once"],
                "a retry without idempotence may write a record twice",
            ),
            Kind::PollSkip => {
                (&["no-silent-gap", "reset-for-cause"], "auto.offset.reset moved the consumer's position")
            }
            Kind::NonmonotonicPoll => {
                (&["reset-for-cause", "start-is-told"], "auto.offset.reset moved the consumer's position")
            }
            Kind::NonmonotonicSend => {
                (&["producer-order"], "retries may reorder concurrent produce requests")
            }
            Kind::InconsistentOffsets => (
                &["offset-unique", "consistent-read", "leader-completeness", "acked-durable"],
                "records were lost as the settings allow, and new records got their offsets",
            ),
            Kind::Unseen => (
                &["consumers-arrive", "consumer-progress", "fetch-progress"],
                "no consumer has read the record yet",
            ),
        }
    }

    /// Explains how `count` anomalies of this kind, of which data loss has caused `by_loss`, can occur although Kafka
    /// behaves correctly. Returns `None` if one of the violations can account for them.
    pub fn because(self, count: usize, by_loss: usize, violations: &[Violation]) -> Option<&'static str> {
        let (properties, why) = self.properties_and_reason();
        let agrees = violations.iter().any(|violation| properties.contains(&violation.property));
        let why = match (self, by_loss) {
            (Kind::LostWrite, 0) => "consumers started after the record, or their position moved past it",
            (_, 0) => why,
            (Kind::LostWrite, all) if all == count => "the record was lost, and the settings allow that loss",
            (Kind::Unseen, all) if all == count => "the record was lost before any consumer read it",
            (Kind::Unseen, _) => {
                "no consumer has read the records yet, or they were lost before any consumer read them"
            }
            (Kind::NonmonotonicSend, all) if all == count => {
                "an earlier record was lost, and its offset was reused"
            }
            (Kind::NonmonotonicSend, _) => {
                "retries may reorder concurrent produce requests, and new records reuse lost records' offsets"
            }
            _ => why,
        };
        (!agrees).then_some(why)
    }
}
