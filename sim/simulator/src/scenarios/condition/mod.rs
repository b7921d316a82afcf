//! Conditions on the simulated cluster, for use in scenario steps. A `run_until` step waits for a condition, an
//! `expect` step asserts one, and a `when` step reacts to one.
//!
//! Conditions observe the cluster from outside, as Trial's checks of correctness properties do. They read the committed
//! metadata, the brokers' replicas, and the results that applications received.
//!
//! To add a kind of condition:
//!
//! 1. Add a row to the `conditions!` call in this file. The row's doc comment is printed in the JSON Schema,
//!    in `trial help steps` and in the scenario reference.
//! 2. Define the condition's argument type and its `impl Claim` in the submodule for its subject, such as `log_dirs`.

mod cluster;
mod groups;
mod latest;
mod log_dirs;
mod made_of;
mod measured;
mod partitions;
mod records;
pub mod replicas;
mod segments;
mod share;
mod transactions;

pub use groups::LagIs;
pub(in crate::scenarios) use made_of::check_all;
pub use share::ShareIs;
pub use {
    cluster::*, latest::LatestIs, log_dirs::*, measured::*, partitions::*, records::*, replicas::*,
    segments::SegmentsAre, transactions::*,
};

use super::check::worlds::Cluster;
use super::eras::own;
use super::groups::{CommittedIs, GroupIs, OwnsIs, ResultsAre};
use super::names::Names;
use super::problem::Problem;
use super::run::watch::Watch;
use super::source::{Found, Path};
use super::strict::written;
use super::syntax::tagged::{self, Tagged};
use super::words::{Many, Role, Span, Table};
use crate::engine::kernel::changes::LooksAt;
use crate::scenarios::grammar::short_forms::{As, List};
use kafka::era::Era;
use schemars::JsonSchema;
use serde::de::{self, Deserializer};
use serde::{Deserialize, Serialize};
use std::fmt;

/// Validates, evaluates and describes one kind of scenario condition, such as `leader` or `isr`. A condition is a
/// statement about the cluster that a scenario can wait for or assert.
pub(in crate::scenarios) trait Claim<Argument> {
    /// Checks that the scenario defines every name (such as a node, topic or record) that a condition refers to.
    fn check(argument: &Argument, names: &Names, path: &Path) -> Result<(), Found>;

    /// Checks that the Kafka release and the cluster type (ZooKeeper or KRaft) support the condition. If they do not,
    /// the error message suggests what to use instead.
    fn exists(_: &Argument, _: &Cluster<'_>) -> Result<(), Problem> {
        Ok(())
    }

