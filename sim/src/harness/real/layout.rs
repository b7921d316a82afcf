//! The processes of a real run, with their ports.

use crate::host::Container;
use kafka::collections::SortedSet;
use kafka::config::USER_SETTING;
use kafka::era::{Era, Release};
use kafka::ids::{BrokerId, NodeId};
use simulator::base::nodes::{ALL_CLIENTS, client_node_name};
use simulator::language::check::eras::{self, has_quorum};
use simulator::language::check::names::ClientKind;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::cluster::Controllers;
use simulator::language::grammar::step::program_faults::named_client_ids;
use simulator::language::grammar::step::{Cut, Kind, SlowLink, Step};
use simulator::language::grammar::words::Role;
use simulator::language::syntax::source::Path;

/// A run has a network of its own, so all ports are free.
pub(super) const DRIVER_PORT: u16 = 7000;
pub(super) const ZOOKEEPER_PORT: u16 = 2181;
const FIRST_BROKER_PORT: u16 = 9092;
const FIRST_CONTROLLER_PORT: u16 = 9192;
const FIRST_LOGIN_PORT: u16 = 9292;

const ZOOKEEPER: &str = "zookeeper";
pub(super) const OPERATOR: &str = "operator";

pub(super) fn container(node: NodeId) -> Container {
    Container { number: node.0.into(), is_relayed: true, address: None }
}

pub(super) fn broker_port(node: NodeId) -> u16 {
    FIRST_BROKER_PORT + node.0
}

pub(super) fn controller_port(node: NodeId) -> u16 {
    FIRST_CONTROLLER_PORT + node.0
}

