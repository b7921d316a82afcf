//! The file of a group case: a group, its topics, and the steps that a real coordinator took.

use super::play::Player;
use super::records::sort_neighbours;
use crate::tools::recording::nulls::without_nulls;
use kafka::era::Era;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;
use simulator::scenarios::eras;
use simulator::scenarios::parse::not_json;
use simulator::scenarios::problem::Problem;
use simulator::scenarios::source::{Path, Positions, Source};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Partition numbers, by topic.
pub(super) type PartitionSet = BTreeMap<String, Vec<i32>>;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Case {
    /// The name of the case, which is also the group id.
    pub case: String,
    kafka: String,
    /// The partition count of each topic at the start.
    pub topics: BTreeMap<String, i32>,
    /// The id of each topic. A topic that is created a second time has a further entry, under another name.
    pub topic_ids: BTreeMap<String, String>,
    /// Whether `group.consumer.assignment.interval.ms` is above 0.
    #[serde(default)]
    pub interval: bool,
    steps: Vec<Step>,
}

#[derive(Deserialize)]
struct Step {
    #[serde(flatten)]
    action: Action,
    answer: Option<Value>,
    #[serde(default)]
    records: Vec<Value>,
}

/// The member that sends a request. A missing field was null.
#[derive(Deserialize)]
pub(super) struct Sender {
    pub member: Option<String>,
    #[serde(alias = "generation", default = "no_epoch")]
    pub epoch: i32,
    pub instance: Option<String>,
}

fn no_epoch() -> i32 {
    -1
}

#[derive(Deserialize)]
pub(super) struct Commit {
    #[serde(flatten)]
    pub sender: Sender,
    pub version: Option<i16>,
    pub partitions: PartitionSet,
    pub offset: i64,
}

#[derive(Deserialize)]
pub(super) struct Heartbeat {
    #[serde(flatten)]
    pub sender: Sender,
    pub rack: Option<String>,
    pub timeout: Option<i32>,
    pub topics: Option<Vec<String>>,
    pub regex: Option<String>,
    pub assignor: Option<String>,
    pub owned: Option<PartitionSet>,
}

#[derive(Deserialize)]
pub(super) struct ClassicJoin {
    #[serde(flatten)]
    pub sender: Sender,
    pub topics: Vec<String>,
    #[serde(default)]
    pub owned: PartitionSet,
    /// Whether the request has no member id.
    #[serde(default)]
    pub new: bool,
}

/// A stable classic group.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ClassicGroup {
    pub generation: i32,
    pub topics: Vec<String>,
    pub members: BTreeMap<String, PartitionSet>,
    #[serde(default)]
    pub instances: BTreeMap<String, String>,
    /// Whether the assignments have user data.
    #[serde(default)]
    pub user_data: bool,
}

#[derive(Deserialize)]
#[serde(tag = "do", rename_all = "kebab-case")]
pub(super) enum Action {
    Heartbeat(Heartbeat),
    Commit(Commit),
    TxnCommit(Commit),
    TxnEnd { commit: bool },
    FetchOffsets(Sender),
    Describe {},
    DeleteGroup {},
    SessionEnds { member: String },
    RebalanceTimeout { member: String },
    RegexResolved {},
    IntervalPasses {},
    AddPartitions { topic: String, count: i32 },
    CreateTopic { topic: String, count: i32, id: Option<String> },
    DeleteTopic { topic: String },
    Reload {},
    ClassicGroup(ClassicGroup),
    ClassicJoin(ClassicJoin),
    ClassicSync(Sender),
    ClassicHeartbeat(Sender),
    ClassicLeave(Sender),
    ClassicDescribe {},
}

/// A group case, and the file that has it.
pub(crate) struct GroupCase {
    source: Arc<Source>,
    era: Era,
    case: Case,
}

impl GroupCase {
    /// Returns whether a file is a JSON object with the key `case`, which no other recording has.
    pub fn is_in(source: &Source) -> bool {
        #[derive(Deserialize)]
        struct Head {
            case: Option<IgnoredAny>,
        }
        serde_json::from_str::<Head>(&source.text).is_ok_and(|head| head.case.is_some())
    }

    /// Parses a group case.
    pub fn parse(source: Arc<Source>) -> Result<GroupCase, Problem> {
        let case: Case = serde_json::from_str(&source.text).map_err(|error| not_json(&source, &error))?;
        let at_release = |problem: Problem| {
            problem.at(&source, Positions::of(&source.text).find(&Path::default().key("kafka")))
        };
        let era = eras::read(&case.kafka).map_err(at_release)?;
        if !era.rules.group_coordinator.is_new() {
            return Err(at_release(Problem::new("a group case needs Kafka 4.0 or later")));
        }
        if case.steps.iter().all(|step| step.answer.is_none() && step.records.is_empty()) {
            return Err(Problem::new(format!(
                "{} has no step with an `answer` or `records` to compare",
                source.name
            )));
        }
        Ok(GroupCase { source, era, case })
    }

    /// Replays the case. Returns the line that reports the result, and whether every step is equal.
    ///
    /// # Errors
    /// If a step names a topic that the case does not have, or has an invalid number.
    pub fn compare(&self) -> Result<(String, bool), Problem> {
        let (source, steps) = (&self.source, &self.case.steps);
        let place = |path: &Path| Positions::of(&source.text).find(path);
        let invalid = |path: &Path, what: String| Problem::new(what).at(source, place(path));
        let mut player = Player::new(&self.case, &self.era)
            .map_err(|what| invalid(&Path::default().key("topics"), what))?;
        for (index, step) in steps.iter().enumerate() {
            let path = Path::default().key("steps").index(index);
            let begins_matching =
                matches!(steps.get(index + 1), Some(Step { action: Action::RegexResolved {}, .. }));
            let (answer, mut records) =
                player.play(&step.action, begins_matching).map_err(|what| invalid(&path, what))?;
            let mut recorded: Vec<Value> =
                step.records.iter().map(|record| player.names.with_topic_names(record)).collect();
            sort_neighbours(&mut recorded);
            sort_neighbours(&mut records);
            let both = [
                ("answers", Value::from(step.answer.clone()), Value::from(answer)),
                ("writes", recorded.into(), records.into()),
            ];
            let both = both.map(|(verb, real, own)| (verb, without_nulls(real), without_nulls(own)));
            if let Some((verb, real, own)) = both.into_iter().find(|(_, real, own)| real != own) {
                let (line, _) = source.line_and_column(place(&path).start);
                let name = &source.name;
                return Ok((
                    format!(
                        "{name}:{line}: step {} differs\n  Kafka {verb} {real}\n  Trial {verb} {own}",
                        index + 1
                    ),
                    false,
                ));
            }
        }
        Ok((format!("{}: {} steps are equal to Kafka {}", source.name, steps.len(), self.era.release), true))
    }
}
