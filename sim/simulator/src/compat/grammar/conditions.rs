//! The released `Condition`, and those of its arguments that hold a node.

use super::Role;
use crate::compat::convert::{Convert, mirror, same};
use crate::scenarios::condition::{
    self, LagIs, LastStableOffsetIs, OpenTransactionsAre, Presence, Reading, StateIs, ToldIs, TransactionIs,
    WaitIs,
};
use crate::scenarios::groups::{CommittedIs, GroupIs, OwnsIs, ResultsAre};
use crate::scenarios::words::{Many, Partition, Span, Table};
use kafka::era::Era;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

same! {
    CommittedIs, GroupIs, LagIs, LastStableOffsetIs, OpenTransactionsAre, OwnsIs, Presence, Reading,
    ResultsAre, StateIs, ToldIs, TransactionIs, WaitIs
}

/// Declares [`Condition`] from the rows before the semicolon, and [`AddedCondition`] from those after it. Both lists
/// are final.
macro_rules! released_conditions {
    ($($claim:ident($argument:ty),)* ; $($added:ident($added_argument:ty) = $word:literal,)*) => {
        #[derive(Clone, PartialEq, Debug)]
        pub enum Condition {
            $($claim($argument),)*
        }

        #[derive(Clone, PartialEq, Debug, Deserialize, Serialize)]
        #[non_exhaustive]
        pub enum AddedCondition {
            $(#[serde(rename = $word)] $added($added_argument),)*
        }

        impl Convert for Condition {
            type Working = condition::Condition;

            #[inline]
            fn into_working(self) -> condition::Condition {
                if let Condition::Fenced(role) = &self
                    && let Some(stored) = role.stored()
                {
                    return stored;
                }
                match self {
                    $(Condition::$claim(is) => condition::Condition::$claim(is.into_working()),)*
                }
            }

            #[inline]
            fn from_working(working: condition::Condition) -> Condition {
                match working {
                    $(condition::Condition::$claim(is) => Condition::$claim(Convert::from_working(is)),)*
                    newer => Condition::Fenced(Role::storing(&newer)),
                }
            }
        }
    };
}

released_conditions! {
    Acked(Many<String>),
    Failed(Many<String>),
    Read(Reading),
    Told(ToldIs),
    Transaction(TransactionIs),
    LastStableOffset(LastStableOffsetIs),
    OpenTransactions(OpenTransactionsAre),
    Replica(ReplicaIs),
    Leader(LeaderIs),
    Isr(IsrIs),
    Elr(ElrIs),
    Controller(ControllerIs),
    Quorum(QuorumIs),
    Fenced(Role),
    State(StateIs),
    SessionOf(SessionIs),
    Alive(Role),
    Waited(WaitIs),
    Group(GroupIs),
    Owns(OwnsIs),
    Committed(CommittedIs),
    Results(ResultsAre),
    Metric(MetricIs),
    Quiet(Span),
    All(Vec<Condition>),
    Any(Vec<Condition>),
    Not(Box<Condition>),
    InEra(Table<Many<Condition>>),
    ;
    Segments(SegmentsAre) = "segments",
    OfflineDir(OfflineDirIs) = "offline_dir",
    ReplicaDir(ReplicaDirIs) = "replica_dir",
    Latest(LatestIs) = "latest",
    MetricPercent(MetricIs) = "metric_percent",
    Lag(LagIs) = "lag",
}

impl From<AddedCondition> for Condition {
    #[inline]
    fn from(added: AddedCondition) -> Condition {
        Condition::Fenced(Role::storing(&added))
    }
}

impl Condition {
    #[inline]
    pub fn added(&self) -> Option<Arc<AddedCondition>> {
        let Condition::Fenced(role) = self else { return None };
        role.stored().map(Arc::new)
    }

    #[inline]
    pub fn in_era(&self, era: &Era) -> Vec<Condition> {
        Vec::from_working(self.to_working().in_era(era))
    }
}

mirror! {
    #[derive(Clone, PartialEq, Debug)]
    pub struct ControllerIs = condition::ControllerIs { is: Option<Role>, epoch: Option<i32> }

    #[derive(Clone, PartialEq, Debug)]
    pub struct ElrIs = condition::ElrIs { of: Partition, is: Vec<Role> }

    #[derive(Clone, PartialEq, Debug)]
    pub struct IsrIs = condition::IsrIs { of: Partition, is: Many<Role> }

    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct LatestIs = condition::LatestIs {
        of: Partition,
        at: Option<Role>,
        key: String,
        is: Option<String>,
    }

    #[derive(Clone, PartialEq, Debug)]
    pub struct LeaderIs = condition::LeaderIs { of: Partition, is: Option<Role>, epoch: Option<i32> }

    #[derive(Clone, PartialEq, Debug)]
    pub struct MetricIs = condition::MetricIs {
        at: Role,
        name: String,
        at_least: Option<u64>,
        at_most: Option<u64>,
    }

    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct OfflineDirIs = condition::OfflineDirIs { at: Role, dir: String }

    #[derive(Clone, PartialEq, Debug)]
    pub struct QuorumIs = condition::QuorumIs {
        leader: Option<Role>,
        epoch: Option<i32>,
        voters: Option<Many<Role>>,
    }

    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct ReplicaDirIs = condition::ReplicaDirIs {
        of: Partition,
        at: Role,
        is: String,
        moving: Option<bool>,
    }

    #[derive(Clone, PartialEq, Debug)]
    pub struct ReplicaIs = condition::ReplicaIs {
        at: Role,
        of: Partition,
        leads: Option<bool>,
        follows: Option<Role>,
        log_start_offset: Option<i64>,
        log_end_offset: Option<i64>,
        high_watermark: Option<i64>,
        leader_epoch: Option<i32>,
        log: Option<Vec<String>>,
        epochs: Option<Vec<String>>,
        in_isr: Option<bool>,
        remembers: Option<Table<i64>>,
    }

    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct SegmentsAre = condition::SegmentsAre {
        of: Partition,
        at: Option<Role>,
        count: Option<u64>,
        at_least: Option<u64>,
        at_most: Option<u64>,
        base_offsets: Option<Vec<i64>>,
        bytes: Option<u64>,
        bytes_at_least: Option<u64>,
        bytes_at_most: Option<u64>,
    }

    #[derive(Clone, PartialEq, Debug)]
    pub struct SessionIs = condition::SessionIs { node: Role, is: Presence }
}

impl ReplicaIs {
    #[inline]
    pub fn any(at: Role, of: Partition) -> ReplicaIs {
        ReplicaIs::from_working(condition::ReplicaIs::any(at.into_working(), of))
    }
}

displayed!(Condition, ReplicaIs);
as_in_files! {
    remote: Condition, ControllerIs, ElrIs, IsrIs, LatestIs, LeaderIs, MetricIs, OfflineDirIs, QuorumIs,
    ReplicaDirIs, ReplicaIs, SegmentsAre, SessionIs
}