/// Returns the port of a broker's listener with SASL.
pub(super) fn login_port(node: NodeId) -> u16 {
    FIRST_LOGIN_PORT + node.0
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum NodeKind {
    ZooKeeper,
    Broker(BrokerId),
    Controller(BrokerId),
    Combined(BrokerId),
    Producer,
    Consumer,
    ShareConsumer,
    Operator,
    /// Clients of the user's programs, which run on another host: those with one `client.id`, or all others.
    Outside,
}

impl NodeKind {
    pub fn id(self) -> Option<BrokerId> {
        match self {
            NodeKind::Broker(id) | NodeKind::Controller(id) | NodeKind::Combined(id) => Some(id),
            _ => None,
        }
    }

    pub fn is_broker(self) -> bool {
        matches!(self, NodeKind::Broker(_) | NodeKind::Combined(_))
    }

    pub fn is_voter(self) -> bool {
        matches!(self, NodeKind::Controller(_) | NodeKind::Combined(_))
    }

    /// Returns whether the node runs a driver.
    pub fn is_client(self) -> bool {
        matches!(self, NodeKind::Producer | NodeKind::Consumer | NodeKind::ShareConsumer | NodeKind::Operator)
    }
}

/// The [`NodeId`] of a node is its position in the layout.
pub(crate) struct Layout {
    nodes: Vec<(String, NodeKind)>,
    pub has_quorum: bool,
    /// Whether one controller stands for the default quorum, which saves a third of a run's time.
    pub has_fewer_controllers: bool,
    /// Whether a client ever has a user.
    pub has_logins: bool,
}

impl Layout {
    pub fn of(ready: &ValidScenario, era: &Era) -> Layout {
        let cluster = &ready.scenario().cluster;
        let has_quorum = has_quorum(ready.scenario(), era);
        let has_fewer_controllers = has_quorum
            && cluster.controllers.is_none()
            && cluster.eras.0.iter().all(|(name, _)| Controllers::id(name).is_none())
            && cluster.controller_settings.0.is_empty()
            && !all_steps(ready).iter().any(|(_, step)| may_concern_controllers(step));
        let mut nodes = Vec::new();
        for broker in &ready.names.brokers {
            let is_combined = has_quorum && cluster.is_combined(&broker.name);
            let kind = if is_combined { NodeKind::Combined } else { NodeKind::Broker };
            nodes.push((broker.name.clone(), kind(BrokerId(broker.id))));
        }
        if has_quorum {
            for name in
                ready.names.controllers.iter().take(if has_fewer_controllers { 1 } else { usize::MAX })
            {
                let id = Controllers::id(name).expect("the names of controllers were validated");
                nodes.push((name.clone(), NodeKind::Controller(BrokerId(id))));
            }
        } else {
            nodes.push((ZOOKEEPER.to_owned(), NodeKind::ZooKeeper));
        }
        nodes.push((OPERATOR.to_owned(), NodeKind::Operator));
        for client in &ready.names.clients {
            let kind = match client.kind {
                ClientKind::Producer => NodeKind::Producer,
                ClientKind::Consumer if ready.names.share_consumers.contains(&client.name) => {
                    NodeKind::ShareConsumer
                }
                ClientKind::Consumer => NodeKind::Consumer,
            };
            nodes.push((client.name.clone(), kind));
        }
        if ready.scenario().service().is_some() {
            let named = named_client_ids(&ready.scenario().steps).into_iter().map(client_node_name);
            for name in [ALL_CLIENTS.to_owned()].into_iter().chain(named) {
                if nodes.iter().all(|(known, _)| *known != name) {
                    nodes.push((name, NodeKind::Outside));
                }
            }
        }
        Layout { nodes, has_quorum, has_fewer_controllers, has_logins: !users_of(ready).is_empty() }
    }

    pub fn all(&self) -> impl Iterator<Item = NodeId> + use<> {
        (0..self.nodes.len() as u16).map(NodeId)
    }

    /// Returns the nodes that have a process.
    pub fn processes(&self) -> Vec<NodeId> {
        self.select(|kind| kind != NodeKind::Outside)
    }

    /// Returns the nodes that a fault of the network hits if it names `node`.
    pub fn meant_by(&self, node: NodeId) -> Vec<NodeId> {
        if self.name(node) == ALL_CLIENTS {
            self.select(|kind| kind == NodeKind::Outside)
        } else {
            vec![node]
        }
    }

    /// Returns the node of a client of the user's programs.
    pub fn of_client_id(&self, client_id: &str) -> NodeId {
        self.find(&client_node_name(client_id)).or(self.find(ALL_CLIENTS)).expect("the run has such clients")
    }

    pub fn select(&self, is_wanted: impl Fn(NodeKind) -> bool) -> Vec<NodeId> {
        self.all().filter(|node| is_wanted(self.kind(*node))).collect()
    }

    pub fn name(&self, node: NodeId) -> &str {
        &self.nodes[usize::from(node.0)].0
    }

    pub fn kind(&self, node: NodeId) -> NodeKind {
        self.nodes[usize::from(node.0)].1
    }

    pub fn find(&self, name: &str) -> Option<NodeId> {
        self.all().find(|node| self.name(*node) == name)
    }

    pub fn with_id(&self, id: BrokerId) -> Option<NodeId> {
        self.all().find(|node| self.kind(*node).id() == Some(id))
    }

    /// ZooKeeper and the operator's tools are those of the cluster's release.
    pub fn first_release(&self, node: NodeId, ready: &ValidScenario, era: &Era) -> Release {
        match self.kind(node) {
            NodeKind::ZooKeeper | NodeKind::Operator | NodeKind::Outside => era.release,
            _ => eras::of_node(ready.scenario(), era, self.name(node)).release,
        }
    }

    pub fn ports(&self, node: NodeId) -> Vec<u16> {
        let kind = self.kind(node);
        let all = [
            (ZOOKEEPER_PORT, kind == NodeKind::ZooKeeper),
            (broker_port(node), kind.is_broker()),
            (login_port(node), kind.is_broker() && self.has_logins),
            (controller_port(node), kind.is_voter()),
        ];
        all.into_iter().filter_map(|(port, is_open)| is_open.then_some(port)).collect()
    }
}

pub(super) fn address(port: u16) -> String {
    format!("127.0.0.1:{port}")
}

pub(super) fn bootstrap_servers(brokers: &[NodeId], port: fn(NodeId) -> u16) -> String {
    Vec::from_iter(brokers.iter().map(|broker| address(port(*broker)))).join(",")
}

/// Returns every user that a client of a scenario ever has.
fn users_of(ready: &ValidScenario) -> SortedSet<&str> {
    let first = ready.names.clients.iter().filter_map(|client| client.spec.settings.get(USER_SETTING));
    let later = all_steps(ready).into_iter().filter_map(|(_, step)| match step {
        Step::RestartWith(restart) => restart.settings.get(USER_SETTING)?.as_ref(),
        Step::RollingRestart(roll) => roll.settings.get(USER_SETTING)?.as_ref(),
        _ => None,
    });
    first.chain(later).map(|user| user.0.trim()).filter(|user| !user.is_empty()).collect()
}

/// Returns the steps of a scenario with their places, including those inside `when`.
pub(crate) fn all_steps(ready: &ValidScenario) -> Vec<(Path, &Step)> {
    fn add<'a>(steps: &'a [Step], list: &Path, all: &mut Vec<(Path, &'a Step)>) {
        for (index, step) in steps.iter().enumerate() {
            all.push((list.index(index), step.bare()));
            if let Step::When(when) = step.bare() {
                add(&when.steps, &list.index(index).key("when").key("do"), all);
            }
        }
    }
    let mut all = Vec::new();
    add(&ready.scenario().steps, &Path::default().key("steps"), &mut all);
    all
}

/// Returns whether a step only prints something.
pub(crate) fn only_prints(step: &Step) -> bool {
    match step {
        Step::Expect(_) | Step::ExpectNoDamage(_) => false,
        Step::Jstack(_) | Step::DescribeTransaction(_) | Step::DescribeProducers(_) => true,
        other => other.kind() == Kind::Words,
    }
}

pub(super) fn is_zookeeper(role: &Role) -> bool {
    matches!(role, Role::Node(name) if name == ZOOKEEPER)
}

/// A wrong `true`, as for a topic named `quorum`, only costs time.
fn may_concern_controllers(step: &Step) -> bool {
    let hits_voters = match step {
        Step::Hold(messages) | Step::Drop(messages) => messages.from.is_none() && messages.to.is_none(),
        Step::Cut(Cut { from, to, .. }) | Step::SlowLink(SlowLink { from, to, .. }) => {
            from.0.iter().any(is_zookeeper) && to.0.iter().any(is_zookeeper)
        }
        Step::Delay(delay) => delay.from.is_none() && delay.to.is_none(),
        _ => false,
    };
    let text = serde_json::to_string(step).expect("a step can be written");
    !only_prints(step) && (hits_voters || text.contains("controller") || text.contains("quorum"))
}

/// Returns every release that a node of a scenario ever runs.
pub(crate) fn releases_of(ready: &ValidScenario, era: &Era) -> SortedSet<Release> {
    let layout = Layout::of(ready, era);
    let mut all = SortedSet::from_iter(layout.all().map(|node| layout.first_release(node, ready, era)));
    for (_, step) in all_steps(ready) {
        let release = match step {
            Step::RestartWith(restart) => &restart.release,
            Step::RollingRestart(roll) => &roll.release,
            _ => continue,
        };
        all.extend(
            release.as_deref().map(|text| eras::read(text).expect("the release was validated").release),
        );
    }
    all
}
