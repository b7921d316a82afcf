//! The part of Kafka that a property is about, and therefore the rules whose decisions can lead to its violation.
//!
//! Brokers must keep their replicas consistent whatever clients do, and the metadata quorum must be safe whatever
//! brokers do. So a rule of the consumer can move the moment at which a replica loses a record, but it cannot be the
//! cause.

use kafka::rules::Subject;

/// The part of Kafka that a failure is about.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Scope {
    /// The elections and the log of the metadata quorum.
    Quorum,
    /// The replicas of a partition, its leader and its ISR.
    Replication,
    /// The records that a producer sends, and the results that it receives.
    Producers,
    /// The membership and the committed offsets of a consumer group.
    Groups,
    /// Transactions, which depend on all other parts.
    Transactions,
    /// Anything else, such as what a consumer reads: every rule may be the cause.
    Everything,
}

/// The properties of each scope. A property that is not listed has the scope [`Scope::Everything`].
const PROPERTIES: &[(Scope, &[&str])] = &[
    (Scope::Quorum, &["one-quorum-leader", "committed-metadata", "quorum-high-watermark"]),
    (
        Scope::Replication,
        &[
            "bounds",
            "candidate-completeness",
            "eligible-isr",
            "end-offset-monotone",
            "epoch-monotone",
            "high-watermark-arrives",
            "high-watermark-monotone",
            "isr-entry",
            "isr-refills",
            "isr-shrinks",
            "isr-subset",
            "leader-arrives",
            "leader-completeness",
            "log-matching",
            "log-start-arrives",
            "metadata-arrives",
            "min-isr-high-watermark",
            "one-active-controller",
            "one-leader-per-epoch",
            "own-orders",
            "prefix-per-epoch",
            "quorum-superset",
            "restart-keeps",
            "ripe-produce",
            "start-as-ordered",
            "stopped-in-turn",
            "unfenced-isr",
            "weak-isr",
        ],
    ),
    (
        Scope::Producers,
        &[
            "acked-durable",
            "appended-once",
            "definite-error",
            "exactly-once-append",
            "producer-order",
            "sends-are-answered",
        ],
    ),
    (
        Scope::Groups,
        &[
            "bounded-poll-rate",
            "committed-offset-owner",
            "coordinator-loads",
            "group-converges",
            "one-member-per-instance",
            "single-owner",
        ],
    ),
    (
        Scope::Transactions,
        &[
            "committed-read",
            "exactly-one-result",
            "fenced-producer",
            "stable-offset-arrives",
            "stable-offset-monotone",
            "whole-transaction",
        ],
    ),
];

impl Scope {
    /// Returns the scope of a property, or of another failure name of a trial.
    pub(super) fn of(failure: &str) -> Scope {
        let listed = PROPERTIES.iter().find(|(_, names)| names.contains(&failure));
        listed.map_or(Scope::Everything, |(scope, _)| *scope)
    }

    /// Whether a decision about `subject` can lead to a violation in this scope.
    pub(super) fn depends_on(self, subject: Subject) -> bool {
        use Subject::{Clients, Coordinators, Electing, Members, Producing, Storing, Transactions};
        match self {
            // A planted mistake simulates a bug in Trial: no release has it, so no release fixes it.
            _ if subject == Subject::Planted => false,
            Scope::Quorum => matches!(subject, Electing | Storing),
            Scope::Replication => {
                !matches!(subject, Clients | Producing | Members | Coordinators | Transactions)
            }
            Scope::Producers => !matches!(subject, Members | Coordinators),
            Scope::Groups => !matches!(subject, Producing),
            Scope::Transactions | Scope::Everything => true,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_listed_name_is_a_property_with_one_scope() {
        for (scope, names) in PROPERTIES {
            for name in *names {
                assert!(crate::checkers::PROPERTIES.iter().any(|info| info.name == *name), "{name}");
                assert_eq!(Scope::of(name), *scope, "{name}");
            }
        }
    }
}
