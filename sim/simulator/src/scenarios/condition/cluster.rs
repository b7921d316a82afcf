//! Conditions on the cluster as a whole: the controller, the KRaft quorum, and which nodes are alive.

use super::{Claim, claim};
use crate::scenarios::check::mentions::{NodeKinds, role};
use crate::scenarios::check::worlds::{Cluster, needs_quorum};
use crate::scenarios::names::Names;
use crate::scenarios::problem::Problem;
use crate::scenarios::run::watch::Watch;
use crate::scenarios::source::{Found, Path};
use crate::scenarios::strict::{objects, words};
use crate::scenarios::words::{Many, Role};
use kafka::collections::SharedSort;
use kafka::ids::{BrokerId, ControllerEpoch, LeaderEpoch, NodeId};
use kafka::raft::client::RaftClient;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The expected active controller.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct ControllerIs {
    /// The node that must be the active controller: a broker in a ZooKeeper cluster, or a member of the controller
    /// quorum in a KRaft cluster. Default: any node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub is: Option<Role>,
    /// The controller epoch. With KRaft, the leader epoch of the quorum.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub epoch: Option<i32>,
}

/// The expected state of a broker's ZooKeeper or KRaft session.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct SessionIs {
    /// The broker whose session is checked.
    pub node: Role,
    /// Whether the broker's session exists.
    pub is: Presence,
}

/// The expected state of the KRaft quorum, according to its leader. Omitted keys are not checked.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct QuorumIs {
    /// The controller that leads the quorum.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leader: Option<Role>,
    /// The leader epoch of the KRaft quorum.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub epoch: Option<i32>,
    /// The exact set of voters, in any order.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub voters: Option<Many<Role>>,
}

/// Whether a broker's ZooKeeper or KRaft session exists.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case", remote = "Self")]
pub enum Presence {
    /// The broker has a ZooKeeper session. With KRaft, the broker is unfenced.
    There,
    /// The broker has no ZooKeeper session. With KRaft, the broker is fenced.
    Gone,
}

objects!(ControllerIs, SessionIs, QuorumIs);
words!(Presence);

impl Claim<ControllerIs> for claim::Controller {
    fn check(is: &ControllerIs, names: &Names, path: &Path) -> Result<(), Found> {
        is.is.as_ref().map_or(Ok(()), |is| role(names, is, NodeKinds::Controllers, &path.key("is")))
    }

    fn holds(is: &ControllerIs, watch: &Watch<'_>) -> bool {
        let (broker, epoch) = watch.observed().controller();
        let Some(broker) = broker else { return false };
        let nodes = &watch.world.nodes;
        let node = nodes.broker_node(broker);
        let by_zookeeper = node.filter(|_| nodes.has_zookeeper());
        let is_active = match by_zookeeper.and_then(|node| nodes.broker(node)) {
            Some(active) => active.controller_epoch() == epoch && epoch.is_some(),
            None => nodes.active_controller().is_some_and(|(active, _)| Some(active) == node),
        };
        is_active
            && is.is.as_ref().is_none_or(|role| watch.broker(role) == Some(broker))
            && is.epoch.is_none_or(|wanted| epoch == Some(ControllerEpoch(wanted)))
    }

    fn what_is(_: &ControllerIs, watch: &Watch<'_>) -> Vec<String> {
        let (observed, nodes) = (watch.observed(), &watch.world.nodes);
        let (broker, epoch) = observed.controller();
        let broker = broker.map_or("no node".to_owned(), |broker| observed.name(broker));
        let epoch = epoch.map_or("none".to_owned(), |epoch| epoch.to_string());
        let knows = nodes.brokers().filter(|(_, broker)| broker.controller_epoch().is_some());
        let knows: Vec<&str> = knows.map(|(node, _)| nodes.name(node)).collect();
        vec![match nodes.has_zookeeper() {
            true => format!(
                "{broker} owns the /controller znode; the controller epoch is {epoch}; \
                 brokers that act as controller: [{acting_controllers}]",
                acting_controllers = knows.join(", ")
            ),
            false => format!("{broker} is the active controller; the controller epoch is {epoch}"),
        }]
    }

