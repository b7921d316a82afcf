//! Ends all faults, and waits until the cluster has recovered.

use super::list;
use crate::serve::session::Next;
use kafka::ids::{BrokerId, NodeId, TopicPartition};
use serde_json::{Value, json};
use simulator::base::nodes::{Process, Status};
use simulator::scenarios::observe::ClusterView;
use simulator::simulation::World;

/// The seconds that the cluster has for its recovery.
const MOST_SECONDS: u32 = 120;

/// How time passes during a recovery.
#[derive(Copy, Clone)]
pub(in crate::serve) enum Wait {
    /// At once, because no client needs to take part.
    Skipped,
    InRealTime,
}

pub(in crate::serve) struct Recovery {
    wait: Wait,
    /// The id of the list of steps that is running.
    list: Option<u64>,
    /// The seconds that the cluster has had so far.
    seconds: u32,
    /// What the last [`Recovery::inspect`] has found. `None` if the cluster must be inspected again.
    found: Option<Found>,
}

enum Found {
    Recovered,
    /// The cluster has not recovered. These steps end its faults.
    Impaired(Vec<Value>),
}

/// The state of a recovery.
pub(in crate::serve) enum Recovered {
    /// The session must perform this action.
    Needs(Next),
    Waiting,
    /// The recovery is over, with a warning if it has not succeeded.
    Yes(Option<String>),
}

impl Recovery {
    pub fn new(wait: Wait) -> Recovery {
        Recovery { wait, list: None, seconds: 0, found: None }
    }

    /// Returns the state of the recovery. `last_list` is the id of the session's last list of steps.
    pub fn next(&mut self, last_list: &mut u64) -> Recovered {
        if self.list.is_some() {
            return Recovered::Waiting;
        }
        let mut steps = match self.found.take() {
            None => return Recovered::Needs(Next::Inspect),
            Some(Found::Recovered) => return Recovered::Yes(None),
            Some(Found::Impaired(_)) if self.seconds >= MOST_SECONDS => {
                return Recovered::Yes(Some(format!(
                    "the cluster has not recovered from its faults after {MOST_SECONDS} s: a broker is not running, \
                     or a partition lacks a leader or an in-sync replica"
                )));
            }
            Some(Found::Impaired(steps)) => steps,
        };
        let (verb, seconds) = match self.wait {
            Wait::Skipped => ("skip", 5),
            Wait::InRealTime => ("run_for", if self.seconds == 0 { 1 } else { 3 }),
        };
        self.seconds += seconds;
        steps.push(json!({ verb: format!("{seconds}s") }));
        let input = list(steps, last_list);
        self.list = Some(*last_list);
        Recovered::Needs(Next::Input(input))
    }

    pub fn on_list_done(&mut self, id: u64) {
        if self.list.take_if(|own| *own == id).is_some() {
            self.found = None;
        }
    }

    /// Checks whether the cluster has recovered.
    pub fn inspect(&mut self, world: &World) {
        let (nodes, observed) = (&world.nodes, ClusterView(world));
        let has_zookeeper = nodes.has_zookeeper();
        let is_server = |node: &NodeId| match &*nodes.slot(*node).process {
            Process::ZooKeeper(_) => has_zookeeper,
            // A broker that a later step adds has not started yet.
            Process::Broker(_) | Process::Controller(_) => nodes.slot(*node).life > 0,
            _ => false,
        };
        let servers: Vec<NodeId> = (0..nodes.slots.len() as u16).map(NodeId).filter(is_server).collect();
        let mut steps = Vec::new();
        if self.seconds == 0 {
            let names: Vec<&str> = servers.iter().map(|node| nodes.name(*node)).collect();
            let all = [&names[..], &["clients"]].concat();
            steps.push(
                json!({ "say": "The server ends all faults, and waits until the cluster has recovered." }),
            );
            steps.extend([json!({ "release": "all" }), json!({ "heal": { "from": names, "to": all } })]);
        }
        steps.extend(servers.iter().flat_map(|node| match nodes.slot(*node).status {
            Status::Down => {
                restart(nodes.name(*node), has_zookeeper && nodes.broker_nodes().any(|(_, it)| it == *node))
            }
            Status::Paused => vec![json!({ "resume": nodes.name(*node) })],
            Status::Up => Vec::new(),
        }));
        let is_complete = |partition: &TopicPartition| {
            let is_in_sync = |broker: &BrokerId| {
                let replica = nodes.broker_node(*broker).and_then(|node| observed.replica(node, *partition));
                replica.is_some()
                    && observed.state(*partition).is_some_and(|(state, _)| state.isr.contains(broker))
            };
            observed.leader(*partition).is_some() && observed.assigned(*partition).iter().all(is_in_sync)
        };
        let has_recovered = steps.is_empty()
            && nodes.active_controller().is_some()
            && nodes.brokers().all(|(_, broker)| broker.is_serving())
            && nodes.control_plane().partitions().iter().all(is_complete);
        self.found = Some(if has_recovered { Found::Recovered } else { Found::Impaired(steps) });
    }
}

/// Returns the steps that restart a node after an unclean shutdown.
pub(super) fn restart(node: &str, has_session: bool) -> Vec<Value> {
    // A broker exits at start-up if the ZooKeeper session of its previous process has not expired yet.
    let expire = [json!({ "expire_session": node }), json!({ "run_for": "100ms" })];
    expire.into_iter().filter(|_| has_session).chain([json!({ "restart": node })]).collect()
}
