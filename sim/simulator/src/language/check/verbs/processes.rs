//! Checks the steps that kill, pause and fence processes.

use super::Verb;
use crate::language::check::mentions::{NodeKinds, role};
use crate::language::check::names::Names;
use crate::language::check::worlds::{Cluster, needs_zookeeper};
use crate::language::grammar::step::verb;
use crate::language::grammar::words::Role;
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;

impl Verb<Role> for verb::Kill {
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
