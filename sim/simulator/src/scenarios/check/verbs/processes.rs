//! Checks the steps that kill, pause, restart and fence processes.

use super::Verb;
use crate::scenarios::check::mentions::{NodeKinds, role};
use crate::scenarios::check::names::Names;
use crate::scenarios::check::worlds::{Cluster, needs_zookeeper};
use crate::scenarios::grammar::step::verb;
use crate::scenarios::grammar::words::Role;
use crate::scenarios::syntax::problem::{Found, Problem};
use crate::scenarios::syntax::source::Path;

impl Verb<Role> for verb::Kill {
    fn check(whom: &Role, names: &Names, path: &Path) -> Result<(), Found> {
        role(names, whom, NodeKinds::Processes, path)
    }
}

impl Verb<Role> for verb::Restart {
    fn check(whom: &Role, names: &Names, path: &Path) -> Result<(), Found> {
        role(names, whom, NodeKinds::Processes, path)
    }
}

impl Verb<Role> for verb::Pause {
    fn check(whom: &Role, names: &Names, path: &Path) -> Result<(), Found> {
        role(names, whom, NodeKinds::Nodes, path)
    }

    fn exists(whom: &Role, cluster: &Cluster<'_>) -> Result<(), Problem> {
        match whom {
            Role::Node(name) if name == "zookeeper" => {
                needs_zookeeper(cluster, "pause the KRaft controller instead: {\"pause\": \"controller\"}")
            }
            _ => Ok(()),
        }
    }
}

impl Verb<Role> for verb::Resume {
    fn check(whom: &Role, names: &Names, path: &Path) -> Result<(), Found> {
        role(names, whom, NodeKinds::Nodes, path)
    }

    fn needs_time(_: &Role) -> bool {
        false
    }
}

impl Verb<Role> for verb::Fence {
    fn check(whom: &Role, names: &Names, path: &Path) -> Result<(), Found> {
        role(names, whom, NodeKinds::Brokers, path)
    }
}

impl Verb<Role> for verb::ExpireSession {
    fn check(whom: &Role, names: &Names, path: &Path) -> Result<(), Found> {
        role(names, whom, NodeKinds::Brokers, path)
    }

    fn exists(_: &Role, cluster: &Cluster<'_>) -> Result<(), Problem> {
        needs_zookeeper(cluster, "use `fence`, which works with both ZooKeeper and KRaft")
    }
}
