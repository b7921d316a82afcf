//! The checks that both kinds of controller apply to the topics and partitions that a client wants to create.

use crate::collections::Collect;
use crate::command::{OperatorError, Placement, refuse};
use crate::common::znode::ReplicaAssignment;
use crate::config::BrokerConfig;
use crate::era::Era;
use crate::error::ErrorCode;
use crate::ids::BrokerId;
use crate::messages::create_topics::{CreatedTopic, NewTopic};

/// The number of partitions up to which clients may enlarge a cluster. Kafka has no such limit. It bounds the
/// memory of the process.
pub const MAX_PARTITIONS: usize = 20_000;

/// The maximum length of a replica list in a real client's assignment. In ZooKeeper mode the list may name brokers that
/// do not exist, so the number of brokers does not bound it.
const MAX_REPLICAS: usize = 100;

/// Rejects a topic that has a setting whose value is null.
pub(crate) fn check_null_settings(topic: &NewTopic, era: &Era) -> Result<(), OperatorError> {
    if topic.null_settings.is_empty() {
        return Ok(());
    }
    let error = era.rules.invalid_config_error.error();
    refuse(error, format!("Null value not supported for topic configs: {}", topic.null_settings.join(",")))
}

/// Rejects a topic that has both counts and an assignment.
fn check_single_placement(topic: &NewTopic) -> Result<(), OperatorError> {
    if topic.assignment.is_empty() || (topic.partitions, topic.replication_factor) == (-1, -1) {
        return Ok(());
    }
    let message = "Both numPartitions or replicationFactor and replicasAssignments were set. Both cannot be used at \
                   the same time.";
    refuse(ErrorCode::INVALID_REQUEST, message)
}

/// Makes the checks that come before that of the topic's name with ZooKeeper, in a cluster of this many brokers. The
/// defaults of the counts are taken to be valid.
#[cfg(feature = "wire")]
pub(crate) fn check_before_name(topic: &NewTopic, brokers: usize, era: &Era) -> Result<(), OperatorError> {
    check_null_settings(topic, era)?;
    check_single_placement(topic)?;
    let count = |given: i32| if given == -1 { 1 } else { given };
    super::placement::check_counts(
        count(topic.partitions),
        count(topic.replication_factor.into()),
        brokers,
        era,
    )
    .map(drop)
}

/// Returns the placement that a request asks for, with the defaults of `config` filled in.
///
/// Partition numbers must be consecutive in every release, although Kafka accepts gaps up to 2.2.
pub(crate) fn placement(
    topic: &NewTopic,
    config: &BrokerConfig,
    era: &Era,
) -> Result<Placement, OperatorError> {
    let NewTopic { mut partitions, mut replication_factor, ref assignment, .. } = *topic;
    if assignment.is_empty() {
        let has_defaults = era.rules.default_counts.has_defaults();
        if has_defaults && partitions == -1 {
            partitions = config.num_partitions;
        }
        if has_defaults && replication_factor == -1 {
            replication_factor = config.default_replication_factor;
        }
        return Ok(Placement::Counted { partitions, replication_factor });
    }
    check_single_placement(topic)?;
    if assignment.keys().copied().ne(0..assignment.len() as i32) {
        let message = "partitions should be a consecutive 0-based integer sequence";
        return refuse(ErrorCode::INVALID_REPLICA_ASSIGNMENT, message);
    }
    if assignment.values().any(|replicas| replicas.len() > MAX_REPLICAS) {
        let message = format!("Trial allows at most {MAX_REPLICAS} replicas of a partition.");
        return refuse(ErrorCode::POLICY_VIOLATION, message);
    }
    let assigned = |(number, replicas): (&i32, &Vec<BrokerId>)| {
        (*number, ReplicaAssignment { replicas: replicas.clone(), ..ReplicaAssignment::default() })
    };
    Ok(Placement::Assigned(assignment.iter().map(assigned).collect_btree_map()))
}

/// Returns the CreateTopics result for a topic with this replica placement. The result has no topic id and no list of
/// settings yet.
pub(crate) fn created(topic: &NewTopic, placement: &Placement) -> CreatedTopic {
    let replication_factor = match placement {
        Placement::Counted { replication_factor, .. } => *replication_factor,
        Placement::Assigned(all) => all.values().next().map_or(0, |first| first.replicas.len() as i16),
    };
    CreatedTopic {
        topic_id: None,
        partitions: placement.partitions() as i32,
        replication_factor,
        overrides: topic.settings.clone(),
        configs: Vec::new(),
        hides_configs: false,
    }
}

/// Rejects `added` new partitions if a cluster with `existing` partitions would then exceed [`MAX_PARTITIONS`].
pub(crate) fn check_partition_limit(existing: usize, added: usize) -> Result<(), OperatorError> {
    if added <= MAX_PARTITIONS.saturating_sub(existing) {
        return Ok(());
    }
    let message = format!(
        "Trial allows at most {MAX_PARTITIONS} partitions in a cluster. The cluster has {existing}, and the request \
         adds {added}."
    );
    refuse(ErrorCode::POLICY_VIOLATION, message)
}
