//! Adds partitions to a topic (`kafka-topics.sh --alter --partitions`: `TopicCommand`, `AdminUtils.addPartitions`).
//!
//! 1. Read the topic and the live brokers. The partition count can only increase.
//! 2. Validate an explicit assignment of the new partitions: the same replication factor as partition 0, no duplicate
//!    replicas, and only live brokers. Without one, place the replicas starting at the preferred leader of partition 0,
//!    as if all partitions had been created together.
//! 3. Write `/brokers/topics/<topic>`, which the controller watches.
//!
//! From 3.0 on Kafka's tool sends a request to a broker (`ZkAdminManager.createPartitions`). Here the tool makes that
//! broker's additional checks itself: the topic is not being deleted or reassigned, and an assignment names live
//! brokers and has a list for each new partition.
//!
//! Left out: `--disable-rack-aware`.

use super::new_topic::check_partition_limit;
use super::placement::{BrokerMetadata, Start, assign_replicas};
use super::tool::{
    Next, Step, assignment, broker_ids, children_of, data_of, exists, failed, found, listed, names, only,
    registered_brokers, unexpected,
};
use crate::collections::{Collect, SortedSet};
use crate::command::{OperatorError, refuse};
use crate::common::znode::{
    BROKER_IDS, DELETE_TOPICS, ReplicaAssignment, ZnodeData, broker_path, topic_path,
};
use crate::era::Era;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, Topic};
use crate::messages::api_error::ApiError;
use crate::messages::zookeeper::Op;
use crate::zookeeper::session::Outcome;
use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The state of a running command that adds partitions to a topic.
#[derive(Clone, Debug)]
pub(crate) struct AddPartitions {
    topic: Topic,
    count: i32,
    given: Option<Vec<Vec<BrokerId>>>,
    existing: Arc<BTreeMap<i32, ReplicaAssignment>>,
    stage: Stage,
    /// The number of partitions in the cluster. Set only when a broker runs this command for a real client's request.
    cluster_partitions: Option<usize>,
}

#[derive(Clone, Debug)]
enum Stage {
    Begin,
    Topic,
    BrokerIds,
    Brokers(Vec<BrokerId>),
    Write,
}

impl AddPartitions {
    /// Creates a command that adds partitions to a topic. `count` is the new total, and `given` optionally lists the
    /// new partitions' replicas.
    pub fn new(topic: Topic, count: i32, given: Option<Vec<Vec<BrokerId>>>) -> AddPartitions {
        AddPartitions {
            topic,
            count,
            given,
            existing: Arc::default(),
            stage: Stage::Begin,
            cluster_partitions: None,
        }
    }

    /// Like `proceed`, for a broker that handles a real client's CreatePartitions request. `cluster_partitions` is the
    /// number of partitions in the cluster.
    pub fn proceed_for_request(
        &mut self,
        outcome: Outcome,
        cluster_partitions: usize,
        era: &Era,
    ) -> Result<Next, ApiError> {
        self.cluster_partitions = Some(cluster_partitions);
        self.advance(outcome, era)
    }

    fn asks_a_broker(&self, era: &Era) -> bool {
        self.cluster_partitions.is_some() || era.rules.add_partitions_tool.asks_a_broker()
    }

    pub fn proceed(&mut self, outcome: Outcome, era: &Era) -> Step {
        self.advance(outcome, era).map_err(OperatorError::from)
    }

