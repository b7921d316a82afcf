//! Conditions on the simulated cluster, for use in scenario steps. A `run_until` step waits for a condition, an
//! `expect` step asserts one, and a `when` step reacts to one.
//!
//! Each kind of condition is one row in the `conditions!` call below. The row's doc comment is printed in the JSON
//! Schema, in `trial help steps` and in the scenario reference. The type of the argument is in the submodule for the
//! condition's subject, such as `log_dirs`. A file of the same name checks the condition in `check/claims/`, and
//! another one evaluates it in the runner's `conditions/`. The compiler demands both.

pub mod cluster;
pub mod groups;
pub mod latest;
pub mod log_dirs;
pub mod measured;
pub mod partitions;
pub mod records;
pub mod replicas;
pub mod segments;
pub mod share;
pub mod transactions;

pub use {
    cluster::*, groups::LagIs, latest::LatestIs, log_dirs::*, measured::*, partitions::*, records::*,
    replicas::*, segments::SegmentsAre, share::ShareIs, transactions::*,
};

use super::groups::{CommittedIs, GroupIs, OwnsIs, ResultsAre};
use super::short_forms::{As, List, ShortOr};
use super::words::{Many, Role, Span, Table};
use crate::language::syntax::strict::written;
use crate::language::syntax::tagged::{self, Tagged};
use schemars::JsonSchema;
use serde::de::{self, Deserializer};
use serde::{Deserialize, Serialize};

