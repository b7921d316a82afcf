//! Helpers that the ZooKeeper tools share: step-by-step ZooKeeper operations, and Kafka's error messages.

use super::placement::BrokerMetadata;
use crate::collections::SharedSort;
use crate::command::OperatorError;
use crate::common::znode::{ReplicaAssignment, ZnodeData};
use crate::config::{BrokerConfig, InvalidTopicConfig};
use crate::era::{Era, Release};
use crate::error::ErrorCode;
use crate::ids::{BrokerId, Topic, TopicPartition};
use crate::messages::zookeeper::{Op, OpResult, Path, ZkError};
use crate::zookeeper::session::Outcome;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// What an admin tool that works on ZooKeeper does next.
pub(crate) enum Next {
    /// Send these operations to ZooKeeper. Their results are the input of the tool's next step.
    Ask(Vec<Op>),
    /// The admin tool has finished successfully.
    Done,
}

/// What an admin tool does after it has processed the results of its ZooKeeper operations: its next action, or an
/// error.
pub(crate) type Step = Result<Next, OperatorError>;

/// Returns an operation that reads a znode's data without setting a watch.
pub(crate) fn data_of(path: Path) -> Op {
    Op::GetData { path, watch: false }
}

/// Returns an operation that checks whether a znode exists, without setting a watch.
pub(super) fn exists(path: Path) -> Op {
    Op::Exists { path, watch: false }
}

/// Returns an operation that lists a znode's children without setting a watch.
pub(super) fn children_of(path: Path) -> Op {
    Op::GetChildren { path, watch: false }
}

/// Returns an admin tool error with this message and the code UNKNOWN_SERVER_ERROR, for a failure that has no specific
/// error code in Kafka.
pub(super) fn failed(message: impl Into<String>) -> OperatorError {
    OperatorError { error: ErrorCode::UNKNOWN_SERVER_ERROR, message: message.into() }
}

/// Converts a ZooKeeper error that the tool does not handle to an operator error with ZooKeeper's message.
pub(crate) fn unexpected(error: ZkError, path: &str) -> OperatorError {
    failed(format!("KeeperErrorCode = {} for {path}", error.name()))
}

/// Returns the result of the single ZooKeeper operation that an admin tool sent in its previous step.
pub(super) fn only(outcome: Outcome) -> Result<OpResult, ZkError> {
    let mut results = outcome.into_iter();
    match (results.next(), results.next()) {
        (Some(result), None) => result,
        other => unreachable!("one ZooKeeper operation must have exactly one result: {other:?}"),
    }
}

/// Whether the result of an `exists` operation says that the znode exists.
pub(super) fn found(outcome: Outcome) -> bool {
    matches!(only(outcome), Ok(OpResult::Exists(Some(_))))
}

/// Returns the child names from the result of `children_of`, or none if the parent does not exist.
pub(super) fn names(result: Result<OpResult, ZkError>) -> Vec<String> {
    match result {
        Ok(OpResult::Children(names)) => names,
        Err(_) => Vec::new(),
        other => unreachable!("expected a list of children from ZooKeeper: {other:?}"),
    }
}

/// Parses znode names as broker ids, and sorts them.
pub(super) fn broker_ids(names: Vec<String>) -> Vec<BrokerId> {
    let mut ids: Vec<BrokerId> = names.iter().filter_map(|name| name.parse().ok().map(BrokerId)).collect();
    ids.shared_sort();
    ids
}

/// Returns the replica assignment from a topic's znode, or an empty one if the topic does not exist.
pub(super) fn assignment(result: Result<OpResult, ZkError>) -> Arc<BTreeMap<i32, ReplicaAssignment>> {
    match result {
        Ok(OpResult::Data(ZnodeData::Topic(partitions), _)) => partitions,
        _ => Arc::default(),
    }
}

/// Returns the partitions that these topics have. `outcome` has the result of reading each topic's znode.
pub(super) fn partitions_of(topics: &[Topic], outcome: Outcome) -> BTreeSet<TopicPartition> {
    let mut partitions = BTreeSet::new();
    for (&topic, result) in topics.iter().zip(outcome) {
        partitions.extend(assignment(result).keys().map(|&partition| TopicPartition { topic, partition }));
    }
    partitions
}

/// Returns the brokers that are still registered. `outcome` has the result of reading each broker's znode.
pub(super) fn registered_brokers(ids: &[BrokerId], outcome: Outcome) -> Vec<BrokerMetadata> {
    let registered = |(&id, result): (&BrokerId, _)| match result {
        Ok(OpResult::Data(ZnodeData::Broker { rack, .. }, _)) => Some(BrokerMetadata { id, rack }),
        _ => None,
    };
    ids.iter().zip(outcome).filter_map(registered).collect()
}

/// Formats a partition as Kafka's admin tools do: `[topic,0]` before 1.0, and `topic-0` from 1.0 on.
pub(super) fn shown(partition: TopicPartition, era: &Era) -> String {
    const WITH_DASH: &[(Release, bool)] = &[(Release::FIRST, false), (Release::new(1, 0, 0), true)];
    if era.release.look_up(WITH_DASH) == Some(&true) {
        partition.to_string()
    } else {
        format!("[{},{}]", partition.topic, partition.partition)
    }
}

/// Joins items into one string, with `separator` between them.
pub(crate) fn listed<T: ToString>(items: impl IntoIterator<Item = T>, separator: &str) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<String>>().join(separator)
}

/// Rejects topic settings that are invalid in this release (`LogConfig.validate`).
pub(super) fn validate_settings(
    settings: &BTreeMap<String, String>,
    era: &Era,
) -> Result<(), InvalidTopicConfig> {
    if settings.is_empty() {
        return Ok(());
    }
    let broker = BrokerConfig::new(era, BrokerId(0), &[]).expect("the defaults of a release are valid");
    broker.topic_defaults.validate(era, settings)
}

/// Writes a topic's config znode, and creates it if it does not exist (`setOrCreateEntityConfigs`).
#[derive(Clone, Debug)]
pub(super) struct WriteConfig {
    path: Path,
    data: ZnodeData,
    creating: bool,
}

impl WriteConfig {
    pub fn new(path: Path, settings: BTreeMap<String, String>) -> WriteConfig {
        WriteConfig { path, data: ZnodeData::Config(Arc::new(settings)), creating: false }
    }

    /// Returns the next ZooKeeper operation to try: either creating the topic's config znode, or updating it.
    pub fn ask(&self) -> Next {
        let (path, data) = (self.path.clone(), self.data.clone());
        let op =
            if self.creating { Op::create(path, data) } else { Op::SetData { path, data, version: None } };
        Next::Ask(vec![op])
    }

    /// Handles the result of writing a topic's config znode. Returns false if the write must be retried with the other
    /// operation: a create if the update failed, or an update if the create failed.
    pub fn is_written(&mut self, outcome: Outcome) -> Result<bool, OperatorError> {
        match only(outcome) {
            Ok(_) => Ok(true),
            Err(ZkError::NoNode) if !self.creating => {
                self.creating = true;
                Ok(false)
            }
            Err(ZkError::NodeExists) if self.creating => {
                self.creating = false;
                Ok(false)
            }
            Err(error) => Err(unexpected(error, &self.path)),
        }
    }
}
