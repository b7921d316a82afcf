//! Creates the topics that a scenario declares, and the internal topics that its clients need.

use super::operate::Order;
use super::{Runner, Stop};
use crate::language::check::broker_settings::pairs;
use crate::language::check::internal_topics::{Setup, Uses};
use crate::language::grammar::cluster::TopicSpec;
use crate::language::syntax::source::Path;
use kafka::collections::Collect;
use kafka::command::{NodeCommand, Placement};
use kafka::common::znode::ReplicaAssignment;
use kafka::ids::{BrokerId, Topic, TopicPartition};

/// Returns the admin command that creates a topic listed in the scenario file.
pub fn create_topic(name: &str, spec: &TopicSpec) -> NodeCommand {
    let placement = match &spec.assignment {
        Some(assignment) => Placement::Assigned(
            (0..)
                .zip(assignment)
                .map(|(number, replicas)| {
                    let replicas = replicas.iter().map(|id| BrokerId(*id)).collect();
                    (number, ReplicaAssignment { replicas, ..ReplicaAssignment::default() })
                })
                .collect_btree_map(),
        ),
        None => Placement::Counted {
            partitions: spec.partitions.unwrap_or(1),
            replication_factor: spec.replication_factor.unwrap_or(1),
        },
    };
    let settings = pairs(&spec.settings).into_iter().collect_btree_map();
    NodeCommand::CreateTopic { topic: Topic::new(name), placement, settings }
}

impl Runner<'_> {
    /// Starts to create the missing internal topics of a client that appears during the run, in a cluster with fewer
    /// brokers than their default replication factor. In a larger cluster, the brokers create them.
    pub(crate) fn create_small_internal_topics(&mut self, uses: Uses) {
        const DEFAULT_FACTOR: usize = 3;
        if self.ready.names.brokers.len() >= DEFAULT_FACTOR {
            return;
        }
        for topic in Setup::of(self.ready, self.era, uses).topics {
            if self.observed().assigned(TopicPartition::new(topic.name, 0)).is_empty() {
                self.submit_order(Order::Ignored, create_topic(topic.name, &topic.spec()));
            }
        }
    }

    /// Creates the internal topics that clients need and that the scenario file does not list. Returns their
    /// partitions.
    pub(crate) fn make_internal_topics(&mut self, path: &Path) -> Result<Vec<TopicPartition>, Stop> {
        let mut partitions = Vec::new();
        for topic in Setup::of(self.ready, self.era, Uses::at_start(&self.ready.names)).topics {
            self.operate(create_topic(topic.name, &topic.spec()), path)?;
            partitions.extend((0..topic.partitions).map(|number| TopicPartition::new(topic.name, number)));
        }
        Ok(partitions)
    }
}
