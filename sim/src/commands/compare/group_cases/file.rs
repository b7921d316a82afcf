//! The file of a group case: a group, its topics, and the steps that a real coordinator took.

use serde::Deserialize;
use serde_json::Value;
use std::collections::BTreeMap;

/// Partition numbers, by topic.
pub(super) type PartitionSet = BTreeMap<String, Vec<i32>>;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct RecordedGroupCase {
    /// The name of the case, which is also the group id.
    pub case: String,
    pub kafka: String,
    /// The partition count of each topic at the start.
    pub topics: BTreeMap<String, i32>,
    /// The id of each topic. A topic that is created a second time has a further entry, under another name.
    pub topic_ids: BTreeMap<String, String>,
    /// Whether `group.consumer.assignment.interval.ms` is above 0.
    #[serde(default)]
    pub interval: bool,
    pub steps: Vec<Step>,
}

#[derive(Deserialize)]
pub(super) struct Step {
    #[serde(flatten)]
    pub action: Action,
    pub answer: Option<Value>,
    #[serde(default)]
    pub records: Vec<Value>,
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
