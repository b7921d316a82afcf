//! Reads how a Compose service is attached to networks, and which names it has or knows there.

use crate::commands::new::compose::Service;
use crate::formats::yaml::tree::Yaml;

/// The network of the services that name none.
const DEFAULT_NETWORK: &str = "default";

/// The value of `network_mode`.
#[derive(Clone, PartialEq, Eq, Default)]
pub(super) enum Mode {
    /// The container has its own interfaces, in the project's networks.
    Own,
    /// The program has the interfaces of the machine, as one outside Compose does.
    #[default]
    Host,
    /// It has those of the service or the container with this name.
    Shared(String),
    /// The Compose files do not say whom it reaches.
    Other,
}

#[derive(Default)]
pub(super) struct Attachment {
    pub mode: Mode,
    pub networks: Vec<String>,
    /// Its fixed IP addresses, and the names that Compose gives it besides its service's name and its aliases.
    pub hosts: Vec<String>,
    /// Each name of `extra_hosts`, with its address.
    pub extra_hosts: Vec<(String, String)>,
}

impl Attachment {
    pub fn of(service: Service<'_>) -> Attachment {
        let resolved = |text: &str| service.variables.resolved(text).to_ascii_lowercase();
        let mode = match service.text_at(&["network_mode"]).as_deref() {
            None => Mode::Own,
            Some("host") => Mode::Host,
            Some(other) => {
                other.split_once(':').map_or(Mode::Other, |(_, name)| Mode::Shared(name.to_owned()))
            }
        };
        let (mut networks, mut hosts) = (Vec::new(), Vec::new());
        for (name, keys) in service.items("networks").flat_map(Yaml::entries) {
            networks.push(name.to_owned());
            let addresses =
                ["ipv4_address", "ipv6_address"].into_iter().filter_map(|key| keys.text_at(&[key]));
            hosts.extend(addresses.map(resolved));
        }
        if networks.is_empty() {
            networks.push(DEFAULT_NETWORK.to_owned());
        }
        let project = &service.project.name;
        hosts.extend(['-', '_'].map(|mark| resolved(&format!("{project}{mark}{}{mark}1", service.name))));
        let full_name = service.text_at(&["hostname"]).zip(service.text_at(&["domainname"]));
        hosts.extend(full_name.map(|(host, domain)| resolved(&format!("{host}.{domain}"))));
        let mut extra_hosts = Vec::new();
        for item in service.items("extra_hosts") {
            let entry = resolved(item.text().unwrap_or_default());
            let pair = entry.split_once(['=', ':']);
            extra_hosts.extend(pair.map(|(name, address)| (name.to_owned(), address.to_owned())));
            extra_hosts
                .extend(item.entries().map(|(name, own)| (resolved(name), resolved(&own.as_setting()))));
        }
        Attachment { mode, networks, hosts, extra_hosts }
    }
}
