//! Reads the listeners of one of the user's brokers: where each accepts connections, and what it advertises.

use super::import::is_placeholder;
use crate::formats::properties::Property;
use std::fmt;
use std::net::IpAddr;

/// The listener of a broker whose settings name none.
const DEFAULT_LISTENER: &str = "PLAINTEXT";
pub(super) const DEFAULT_PORT: u16 = 9092;

/// An entry of `listeners`, `advertised.listeners` or `bootstrap.servers`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Endpoint {
    /// The listener's name in capitals. It is empty if the entry has none.
    pub listener: String,
    /// An empty host stands for all interfaces in `listeners`, and for the machine's own name if it is advertised.
    pub host: String,
    /// `None` if the port is missing or a placeholder.
    pub port: Option<u16>,
}

impl Endpoint {
    pub fn parse(text: &str) -> Endpoint {
        let text = text.trim().trim_matches(['"', '\'']);
        let (listener, address) = text.split_once("://").unwrap_or(("", text));
        let (host, port) =
            address.rsplit_once(':').filter(|_| !address.ends_with(']')).unwrap_or((address, ""));
        Endpoint {
            listener: listener.to_ascii_uppercase(),
            host: host.trim_matches(['[', ']']).to_ascii_lowercase(),
            port: port.parse().ok(),
        }
    }

    /// Returns the entries of a list with commas.
    pub fn list(text: &str) -> Vec<Endpoint> {
        text.split(',').filter(|entry| !entry.trim().is_empty()).map(Endpoint::parse).collect()
    }

    pub fn is_ip_address(&self) -> bool {
        self.host.parse::<IpAddr>().is_ok()
    }

    pub fn has_placeholder(&self) -> bool {
        is_placeholder(&self.host)
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.host.contains(':') {
            true => write!(f, "[{}]", self.host)?,
            false => f.write_str(&self.host)?,
        }
        self.port.map_or(Ok(()), |port| write!(f, ":{port}"))
    }
}

/// Returns whether a host is the machine or the container that connects to it.
pub(super) fn is_loopback(host: &str) -> bool {
    host == "localhost" || host.parse().is_ok_and(|address: IpAddr| address.is_loopback())
}

/// Returns whether a host is `0.0.0.0` or `::`.
pub(super) fn is_wildcard(host: &str) -> bool {
    host.parse().is_ok_and(|address: IpAddr| address.is_unspecified())
}

/// The listeners of one broker.
pub(super) struct Listeners {
    /// Where the broker accepts connections. Of two entries with one port, the first counts.
    pub bound: Vec<Endpoint>,
    /// What it advertises, without the listeners of a controller.
    pub advertised: Vec<Endpoint>,
    /// The setting that says so.
    pub setting: Property,
    /// The name of the listener that the other brokers use.
    pub of_brokers: String,
    of_controllers: Vec<String>,
}

impl Listeners {
    /// Returns `None` if the settings have no listener, or if a placeholder hides the name of one.
    pub fn of(settings: &[Property]) -> Option<Listeners> {
        let get = |name: &str| settings.iter().find(|own| own.name == name && !own.value.is_empty());
        let port = |name: &str| get(name).map(|own| own.value.parse::<u16>().ok());
        let plain = |host: &str, port| Endpoint {
            listener: DEFAULT_LISTENER.to_owned(),
            host: host.to_ascii_lowercase(),
            port,
        };
        let on_all_interfaces = |endpoint: &Endpoint| Endpoint { host: String::new(), ..endpoint.clone() };
        let own_port = port("port").unwrap_or(Some(DEFAULT_PORT));
        let stated = get("listeners").map(|own| Endpoint::list(&own.value));
        let (setting, mut advertised) = match (get("advertised.listeners"), get("advertised.host.name")) {
            (Some(setting), _) => (setting, Endpoint::list(&setting.value)),
            (None, Some(host)) => {
                (host, vec![plain(&host.value, port("advertised.port").unwrap_or(own_port))])
            }
            (None, None) => {
                let named = |own: &Endpoint| {
                    if is_wildcard(&own.host) { on_all_interfaces(own) } else { own.clone() }
                };
                (get("listeners")?, stated.iter().flatten().map(named).collect())
            }
        };
        // The images of Apache and Confluent listen at each advertised port, and Kafka itself at its default.
        let bound = stated.unwrap_or_else(|| {
            advertised.iter().map(on_all_interfaces).chain([plain("", own_port)]).collect()
        });
        if bound.iter().chain(&advertised).any(|own| own.listener.is_empty() || is_placeholder(&own.listener))
        {
            return None;
        }
        let names = get("controller.listener.names").into_iter().flat_map(|own| own.value.split(','));
        let of_controllers = Vec::from_iter(names.map(|name| name.trim().to_ascii_uppercase()));
        advertised.retain(|own| !of_controllers.contains(&own.listener));
        let of_brokers = get("inter.broker.listener.name")
            .or(get("security.inter.broker.protocol"))
            .map_or(DEFAULT_LISTENER, |own| &own.value)
            .to_ascii_uppercase();
        Some(Listeners { bound, advertised, setting: setting.clone(), of_brokers, of_controllers })
    }

    pub fn advertised_on(&self, listener: &str) -> Option<&Endpoint> {
        self.advertised.iter().find(|own| own.listener == listener)
    }

    pub fn bound_at(&self, port: u16) -> Option<&Endpoint> {
        self.bound.iter().find(|own| own.port == Some(port))
    }

    pub fn is_of_controllers(&self, listener: &str) -> bool {
        self.of_controllers.iter().any(|own| own == listener)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::formats::properties::Place;

    fn advertised(settings: &[(&str, &str)]) -> Option<String> {
        let place = Place { file: "s".into(), line: 1 };
        let settings =
            Vec::from_iter(settings.iter().map(|(name, value)| Property::new(name, value, &place)));
        let all = Listeners::of(&settings)?.advertised;
        Some(Vec::from_iter(all.iter().map(|own| format!("{} {own}", own.listener))).join(", "))
    }

    #[test]
    fn a_broker_advertises_its_listeners_unless_a_setting_replaces_them() {
        let bound = [("listeners", "a://0.0.0.0:1, B://[::1]:2,C://:3"), ("controller.listener.names", "c")];
        assert_eq!(advertised(&bound).as_deref(), Some("A :1, B [::1]:2"));
        let replaced = [bound[0], ("advertised.listeners", "A://Kafka:4")];
        assert_eq!(advertised(&replaced).as_deref(), Some("A kafka:4"));
        let old = [("advertised.host.name", "kafka"), ("port", "5")];
        assert_eq!(advertised(&old).as_deref(), Some("PLAINTEXT kafka:5"));
        assert_eq!(advertised(&[("listeners", "${ALL}")]), None);
        assert_eq!(advertised(&[]), None);
    }
}
