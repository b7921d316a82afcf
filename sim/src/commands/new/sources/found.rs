//! The nodes and topics that the user's files describe.

use crate::formats::properties::{Place, Property};
use kafka::collections::SortedMap;
use kafka::config::{ConfigKind, Definition};
use simulator::language::limits::{BROKERS, CONTROLLERS};
use simulator::language::syntax::problem::Problem;
use std::path::Path;

/// What the user's files say about the cluster.
#[derive(Default)]
pub struct Input {
    pub nodes: Vec<Node>,
    pub topics: SortedMap<String, Topic>,
    /// The id of each broker that holds a replica, with the first line that names it.
    pub brokers_with_replicas: SortedMap<i32, Place>,
    /// The cluster's `metadata.version`.
    pub metadata_version: Option<(String, Place)>,
    /// The line that says that the brokers take their racks from their Kubernetes nodes.
    pub racks_from_kubernetes: Option<Place>,
    pub kubernetes: Option<Kubernetes>,
}

/// A cluster whose nodes are pods.
pub struct Kubernetes {
    /// The line at which its description starts.
    pub place: Place,
    pub listeners: Vec<PodListener>,
}

/// A listener for the clients of such a cluster.
pub struct PodListener {
    pub place: Place,
    pub port: Option<u16>,
    /// Whether each broker advertises a Service of its own, and not the name of its pod.
    pub has_services: bool,
}

/// A broker or a controller in the user's files.
#[derive(Clone)]
pub struct Node {
    /// The line at which its description starts.
    pub place: Place,
    pub origin: Origin,
    /// Its settings, each name once.
    pub properties: Vec<Property>,
    /// The Kafka release that it runs.
    pub release: Option<(String, Place)>,
    /// Whether it is known to share its localhost with no other node.
    pub is_isolated: bool,
}

/// The kind of description that a node is from.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Origin {
    /// A file with the settings of one node. The cluster may have more nodes like it.
    File,
    /// A service of a Compose file.
    Service,
    /// A Strimzi resource.
    Pod,
}

/// A topic in the user's files.
#[derive(PartialEq, Debug)]
pub struct Topic {
    pub place: Place,
    pub placement: Placement,
    pub settings: Vec<Property>,
}

/// The partitions and replicas of a topic.
#[derive(PartialEq, Debug)]
pub enum Placement {
    /// The replicas of each partition, by the user's broker ids.
    Assigned(Vec<Vec<i32>>),
    /// The numbers of partitions and of replicas. A missing number is the brokers' default.
    Counted { partitions: Option<u64>, replicas: Option<u64> },
}

impl Node {
    /// Returns a setting, unless it is missing or empty.
    pub fn get(&self, name: &str) -> Option<&Property> {
        self.properties.iter().find(|it| it.name == name && !it.value.is_empty())
    }

    /// Returns the setting that puts one of the node's log directories in or below `directory`.
    pub fn log_directory_below(&self, directory: &str) -> Option<&Property> {
        let settings = [self.get("log.dirs").or(self.get("log.dir")), self.get("metadata.log.dir")];
        let is_below = |path: &str| Path::new(path.trim()).starts_with(directory);
        settings.into_iter().flatten().find(|setting| setting.value.split(',').any(is_below))
    }
}

/// Checks that the number of nodes, which the description at `place` has raised, is within Trial's limits.
pub fn check_count(nodes: usize, place: &Place) -> Result<(), Problem> {
    match nodes as u64 <= BROKERS + CONTROLLERS {
        true => Ok(()),
        false => {
            Err(place
                .problem(format!("Trial simulates at most {BROKERS} brokers and {CONTROLLERS} controllers")))
        }
    }
}

/// Returns whether brokers have a setting that clients do not.
pub(super) fn is_only_of_brokers(name: &str) -> bool {
    let has = |kind| Definition::find(kind, name).is_some();
    has(ConfigKind::Broker) && !has(ConfigKind::Producer) && !has(ConfigKind::Consumer)
}
