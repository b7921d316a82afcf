//! How a node returns in a rolling restart: at its old address, or at a new one as a pod does.

use kafka::time::Micros;
use serde_json::{Value, json};
use simulator::language::grammar::cluster::Cluster;
use simulator::language::grammar::file::Scenario;
use simulator::language::grammar::network::{Dns, HostWord};
use simulator::language::grammar::step::{Step, each_step};
use simulator::language::grammar::words::Span;

/// The time for which clients cannot reach a pod that has started, unless the user gives another.
const USUAL_DELAY: Span = Span(Micros::from_millis(15_000));

/// How the user's nodes return.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub struct Roll {
    pub has_new_addresses: bool,
    /// The time after a broker's start for which clients cannot reach it.
    pub ready_after: Option<Span>,
}

impl Roll {
    /// Adds what a file says to what the user's options say.
    pub fn with_file(self, scenario: &Scenario) -> Roll {
        let (mut steps, mut own) = (scenario.steps.clone(), Roll::default());
        each_step(&mut steps, &mut |step| {
            let (address, ready_after) = match step.bare() {
                Step::Restart(restart) => (&restart.address, restart.ready_after),
                Step::RollingRestart(roll) => (&roll.address, roll.ready_after),
                _ => return,
            };
            own.has_new_addresses |= address.is_some();
            own.ready_after =
                own.ready_after.max(ready_after.or(address.as_ref().map(|_| Span(Micros::ZERO))));
        });
        // These keys change nothing in a rolling restart at the old addresses.
        let Cluster { network, advertise, .. } = &scenario.cluster;
        let expects_moves = network.dns != Dns::default()
            || network.vacant.is_some()
            || [advertise.clients, advertise.brokers, advertise.controllers]
                .contains(&Some(HostWord::Stable));
        let has_new_addresses = self.has_new_addresses || own.has_new_addresses || expects_moves;
        let ready_after = self.ready_after.or(own.ready_after).or(has_new_addresses.then_some(USUAL_DELAY));
        Roll { has_new_addresses, ready_after }
    }

    fn delay(self) -> Option<Span> {
        self.ready_after.filter(|span| span.0 > Micros::ZERO)
    }

    /// Returns the steps that restart each kind of `servers`, with another `release` if there is one.
    pub fn steps(self, servers: &[&str], release: Option<&str>) -> Vec<Value> {
        let roll = |of: &&str| {
            let address = self.has_new_addresses.then_some("new");
            let ready_after = self.delay().filter(|_| *of == "brokers");
            let roll =
                json!({ "of": of, "release": release, "address": address, "ready_after": ready_after });
            json!({ "rolling_restart": roll })
        };
        // A send to a broker that its client never finds again fails after the default of delivery.timeout.ms.
        let aftermath =
            (self.has_new_addresses || self.delay().is_some()).then(|| json!({ "run_for": "150s" }));
        servers.iter().map(roll).chain(aftermath).collect()
    }

    /// Says how a node returns, to follow "Each is down for 5 s".
    pub fn in_words(self) -> String {
        let address = if self.has_new_addresses { "with a new address" } else { "at its old address" };
        let late = self.delay().map(|span| format!(". Clients reach a broker only {span} after its start"));
        format!("and returns {address}{}", late.unwrap_or_default())
    }

    /// Returns the assumption that a user of Kubernetes must correct.
    pub fn limit(self) -> Option<&'static str> {
        (!self.has_new_addresses).then_some(
            "A restarted node keeps its address. If it gets a new address, as a pod on Kubernetes does, give \
             --new-addresses.",
        )
    }
}
