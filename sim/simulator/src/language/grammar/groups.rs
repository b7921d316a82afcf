//! The parts of the scenario file format that concern consumer groups: how a consumer application processes records,
//! and the group state that a scenario can check or wait for.

use crate::base::layout::counted;
use crate::language::grammar::short_forms::{As, ManyOrNone};
use crate::language::grammar::words::{Many, Partition, Span};
use crate::language::syntax::strict::{objects, words};
use kafka::consumer::application::{Commits, Processing};
use kafka::group::metadata::GroupState;
use kafka::time::Micros;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::fmt;

/// When an application commits offsets explicitly.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case", remote = "Self")]
pub enum CommitsWord {
    /// The application never commits explicitly, and relies on `enable.auto.commit`.
    Never,
    /// The application calls `commitSync` before it processes the records.
    BeforeWork,
    /// The application calls `commitSync` after it has processed the records.
    AfterWork,
    /// The application calls `commitAsync` after it has processed the records.
    AfterWorkAsync,
}

impl CommitsWord {
    /// Converts an offset commit mode as written in a scenario file to the simulated consumer's `Commits` type.
    pub fn value(self) -> Commits {
        match self {
            CommitsWord::Never => Commits::Never,
            CommitsWord::BeforeWork => Commits::BeforeWork,
            CommitsWord::AfterWork => Commits::AfterWork,
            CommitsWord::AfterWorkAsync => Commits::AfterWorkAsync,
        }
    }
}

/// Returns a copy of a consumer application's current options (`now`) with up to two values replaced: the processing
/// time per record (`each`) and the offset commit mode (`commits`). `None` keeps the current value.
pub fn processing(each: Option<Span>, commits: Option<CommitsWord>, now: Processing) -> Processing {
    Processing {
        per_record: each.map_or(now.per_record, |Span(each)| each),
        commits: commits.map_or(now.commits, CommitsWord::value),
        ..now
    }
}

/// Describes in words how an application processes records and commits offsets, for the output of the run.
pub fn in_words(processing: Processing) -> String {
    let work = match processing.per_record {
        Micros(0) => "processes records instantly".to_owned(),
        each => format!("takes {duration} to process each record", duration = Span(each)),
    };
    let commits = match processing.commits {
        Commits::Never => return work,
        Commits::BeforeWork => "commits offsets before processing records",
        Commits::AfterWork => "commits offsets after processing records",
        Commits::AfterWorkAsync => "commits offsets asynchronously after processing records",
    };
    [work.as_str(), commits].join(", and ")
}

/// The expected state of a consumer group at its coordinator. Omitted keys are not checked.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct GroupIs {
    /// The `group.id` of the group.
    pub of: String,
    /// The state of the group.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub state: Option<StateWord>,
    /// The number of members.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub members: Option<usize>,
    /// The exact generation of the group, or the epoch of a consumer group (KIP-848).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub generation: Option<i32>,
    /// The minimum generation of the group.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub generation_at_least: Option<i32>,
}

/// The state of a consumer group.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case", remote = "Self")]
pub enum StateWord {
    /// The group has no members.
    Empty,
    /// The coordinator is waiting for the members to rejoin. For a consumer group (KIP-848): `Assigning`.
    PreparingRebalance,
    /// The coordinator is waiting for the group leader's assignment. Older Kafka releases (up to 1.0) call this state
    /// `AwaitingSync`. For a consumer group: `Reconciling`.
    CompletingRebalance,
    /// Every member has its assignment.
    Stable,
}

impl StateWord {
    /// Converts a consumer group state as written in a scenario file to the group coordinator's `GroupState`.
    pub fn value(self) -> GroupState {
        match self {
            StateWord::Empty => GroupState::Empty,
            StateWord::PreparingRebalance => GroupState::PreparingRebalance,
            StateWord::CompletingRebalance => GroupState::CompletingRebalance,
            StateWord::Stable => GroupState::Stable,
        }
    }
}

/// The partitions that are expected to be assigned to a consumer. The consumer's own view is checked, not the group
/// coordinator's.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct OwnsIs {
    /// The name of the consumer.
    pub by: String,
    /// The exact set of partitions, in any order. The list may be empty.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(default, with = "As::<Option<ManyOrNone<Partition>>>")]
    pub is: Option<Many<Partition>>,
    /// The number of partitions.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub count: Option<usize>,
}

/// The expected committed offset of a group for one partition.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct CommittedIs {
    /// The `group.id` of the group.
    pub group: String,
    /// The partition that the offset belongs to.
    pub of: Partition,
    /// The exact committed offset, which is the next offset to read.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub is: Option<i64>,
    /// The consumer group must have committed this offset or a higher one for the partition.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub at_least: Option<i64>,
}

/// The expected number of times that the applications in a consumer group have processed a record.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct ResultsAre {
    /// The `group.id` of the group.
    pub group: String,
    /// The record to check, identified by its key or its value.
    pub of: String,
    /// How many times the group's consumers must have processed the record in total. Consumers that deduplicate by key
    /// (`once_per_key`) add at most 1 to this total, however many of them processed the record.
    pub count: usize,
}

objects!(GroupIs, OwnsIs, CommittedIs, ResultsAre);
words!(CommitsWord, StateWord);

impl fmt::Display for GroupIs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let group = &self.of;
        let mut clauses = Vec::new();
        let members = self.members.map(|count| counted(count as u64, "member", "members"));
        match (self.state.map(StateWord::value), members) {
            (Some(group_state), Some(n_members)) => {
                clauses.push(format!("group {group} is {group_state:?}, has {n_members}"))
            }
            (Some(group_state), None) => clauses.push(format!("group {group} is {group_state:?}")),
            (None, Some(n_members)) => clauses.push(format!("group {group} has {n_members}")),
            (None, None) => {}
        }
        clauses
            .extend(self.generation.map(|generation| format!("group {group} is in generation {generation}")));
        clauses.extend(
            self.generation_at_least.map(|min| format!("group {group} has reached generation {min}")),
        );
        if clauses.is_empty() {
            write!(f, "group {group} exists")
        } else {
            f.write_str(&clauses.join(" and "))
        }
    }
}

impl fmt::Display for OwnsIs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let consumer = &self.by;
        match (&self.is, self.count) {
            (Some(is), _) if is.0.is_empty() => write!(f, "{consumer} owns no partitions"),
            (Some(is), _) => {
                let names: Vec<String> = is.0.iter().map(Partition::to_string).collect();
                write!(f, "{consumer} owns {partitions}", partitions = names.join(", "))
            }
            (None, Some(0)) => write!(f, "{consumer} owns no partitions"),
            (None, None | Some(1)) => write!(f, "{consumer} owns 1 partition"),
            (None, Some(count)) => write!(f, "{consumer} owns {count} partitions"),
        }
    }
}

impl fmt::Display for ResultsAre {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (group, record_value) = (&self.group, &self.of);
        match self.count {
            1 => write!(f, "group {group} has processed {record_value} once"),
            count => write!(f, "group {group} has processed {record_value} {count} times"),
        }
    }
}

impl fmt::Display for CommittedIs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (group, partition) = (&self.group, &self.of);
        match (self.is, self.at_least) {
            (Some(offset), Some(min)) => {
                write!(f, "group {group} has committed offset {offset} (at least {min}) for {partition}")
            }
            (Some(offset), None) => write!(f, "group {group} has committed offset {offset} for {partition}"),
            (None, Some(min)) => {
                write!(f, "group {group} has committed offset {min} or later for {partition}")
            }
            (None, None) => write!(f, "group {group} has committed an offset for {partition}"),
        }
    }
}
