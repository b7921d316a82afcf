//! Creates a topic (`kafka-topics.sh --create`: `TopicCommand`, `AdminUtils`, `AdminZkClient`).
//!
//! 1. Validate the settings. Without an explicit assignment, read the live brokers and place the replicas.
//! 2. Validate the name, and check that the topic does not exist. For a name with `.` or `_`, check for collisions.
//! 3. Validate the assignment: the same replication factor for all partitions, no duplicate replicas, and from 2.3 on
//!    no gaps in the partition numbers.
//! 4. Write `/config/topics/<topic>`, then create `/brokers/topics/<topic>`. The two writes are not atomic.
//!
//! No simulated Kafka release checks that the brokers of an explicit assignment exist. The assignment may therefore
//! name brokers that join the cluster later.
//!
//! Left out: `--if-not-exists` and `--disable-rack-aware`.
//!
//! From 3.0 on Kafka's tool sends a request to a broker, and that broker takes the same steps. For a real client's
//! request, the broker validates the settings last from 2.7 on, and rejects a topic that is marked for deletion
//! from 3.1 on.

use super::placement::{BrokerMetadata, Start, assign_replicas};
use super::tool::{
    Next, Step, WriteConfig, broker_ids, children_of, data_of, exists, failed, found, listed, names, only,
    registered_brokers, unexpected, validate_settings,
};
use super::topic_name;
use crate::collections::{Collect, SortedSet};
use crate::command::{OperatorError, Placement, refuse};
use crate::common::znode::{
    BROKER_IDS, DELETE_TOPICS, ReplicaAssignment, TOPICS, ZnodeData, broker_path, topic_config_path,
    topic_path,
};
use crate::config::TieredStorage;
use crate::era::Era;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, Topic};
use crate::messages::zookeeper::{Op, ZkError};
use crate::node::Entropy;
use crate::zookeeper::session::Outcome;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The state of a running command that creates a topic.
#[derive(Clone, Debug)]
pub(crate) struct CreateTopic {
    topic: Topic,
    placement: Placement,
    settings: BTreeMap<String, String>,
    /// The replica assignment: the explicit one, or the computed one once the live brokers are known.
    assignment: BTreeMap<i32, Vec<BrokerId>>,
    stage: Stage,
    /// How the broker treats tiered storage, if a broker runs this command for a real client's request.
    of_request: Option<TieredStorage>,
}

#[derive(Clone, Debug)]
enum Stage {
    Begin,
    BrokerIds,
    Brokers(Vec<BrokerId>),
    Exists,
    AllTopics,
    Config(WriteConfig),
    Create,
}

impl CreateTopic {
    pub(crate) fn new(topic: Topic, placement: Placement, settings: BTreeMap<String, String>) -> CreateTopic {
        CreateTopic {
            topic,
            placement,
            settings,
            assignment: BTreeMap::new(),
            stage: Stage::Begin,
            of_request: None,
        }
    }

    /// Makes this the command that a broker runs for a real client's request.
    pub(crate) fn of_request(self, tiered_storage: TieredStorage) -> CreateTopic {
        CreateTopic { of_request: Some(tiered_storage), ..self }
    }

    pub(crate) fn proceed(&mut self, outcome: Outcome, era: &Era, entropy: &mut dyn Entropy) -> Step {
        match &mut self.stage {
            Stage::Begin => {
                if self.of_request.is_none() || era.rules.creation_checks.validates_settings_first() {
                    validate_settings(&self.settings, era)?;
                }
                match &self.placement {
                    Placement::Counted { .. } => {
                        self.stage = Stage::BrokerIds;
                        Ok(Next::Ask(vec![children_of(BROKER_IDS.into())]))
                    }
                    Placement::Assigned(given) => {
                        if given.values().any(|held| held.replicas.is_empty()) {
                            // Reproduce the error of `kafka-topics.sh` for an empty replica list: the tool tries to
                            // parse the empty string as a broker id.
                            let message = "For input string: \"\"";
                            return refuse(ErrorCode::INVALID_REPLICA_ASSIGNMENT, message);
                        }
                        let lists = given.iter().map(|(number, held)| (*number, held.replicas.clone()));
                        self.assignment = lists.collect_btree_map();
                        self.check_topic_exists(era)
                    }
                }
            }
            Stage::BrokerIds => {
                let ids = broker_ids(names(only(outcome)));
                if ids.is_empty() {
                    return self.place(Vec::new(), era, entropy);
                }
                let reads = ids.iter().map(|id| data_of(broker_path(*id))).collect();
                self.stage = Stage::Brokers(ids);
                Ok(Next::Ask(reads))
            }
            Stage::Brokers(ids) => {
                // Skip a broker whose znode has disappeared since the brokers were listed.
                let brokers = registered_brokers(ids, outcome);
                self.place(brokers, era, entropy)
            }
            Stage::Exists => {
                let mut results = outcome.into_iter().map(|result| found(vec![result]));
                let (is_present, is_marked) = (results.next() == Some(true), results.next() == Some(true));
                if is_marked {
                    let message = format!("Topic '{}' is marked for deletion.", self.topic);
                    return refuse(ErrorCode::TOPIC_ALREADY_EXISTS, message);
                }
                if is_present {
                    return Err(self.already_exists());
                }
                if topic_name::has_collision_characters(self.topic.name()) {
                    self.stage = Stage::AllTopics;
                    return Ok(Next::Ask(vec![children_of(TOPICS.into())]));
                }
                self.write_config(era)
            }
            Stage::AllTopics => {
                let topic = self.topic.name();
                let others = names(only(outcome));
                if others.iter().any(|other| other == topic) {
                    return Err(self.already_exists());
                }
                let colliding: Vec<String> =
                    others.into_iter().filter(|other| topic_name::collide(topic, other)).collect();
                if !colliding.is_empty() {
                    let colliding = colliding.join(", ");
                    let message = format!("Topic '{topic}' collides with existing topics: {colliding}");
                    return refuse(ErrorCode::INVALID_TOPIC_EXCEPTION, message);
                }
                self.write_config(era)
            }
            Stage::Config(writing) => {
                if !writing.is_written(outcome)? {
                    return Ok(writing.ask());
                }
                self.stage = Stage::Create;
                let assignment = self.assignment.iter().map(|(number, replicas)| {
                    (
                        *number,
                        ReplicaAssignment { replicas: replicas.clone(), ..ReplicaAssignment::default() },
                    )
                });
                let data = ZnodeData::Topic(Arc::new(assignment.collect_btree_map()));
                Ok(Next::Ask(vec![Op::create(topic_path(self.topic), data)]))
            }
            Stage::Create => match only(outcome) {
                Ok(_) => Ok(Next::Done),
                Err(ZkError::NodeExists) => Err(self.already_exists()),
                Err(error) => Err(unexpected(error, &topic_path(self.topic))),
            },
        }
    }

