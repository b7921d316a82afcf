//! Builds the simulated cluster on which a recording is replayed: its nodes and their timing.

use super::facts::NOTHING;
use super::file::Recording;
use super::groups;
use super::operation::Operation;
use super::operation_transactions::TransactionOperation;
use kafka::collections::SortedMap;
use kafka::config::{BrokerConfig, ConsumerConfig, ProducerConfig};
use kafka::era::Era;
use kafka::ids::{BrokerId, NodeId};
use kafka::metadata::features::{self, Levels};
use kafka::metadata::version::MetadataVersion;
use kafka::time::{Micros, Time};
use simulator::base::spec::{DiskSpec, NetworkSpec, NodeKind, NodeSpec, WorldSpec};

/// The simulated network latency for replaying the recording of a real ZooKeeper cluster. The real clusters ran on the
/// loopback interface.
const LATENCY: Micros = Micros(100);
/// The simulated network latency for replaying the recording of a real KRaft cluster. Nodes retry without backoff while
/// they look for the quorum leader. To limit these retries, the latency is higher than for ZooKeeper clusters.
const LATENCY_OF_QUORUM: Micros = Micros(1000);

/// Returns the network latency with which a recording of a real cluster is replayed.
pub(super) fn latency(recording: &Recording) -> Micros {
    if recording.controllers.is_empty() { LATENCY } else { LATENCY_OF_QUORUM }
}
/// The simulated CPU time that a node needs to handle one simulator event.
const STEP_COST: Micros = Micros(20);
const FIRST_START: Time = Time(10_000);
const BROKERS_START: Time = Time(1_000_000);
/// One simulated KRaft controller starts early, and the others start at this time. The others must already be running
/// when the early controller's election timeout (1 to 2 s) expires.
const CONTROLLERS_START: Time = Time(900_000);
/// The time at which the brokers of a simulated KRaft cluster start. The controller quorum usually has a leader by
/// then, so the brokers do not have to keep retrying.
const BROKERS_OF_QUORUM_START: Time = Time(3_000_000);
const OTHERS_START: Time = Time(2_000_000);
const EPOCH_MILLIS: i64 = 1_600_000_000_000;

/// Returns the name of the simulated producer node that replays the recorded `produce` operations with these producer
/// settings. Operations with the same settings share one node.
pub(super) fn producer_name(settings: &[(String, String)]) -> String {
    let settings: Vec<String> = settings.iter().map(|(name, value)| format!("{name}={value}")).collect();
    format!("producer {}", settings.join(" "))
}

/// Returns the name of the simulated node for a producer that a recording of transactions refers to as `name`.
pub(super) fn named_producer(name: &str, settings: &[(String, String)]) -> String {
    format!("{name}, {}", producer_name(settings))
}

/// Returns the name of the simulated consumer that has this `isolation.level`.
///
/// The consumer is used to compare transactions with a recording of a real cluster. The records that it reads must
/// match those read from the real cluster.
pub(super) fn reader_name(isolation: &str) -> String {
    format!("reader {isolation}")
}

/// Returns the name of the simulated admin client that uses this broker as its bootstrap server.
///
/// The simulation of a recorded KRaft cluster has one admin client per broker. Admin requests can therefore always go
/// to a running broker, as they did on the real cluster.
pub(super) fn operator_name(broker: i32) -> String {
    format!("operator at broker-{broker}")
}

