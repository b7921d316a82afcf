//! Conditions: what `run_until` waits for, `expect` demands and `when` reacts to. A row for each, and one `impl Claim` in the file of its
//! subject.
//!
//! Conditions look at the cluster from outside, as the checkers do: at what it has agreed on, at the brokers' replicas, at what
//! applications were told. To add one, write its row in `conditions!` and implement `Claim` for it. Its argument is a type of the
//! same file. The schema, `trial help verbs` and the page of scenarios print the comment above the row.

mod cluster;
mod groups;
mod made_of;
mod measured;
mod partitions;
mod records;
mod replicas;
mod transactions;

pub(in crate::scenario) use made_of::check_all;
pub use {cluster::*, measured::*, partitions::*, records::*, replicas::*, transactions::*};

use super::check::worlds::Cluster;
use super::eras::own;
use super::groups::{CommittedIs, GroupIs, OwnsIs, ResultsAre};
use super::names::Names;
use super::problem::Problem;
use super::run::watch::Watch;
use super::source::{Found, Path};
use super::strict::written;
use super::text::tagged::{self, Tagged};
use super::words::{Many, Role, Span, Table};
use crate::kernel::changes::LooksAt;
use kafka::era::Era;
use schemars::JsonSchema;
use serde::de::{self, Deserializer};
use serde::{Deserialize, Serialize};
use std::fmt;

/// All that Trial knows of a condition.
pub(in crate::scenario) trait Claim<Argument> {
    /// Whether it can be: whoever and whatever it mentions exists.
    fn check(argument: &Argument, names: &Names, path: &Path) -> Result<(), Found>;

    /// Whether there is such a thing in a release and its kind of cluster. If not, the problem names what is there instead.
    fn exists(_: &Argument, _: &Cluster<'_>) -> Result<(), Problem> {
        Ok(())
    }

