//! Limits the search for a failure's cause to the parts of Kafka that can cause that failure.
//!
//! For example, brokers must keep their replicas consistent whatever clients do. A change in consumer behaviour can
//! therefore shift the time at which a replica loses a record, but cannot be the cause of the loss. Likewise, the KRaft
//! metadata quorum must be safe whatever brokers do.

use kafka::rules::Subject;

/// The part of Kafka that a failure is about.
#[derive(Copy, Clone, PartialEq, Eq, Debug, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Scope {
    /// The failure is about the elections or the log of the KRaft metadata quorum.
    Quorum,
    /// The failure is about a partition's replicas, leader or ISR.
    Replication,
    /// The failure is about the records that a producer sends, or the acknowledgements or errors that it receives.
    Producers,
    /// The failure is about the membership or the committed offsets of a consumer group.
    Groups,
    /// The failure of a run is about transactions. Transactions depend on all other parts of Kafka, so the cause may be
    /// in any part.
    Transactions,
    /// The failure is about the record states or the start offset of a share-partition.
    Shares,
    /// The failure may have its cause in any part of Kafka. An example is a consumer that skips records.
    Everything,
}

/// Assigns the correctness properties to the parts of Kafka that they check, such as replication or the metadata
/// quorum. A property that is not listed may depend on any part ([`Scope::Everything`]).
pub const PROPERTIES: &[(Scope, &[&str])] = &[
    (
        Scope::Shares,
        &[
            "share-archive-cause",
            "share-delivery-count",
            "share-durable-acknowledgement",
            "share-lock-limit",
            "share-no-redelivery",
            "share-no-skip",
            "share-sessions",
            "share-single-holder",
            "share-start-offset",
            "share-stored-state",
        ],
    ),
    (
        Scope::Quorum,
        &[
            "one-quorum-leader",
            "committed-metadata",
            "quorum-high-watermark",
            "quorum-leadership",
            "quorum-voters",
            "vote-conditions",
        ],
    ),
    (
        Scope::Replication,
        &[
            "bounds",
            "broker-registrations",
            "candidate-completeness",
            "committed-responses",
            "durable-checkpoints",
            "eligible-completeness",
            "eligible-isr",
            "epoch-monotone",
            "high-watermark-arrives",
            "high-watermark-monotone",
            "isr-change-conditions",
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
            "partition-changes",
            "prefix-per-epoch",
            "quorum-superset",
            "read-conditions",
            "replication-steps",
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
            "produce-conditions",
            "producer-order",
            "producer-sequences",
            "producer-state",
            "sends-are-answered",
        ],
    ),
    (
        Scope::Groups,
        &[
            "bounded-poll-rate",
            "committed-group-state",
            "committed-offset-owner",
            "complete-target",
            "coordinator-loads",
            "group-converges",
            "group-epoch-monotone",
            "lost-heartbeat",
            "member-fencing",
            "member-protocol",
            "needed-revocation",
            "offset-retention",
            "one-member-per-instance",
            "rebalance-protocol",
            "single-owner",
        ],
    ),
    (
        Scope::Transactions,
        &[
            "committed-read",
            "exactly-one-result",
            "fenced-producer",
            "producer-transactions",
            "stable-offset-arrives",
            "stable-offset-monotone",
            "stable-offsets",
            "transaction-log",
            "transaction-requests",
            "whole-transaction",
        ],
    ),
];

impl Scope {
    /// Returns the component of Kafka that a failure is about. `failure` is the name of a violated property, or of
    /// another way in which a test run can fail.
    pub fn of(failure: &str) -> Scope {
        let listed = PROPERTIES.iter().find(|(_, names)| names.contains(&failure));
        listed.map_or(Scope::Everything, |(scope, _)| *scope)
    }

    /// Returns whether Kafka's behaviour in the area `subject`, such as storage, can cause a failure in this scope.
    pub(super) fn depends_on(self, subject: Subject) -> bool {
        use Subject::{Clients, Coordinators, Electing, Members, Producing, Storing, Transactions};
        match self {
            // Never report a deliberately injected bug as the cause of a failure. Such bugs imitate mistakes in the
            // simulator's own code, and no Kafka release has them.
            _ if subject == Subject::Planted => false,
            // The reruns that search for a cause have only simulated clients.
            _ if subject == Subject::RealClients => false,
            Scope::Replication | Scope::Producers | Scope::Groups | Scope::Transactions
                if subject == Subject::ShareGroups =>
            {
                false
            }
            Scope::Quorum => matches!(subject, Electing | Storing),
            Scope::Replication => {
                !matches!(subject, Clients | Producing | Members | Coordinators | Transactions)
            }
            Scope::Producers => !matches!(subject, Members | Coordinators),
            Scope::Groups => !matches!(subject, Producing),
            Scope::Shares => !matches!(subject, Clients | Producing | Members | Transactions),
            Scope::Transactions | Scope::Everything => true,
        }
    }
}
