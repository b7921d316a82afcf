//! The names and addresses under which the programs of a run in virtual time reach Kafka and each other.

use crate::host::Names;
use simulator::base::part_name::PartName;
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

/// The name that Kafka has unless a part has it.
pub(crate) const KAFKA: &str = "kafka";

/// Kafka has this address, and the parts have those that follow it.
const ADDRESS_OF_KAFKA: Ipv4Addr = Ipv4Addr::new(127, 77, 0, 1);

#[derive(Clone, Default, Debug)]
pub(crate) struct PartNames {
    /// The names of Kafka besides [`KAFKA`].
    pub of_kafka: Vec<String>,
    /// All names of each server, stub, registry and service.
    pub of_parts: Vec<(PartName, Vec<String>)>,
    /// Where each port of `localhost` leads.
    pub published: BTreeMap<u16, Target>,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Target {
    Kafka,
    Part(PartName, u16),
}

impl PartNames {
    /// Returns `None` for a command that nothing connects to.
    pub fn address_of(&self, part: PartName) -> Option<IpAddr> {
        let position = self.of_parts.iter().position(|(own, _)| *own == part)?;
        Some(Ipv4Addr::from_bits(ADDRESS_OF_KAFKA.to_bits() + 1 + position as u32).into())
    }

    pub fn socket_of(&self, part: PartName, port: u16) -> SocketAddr {
        SocketAddr::new(self.address_of(part).expect("a part with a port has an address"), port)
    }

    /// Returns whether a part has a name. Host names ignore case.
    pub fn is_of_part(&self, name: &str) -> bool {
        self.of_parts.iter().flat_map(|(_, names)| names).any(|own| own.eq_ignore_ascii_case(name))
    }

    /// `brokers` has the addresses on which the brokers listen.
    pub fn for_host(&self, brokers: Vec<SocketAddr>) -> Names {
        let mut of_kafka = self.of_kafka.clone();
        if !self.is_of_part(KAFKA) && !of_kafka.iter().any(|name| name == KAFKA) {
            of_kafka.push(KAFKA.to_owned());
        }
        let mut hosts = BTreeMap::from([(ADDRESS_OF_KAFKA.into(), of_kafka)]);
        for (part, names) in &self.of_parts {
            hosts.insert(self.address_of(*part).expect("the part is listed"), names.clone());
        }
        let socket_of = |port: u16, target: Target| match target {
            Target::Kafka => SocketAddr::new(ADDRESS_OF_KAFKA.into(), port),
            Target::Part(part, own) => self.socket_of(part, own),
        };
        let published =
            self.published.iter().map(|(port, target)| (*port, socket_of(*port, *target))).collect();
        Names { hosts, published, pool: Some((ADDRESS_OF_KAFKA.into(), brokers)) }
    }
}
