//! The options of `trial new` that describe the cluster.

use crate::formats::numbers::whole;
use clap::{Args, ValueEnum};
use simulator::language::grammar::words::Span;
use simulator::language::limits::{BROKERS, PARTITIONS};
use std::path::PathBuf;

const CLUSTER: &str = "Your cluster";
const FILES: &str = "Your files";

/// The options of `trial new` that describe the cluster.
#[derive(Args, Default, PartialEq, Debug)]
pub struct Options {
    /// The number of brokers [default: as many as your files describe; 3 without files, or with only one broker's].
    #[arg(long, value_name = "N", value_parser = |text: &str| whole(text, 1..=BROKERS), help_heading = CLUSTER)]
    pub brokers: Option<u64>,
    /// The Kafka release: `3.7.1`, or `3.7` for the last 3.7.x [default: the one that your files name].
    #[arg(long, value_name = "RELEASE", visible_alias = "release", help_heading = CLUSTER)]
    pub era: Option<String>,
    /// Where the metadata is stored [default: as in your files, or with --era: kraft, if the release has it].
    #[arg(long, value_enum, help_heading = CLUSTER)]
    pub control_plane: Option<ControlPlane>,
    /// The number of racks, named a, b, c and so on. The brokers are spread over them in turn.
    #[arg(long, value_name = "N", value_parser = |text: &str| whole(text, 2..=26), help_heading = CLUSTER)]
    pub racks: Option<u64>,
    /// The number of partitions of the topic `orders` [default: one for each broker]. Unless --server-properties
    /// decides or there are fewer brokers, it has three replicas and min.insync.replicas=2.
    #[arg(long, value_name = "N", conflicts_with = "topics", help_heading = CLUSTER)]
    #[arg(value_parser = |text: &str| whole(text, 1..=PARTITIONS as u64))]
    pub partitions: Option<u64>,
    /// The records per second that the producer sends [default: 50].
    #[arg(long, value_name = "N", value_parser = |text: &str| whole(text, 1..=2000), help_heading = CLUSTER)]
    pub rate: Option<u64>,
    /// The size of a record in bytes [default: 100].
    #[arg(long, value_name = "BYTES", value_parser = |text: &str| whole(text, 1..=100_000), help_heading = CLUSTER)]
    pub record_size: Option<u64>,
    /// The number of consumers in one group [default: 2].
    #[arg(long, value_name = "N", value_parser = |text: &str| whole(text, 0..=200), help_heading = CLUSTER)]
    pub consumers: Option<u64>,
    /// The time that a consumer needs for one record, such as `5ms` [default: none].
    #[arg(long, value_name = "TIME", value_parser = Span::parse, help_heading = CLUSTER)]
    pub processing: Option<Span>,
    /// The configuration of brokers and controllers: a server.properties, a file of KAFKA_* variables, a Docker Compose
    /// file, or Strimzi resources. One broker's file describes all brokers; or repeat the option for each node.
    #[arg(long, value_name = "FILE", help_heading = FILES)]
    pub server_properties: Vec<PathBuf>,
    /// The properties of your producers, for Java's client or for librdkafka.
    #[arg(long, value_name = "FILE", help_heading = FILES)]
    pub producer_properties: Option<PathBuf>,
    /// The properties of your consumers, for Java's client or for librdkafka.
    #[arg(long, value_name = "FILE", help_heading = FILES)]
    pub consumer_properties: Option<PathBuf>,
    /// The client that reads --producer-properties [default: librdkafka if a name or a value is only its own, or java].
    #[arg(long, value_enum, value_name = "LIBRARY", requires = "producer_properties", help_heading = FILES)]
    pub producer_library: Option<ClientLibrary>,
    /// The same for --consumer-properties.
    #[arg(long, value_enum, value_name = "LIBRARY", requires = "consumer_properties", help_heading = FILES)]
    pub consumer_library: Option<ClientLibrary>,
    /// The saved output of `kafka-topics.sh --describe`, or Strimzi's `KafkaTopic` resources.
    #[arg(long, value_name = "FILE", help_heading = FILES)]
    pub topics: Option<PathBuf>,
}

/// Where a cluster stores its metadata.
#[derive(Copy, Clone, PartialEq, Eq, Debug, ValueEnum)]
pub enum ControlPlane {
    /// KRaft, with separate controllers.
    Kraft,
    /// KRaft, with each broker as a controller.
    Combined,
    /// ZooKeeper, up to Kafka 3.9.
    Zookeeper,
}

/// The library whose names and defaults a client's file has.
#[derive(Copy, Clone, PartialEq, Eq, Debug, ValueEnum)]
pub enum ClientLibrary {
    /// Kafka's own client.
    Java,
    /// librdkafka, and the clients that are built on it, such as Confluent's for Python, Go, .NET and Node.js.
    Librdkafka,
}

impl Options {
    /// Returns whether the user has given files about the servers or the topics.
    pub fn has_cluster_files(&self) -> bool {
        !self.server_properties.is_empty() || self.topics.is_some()
    }
}

/// The incident that a new scenario simulates.
#[derive(Copy, Clone, PartialEq, Eq, Debug, ValueEnum)]
pub enum Template {
    /// A partition leader is killed, and acknowledged records must survive.
    BrokerKilled,
    /// The controller is killed, and another node takes over.
    ControllerKilled,
    /// Brokers are stopped cleanly and started again, one after the other.
    RollingRestart,
    /// All machines lose power at once.
    PowerFailure,
    /// One broker is disconnected from the other brokers for a while.
    NetworkCut,
    /// A broker pauses for a while, as in a long garbage collection.
    BrokerFrozen,
    /// A consumer takes longer than max.poll.interval.ms to process its records.
    SlowConsumer,
    /// A consumer is killed, and another member of its group takes over.
    ConsumerKilled,
    /// All brokers of one rack lose power.
    RackFailure,
    /// A rolling restart of pods, which return with new addresses and become ready late.
    KubernetesRoll,
    /// All brokers return at once with new addresses, and only the bootstrap name stays right.
    ClusterReplaced,
    /// A rolling restart makes the brokers advertise localhost to their clients.
    WrongListener,
}

impl Template {
    /// Returns whether each broker gets a new address.
    pub fn changes_addresses(self) -> bool {
        matches!(self, Template::KubernetesRoll | Template::ClusterReplaced)
    }
}