    fn say(is: &ControllerIs, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&is.is, is.epoch) {
            (Some(node), Some(epoch)) => write!(f, "{node} is the controller in controller epoch {epoch}"),
            (Some(node), None) => write!(f, "{node} is the controller"),
            (None, Some(epoch)) => write!(f, "there is a controller in controller epoch {epoch}"),
            (None, None) => f.write_str("there is an active controller"),
        }
    }
}

/// Returns the quorum member that considers itself the leader. If several do, returns the one with the highest epoch.
fn leader<'a>(watch: &Watch<'a>) -> Option<(NodeId, &'a RaftClient)> {
    let nodes = &watch.world.nodes;
    let members = nodes.controllers().filter_map(|(node, _)| Some((node, nodes.quorum_controller(node)?.1)));
    let leads =
        |(_, raft): &(NodeId, &RaftClient)| matches!(raft.role(), kafka::raft::quorum_state::Role::Leader(_));
    members.filter(leads).max_by_key(|(_, raft)| raft.election().epoch)
}

fn voters(raft: &RaftClient) -> Vec<BrokerId> {
    raft.voters().iter().map(|voter| voter.id).collect()
}

fn sorted(mut ids: Vec<BrokerId>) -> Vec<BrokerId> {
    ids.shared_sort();
    ids
}

impl Claim<QuorumIs> for claim::Quorum {
    fn check(is: &QuorumIs, names: &Names, path: &Path) -> Result<(), Found> {
        if is.leader.is_none() && is.epoch.is_none() && is.voters.is_none() {
            let problem = Problem::new("the `quorum` condition has no fields to check")
                .help("expected `leader`, `epoch` or `voters`");
            return Err((path.clone(), problem));
        }
        if let Some(leader) = &is.leader {
            role(names, leader, NodeKinds::Controllers, &path.key("leader"))?;
        }
        let mut voters = is.voters.iter().flat_map(|voters| &voters.0).enumerate();
        voters.try_for_each(|(index, one)| {
            role(names, one, NodeKinds::Controllers, &path.key("voters").index(index))
        })
    }

    fn exists(_: &QuorumIs, cluster: &Cluster<'_>) -> Result<(), Problem> {
        needs_quorum(
            cluster,
            "with ZooKeeper, use the `controller` condition: {\"controller\": {\"is\": \"broker-1\"}}",
        )
    }

    fn holds(is: &QuorumIs, watch: &Watch<'_>) -> bool {
        let Some((node, raft)) = leader(watch) else { return false };
        let wanted = |voters: &Many<Role>| -> Option<Vec<BrokerId>> {
            voters.0.iter().map(|role| watch.broker(role)).collect()
        };
        is.leader.as_ref().is_none_or(|role| watch.observed().find(role).ok() == Some(node))
            && is.epoch.is_none_or(|epoch| raft.election().epoch == LeaderEpoch(epoch))
            && is.voters.as_ref().is_none_or(|voters| {
                wanted(voters).is_some_and(|wanted| sorted(wanted) == sorted(self::voters(raft)))
            })
    }

    fn what_is(_: &QuorumIs, watch: &Watch<'_>) -> Vec<String> {
        let Some((node, raft)) = leader(watch) else { return vec!["the quorum has no leader".to_owned()] };
        let voters: Vec<String> =
            self::voters(raft).into_iter().map(|voter| watch.observed().name(voter)).collect();
        let epoch = raft.election().epoch;
        let controller = watch.world.nodes.name(node);
        let voters = voters.join(", ");
        vec![format!("{controller} leads the quorum in epoch {epoch}; voters: {voters}")]
    }