    fn advance(&mut self, outcome: Outcome, era: &Era) -> Result<Next, ApiError> {
        match &mut self.stage {
            Stage::Begin => {
                self.stage = Stage::Topic;
                let mark =
                    self.asks_a_broker(era).then(|| exists(format!("{DELETE_TOPICS}/{}", self.topic).into()));
                Ok(Next::Ask([data_of(topic_path(self.topic))].into_iter().chain(mark).collect()))
            }
            Stage::Topic => {
                let mut results = outcome.into_iter();
                self.existing = results.next().map(assignment).unwrap_or_default();
                if self.asks_a_broker(era) {
                    self.check_topic(found(results.collect()))?;
                }
                match self.cluster_partitions {
                    Some(cluster_partitions) => self.validate_requested_count(cluster_partitions)?,
                    None => self.validate_count(era)?,
                }
                self.stage = Stage::BrokerIds;
                Ok(Next::Ask(vec![children_of(BROKER_IDS.into())]))
            }
            Stage::BrokerIds => {
                let ids = broker_ids(names(only(outcome)));
                if ids.is_empty() {
                    return Ok(self.place(&[], era)?);
                }
                let reads = ids.iter().map(|id| data_of(broker_path(*id))).collect();
                self.stage = Stage::Brokers(ids);
                Ok(Next::Ask(reads))
            }
            Stage::Brokers(ids) => {
                let brokers = registered_brokers(ids, outcome);
                Ok(self.place(&brokers, era)?)
            }
            Stage::Write => match only(outcome) {
                Ok(_) => Ok(Next::Done),
                Err(error) => Err(unexpected(error, &topic_path(self.topic)).into()),
            },
        }
    }

    fn check_topic(&self, is_being_deleted: bool) -> Result<(), ApiError> {
        if is_being_deleted {
            return Err(ApiError::new(
                ErrorCode::INVALID_TOPIC_EXCEPTION,
                "The topic is queued for deletion.",
            ));
        }
        if self.existing.values().any(|held| !held.adding.is_empty() || !held.removing.is_empty()) {
            let message = format!("A partition reassignment is in progress for the topic '{}'.", self.topic);
            return Err(ApiError::new(ErrorCode::REASSIGNMENT_IN_PROGRESS, message));
        }
        Ok(())
    }

    fn validate_requested_count(&self, cluster_partitions: usize) -> Result<(), OperatorError> {
        let (topic, known, wanted) = (self.topic, self.existing.len() as i32, self.count);
        if known == 0 {
            return refuse(
                ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
                format!("The topic '{topic}' does not exist."),
            );
        }
        let message = match wanted.cmp(&known) {
            Ordering::Greater => return check_partition_limit(cluster_partitions, (wanted - known) as usize),
            Ordering::Equal => format!("Topic already has {known} partitions."),
            Ordering::Less => {
                format!(
                    "Topic currently has {known} partitions, which is higher than the requested {wanted}."
                )
            }
        };
        refuse(ErrorCode::INVALID_PARTITIONS, message)
    }

    fn validate_count(&self, era: &Era) -> Result<(), OperatorError> {
        let (topic, known, wanted) = (self.topic, self.existing.len(), self.count);
        if known == 0 {
            return Err(failed(format!("Topic '{topic}' does not exist as expected")));
        }
        if wanted > known as i32 {
            return Ok(());
        }
        Err(match era.rules.add_partitions_errors.has_own_errors() {
            false => failed("The number of partitions for a topic can only be increased"),
            true => OperatorError::new(
                ErrorCode::INVALID_PARTITIONS,
                format!(
                    "The number of partitions for a topic can only be increased. Topic {topic} currently has {known} \
                     partitions, {wanted} would not be an increase."
                ),
            ),
        })
    }

    fn place(&mut self, brokers: &[BrokerMetadata], era: &Era) -> Step {
        let known = self.existing.len() as i32;
        let Some(first) = self.existing.get(&0) else {
            let message = format!(
                "Unexpected existing replica assignment for topic '{topic}', partition id 0 is missing.",
                topic = self.topic
            );
            return Err(failed(message));
        };
        let new: BTreeMap<i32, Vec<BrokerId>> = match &self.given {
            Some(lists) => {
                let alive = brokers.iter().map(|broker| broker.id).collect_btree_set();
                if self.asks_a_broker(era) {
                    check_request(lists, self.count - known, &alive)?;
                }
                let new = (known..self.count).zip(lists.iter().cloned()).collect_btree_map();
                validate_new_replicas(&new, first.replicas.len(), &alive, era)?;
                new
            }
            None => {
                let leader = first.replicas.first().copied().unwrap_or(BrokerId::NONE);
                let start = brokers.iter().position(|broker| broker.id >= leader).unwrap_or(0);
                let (count, factor) = (self.count - known, first.replicas.len() as i32);
                assign_replicas(brokers, count, factor, known, Start::Fixed(start), era)?
            }
        };
        let mut all = BTreeMap::clone(&self.existing);
        all.extend(new.into_iter().map(|(number, replicas)| {
            (number, ReplicaAssignment { replicas, ..ReplicaAssignment::default() })
        }));
        self.stage = Stage::Write;
        let (path, data) = (topic_path(self.topic), ZnodeData::Topic(Arc::new(all)));
        Ok(Next::Ask(vec![Op::SetData { path, data, version: None }]))
    }
}

