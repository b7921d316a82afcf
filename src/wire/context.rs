//! The context for translating a request: the receiving broker, the request header, and the state that all connections
//! to the cluster share.

use crate::collections::{SortedMap, SortedSet};
use crate::era::{Era, Release};
use crate::error::ErrorCode;
use crate::ids::{BrokerId, NodeId, Topic, TopicId};
use crate::messages::api_error::ApiError;
use std::collections::BTreeMap;
use std::sync::Arc;

/// A client library, as it names itself in an ApiVersions request (KIP-511).
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Software {
    /// The name, such as `apache-kafka-java`.
    pub name: Arc<str>,
    /// The version, such as `4.1.0`.
    pub version: Arc<str>,
}

/// The most different topic names that the clients of one cluster can use in their requests. The names are never
/// freed. A further name gets POLICY_VIOLATION.
pub const MOST_TOPIC_NAMES: usize = 100_000;

/// The host and port that a broker advertises to clients.
pub type Address = (Arc<str>, u16);

/// The state that all connections to one cluster share.
#[derive(Debug, Default)]
pub(crate) struct Cluster {
    pub addresses: BTreeMap<BrokerId, Address>,
    /// The rack of each broker, as the latest response has given it.
    racks: SortedMap<BrokerId, Option<Arc<str>>>,
    pub is_memory_full: bool,
    pub has_zookeeper: bool,
    /// The `security.protocol` of the listener, unless it is PLAINTEXT.
    pub protocol: Option<&'static str>,
    /// The node of each KRaft controller.
    pub controllers: SortedMap<BrokerId, NodeId>,
    /// Whether the request that is being decoded comes from a client that has not logged in, although it must.
    pub is_before_login: bool,
    /// What the user must be told about the request that is being decoded.
    pub warning: Option<String>,
    /// The client software that the request which is being decoded names.
    pub software: Option<Software>,
    names: SortedSet<&'static str>,
    /// The topic name for each topic id that was sent in a response. Clients learn topic ids only from responses, so
    /// they can know no other ids.
    topics_by_id: SortedMap<TopicId, Topic>,
    /// The ids that responses have contained for each topic name, oldest first.
    ids_by_topic: SortedMap<Topic, Vec<TopicId>>,
    /// The largest number of partitions that a Metadata response has listed for each topic id.
    partition_counts: SortedMap<TopicId, usize>,
}

/// The header of a request, and the broker that receives it.
#[derive(Clone, Debug)]
pub(crate) struct Origin {
    pub broker: BrokerId,
    pub era: Arc<Era>,
    pub version: i16,
    pub client_id: Arc<str>,
}

/// The context of one request.
pub(crate) struct Context<'a> {
    /// The broker that receives the request.
    pub broker: BrokerId,
    /// The Kafka release of that broker.
    pub release: Release,
    /// That release with the rules of the broker, which a scenario may have overridden.
    pub era: Arc<Era>,
    /// The API version of the request.
    pub version: i16,
    pub client_id: Arc<str>,
    cluster: &'a mut Cluster,
}

impl Cluster {
    pub fn learn_topic_id(&mut self, topic: Topic, id: TopicId) {
        if self.topics_by_id.insert(id, topic).is_none() {
            self.ids_by_topic.entry(topic).or_default().push(id);
        }
    }

    pub fn learn_partition_count(&mut self, id: TopicId, count: usize) {
        let known = self.partition_counts.entry(id).or_default();
        *known = count.max(*known);
    }
}