    fn say(is: &QuorumIs, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&is.leader, is.epoch) {
            (Some(controller), Some(epoch)) => write!(f, "{controller} leads the quorum in epoch {epoch}")?,
            (Some(controller), None) => write!(f, "{controller} leads the quorum")?,
            (None, Some(epoch)) => write!(f, "the quorum has a leader in epoch {epoch}")?,
            (None, None) => f.write_str("the quorum has a leader")?,
        }
        let Some(voters) = &is.voters else { return Ok(()) };
        let voter_names = voters.0.iter().map(Role::to_string).collect::<Vec<_>>().join(", ");
        write!(f, ", and the quorum's voters are {{{voter_names}}}")
    }
}

impl Claim<Role> for claim::Fenced {
    fn check(whom: &Role, names: &Names, path: &Path) -> Result<(), Found> {
        role(names, whom, NodeKinds::Brokers, path)
    }

    fn exists(_: &Role, cluster: &Cluster<'_>) -> Result<(), Problem> {
        let instead = "with ZooKeeper, check the broker's session: {\"session_of\": {\"node\": \"broker-1\", \
             \"is\": \"gone\"}}";
        needs_quorum(cluster, instead)
    }

    fn holds(whom: &Role, watch: &Watch<'_>) -> bool {
        watch.broker(whom).is_some_and(|broker| !watch.observed().is_registered(broker))
    }

    fn what_is(broker: &Role, watch: &Watch<'_>) -> Vec<String> {
        let is_fenced = claim::Fenced::holds(broker, watch);
        vec![if is_fenced { format!("{broker} is fenced") } else { format!("{broker} is not fenced") }]
    }

    fn say(broker: &Role, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{broker} is fenced")
    }
}

impl Claim<SessionIs> for claim::SessionOf {
    fn check(is: &SessionIs, names: &Names, path: &Path) -> Result<(), Found> {
        role(names, &is.node, NodeKinds::Brokers, &path.key("node"))
    }

    fn holds(is: &SessionIs, watch: &Watch<'_>) -> bool {
        let matches = |broker| watch.observed().is_registered(broker) == (is.is == Presence::There);
        watch.broker(&is.node).is_some_and(matches)
    }

    fn what_is(is: &SessionIs, watch: &Watch<'_>) -> Vec<String> {
        let observed = watch.observed();
        vec![match observed.find(&is.node) {
            Ok(node) => {
                let there = observed.broker_id(node).is_some_and(|broker| observed.is_registered(broker));
                let broker = watch.world.nodes.name(node);
                match there {
                    true => format!("{broker} has a ZooKeeper or KRaft session"),
                    false => format!("{broker} has no ZooKeeper or KRaft session"),
                }
            }
            Err(problem) => problem.what,
        }]
    }

    fn say(is: &SessionIs, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let broker = &is.node;
        match is.is {
            Presence::There => write!(f, "session of {broker} exists"),
            Presence::Gone => write!(f, "session of {broker} is gone"),
        }
    }
}

impl Claim<Role> for claim::Alive {
    fn check(whom: &Role, names: &Names, path: &Path) -> Result<(), Found> {
        role(names, whom, NodeKinds::Nodes, path)
    }

    fn holds(whom: &Role, watch: &Watch<'_>) -> bool {
        watch
            .observed()
            .find(whom)
            .is_ok_and(|node| watch.observed().runs(node) && !watch.observed().hangs(node))
    }

    fn what_is(whom: &Role, watch: &Watch<'_>) -> Vec<String> {
        let observed = watch.observed();
        vec![match observed.find(whom) {
            Ok(node) => {
                let node_name = watch.world.nodes.name(node);
                if observed.hangs(node) {
                    format!("{node_name} hangs during shutdown")
                } else if observed.runs(node) {
                    format!("{node_name} is up")
                } else {
                    format!("{node_name} is down")
                }
            }
            Err(problem) => problem.what,
        }]
    }

    fn say(node: &Role, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{node} is up")
    }
}