/// Returns the specification of the simulated cluster on which a recording is replayed, and the node ids of two of its
/// clients: the admin client, and the consumer that reads a partition from the beginning.
///
/// The cluster also has ZooKeeper or KRaft controllers, the brokers, the consumer group members, and one producer for
/// each distinct producer configuration. `first` is the id of the node that starts before its peers: a broker in a
/// ZooKeeper cluster, or a controller in a KRaft cluster.
pub(super) fn spec(recording: &Recording, first: i32) -> (WorldSpec, NodeId, NodeId) {
    const CHECKED: &str = "the settings in a recording were already validated when the file was read";
    let (brokers, clients) = (&recording.era, &recording.client_era);
    let has_zookeeper = recording.controllers.is_empty();
    let node = |name: String, era: &Era, kind: NodeKind, starts_at: Time| NodeSpec {
        name,
        era: era.clone(),
        kind,
        starts_at,
    };
    let zookeeper_starts = if has_zookeeper { Time::ZERO } else { Time::NEVER };
    let mut nodes = vec![node("zookeeper".to_owned(), brokers, NodeKind::ZooKeeper, zookeeper_starts)];
    let server = |id: i32| BrokerConfig::new(brokers, BrokerId(id), &recording.settings).expect(CHECKED);
    let controller_starts = |id: i32| if id == first { FIRST_START } else { CONTROLLERS_START };
    for id in &recording.brokers {
        let config = Box::new(server(*id));
        let (kind, starts_at) = match has_zookeeper {
            true if *id == first => (NodeKind::Broker(config), FIRST_START),
            true => (NodeKind::Broker(config), BROKERS_START),
            // A node that is listed as both broker and controller runs in combined mode.
            false if recording.controllers.contains(id) => {
                (NodeKind::Combined(config), controller_starts(*id))
            }
            false => (NodeKind::Broker(config), BROKERS_OF_QUORUM_START),
        };
        nodes.push(node(format!("broker-{id}"), brokers, kind, starts_at));
    }
    for id in recording.controllers.iter().filter(|id| !recording.brokers.contains(id)) {
        let kind = NodeKind::Controller(BrokerId(*id), Box::new(server(*id)));
        nodes.push(node(format!("controller-{id}"), brokers, kind, controller_starts(*id)));
    }
    let operator = NodeId(nodes.len() as u16);
    nodes.push(node("operator".to_owned(), brokers, NodeKind::Operator, OTHERS_START));
    if !has_zookeeper {
        for id in &recording.brokers {
            nodes.push(node(operator_name(*id), brokers, NodeKind::Operator, OTHERS_START));
        }
    }
    let reader = NodeId(nodes.len() as u16);
    let config = ConsumerConfig::new(clients, &[]).expect(CHECKED);
    nodes.push(node("reader".to_owned(), clients, NodeKind::Consumer(config), OTHERS_START));
    let mut producers = SortedMap::new();
    for done in recording.operations() {
        let (name, settings) = match &done.operation {
            Operation::Produce { settings, .. } => (producer_name(settings), settings),
            Operation::Transaction(TransactionOperation::Producer { name, settings }) => {
                (named_producer(name, settings), settings)
            }
            _ => continue,
        };
        producers.insert(name, ProducerConfig::new(clients, settings).expect(CHECKED));
    }
    for (name, config) in producers {
        nodes.push(node(name, clients, NodeKind::Producer(config), OTHERS_START));
    }
    for (member, settings) in groups::members(recording) {
        let config =
            ConsumerConfig::new(clients, &settings).expect("the settings of group members are valid");
        nodes.push(node(groups::node_name(&member), clients, NodeKind::Consumer(config), OTHERS_START));
    }
    for isolation in ISOLATION_LEVELS.iter().filter(|_| recording.coordinators.is_some()) {
        let settings = [("isolation.level".to_owned(), (*isolation).to_owned())];
        let config = ConsumerConfig::new(clients, &settings)
            .expect("releases with transactions have `isolation.level`");
        nodes.push(node(reader_name(isolation), clients, NodeKind::Consumer(config), OTHERS_START));
    }
    let network = NetworkSpec { latency: latency(recording), jitter: Micros::ZERO, bytes_per_second: None };
    let disks = DiskSpec::default();
    let spec = WorldSpec {
        nodes,
        network,
        addresses: Default::default(),
        disks,
        step_cost: STEP_COST,
        epoch_millis: EPOCH_MILLIS,
        features: levels(recording),
        initial_controllers: first_voters(recording),
    };
    (spec, operator, reader)
}

/// Returns the initial voters of the recorded real cluster's KRaft quorum. Every controller is an initial voter, unless
/// it only becomes a voter later, through a successful `add_voter` operation.
fn first_voters(recording: &Recording) -> Vec<BrokerId> {
    let is_added = |id: &i32| {
        let change = recording.operations().find_map(|done| match &done.operation {
            Operation::AddVoter(voter) if voter == id => {
                Some(done.told.as_deref().unwrap_or(NOTHING) == NOTHING)
            }
            Operation::RemoveVoter(voter) if voter == id => Some(false),
            _ => None,
        });
        change.unwrap_or(false)
    };
    recording.controllers.iter().filter(|id| !is_added(id)).map(|id| BrokerId(*id)).collect()
}

/// Returns the feature levels with which the recorded cluster was formatted. Features that are not listed get level 0.
fn levels(recording: &Recording) -> Levels {
    if recording.features.is_empty() {
        return Levels::new();
    }
    let off = features::supported_by(recording.era.release).into_iter().map(|feature| (feature.name, 0));
    let off = off.filter(|(name, _)| &**name != MetadataVersion::FEATURE_NAME);
    off.chain(recording.features.iter().map(|(name, level)| (name.as_str().into(), *level))).collect()
}

/// The isolation levels with which consumers read all partitions after each replayed step of a real cluster's
/// recording.
pub(super) const ISOLATION_LEVELS: [&str; 2] = ["read_uncommitted", "read_committed"];

/// How long a cluster's state must stay unchanged to count as stable. The script that recorded the real cluster used
/// the same duration.
pub(super) const QUIET: Micros = Micros::from_millis(1000);
