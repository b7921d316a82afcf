//! Builds the specification of a simulated cluster from a scenario and a Kafka release: the nodes, with their releases,
//! settings and start times.
//!
//! Node 0 is ZooKeeper. It is followed by the brokers in file order, the node that runs admin commands, the clients,
//! any KRaft controllers, and the brokers and clients that steps add.
//!
//! The broker that should become the controller starts first, so that it creates the `/controller` znode before the
//! other brokers start. In a KRaft cluster whose nodes are both brokers and controllers, that broker wins the election
//! because its election timeout expires first.

use super::deployments::{Start, client_node, client_settings};
use super::eras::{has_quorum, of_node};
use super::names::Names;
use super::settings::BrokerConfigs;
use super::valid::ValidScenario;
use crate::base::spec::{DiskSpec, Journal, NetworkSpec, NodeKind, NodeSpec, WorldSpec};
use crate::language::grammar::cluster::{Controllers, JournalWord, broker_id};
use crate::language::grammar::file::Scenario;
use crate::language::grammar::words::{Setting, WrittenBack};
use kafka::collections::Collect;
use kafka::era::Era;
use kafka::ids::{BrokerId, NodeId};
use kafka::metadata::features;
use kafka::time::{Micros, Time};

/// The simulated time at which the first broker starts. It starts before the other brokers, so that it becomes the
/// controller. ZooKeeper is up by then.
const CONTROLLER_STARTS: Time = Time(10_000);
/// The start time of all brokers except the one that should become the controller.
const BROKERS_START: Time = Time(1_000_000);
/// The start time of the clients and of the node that runs admin commands. The brokers are up by then.
const OTHERS_START: Time = Time(2_000_000);
/// The simulated CPU time that a process, such as a broker or a client, takes to handle one event.
const STEP_COST: Micros = Micros(20);
/// The wall clock time at which every run starts: 2020-09-13 12:26:40 UTC.
const EPOCH_MILLIS: i64 = 1_600_000_000_000;

/// The specification of a simulated cluster, and the id of the node that runs admin commands.
#[derive(Clone, Debug)]
pub struct ClusterPlan {
    /// The nodes, network and disks of the simulated cluster.
    pub spec: WorldSpec,
    /// The node that runs admin commands.
    pub operator: NodeId,
}

/// Returns the feature levels with which the scenario formats the storage of a KRaft cluster.
pub(crate) fn formatted_features(scenario: &Scenario) -> features::Levels {
    let level = |(name, Setting(level)): &(String, Setting)| {
        Some((name.as_str().into(), features::parse(name, level)?))
    };
    scenario.cluster.features.0.iter().filter_map(level).collect_btree_map()
}

/// Builds the specification of a scenario's simulated cluster for the given Kafka release (`era`).
pub fn plan(ready: &ValidScenario, era: &Era) -> ClusterPlan {
    plan_with(ready.scenario(), &ready.names, era)
}

/// Like [`plan`], with the nodes in `names`. These can include brokers that later steps of a Rust test add.
pub(crate) fn plan_with(scenario: &Scenario, names: &Names, era: &Era) -> ClusterPlan {
    const CHECKED: &str = "the scenario's settings are valid, because they were checked before the run";
    let node = |name: &str, kind: NodeKind, starts_at: Time| NodeSpec {
        name: name.to_owned(),
        era: of_node(scenario, era, name),
        kind,
        starts_at,
    };
    let has_quorum = has_quorum(scenario, era);
    let zookeeper_starts = if has_quorum { Time::NEVER } else { Time::ZERO };
    let mut nodes = vec![node("zookeeper", NodeKind::ZooKeeper, zookeeper_starts)];
    let first = scenario.cluster.first_to_start();
    let mut configs = BrokerConfigs::default();
    let protocol = Start { scenario, names, era }.protocol();
    for broker in &names.brokers {
        let own = of_node(scenario, era, &broker.name);
        let config = configs.of(scenario, &own, &broker.name, BrokerId(broker.id)).expect(CHECKED);
        let starts_at = if broker.name == first { CONTROLLER_STARTS } else { BROKERS_START };
        let is_combined = has_quorum && scenario.cluster.is_combined(&broker.name);
        let kind = if is_combined { NodeKind::Combined } else { NodeKind::Broker };
        let era = protocol.iter().fold(own, Era::with_protocol_of);
        nodes.push(NodeSpec { name: broker.name.clone(), era, kind: kind(Box::new(config)), starts_at });
    }
    let operator = NodeId(nodes.len() as u16);
    nodes.push(node("operator", NodeKind::Operator, OTHERS_START));
    for client in names.simulated_clients() {
        let own = of_node(scenario, era, &client.name);
        let kind = client_node(scenario, client, &own, &client_settings(client)).expect(CHECKED);
        nodes.push(node(
            &client.name,
            kind,
            if client.user().is_some() { Time::NEVER } else { OTHERS_START },
        ));
    }
    if has_quorum {
        for name in &names.controllers {
            let id = BrokerId(Controllers::id(name).expect("names of controllers are checked when read"));
            let config = configs.of(scenario, &of_node(scenario, era, name), name, id).expect(CHECKED);
            nodes.push(node(name, NodeKind::Controller(id, Box::new(config)), CONTROLLER_STARTS));
        }
    }
    // A Rust test adds these nodes while it runs, so each must get the id that it had then.
    for name in &names.added_nodes {
        let own = of_node(scenario, era, name);
        let kind = match names.client(name) {
            Some(client) => client_node(scenario, client, &own, &client_settings(client)).expect(CHECKED),
            None if names.admin_clients.contains(name) => NodeKind::Admin,
            None => {
                let id = BrokerId(broker_id(name).expect("an added node is a client or a broker"));
                NodeKind::Broker(Box::new(configs.of(scenario, &own, name, id).expect(CHECKED)))
            }
        };
        nodes.push(node(name, kind, Time::NEVER));
    }
    let network = &scenario.cluster.network;
    let default = NetworkSpec::default();
    let network = NetworkSpec {
        latency: network.latency.map_or(default.latency, |span| span.0),
        jitter: network.jitter.map_or(default.jitter, |span| span.0),
        bytes_per_second: network.bandwidth,
    };
    let disks = &scenario.cluster.disks;
    let default = DiskSpec::default();
    let disks = DiskSpec {
        journal: match disks.journal {
            JournalWord::InOrder => Journal::InOrder,
            JournalWord::Strict => Journal::Strict,
        },
        flush: disks.flush.map_or(default.flush, |span| span.0),
        written_back: match disks.written_back {
            None => default.written_back,
            Some(WrittenBack::Never) => None,
            Some(WrittenBack::After(span)) => Some(span.0),
        },
    };
    let initial = scenario.cluster.initial_controllers.iter().flatten();
    let spec = WorldSpec {
        nodes,
        network,
        addresses: scenario.cluster.network.addresses(&scenario.cluster.advertise),
        disks,
        step_cost: STEP_COST,
        epoch_millis: EPOCH_MILLIS,
        features: formatted_features(scenario),
        initial_controllers: initial.filter_map(|name| Controllers::id(name)).map(BrokerId).collect(),
    };
    ClusterPlan { spec, operator }
}