    fn place(&mut self, brokers: Vec<BrokerMetadata>, era: &Era, entropy: &mut dyn Entropy) -> Step {
        let Placement::Counted { partitions, replication_factor } = self.placement else {
            unreachable!("the tool reads the live brokers only if it has to place replicas")
        };
        let with_rack = brokers.iter().filter(|broker| broker.rack.is_some()).count();
        if with_rack > 0 && with_rack < brokers.len() {
            return Err(failed(
                "Not all brokers have rack information. Add --disable-rack-aware in command line to make replica \
                 assignment without rack information.",
            ));
        }
        let start = Start::Drawn(entropy);
        self.assignment =
            assign_replicas(&brokers, partitions, i32::from(replication_factor), -1, start, era)?;
        self.check_topic_exists(era)
    }

    fn check_topic_exists(&mut self, era: &Era) -> Step {
        topic_name::validate_new(self.topic.name(), era)?;
        self.stage = Stage::Exists;
        let reads_mark = self.of_request.is_some() && era.rules.marked_topic.is_checked();
        let mark = reads_mark.then(|| exists(format!("{DELETE_TOPICS}/{}", self.topic).into()));
        Ok(Next::Ask([exists(topic_path(self.topic))].into_iter().chain(mark).collect()))
    }

    fn write_config(&mut self, era: &Era) -> Step {
        validate_assignment(&self.assignment, era)?;
        if let Some(tiered_storage) = self.of_request {
            validate_settings(&self.settings, era)?;
            tiered_storage.check(&self.settings)?;
        }
        let writing = WriteConfig::new(topic_config_path(self.topic), std::mem::take(&mut self.settings));
        let next = writing.ask();
        self.stage = Stage::Config(writing);
        Ok(next)
    }

    fn already_exists(&self) -> OperatorError {
        let topic = self.topic;
        OperatorError::new(ErrorCode::TOPIC_ALREADY_EXISTS, format!("Topic '{topic}' already exists."))
    }
}

/// Rejects an invalid replica assignment for a new topic.
fn validate_assignment(assignment: &BTreeMap<i32, Vec<BrokerId>>, era: &Era) -> Result<(), OperatorError> {
    let refused = |message: &str| refuse(ErrorCode::INVALID_REPLICA_ASSIGNMENT, message);

    let factors: SortedSet<usize> = assignment.values().map(Vec::len).collect_set();
    if factors.len() != 1 {
        return refused("All partitions should have the same number of replicas");
    }
    let has_duplicate = |replicas: &Vec<BrokerId>| replicas.iter().collect_set().len() < replicas.len();
    if assignment.values().any(has_duplicate) {
        let lists = assignment.iter().map(|(partition, replicas)| {
            format!("{partition} -> List({replica_ids})", replica_ids = listed(replicas, ", "))
        });
        let replicas_by_partition = listed(lists, ", ");
        return refused(&format!("Duplicate replica assignment found: Map({replicas_by_partition})"));
    }
    if era.rules.partition_numbers.must_be_consecutive() {
        // Check that the partition numbers are consecutive. Like Kafka, this only compares their sum with the sum of 0
        // to n - 1.
        let count = assignment.len() as i64;
        let sum: i64 =
            assignment.keys().filter(|number| **number >= 0).map(|number| i64::from(*number)).sum();
        if sum != count * (count - 1) / 2 {
            return refused("partitions should be a consecutive 0-based integer sequence");
        }
    }
    Ok(())
}
