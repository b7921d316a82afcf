//! Evaluates the conditions on the controller, the KRaft quorum, and which nodes are alive.

use super::Evaluate;
use super::partitions::same_brokers;
use crate::language::grammar::condition::claim;
use crate::language::grammar::condition::cluster::{ControllerIs, Presence, QuorumIs, SessionIs};
use crate::language::grammar::words::Role;
use crate::runner::watch::Watch;
use kafka::ids::{BrokerId, ControllerEpoch, LeaderEpoch, NodeId};
use kafka::raft::client::RaftClient;

impl Evaluate<ControllerIs> for claim::Controller {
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

impl Evaluate<QuorumIs> for claim::Quorum {
    fn holds(is: &QuorumIs, watch: &Watch<'_>) -> bool {
        let Some((node, raft)) = leader(watch) else { return false };
        is.leader.as_ref().is_none_or(|role| watch.observed().find(role).ok() == Some(node))
            && is.epoch.is_none_or(|epoch| raft.election().epoch == LeaderEpoch(epoch))
            && is.voters.as_ref().is_none_or(|wanted| same_brokers(&voters(raft), &wanted.0, watch))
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
}

impl Evaluate<Role> for claim::Fenced {
    fn holds(whom: &Role, watch: &Watch<'_>) -> bool {
        watch.broker(whom).is_some_and(|broker| !watch.observed().is_registered(broker))
    }

    fn what_is(broker: &Role, watch: &Watch<'_>) -> Vec<String> {
        let is_fenced = claim::Fenced::holds(broker, watch);
        vec![if is_fenced { format!("{broker} is fenced") } else { format!("{broker} is not fenced") }]
    }
}

impl Evaluate<SessionIs> for claim::SessionOf {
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
}

impl Evaluate<Role> for claim::Alive {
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
}