    /// Whether it is so now. A role that nobody plays makes it false, not an error: `run_until` may be waiting for somebody to play it.
    fn holds(argument: &Argument, watch: &Watch<'_>) -> bool;

    /// What is so, of all that it speaks of.
    fn what_is(argument: &Argument, watch: &Watch<'_>) -> Vec<String>;

    /// The claim in words.
    fn say(argument: &Argument, f: &mut fmt::Formatter<'_>) -> fmt::Result;
}

/// Declares the conditions: each with its argument and its word in files.
macro_rules! conditions {
    ($($(#[$about:meta])* $claim:ident($argument:ty) = $word:literal;)*) => {
        /// What may be so or not.
        #[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
        #[serde(remote = "Self")]
        pub enum Condition {
            $($(#[$about])* #[serde(rename = $word)] $claim($argument),)*
        }

        /// The conditions by themselves: what each claims stands where `Claim` is implemented for it.
        mod claim {
            $($(#[$about])* pub struct $claim;)*
        }

        impl Condition {
            /// Its word in files.
            fn word(&self) -> &'static str {
                match self { $(Condition::$claim(_) => $word,)* }
            }

            /// Whether it can be.
            pub(in crate::scenario) fn check(&self, names: &Names, path: &Path) -> Result<(), Found> {
                match self { $(Condition::$claim(is) => claim::$claim::check(is, names, &path.key($word)),)* }
            }

            fn exists_itself(&self, cluster: &Cluster<'_>) -> Result<(), Problem> {
                match self { $(Condition::$claim(is) => claim::$claim::exists(is, cluster),)* }
            }

            /// Whether it holds now.
            pub(in crate::scenario) fn holds(&self, watch: &Watch<'_>) -> bool {
                match self { $(Condition::$claim(is) => claim::$claim::holds(is, watch),)* }
            }

            /// What is so, of all that it speaks of.
            pub(in crate::scenario) fn what_is(&self, watch: &Watch<'_>) -> Vec<String> {
                match self { $(Condition::$claim(is) => claim::$claim::what_is(is, watch),)* }
            }
        }

        impl fmt::Display for Condition {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                match self { $(Condition::$claim(is) => claim::$claim::say(is, f),)* }
            }
        }
    };
}

conditions! {
    /// A producer was told that these records are written.
    Acked(Many<String>) = "acked";
    /// A producer gave up on these records.
    Failed(Many<String>) = "failed";
    /// A consumer has read these records.
    Read(Reading) = "read";
    /// The last call of a transactional producer has succeeded, or thrown this exception.
    Told(ToldIs) = "told";
    /// The transaction of a transactional id is in this state, as the log of its coordinator has it.
    Transaction(TransactionIs) = "transaction";
    /// The last stable offset of a partition, as its leader has it: up to there committed readers are served.
    LastStableOffset(LastStableOffsetIs) = "last_stable_offset";
    /// The leader of a partition has so many open transactions.
    OpenTransactions(OpenTransactionsAre) = "open_transactions";
    /// A replica is in this state.
    Replica(ReplicaIs) = "replica";
    /// A partition has this leader: the cluster has agreed on it and the broker knows it.
    Leader(LeaderIs) = "leader";
    /// A partition's ISR as the cluster has agreed on it, in any order.
    Isr(IsrIs) = "isr";
    /// The eligible leader replicas of a partition: they may lead it although they are not in the ISR (from 4.0 on).
    Elr(ElrIs) = "elr";
    /// A broker is the active controller and knows it; without ZooKeeper a controller of the quorum.
    Controller(ControllerIs) = "controller";
    /// The quorum of controllers is in this state, as its leader knows it.
    Quorum(QuorumIs) = "quorum";
    /// A broker is fenced by the controller of a quorum: it may lead nothing.
    Fenced(Role) = "fenced";
    /// A partition's exact state: leader, epochs, ISR in order.
    State(StateIs) = "state";
    /// Whether a node has a session with ZooKeeper; without it, whether the broker is unfenced.
    SessionOf(SessionIs) = "session_of";
    /// A node's process runs, and does not hang in its shutdown.
    Alive(Role) = "alive";
    /// The longest that anybody has waited for an acknowledgement from a partition.
    Waited(WaitIs) = "waited";
    /// A consumer group is in this state, as its coordinator knows it.
    Group(GroupIs) = "group";
    /// A consumer in a group owns partitions, as far as it knows itself.
    Owns(OwnsIs) = "owns";
    /// A group has committed an offset.
    Committed(CommittedIs) = "committed";
    /// How often the applications of a group have processed a record.
    Results(ResultsAre) = "results";
    /// A metric of a node, by Kafka's name.
    Metric(MetricIs) = "metric";
    /// Nothing has changed for so long: no replica, no partition's state, no controller.
    Quiet(Span) = "quiet";
    /// Each of these.
    All(Vec<Condition>) = "all";
    /// At least one of these.
    Any(Vec<Condition>) = "any";
    /// Not this.
    Not(Box<Condition>) = "not";
    /// What must be so depends on the era of the run: era, or `else`, to a condition or a list. An era that is not
    /// listed demands nothing.
    InEra(Table<Many<Condition>>) = "in_era";
}

written!(Condition);

impl Condition {
    /// Which parts of a world it looks at, if the version of a world counts all of them (`World::version`). `None` is always right.
    pub(in crate::scenario) fn looks_at(&self) -> Option<LooksAt> {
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

    /// What it demands in this era: nothing of other eras is left in it.
    pub fn in_era(&self, era: &Era) -> Vec<Condition> {
        let every = |all: &[Condition]| all.iter().flat_map(|one| one.in_era(era)).collect::<Vec<_>>();
        // Where one stands for itself, all that an era demands are one.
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

    /// Whether there is such a thing in a cluster: of what other eras demand nothing has to be.
    ///
    /// # Errors
    /// The first that there is not.
    pub(in crate::scenario) fn exists(&self, cluster: &Cluster<'_>, path: &Path) -> Result<(), Found> {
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
    const WHAT: &'static str = "a condition is one claim, as in {\"acked\": \"m1\"}";

    fn from_entry<'de, D: Deserializer<'de>>(entry: D) -> Result<Self, D::Error> {
        Condition::deserialize(entry)
    }
}

impl<'de> de::Deserialize<'de> for Condition {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        tagged::deserialize(deserializer)
    }
}
