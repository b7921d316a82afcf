//! The settings with which a producer or a consumer finds the brokers.

use super::ConfigError;
use super::values::{Values, items, settings};
use crate::endpoint::{Endpoint, Host};
use crate::ids::{BrokerId, NodeId};
use crate::time::Micros;
use std::sync::Arc;

/// The settings with which a client finds the brokers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BootstrapConfig {
    /// `bootstrap.servers`.
    servers: Option<Arc<str>>,
    /// `client.dns.lookup`; absent before 2.1 (KIP-302).
    dns_lookup: Option<Arc<str>>,
    /// `bootstrap.resolve.timeout.ms`; zero before 4.4 (KIP-909).
    pub(crate) resolve_timeout: Micros,
    /// `metadata.cluster.check.enable` (KIP-1242).
    pub(crate) checks_broker: bool,
}

settings! {
    BOOTSTRAP_SETTINGS, fn read(values) -> BootstrapConfig {
        servers: text("bootstrap.servers") else None,
        dns_lookup: text("client.dns.lookup") else None,
        resolve_timeout: span("bootstrap.resolve.timeout.ms") else Micros::ZERO,
        checks_broker: boolean("metadata.cluster.check.enable") else true,
        ..
    }
}

/// A host in `bootstrap.servers` that the simulated network has.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Server {
    Broker(BrokerId),
    AllBrokers,
}

/// Reads `bootstrap.servers`. Returns `None` if it has a host of a real cluster.
pub(super) fn servers(text: &str) -> Option<Vec<Server>> {
    let server = |item: &str| match item.split_once(':').map_or(item, |(host, _)| host) {
        "brokers" => Some(Server::AllBrokers),
        host => host.strip_prefix("broker-")?.parse().ok().map(|id| Server::Broker(BrokerId(id))),
    };
    items(text).map(server).collect::<Option<Vec<_>>>().filter(|servers| !servers.is_empty())
}

impl BootstrapConfig {
    pub(super) fn of_client(values: &Values<'_>) -> Result<BootstrapConfig, ConfigError> {
        read(values)
    }

    /// Returns whether the client tries each address of a host, and not only the first.
    pub(crate) fn uses_all_addresses(&self) -> bool {
        self.dns_lookup.as_deref().is_some_and(|lookup| lookup != "default")
    }

    /// Returns the entries of `bootstrap.servers`, in a cluster that has these `brokers`. Without the setting, or with
    /// a host that the cluster does not have, they are the names of the brokers in `by_default`.
    ///
    /// A connection is named after a node, so the name of all brokers gets the first one that has no entry of its own.
    /// If each broker of the run has an entry, that name leads to no further address.
    pub fn endpoints(&self, brokers: &[(BrokerId, NodeId)], by_default: &[NodeId]) -> Vec<Endpoint> {
        let default = || by_default.iter().map(|node| Endpoint::from(*node));
        let Some(servers) = self.servers.as_deref().and_then(servers) else { return default().collect() };
        let mut endpoints = Vec::new();
        for server in &servers {
            let Server::Broker(id) = server else { continue };
            match brokers.iter().find(|(broker, _)| broker == id).map(|(_, node)| Endpoint::from(*node)) {
                Some(endpoint) if endpoints.contains(&endpoint) => {}
                Some(endpoint) => endpoints.push(endpoint),
                None => return default().collect(),
            }
        }
        if servers.contains(&Server::AllBrokers) {
            let is_free = |other: &Endpoint| !endpoints.contains(other);
            let others = if self.dns_lookup.as_deref() == Some("resolve_canonical_bootstrap_servers_only") {
                Vec::from_iter(default().filter(is_free))
            } else {
                let free =
                    default().chain(brokers.iter().map(|(_, node)| Endpoint::from(*node))).find(is_free);
                Vec::from_iter(free.map(|free| Endpoint { host: Host::AllBrokers, ..free }))
            };
            endpoints.extend(others);
        }
        endpoints
    }
}

#[cfg(test)]
mod tests {
    use crate::config::ProducerConfig;
    use crate::era::Era;
    use crate::ids::{BrokerId, NodeId};

    #[test]
    fn bootstrap_servers_name_brokers_or_mean_all_of_them() {
        // broker-3 is added during the run.
        let brokers = [0, 1, 2, 3].map(|id| (BrokerId(id), NodeId(id as u16 + 1)));
        let all = "node-1 node-2 node-3";
        for (servers, lookup, expected) in [
            ("broker-2:9092, broker-0,broker-2", "use_all_dns_ips", "node-3 node-1"),
            ("brokers", "use_all_dns_ips", "brokers"),
            ("brokers:9092,broker-0", "use_all_dns_ips", "node-1 brokers"),
            ("brokers,broker-0,broker-1,broker-2", "use_all_dns_ips", "node-1 node-2 node-3 brokers"),
            ("brokers", "resolve_canonical_bootstrap_servers_only", all),
            ("broker-0,kafka.example:9092", "use_all_dns_ips", all),
            ("broker-7", "use_all_dns_ips", all),
        ] {
            let given = [("bootstrap.servers", servers), ("client.dns.lookup", lookup)];
            let given = given.map(|(name, value)| (name.to_owned(), value.to_owned()));
            let config = ProducerConfig::new(&Era::parse("4.4").unwrap(), &given).unwrap();
            let endpoints = config.bootstrap.endpoints(&brokers, &brokers.map(|(_, node)| node)[..3]);
            let hosts = Vec::from_iter(endpoints.iter().map(|endpoint| endpoint.host.to_string()));
            assert_eq!(hosts.join(" "), expected, "{servers}");
        }
    }
}
