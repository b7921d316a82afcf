//! Starts a partition reassignment (`kafka-reassign-partitions.sh --execute`: `ReassignPartitionsCommand`).
//!
//! 1. Validate the replica lists: no duplicate brokers, and from 0.11 on no empty list.
//! 2. Read the topics. All partitions must exist, and from 0.11 on all brokers must be registered.
//! 3. Create `/admin/reassign_partitions`. If it exists, a reassignment is in progress and the command fails.
//!
//! Throttles are set by separate commands that change settings.
//!
//! From 2.4 on, the operator uses the admin API instead (rule `reassignment-tool`).
//!
//! Left out: log directories.

use super::tool::{
    Next, Step, broker_ids, children_of, data_of, exists, failed, found, listed, names, only, partitions_of,
    shown, unexpected,
};
use crate::collections::{Collect, SortedSet};
use crate::command::{NodeCommand, OperatorError};
use crate::common::znode::{BROKER_IDS, REASSIGN_PARTITIONS, ZnodeData, topic_path};
use crate::era::{Era, Release};
use crate::ids::{BrokerId, Topic, TopicPartition};
use crate::messages::zookeeper::{Op, ZkError};
use crate::zookeeper::session::Outcome;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The state of a running command that starts a partition reassignment.
#[derive(Clone, Debug)]
pub(super) struct ReassignPartitions {
    targets: Arc<BTreeMap<TopicPartition, Vec<BrokerId>>>,
    stage: Stage,
}

#[derive(Clone, Debug)]
enum Stage {
    Begin,
    Topics(Vec<Topic>),
    Brokers,
    UnderWay,
    Create,
}

impl ReassignPartitions {
    pub fn new(targets: BTreeMap<TopicPartition, Vec<BrokerId>>) -> ReassignPartitions {
        ReassignPartitions { targets: Arc::new(targets), stage: Stage::Begin }
    }

    /// Returns the command for the admin API, if `outcome` shows a running reassignment and the tool then uses it.
    pub fn for_admin_api(&self, outcome: &Outcome, era: &Era) -> Option<NodeCommand> {
        let falls_back = era.rules.reassignment_tool.falls_back_to_admin_api(era.release);
        if falls_back && matches!(self.stage, Stage::UnderWay) && found(outcome.clone()) {
            return Some(NodeCommand::ReassignPartitions(BTreeMap::clone(&self.targets)));
        }
        None
    }

    pub fn proceed(&mut self, outcome: Outcome, era: &Era) -> Step {
        let asks_for_brokers = era.rules.reassignment_checks.checks_brokers();
        match &mut self.stage {
            Stage::Begin => {
                self.validate(asks_for_brokers, era)?;
                let topics: BTreeSet<Topic> =
                    self.targets.keys().map(|partition| partition.topic).collect_btree_set();
                let reads = topics.iter().map(|topic| data_of(topic_path(*topic))).collect();
                self.stage = Stage::Topics(topics.into_iter().collect());
                Ok(Next::Ask(reads))
            }
            Stage::Topics(topics) => {
                let existing = partitions_of(topics, outcome);
                let unknown = self.targets.keys().filter(|partition| !existing.contains(partition));
                let unknown: Vec<String> = unknown.map(|partition| shown(*partition, era)).collect();
                if !unknown.is_empty() {
                    let unknown = unknown.join(", ");
                    let message = "The proposed assignment contains non-existent partitions";
                    return Err(failed(format!("{message}: List({unknown})")));
                }
                if asks_for_brokers {
                    self.stage = Stage::Brokers;
                    return Ok(Next::Ask(vec![children_of(BROKER_IDS.into())]));
                }
                Ok(self.check_for_running_reassignment())
            }
            Stage::Brokers => {
                let alive = broker_ids(names(only(outcome)));
                let wanted: BTreeSet<BrokerId> = self.targets.values().flatten().copied().collect_btree_set();
                let unknown: Vec<BrokerId> = wanted.into_iter().filter(|id| !alive.contains(id)).collect();
                if !unknown.is_empty() {
                    let message = "The proposed assignment contains non-existent brokerIDs";
                    return Err(failed(format!("{message}: {}", listed(unknown, ","))));
                }
                Ok(self.check_for_running_reassignment())
            }
            Stage::UnderWay => {
                if found(outcome) {
                    const WORDS: &[(Release, &str)] = &[
                        (Release::FIRST, "There is an existing assignment running."),
                        (
                            Release::new(2, 6, 0),
                            "Cannot execute because there is an existing partition assignment.  Use --additional to \
                             override this and create a new partition assignment in addition to the existing one.",
                        ),
                    ];
                    return Err(failed(
                        *era.release.look_up(WORDS).expect("the table has an entry for the first release"),
                    ));
                }
                self.stage = Stage::Create;
                let data = ZnodeData::ReassignPartitions(Arc::clone(&self.targets));
                Ok(Next::Ask(vec![Op::create(REASSIGN_PARTITIONS.into(), data)]))
            }
            Stage::Create => match only(outcome) {
                Ok(_) => Ok(Next::Done),
                Err(ZkError::NodeExists) => {
                    let partitions = listed(self.targets.keys().map(|partition| shown(*partition, era)), ",");
                    Err(failed(format!(
                        "Partition reassignment currently in progress for {partitions}. Aborting operation"
                    )))
                }
                Err(error) => Err(unexpected(error, REASSIGN_PARTITIONS)),
            },
        }
    }

    fn validate(&self, refuses_empty_lists: bool, era: &Era) -> Result<(), OperatorError> {
        const EMPTY: &[(Release, &str)] = &[
            (Release::FIRST, "Partition reassignment data file is empty"),
            (Release::new(2, 6, 0), "Partition reassignment list cannot be empty"),
        ];
        if self.targets.is_empty() {
            return Err(failed(
                *era.release.look_up(EMPTY).expect("the table has an entry for the first release"),
            ));
        }
        if refuses_empty_lists && self.targets.values().any(Vec::is_empty) {
            return Err(failed("Partition replica list cannot be empty"));
        }
        let twice = self.targets.iter().filter_map(|(partition, replicas)| {
            let duplicates = duplicates(replicas);
            let partition = shown(*partition, era);
            (!duplicates.is_empty()).then(|| {
                let broker_ids = listed(duplicates, ",");
                format!("{partition} contains multiple entries for {broker_ids}")
            })
        });
        let twice: Vec<String> = twice.collect();
        if !twice.is_empty() {
            return Err(failed(format!(
                "Partition replica lists may not contain duplicate entries: {duplicates_by_partition}",
                duplicates_by_partition = twice.join(". ")
            )));
        }
        Ok(())
    }

    fn check_for_running_reassignment(&mut self) -> Next {
        self.stage = Stage::UnderWay;
        Next::Ask(vec![exists(REASSIGN_PARTITIONS.into())])
    }
}

/// Returns the brokers that appear more than once in a replica list.
fn duplicates(replicas: &[BrokerId]) -> BTreeSet<BrokerId> {
    let mut seen = SortedSet::new();
    replicas.iter().copied().filter(|id| !seen.insert(*id)).collect_btree_set()
}
