//! Executes the steps that change addresses and advertised listeners, or stop DNS.

use super::Act;
use crate::base::nodes::Status;
use crate::language::grammar::step::addresses::{Advertise, DnsOutage, HostWord, NewAddress};
use crate::language::grammar::step::verb;
use crate::language::grammar::words::{Role, Span};
use crate::language::syntax::problem::Problem;
use crate::language::syntax::source::Path;
use crate::runner::{At, Needs, Runner, Stop};
use kafka::endpoint::{Address, Listener};
use kafka::ids::NodeId;
use kafka::time::Micros;

/// Where a restarted node returns, and when clients can reach it.
#[derive(Default)]
pub(super) struct WayBack {
    /// `None` if the node keeps its address.
    address: Option<Address>,
    ready_after: Option<Span>,
    /// What the heading of the step says about it.
    pub words: String,
}

impl Runner<'_> {
    /// Resolves the keys `address` and `ready_after` of the restart at `path`.
    pub(super) fn way_back(
        &self,
        address: Option<&NewAddress>,
        ready_after: Option<Span>,
        path: &Path,
    ) -> Result<WayBack, Stop> {
        let (address, mut words) = match address {
            None => (None, String::new()),
            Some(NewAddress::New) => {
                (Some(self.world.kernel.network.addresses.unused()), " at a new address".to_owned())
            }
            Some(NewAddress::FormerOf(other)) => {
                let (address, name) = self.former_address(other, &path.key("address"))?;
                (Some(address), format!(" at the former address of {name}"))
            }
        };
        let ready_after = ready_after.filter(|span| span.0 > Micros::ZERO);
        words.extend(ready_after.map(|span| format!(", ready for clients after {span}")));
        Ok(WayBack { address, ready_after, words })
    }

    /// Returns the address at which a node ran before it went down or moved, and the node's name.
    fn former_address(&self, of: &Role, path: &Path) -> Result<(Address, String), Stop> {
        let (node, name) = self.find(of, path)?;
        let (nodes, addresses) = (&self.world.nodes, &self.world.kernel.network.addresses);
        let runs = |node: &NodeId| nodes.slot(*node).status != Status::Down;
        let last = addresses.of(node).filter(|_| !runs(&node)).or_else(|| addresses.former_of(node));
        let Some(address) = last else {
            let problem = Problem::new(format!("{name} still runs at its first address"))
                .help("stop it first, or restart it with `\"address\": \"new\"`");
            return Err(Stop::Bad((path.clone(), problem)));
        };
        if let Some(holder) = addresses.holder(address).filter(runs) {
            let holder = nodes.name(holder);
            let problem =
                Problem::new(format!("{holder} runs at the former address of {name} at this moment"))
                    .help("two running nodes cannot have one address");
            return Err(Stop::Bad((path.clone(), problem)));
        }
        Ok((address, name))
    }

    /// Gives a node that is about to start its address and the time at which it is ready.
    pub(super) fn prepare_return(&mut self, node: NodeId, way: &WayBack) {
        if let Some(address) = way.address {
            self.world.move_to(node, address);
        }
        if let Some(Span(span)) = way.ready_after {
            self.world.delay_readiness(node, span);
        }
    }
}

impl Act<Advertise> for verb::Advertise {
    fn no_effect(advertise: &Advertise, run: &Runner<'_>) -> Option<String> {
        let (node, addresses) = (run.who(&advertise.node)?, &run.world.kernel.network.addresses);
        let (name, listener) = (run.world.nodes.name(node), Listener::from(advertise.listener));
        if !addresses.has_listener(node, listener) {
            return Some(format!("{name} has no listener for {}", advertise.listener));
        }
        let is_so = addresses.next_host_kind(node, listener) == advertise.host.into();
        is_so.then(|| format!("the settings of {name} already have this host"))
    }

    fn act(advertise: &Advertise, run: &mut Runner<'_>, at: &At<'_>) -> Result<(), Stop> {
        let (node, name) = run.find(&advertise.node, &at.argument.key("node"))?;
        let host = match advertise.host {
            HostWord::Name => "its name",
            HostWord::Address => "its address",
            HostWord::Stable => "a stable address",
            HostWord::Localhost => "localhost",
        };
        run.heading(&format!("from its next start, {name} advertises {host} to {}", advertise.listener));
        run.world.advertise(node, advertise.listener.into(), advertise.host.into());
        Ok(())
    }

    fn needs(advertise: &Advertise, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        run.who(&advertise.node).map(|node| Needs::Start(node, run.world.nodes.slot(node).life))
    }
}

impl Act<DnsOutage> for verb::DnsOutage {
    fn no_effect(outage: &DnsOutage, run: &Runner<'_>) -> Option<String> {
        let is_covered =
            run.world.kernel.network.addresses.dns.fails_until() >= run.world.now() + outage.span.0;
        is_covered.then(|| "an earlier outage of DNS lasts as long".to_owned())
    }

    fn act(outage: &DnsOutage, run: &mut Runner<'_>, _: &At<'_>) -> Result<(), Stop> {
        run.heading(&format!("DNS fails for {}", outage.span));
        run.world.stop_dns(outage.span.0);
        Ok(())
    }

    fn needs(outage: &DnsOutage, run: &Runner<'_>, _: &At<'_>) -> Option<Needs> {
        // The lookups of real programs are not seen here.
        let has_real_clients = run.world.nodes.external().next().is_some();
        (!has_real_clients).then(|| Needs::Lookup(run.world.now(), run.world.now() + outage.span.0))
    }
}