/// Rejects a replica assignment that names unknown brokers, or that does not have one replica list for each of the
/// `added` partitions.
fn check_request(
    lists: &[Vec<BrokerId>],
    added: i32,
    alive: &BTreeSet<BrokerId>,
) -> Result<(), OperatorError> {
    let unknown: SortedSet<&BrokerId> = lists.iter().flatten().filter(|id| !alive.contains(id)).collect_set();
    let message = if !unknown.is_empty() {
        format!("Unknown broker(s) in replica assignment: {broker_ids}.", broker_ids = listed(unknown, ", "))
    } else if lists.len() as i32 != added {
        let assignment_count = lists.len();
        format!("Increasing the number of partitions by {added} but {assignment_count} assignments provided.")
    } else {
        return Ok(());
    };
    refuse(ErrorCode::INVALID_REPLICA_ASSIGNMENT, message)
}

/// Rejects an invalid assignment of new partitions (`validateReplicaAssignment`; up to 0.11
/// `getManualReplicaAssignment`).
fn validate_new_replicas(
    lists: &BTreeMap<i32, Vec<BrokerId>>,
    factor: usize,
    alive: &BTreeSet<BrokerId>,
    era: &Era,
) -> Result<(), OperatorError> {
    let own = era.rules.add_partitions_errors.has_own_errors();
    let bad = |new: String, old: String| match own {
        true => refuse(ErrorCode::INVALID_REPLICA_ASSIGNMENT, new),
        false => Err(failed(old)),
    };
    for (number, replicas) in lists {
        let ids = listed(replicas, ", ");
        let different: BTreeSet<BrokerId> = replicas.iter().copied().collect_btree_set();
        if replicas.is_empty() {
            let new = format!("Cannot have replication factor of 0 for partition id {number}.");
            return bad(new, "replication factor must be larger than 0".to_owned());
        }
        if different.len() != replicas.len() {
            let new = format!(
                "Duplicate brokers not allowed in replica assignment: {ids} for partition id {number}."
            );
            return bad(new, format!("duplicate brokers in replica assignment: {ids}"));
        }
        if !different.is_subset(alive) {
            let available = listed(alive, ", ");
            return Err(match own {
                true => OperatorError::new(
                    ErrorCode::BROKER_NOT_AVAILABLE,
                    format!(
                        "Some brokers specified for partition id {number} are not available. Specified brokers: {ids}, \
                         available brokers: {available}."
                    ),
                ),
                false => failed(format!(
                    "some specified brokers not available. specified brokers: {ids}available broker:{available}"
                )),
            });
        }
    }
    let others: Vec<(&i32, usize)> = lists
        .iter()
        .map(|(number, list)| (number, list.len()))
        .filter(|(_, count)| *count != factor)
        .collect();
    if others.is_empty() {
        return Ok(());
    }
    bad(
        format!(
            "Inconsistent replication factor between partitions, partition 0 has {factor} while partitions \
             [{other_partitions}] have replication factors [{other_factors}], respectively.",
            other_partitions = listed(others.iter().map(|(number, _)| number), ", "),
            other_factors = listed(others.iter().map(|(_, count)| count), ", ")
        ),
        format!(
            "The replication factor in manual replication assignment  is not equal to the existing replication factor for \
             the topic {factor}"
        ),
    )
}
