//! The names and addresses under which a real program in virtual time knows the hosts of the simulated network. All
//! those addresses are on loopback.

use kafka::endpoint::Address;
use kafka::ids::{BrokerId, NodeId};
use std::net::{IpAddr, Ipv4Addr};

/// The port of a broker at each of these hosts. It is none of those at which 127.0.0.1 leads to a broker, so that a
/// client finds nothing at an advertised `localhost`.
pub(crate) const PORT_OF_HOSTS: u16 = 9088;

const FIRST_STABLE: Ipv4Addr = Ipv4Addr::new(127, 78, 0, 1);
const FIRST_MACHINE: Ipv4Addr = Ipv4Addr::new(127, 80, 0, 1);

pub(crate) fn name_of(broker: BrokerId) -> String {
    format!("broker-{}.kafka.test", broker.0)
}

pub(crate) fn ip_of(address: Address) -> Ipv4Addr {
    match address {
        Address::Machine(number) => Ipv4Addr::from_bits(FIRST_MACHINE.to_bits() + number),
        Address::Stable(node) => Ipv4Addr::from_bits(FIRST_STABLE.to_bits() + u32::from(node.0)),
        Address::Loopback => Ipv4Addr::LOCALHOST,
    }
}

/// Returns the machine's or stable address that a program knows as `ip`.
pub(crate) fn address_at(ip: Ipv4Addr) -> Option<Address> {
    let after = |first: Ipv4Addr| ip.to_bits().checked_sub(first.to_bits());
    let stable = || Some(Address::Stable(NodeId(after(FIRST_STABLE)?.try_into().ok()?)));
    after(FIRST_MACHINE).map(Address::Machine).or_else(stable)
}

/// Returns an address that a program has used, if it is one of the simulated network.
pub(crate) fn simulated_ip(ip: IpAddr) -> Option<Ipv4Addr> {
    match ip {
        IpAddr::V4(ip) if ip.is_loopback() && address_at(ip).is_some() => Some(ip),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_address_has_its_own_ip_on_loopback() {
        let last = NodeId(u16::MAX);
        for address in
            [Address::Machine(0), Address::Machine(70_000), Address::Stable(NodeId(0)), Address::Stable(last)]
        {
            assert!(ip_of(address).is_loopback());
            assert_eq!(address_at(ip_of(address)), Some(address));
        }
        assert_eq!(address_at(ip_of(Address::Loopback)), None);
    }
}