    /// Returns whether the condition currently holds. If no node has a role that the condition names (such as `leader
    /// of orders-0`), the condition is false. That is not an error, because `run_until` may be waiting for a node to
    /// take that role.
    fn holds(argument: &Argument, watch: &Watch<'_>) -> bool;

    /// Describes the actual state of the nodes, partitions or other objects that a scenario condition refers to. The
    /// text tells the user why the condition is not met.
    fn what_is(argument: &Argument, watch: &Watch<'_>) -> Vec<String>;

    /// Formats a scenario condition as text for the user.
    fn say(argument: &Argument, f: &mut fmt::Formatter<'_>) -> fmt::Result;
}

/// Matches on the kind of a scenario condition, and evaluates the expression `$call` for that kind. Two names are bound
/// inside `$call`:
///
/// - `$marker`: the type that validates, evaluates and describes this kind of condition (it implements [`Claim`]).
/// - `$is`: the condition's argument.
///
/// The list in brackets has the variant names of [`Condition`].
macro_rules! with_claim {
    ($condition:expr, [$($claim:ident)*], |$marker:ident, $is:ident| $call:expr) => {
        match $condition {
            $(Condition::$claim($is) => {
                type $marker = claim::$claim;
                $call
            })*
        }
    };
}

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

        /// Marker types, one for each kind of scenario condition. A marker type implements the `Claim` trait, which
        /// validates, evaluates and describes that kind of condition.
        mod claim {
            $($(#[$about])* pub struct $claim;)*
        }

        impl Condition {
            /// Returns the name of the condition in scenario files.
            fn word(&self) -> &'static str {
                match self {
                    $(Condition::$claim(_) => $word,)*
                }
            }

            /// Checks that everything the condition refers to exists.
            pub(in crate::scenarios) fn check(&self, names: &Names, path: &Path) -> Result<(), Found> {
                with_claim!(self, [$($claim)*], |C, is| C::check(is, names, &path.key(self.word())))
            }

            fn exists_itself(&self, cluster: &Cluster<'_>) -> Result<(), Problem> {
                with_claim!(self, [$($claim)*], |C, is| C::exists(is, cluster))
            }

            /// Returns whether this scenario condition is true in the current state of the simulated cluster.
            pub(in crate::scenarios) fn holds(&self, watch: &Watch<'_>) -> bool {
                with_claim!(self, [$($claim)*], |C, is| C::holds(is, watch))
            }

            /// Describes the actual state of the nodes, partitions or other objects that this scenario condition refers
            /// to. The text tells the user why the condition is not met.
            pub(in crate::scenarios) fn what_is(&self, watch: &Watch<'_>) -> Vec<String> {
                with_claim!(self, [$($claim)*], |C, is| C::what_is(is, watch))
            }
        }

        impl fmt::Display for Condition {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                with_claim!(self, [$($claim)*], |C, is| C::say(is, f))
            }
        }
    };
}

conditions! {
    /// The producer has received an acknowledgement for these records. Takes one or more record values.
    Acked(Many<String>) = "acked";
    /// The producer has reported these records as failed. Takes one or more record values.
    Failed(Many<String>) = "failed";
    /// A consumer has read these records. Takes one or more record values, or an object with `value` and `by`.
    Read(Reading) = "read";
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

impl Condition {
    /// Returns the parts of the simulated cluster's state that this scenario condition depends on. The simulator needs
    /// to re-evaluate the condition only when one of those parts changes.
    ///
    /// Returns `None` if the condition depends on state whose changes the simulator does not track (see
    /// `World::version`). The simulator then re-evaluates the condition after every event.
    pub(in crate::scenarios) fn looks_at(&self) -> Option<LooksAt> {
        match self {
            Condition::Acked(_) | Condition::Failed(_) => Some(LooksAt { answers: true, ..LooksAt::ROLES }),
            Condition::Alive(_) | Condition::Leader(_) | Condition::Isr(_) | Condition::Controller(_) => {
                Some(LooksAt::ROLES)
            }
            Condition::Replica(is) => is.looks_at(),
            Condition::All(all) | Condition::Any(all) => {
                all.iter().try_fold(LooksAt::ROLES, |others, one| Some(others.and(one.looks_at()?)))
            }
            Condition::Not(one) => one.looks_at(),
            _ => None,
        }
    }

    /// Returns this scenario condition as it applies to the Kafka release `era`. A scenario file can list different
    /// conditions for each release under the key `in_era`. Each such entry is replaced by its conditions for `era`.
    pub fn in_era(&self, era: &Era) -> Vec<Condition> {
        let every = |all: &[Condition]| all.iter().flat_map(|one| one.in_era(era)).collect::<Vec<_>>();
        // This closure replaces the release-dependent conditions (`in_era`) inside one operand of `any` or `not`. An
        // operand must be a single condition, so if the replacement yields none or several, they are wrapped in `all`.
        let one = |one: &Condition| match <[Condition; 1]>::try_from(one.in_era(era)) {
            Ok([own]) => own,
            Err(all) => Condition::All(all),
        };
        match self {
            Condition::InEra(table) => own(table, era).map_or(Vec::new(), |all| every(&all.0)),
            Condition::All(all) => vec![Condition::All(every(all))],
            Condition::Any(any) => vec![Condition::Any(any.iter().map(one).collect())],
            Condition::Not(not) => vec![Condition::Not(Box::new(one(not)))],
            other => vec![other.clone()],
        }
    }

    /// Checks that the cluster supports this scenario condition. Nested conditions that apply only to other Kafka
    /// releases (`in_era`) are not checked.
    ///
    /// # Errors
    /// The first condition that the cluster does not support.
    pub(in crate::scenarios) fn exists(&self, cluster: &Cluster<'_>, path: &Path) -> Result<(), Found> {
        let path = path.key(self.word());
        let each = |all: &[Condition], path: &Path| {
            all.iter().enumerate().try_for_each(|(index, one)| one.exists(cluster, &path.index(index)))
        };
        match self {
            Condition::All(all) | Condition::Any(all) => each(all, &path),
            Condition::Not(one) => one.exists(cluster, &path),
            Condition::InEra(table) => own(table, cluster.era).map_or(Ok(()), |all| each(&all.0, &path)),
            _ => {
                let cluster = Cluster { word: self.word(), ..*cluster };
                self.exists_itself(&cluster).map_err(|problem| (path, problem))
            }
        }
    }
}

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