impl Context<'_> {
    pub fn new(origin: Origin, cluster: &mut Cluster) -> Context<'_> {
        let Origin { broker, era, version, client_id } = origin;
        Context { broker, release: era.release, era, version, client_id, cluster }
    }

    /// Returns the topic with this name, whether or not it exists.
    ///
    /// # Errors
    /// INVALID_TOPIC_EXCEPTION if no topic can have the name, and POLICY_VIOLATION beyond [`MOST_TOPIC_NAMES`]. Most
    /// APIs report both as UNKNOWN_TOPIC_OR_PARTITION.
    pub fn topic(&mut self, name: &str) -> Result<Topic, ErrorCode> {
        if !Topic::is_legal_name(name) {
            return Err(ErrorCode::INVALID_TOPIC_EXCEPTION);
        }
        let names = &mut self.cluster.names;
        if (names.len() >= MOST_TOPIC_NAMES || self.cluster.is_before_login) && !names.contains(name) {
            return Err(ErrorCode::POLICY_VIOLATION);
        }
        let topic = Topic::new(name);
        names.insert(topic.name());
        Ok(topic)
    }

    /// Returns the topic that has or had this id. The broker must still check that the id is current.
    ///
    /// # Errors
    /// UNKNOWN_TOPIC_ID if no response has contained the id.
    pub fn topic_by_id(&self, id: TopicId) -> Result<Topic, ErrorCode> {
        self.cluster.topics_by_id.get(&id).copied().ok_or(ErrorCode::UNKNOWN_TOPIC_ID)
    }

    /// Remembers a topic id that a response contains.
    pub fn learn_topic_id(&mut self, topic: Topic, id: TopicId) {
        self.cluster.learn_topic_id(topic, id);
    }

    /// Returns the ids that responses have contained for a topic name, oldest first.
    pub fn ids_of(&self, topic: Topic) -> &[TopicId] {
        self.cluster.ids_by_topic.get(&topic).map_or(&[], Vec::as_slice)
    }

    /// Remembers how many partitions a Metadata response lists for a topic id.
    pub fn learn_partition_count(&mut self, id: TopicId, count: usize) {
        self.cluster.learn_partition_count(id, count);
    }

    /// Returns whether a Metadata response has listed this partition of a topic id.
    pub fn has_listed_partition(&self, id: TopicId, partition: i32) -> bool {
        usize::try_from(partition).is_ok_and(|number| Some(&number) < self.cluster.partition_counts.get(&id))
    }

    /// Returns the advertised host and port of a broker, or an empty host and -1 for any other node.
    pub fn address(&self, broker: BrokerId) -> (Arc<str>, i32) {
        let address = self.cluster.addresses.get(&broker);
        address.map_or((Arc::default(), -1), |(host, port)| (host.clone(), i32::from(*port)))
    }

    /// Returns the number of brokers in the cluster, whether or not they run.
    pub fn broker_count(&self) -> usize {
        self.cluster.addresses.len()
    }

    /// Remembers the rack that a response gives for a broker.
    pub fn learn_rack(&mut self, broker: BrokerId, rack: Option<Arc<str>>) {
        self.cluster.racks.insert(broker, rack);
    }

    pub fn rack(&self, broker: BrokerId) -> Option<Arc<str>> {
        self.cluster.racks.get(&broker)?.clone()
    }

    /// Returns the `security.protocol` that clients must use.
    pub fn protocol(&self) -> &'static str {
        self.cluster.protocol.unwrap_or("PLAINTEXT")
    }

    pub fn controller_node(&self, id: BrokerId) -> Option<NodeId> {
        self.cluster.controllers.get(&id).copied()
    }

    /// Tells the user of the server something about this request.
    pub fn warn(&mut self, warning: String) {
        self.cluster.warning = Some(warning);
    }

    pub fn set_software(&mut self, software: Software) {
        self.cluster.software = Some(software);
    }

    /// Returns an error for a request that would add to the cluster's metadata at the memory limit.
    pub fn check_memory(&self) -> Result<(), ApiError> {
        let message = "Trial has reached its memory limit, and adds nothing to the cluster's metadata.";
        if self.is_memory_full() { Err(ApiError::new(ErrorCode::POLICY_VIOLATION, message)) } else { Ok(()) }
    }

    /// Returns whether the cluster uses ZooKeeper instead of KRaft.
    pub fn has_zookeeper(&self) -> bool {
        self.cluster.has_zookeeper
    }

    /// Returns whether the process has reached its memory limit, so that new records and partitions must be refused.
    pub fn is_memory_full(&self) -> bool {
        self.cluster.is_memory_full
    }
}
