//! Checks the steps that change addresses and advertised listeners, or stop DNS.

use super::Verb;
use crate::language::check::mentions::{NodeKinds, role};
use crate::language::check::names::Names;
use crate::language::check::worlds::{Cluster, needs_zookeeper};
use crate::language::grammar::network::ListenerWord;
use crate::language::grammar::step::addresses::{Advertise, DnsOutage, NewAddress};
use crate::language::grammar::step::restarts::Restart;
use crate::language::grammar::step::verb;
use crate::language::grammar::words::{Role, Span};
use crate::language::syntax::problem::{Found, Problem};
use crate::language::syntax::source::Path;
use kafka::time::Micros;

impl Restart {
    /// Returns whether the step moves the ZooKeeper ensemble, which never stops.
    pub(crate) fn moves_zookeeper(&self) -> bool {
        self.address.is_some() && matches!(&self.node, Role::Node(name) if name == "zookeeper")
    }
}

/// Returns the error for `ready_after` in a step, at `path`, that restarts `node`, unless that is a broker.
pub(super) fn check_readiness(names: &Names, node: &Role, path: &Path) -> Result<(), Found> {
    role(names, node, NodeKinds::Brokers, path).map_err(|_| {
        let problem = Problem::new(format!("{node} has no listener for clients that could become ready"));
        (path.key("ready_after"), problem.help("`ready_after` is only for brokers"))
    })
}

impl Verb<Restart> for verb::Restart {
    fn check(restart: &Restart, names: &Names, path: &Path) -> Result<(), Found> {
        if !restart.moves_zookeeper() {
            role(names, &restart.node, NodeKinds::Processes, &path.key("node"))?;
        }
        if let Some(NewAddress::FormerOf(other)) = &restart.address {
            role(names, other, NodeKinds::Nodes, &path.key("address"))?;
        }
        match restart.ready_after {
            Some(_) => check_readiness(names, &restart.node, path),
            None => Ok(()),
        }
    }

    fn exists(restart: &Restart, cluster: &Cluster<'_>) -> Result<(), Problem> {
        match restart.moves_zookeeper() {
            true => needs_zookeeper(cluster, "stop a KRaft controller, and restart it with a new `address`"),
            false => Ok(()),
        }
    }
}

impl Verb<Advertise> for verb::Advertise {
    fn check(advertise: &Advertise, names: &Names, path: &Path) -> Result<(), Found> {
        if advertise.listener == ListenerWord::Controllers {
            let problem = Problem::new(
                "the other nodes have a controller's host in their own settings, so this step would not change it",
            );
            let help =
                "expected `clients` or `brokers`; `cluster.advertise` sets the host of all controllers";
            return Err((path.key("listener"), problem.help(help)));
        }
        role(names, &advertise.node, NodeKinds::Brokers, &path.key("node"))
    }
}

impl Verb<DnsOutage> for verb::DnsOutage {
    fn check(outage: &DnsOutage, _: &Names, path: &Path) -> Result<(), Found> {
        if outage.span != Span(Micros::ZERO) {
            return Ok(());
        }
        Err((path.key("for"), Problem::new("`for` cannot be 0").help("expected a time such as \"1m\"")))
    }
}
