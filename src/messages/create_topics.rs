//! CreateTopics (API key 19): an operator creates topics, or a broker creates an internal topic. Any broker accepts
//! the request and forwards it to the active controller.

use super::api_error::ApiError;
use super::describe_configs::ConfigEntry;
use crate::collections::Collect;
use crate::command::{OperatorError, Placement};
use crate::config::ConfigDescriber;
use crate::era::Release;
use crate::ids::{BrokerId, Topic, TopicId};
use crate::time::Micros;
use std::collections::BTreeMap;

/// Pairs of a Kafka release and the newest CreateTopics version that it supports. That version also applies to later
/// releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[
    (Release::new_0(10, 2, 0), 1),
    (Release::new_0(11, 0, 0), 2),
    (Release::new(2, 0, 0), 3),
    (Release::new(2, 4, 0), 5),
    (Release::new(2, 7, 0), 6),
    (Release::new(2, 8, 0), 7),
];

/// A CreateTopics request.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct CreateTopicsRequest {
    /// The topics to create.
    pub topics: BTreeMap<Topic, NewTopic>,
    /// How long a controller in ZooKeeper mode waits for the leaders of the new partitions.
    pub timeout: Micros,
    /// Whether the controller only validates the request.
    pub validate_only: bool,
    /// Whether the response leaves out the settings of the new topics, which simulated nodes do not read.
    pub omits_configs: bool,
}

/// A topic to create (`CreatableTopic`).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NewTopic {
    /// The number of partitions, or -1 for `num.partitions`. It must be -1 if there is an assignment.
    pub partitions: i32,
    /// The replication factor, or -1 for `default.replication.factor`. It must be -1 if there is an assignment.
    pub replication_factor: i16,
    /// The replicas of each partition. If it is empty, the controller places the replicas.
    pub assignment: BTreeMap<i32, Vec<BrokerId>>,
    /// The topic's configuration, as a map from Kafka's config names to values.
    pub settings: BTreeMap<String, String>,
    /// The names of the settings whose value is null, which is invalid.
    pub null_settings: Vec<String>,
    /// The first partition that the assignment lists twice, which is invalid with KRaft.
    pub repeated_partition: Option<i32>,
}

/// A CreateTopics response.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct CreateTopicsResponse {
    /// The error, if the whole request is rejected. The response then has no other results.
    pub error: Option<OperatorError>,
    /// The result for each topic of the request.
    pub topics: BTreeMap<Topic, Result<CreatedTopic, ApiError>>,
    /// Whether the request has asked to leave out the settings of the new topics.
    pub omits_configs: bool,
}

/// A topic that was created or validated (`CreatableTopicResult`).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CreatedTopic {
    /// The topic's id, if it has one.
    pub topic_id: Option<TopicId>,
    /// The number of partitions.
    pub partitions: i32,
    /// The number of replicas of each partition.
    pub replication_factor: i16,
    /// The settings that the topic overrides.
    pub(crate) overrides: BTreeMap<String, String>,
    /// All settings of the topic. The broker that responds to the client lists them.
    pub configs: Vec<ConfigEntry>,
    /// Whether the client may not see the settings of the topic.
    pub(crate) hides_configs: bool,
}

impl NewTopic {
    /// Creates a topic without an assignment and without settings.
    pub fn new(partitions: i32, replication_factor: i16) -> NewTopic {
        NewTopic {
            partitions,
            replication_factor,
            assignment: BTreeMap::new(),
            settings: BTreeMap::new(),
            null_settings: Vec::new(),
            repeated_partition: None,
        }
    }
}

impl CreateTopicsRequest {
    /// Creates the request of a simulated node for one topic. A placement cannot select the broker's defaults, so a
    /// count of -1 and an empty assignment become a count of 0, which is invalid.
    pub fn of_one(topic: Topic, placement: Placement, settings: BTreeMap<String, String>) -> Self {
        let placed = match placement {
            Placement::Counted { partitions, replication_factor } => {
                NewTopic::new(partitions.max(0), replication_factor.max(0))
            }
            Placement::Assigned(all) if all.is_empty() => NewTopic::new(0, 0),
            Placement::Assigned(all) => {
                let replicas = all.into_iter().map(|(number, assigned)| (number, assigned.replicas));
                NewTopic { assignment: replicas.collect_btree_map(), ..NewTopic::new(-1, -1) }
            }
        };
        let topics = [(topic, NewTopic { settings, ..placed })].into();
        CreateTopicsRequest { topics, omits_configs: true, ..Self::default() }
    }
}

impl super::Message for CreateTopicsRequest {
    fn wire_size(&self) -> u64 {
        let topic = |topic: &NewTopic| 40 + 32 * topic.settings.len();
        24 + self.topics.values().map(topic).sum::<usize>() as u64
    }
}

impl CreateTopicsResponse {
    /// Fills in the settings of each created topic in the response, as DescribeConfigs would list them.
    pub(crate) fn list_configs(&mut self, describer: &ConfigDescriber<'_>) {
        if self.omits_configs {
            return;
        }
        for created in self.topics.values_mut().flatten().filter(|created| !created.hides_configs) {
            created.configs = describer.new_topic(&created.overrides);
        }
    }
}

impl super::Message for CreateTopicsResponse {
    fn wire_size(&self) -> u64 {
        let configs: usize = self.topics.values().flatten().map(|created| created.configs.len()).sum();
        48 * (self.topics.len().max(1) + configs) as u64
    }
}

admin_response!(CreateTopicsResponse, error);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_placement_never_selects_the_defaults() {
        let counted = |partitions, replication_factor| Placement::Counted { partitions, replication_factor };
        for (placement, expected) in
            [(counted(2, 3), (2, 3)), (counted(-1, -1), (0, 0)), (Placement::Assigned([].into()), (0, 0))]
        {
            let request = CreateTopicsRequest::of_one(Topic::new("t"), placement, [].into());
            let topic = &request.topics[&Topic::new("t")];
            assert_eq!((topic.partitions, topic.replication_factor), expected);
        }
    }
}
