//! Checks and describes the conditions on the controller, the KRaft quorum, and which nodes are alive.

use super::Claim;
use crate::language::check::mentions::{NodeKinds, role};
use crate::language::check::names::Names;
use crate::language::check::worlds::{Cluster, needs_quorum};
use crate::language::grammar::condition::claim;
use crate::language::grammar::condition::cluster::{ControllerIs, Presence, QuorumIs, SessionIs};
use crate::language::grammar::words::Role;
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use std::fmt;

impl Claim<ControllerIs> for claim::Controller {
    fn check(is: &ControllerIs, names: &Names, path: &Path) -> Result<(), Found> {
        is.is.as_ref().map_or(Ok(()), |is| role(names, is, NodeKinds::Controllers, &path.key("is")))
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

    fn say(broker: &Role, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{broker} is fenced")
    }
}

impl Claim<SessionIs> for claim::SessionOf {
    fn check(is: &SessionIs, names: &Names, path: &Path) -> Result<(), Found> {
        role(names, &is.node, NodeKinds::Brokers, &path.key("node"))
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

    fn say(node: &Role, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{node} is up")
    }
}
