//! The addresses that a client keeps for one connection, and which of them it tries next (`NodeConnectionState`).

use crate::endpoint::{Address, Host, Hosts};
use crate::rules::client::address_lookup::AddressLookup;

/// The result of a client's latest lookup of a host.
#[derive(Clone, Debug)]
pub(super) struct Addresses {
    pub host: Host,
    /// The addresses of the host. Empty if the next attempt must look it up.
    resolved: Vec<Address>,
    /// The place in `resolved` of the latest attempt.
    index: usize,
    last_tried: Option<Address>,
}

impl Addresses {
    /// Creates the state of a host that the client has not looked up.
    pub fn new(host: Host) -> Addresses {
        Addresses { host, resolved: Vec::new(), index: 0, last_tried: None }
    }

    /// Returns whether the client has tried an address of the host.
    pub fn is_used(&self) -> bool {
        self.last_tried.is_some()
    }

    /// Returns the address for the next attempt, or `None` if the lookup fails. Unless the client `uses_all`
    /// addresses, it keeps only the first.
    pub fn advance(&mut self, rule: AddressLookup, uses_all: bool, hosts: &mut dyn Hosts) -> Option<Address> {
        if !self.resolved.is_empty() {
            self.index = (self.index + 1) % self.resolved.len();
        }
        if self.resolved.is_empty() || (self.index == 0 && rule.repeats()) {
            self.resolved = hosts.resolve(self.host);
            if !uses_all {
                self.resolved.truncate(1);
            }
            let is_repeated = self.resolved.len() > 1 && Some(self.resolved[0]) == self.last_tried;
            self.index = usize::from(is_repeated && rule.skips_last_tried());
        }
        self.last_tried = Some(*self.resolved.get(self.index)?);
        self.last_tried
    }

    /// Handles the end of an established connection.
    pub fn on_disconnect(&mut self, rule: AddressLookup) {
        if rule.follows_disconnect() {
            self.resolved.clear();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::endpoint::Advertised;
    use crate::era::Era;
    use crate::ids::NodeId;

    /// A name with three addresses. Each lookup adds `moves` to them.
    struct Dns {
        first: u32,
        moves: u32,
    }

    impl Hosts for Dns {
        fn resolve(&mut self, _: Host) -> Vec<Address> {
            let addresses = (self.first..self.first + 3).map(Address::Machine).collect();
            self.first += self.moves;
            addresses
        }

        fn configured(&self, server: NodeId) -> Advertised {
            Advertised::name_of(server)
        }
    }

    fn attempts(release: &str, uses_all: bool, moves: u32, are_accepted: bool) -> [Option<Address>; 4] {
        let rule = Era::parse(release).unwrap().rules.address_lookup;
        let (mut addresses, mut dns) = (Addresses::new(Host::AllBrokers), Dns { first: 1, moves });
        [(); 4].map(|()| {
            let address = addresses.advance(rule, uses_all, &mut dns);
            if are_accepted {
                addresses.on_disconnect(rule);
            }
            address
        })
    }

    fn machines(numbers: [u32; 4]) -> [Option<Address>; 4] {
        numbers.map(|number| Some(Address::Machine(number)))
    }

    #[test]
    fn a_name_is_looked_up_again_when_its_addresses_have_failed() {
        assert_eq!(attempts("2.0", false, 10, false), machines([1, 11, 21, 31]));
        assert_eq!(attempts("2.1.0", false, 10, false), machines([1, 1, 1, 1]));
        assert_eq!(attempts("2.1.0", true, 10, false), machines([1, 2, 3, 1]));
        assert_eq!(attempts("2.1.1", true, 10, false), machines([1, 2, 3, 11]));
        assert_eq!(attempts("4.4", true, 10, false), machines([1, 2, 3, 11]));
    }

    #[test]
    fn a_lost_connection_starts_the_list_again() {
        assert_eq!(attempts("2.7.0", true, 0, true), machines([1, 2, 3, 1]));
        assert_eq!(attempts("2.8", true, 0, true), machines([1, 1, 1, 1]));
        assert_eq!(attempts("3.7", true, 0, true), machines([1, 2, 1, 2]));
    }
}