/// Declares the kinds of conditions that a scenario can wait for or assert. Each row gives the enum variant, its
/// argument type, and its name in scenario files. After the argument type, `as "As::<FORM>"` lets files write the
/// argument in a short form.
macro_rules! conditions {
    ($($(#[$about:meta])* $claim:ident($argument:ty $(as $form:literal)?) = $word:literal;)*) => {
        /// A statement about the cluster that is true or false at any point of a run.
        #[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
        #[serde(remote = "Self")]
        #[schemars(rename = "Condition")]
        pub enum Condition {
            $($(#[$about])* #[serde(rename = $word)] $(#[serde(with = $form)])? $claim($argument),)*
        }

        /// Marker types, one for each kind of scenario condition. Each implements `Claim` in the checks, and
        /// `Evaluate` in the runner.
        pub(crate) mod claim {
            $($(#[$about])* pub struct $claim;)*
        }

        impl Condition {
            /// Returns the name of the condition in scenario files.
            pub(crate) fn word(&self) -> &'static str {
                match self {
                    $(Condition::$claim(_) => $word,)*
                }
            }
        }

        /// Evaluates `$call` for the kind of `$condition`. Inside `$call`, `$marker` is the type of that kind in the
        /// module `claim`, and `$is` is the condition's argument.
        macro_rules! with_claim {
            ($condition:expr, |$marker:ident, $is:ident| $call:expr) => {
                match $condition {
                    $(Condition::$claim($is) => {
                        type $marker = claim::$claim;
                        $call
                    })*
                }
            };
        }
        pub(crate) use with_claim;
    };
}

conditions! {
    /// The producer has received an acknowledgement for these records. Takes one or more record values.
    Acked(Many<String>) = "acked";
    /// The producer has reported these records as failed. Takes one or more record values.
    Failed(Many<String>) = "failed";
    /// A consumer has read these records. Takes one or more record values, or an object with `value` and `by`.
    Read(Reading as "As::<ShortOr<Many<String>, Reading>>") = "read";
    /// The last call of the transactional producer `by` has succeeded or, if `error` is given, has thrown that
    /// exception. If `call` names a method, the last call of that method is checked.
    CallResult(CallResultIs) = "call_result";
    /// The transactional id given in `id` is in the state given in `is`, according to its transaction coordinator's
    /// log.
    Transaction(TransactionIs) = "transaction";
    /// On the leader of partition `of`, the last stable offset equals the offset given in `is`. `read_committed`
    /// consumers read up to this offset.
    LastStableOffset(LastStableOffsetIs) = "last_stable_offset";
    /// The leader of the partition given in `of` has exactly `count` open transactions.
    OpenTransactions(OpenTransactionsAre) = "open_transactions";
    /// The replica of partition `of` on broker `at` has the given role, offsets, epochs or log contents.
    Replica(ReplicaIs) = "replica";
    /// The broker given in `is` leads the partition given in `of`, according to both the cluster metadata and the
    /// broker itself.
    Leader(LeaderIs) = "leader";
    /// In the cluster metadata, the ISR of partition `of` has exactly the brokers listed in `is`, in any order.
    Isr(IsrIs) = "isr";
    /// The eligible leader replicas (ELR) of partition `of` are exactly the brokers listed in `is`. Such replicas may
    /// become leader although they are not in the ISR. Requires 4.0 or later.
    Elr(ElrIs) = "elr";
    /// The node given in `is` is the active controller, and knows that it is. In a ZooKeeper cluster the node must be a
    /// broker; in a KRaft cluster, a member of the controller quorum.
    Controller(ControllerIs) = "controller";
    /// The KRaft quorum has the given `leader`, `epoch` or `voters`, according to its leader.
    Quorum(QuorumIs) = "quorum";
    /// The KRaft controller has fenced the given broker, which therefore cannot lead any partition. Takes a broker name
    /// or a role such as `leader of orders-0`.
    Fenced(Role) = "fenced";
    /// The metadata of the partition given in `of` has the given `leader`, epochs, `version` or `isr` (in order).
    State(StateIs) = "state";
    /// Checks the ZooKeeper session of the broker `node`. The value of `is` is `there` (the session exists) or `gone`.
    /// With KRaft, `there` means that the broker is unfenced.
    SessionOf(SessionIs) = "session_of";
    /// A node's process is running, and is not hanging during shutdown. Takes a node name or a role such as `leader of
    /// orders-0`.
    Alive(Role) = "alive";
    /// The longest time that a producer waited for an ack from partition `of` is within the bounds `at_least` and
    /// `at_most`.
    Waited(WaitIs) = "waited";
    /// The consumer group named in `of` has the given `state`, number of `members` or `generation`, according to its
    /// coordinator.
    Group(GroupIs) = "group";
    /// In a share `group`, the partition `of` has this `start` offset, these numbers of `records` by their fate, or a
    /// record with this many `deliveries`.
    Share(ShareIs) = "share";
    /// The consumer named in `by` believes that it owns exactly the partitions listed in `is`, or exactly `count`
    /// partitions.
    Owns(OwnsIs) = "owns";
    /// The consumer group `group` has committed an offset for partition `of`. `is` gives the exact offset, and
    /// `at_least` a minimum.
    Committed(CommittedIs) = "committed";
    /// The consumers in the consumer group `group` have processed the record given in `of` exactly `count` times.
    Results(ResultsAre) = "results";
    /// The Kafka metric `name` on the node `at` is within the bounds `at_least` and `at_most`.
    Metric(MetricIs) = "metric";
    /// No replica, partition state or controller has changed for the given duration.
    Quiet(Span) = "quiet";
    /// Every condition in the list holds.
    All(Vec<Condition> as "As::<List<Condition>>") = "all";
    /// At least one condition in the list holds.
    Any(Vec<Condition> as "As::<List<Condition>>") = "any";
    /// The given condition does not hold.
    Not(Box<Condition>) = "not";
    /// Checks different conditions in different Kafka releases. Takes a map from release (or `else`) to a condition or
    /// a list of conditions. Always true in a release that matches no key.
    InEra(Table<Many<Condition>>) = "in_era";
    /// The log of partition `of` has the given segment `count`, `base_offsets`, or size in `bytes`. The log is
    /// checked on broker `at`, or by default on the leader.
    Segments(SegmentsAre) = "segments";
    /// The broker `at` is running, and has taken its log directory `dir` offline.
    OfflineDir(OfflineDirIs) = "offline_dir";
    /// The replica of partition `of` on broker `at` is online, and in the log directory given in `is`.
    ReplicaDir(ReplicaDirIs) = "replica_dir";
    /// The latest value of `key` in partition `of` equals `is`. `"is": null` means that the key is deleted or
    /// absent. The whole log is read with `read_committed` isolation, on broker `at` or by default on the leader.
    Latest(LatestIs) = "latest";
    /// Like `metric`, for a metric whose value is a fraction between 0 and 1, such as
    /// `NetworkProcessorAvgIdlePercent`. The bounds `at_least` and `at_most` are in percent.
    MetricPercent(MetricIs) = "metric_percent";
    /// The lag of a `group` in partition `of` equals `is`, or is `at_least` or `at_most` a number. As in
    /// `kafka-consumer-groups.sh`, the lag is the high watermark minus the committed offset.
    Lag(LagIs) = "lag";
    /// The given consumer group has committed past every record that is not aborted, in all topics that it subscribes
    /// to or has an offset for. False while the group has no such topic. Takes a `group.id`.
    CaughtUp(String) = "caught_up";
}

written!(Condition);

impl Tagged for Condition {
    const WHAT: &'static str = "a condition is one name and its argument, as in {\"acked\": \"m1\"}";

    fn from_entry<'de, D: Deserializer<'de>>(entry: D) -> Result<Self, D::Error> {
        Condition::deserialize(entry)
    }
}

impl<'de> de::Deserialize<'de> for Condition {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        tagged::deserialize(deserializer)
    }
}
