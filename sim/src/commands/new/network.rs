//! Decides what the brokers of a new scenario advertise, and which brokers its clients bootstrap from.
//!
//! A scenario has one listener for clients. That is the one to which the user's `bootstrap.servers` leads.

use super::brokers::{Broker, Brokers};
use super::listeners::{Endpoint, Listeners, is_loopback};
use super::notes::{Notes, joined};
use super::options::Template;
use super::sources::found::Kubernetes;
use crate::formats::properties::{Place, Property};
use kafka::collections::SortedSet;
use serde_json::{Value, json};

pub(super) const BOOTSTRAP: &str = "bootstrap.servers";

/// The entry of `bootstrap.servers` that is one name for all brokers.
pub(super) const ALL_BROKERS: &str = "brokers";

/// The time for which the DNS cache of a Kubernetes cluster usually keeps a pod's former address.
pub(super) const DNS_DELAY: &str = "30s";

/// A value of `cluster.advertise`.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Advertised {
    Name,
    Stable,
    Address,
    Localhost,
}

impl Advertised {
    /// `localhost` is as good as a name for a node on the same machine, which `is_remote` is not.
    fn of(endpoint: &Endpoint, is_remote: bool) -> Advertised {
        match is_loopback(&endpoint.host) {
            true if is_remote => Advertised::Localhost,
            false if endpoint.is_ip_address() => Advertised::Address,
            _ => Advertised::Name,
        }
    }

    fn word(self) -> &'static str {
        match self {
            Advertised::Name => "name",
            Advertised::Stable => "stable",
            Advertised::Address => "address",
            Advertised::Localhost => "localhost",
        }
    }
}

/// The hosts that the user's brokers advertise to one kind of node, each with its line.
type Hosts<'a> = Vec<(Advertised, &'a Place)>;

/// The addresses in the user's files.
pub(super) struct Addresses<'a> {
    brokers: &'a Brokers<'a>,
    /// The listeners of each broker, if its file has them.
    listeners: Vec<Option<Listeners>>,
    kubernetes: Option<&'a Kubernetes>,
}

/// Returns the entries of a client's `bootstrap.servers`, unless a placeholder hides one.
fn entries_of(bootstrap: &Property) -> Vec<Endpoint> {
    let all = Endpoint::list(&bootstrap.value);
    if all.iter().any(Endpoint::has_placeholder) { Vec::new() } else { all }
}

fn first_label(host: &str) -> &str {
    host.split('.').next().unwrap_or_default()
}

/// Returns the value for all brokers. It is the one with which they are hardest to find again.
fn common(hosts: &Hosts<'_>, to: &str, notes: &mut Notes) -> Advertised {
    let Some((worst, place)) = hosts.iter().copied().max_by_key(|(kind, _)| *kind) else {
        return Advertised::Name;
    };
    match (worst, hosts.iter().all(|(kind, _)| *kind == worst)) {
        (Advertised::Localhost, true) => {
            notes
                .at(place, format!("the brokers advertise localhost to {to}, which cannot reach them there"));
        }
        (Advertised::Localhost, false) => notes.refuse(
            place
                .problem(format!("this advertises localhost to {to}, and other brokers or listeners do not"))
                .help(
                    "advertise the broker's own name; an `advertise` step gives localhost to a single broker",
                ),
        ),
        (_, true) => {}
        (_, false) => notes.at(
            place,
            format!(
                "the hosts that are advertised to {to} differ in kind, and all are taken for `{}`",
                worst.word()
            ),
        ),
    }
    worst
}

impl<'a> Addresses<'a> {
    pub fn of(
        brokers: &'a Brokers<'a>,
        kubernetes: Option<&'a Kubernetes>,
        notes: &mut Notes,
    ) -> Addresses<'a> {
        let mut read = |broker: &Broker<'_>| {
            let node = broker.server?.node;
            let listeners = Listeners::of(&node.properties);
            let is_hidden =
                listeners.as_ref().is_none_or(|own| own.advertised.iter().any(Endpoint::has_placeholder));
            if let Some(setting) =
                node.get("advertised.listeners").or(node.get("listeners")).filter(|_| is_hidden)
            {
                let remark = "taken to have the brokers' names, because the hosts are not known";
                notes.list(&setting.place, remark, setting.written_name());
            }
            listeners
        };
        Addresses { brokers, listeners: brokers.all.iter().map(&mut read).collect(), kubernetes }
    }

    fn described(&self) -> impl Iterator<Item = (usize, &Listeners)> {
        self.listeners.iter().enumerate().filter_map(|(index, own)| Some((index, own.as_ref()?)))
    }

    /// Returns the broker that advertises a bootstrap address, and the name of that listener.
    fn advertiser(&self, entry: &Endpoint) -> Option<(usize, &str)> {
        let is_same_host = |own: &Endpoint| match own.is_ip_address() || is_loopback(&own.host) {
            true => own.host == entry.host || is_loopback(&own.host) && is_loopback(&entry.host),
            false => first_label(&own.host) == first_label(&entry.host),
        };
        self.described().find_map(|(index, listeners)| {
            let own = listeners.advertised.iter().find(|own| own.port == entry.port && is_same_host(own))?;
            Some((index, own.listener.as_str()))
        })
    }

    /// Returns the name of the listener that a client uses. If its list does not say, that is one which clients on
    /// other machines can use.
    fn listener_of(&self, entries: &[Endpoint]) -> Option<&str> {
        let (_, first) = self.described().next()?;
        let at_port = |entry: &Endpoint| {
            let port = entry.port?;
            let own = self.described().find_map(|(_, own)| {
                own.bound_at(port).or_else(|| own.advertised.iter().find(|own| own.port == Some(port)))
            })?;
            Some(first.advertised_on(&own.listener)?.listener.as_str())
        };
        let usual = first
            .advertised
            .iter()
            .min_by_key(|own| (is_loopback(&own.host), own.listener == first.of_brokers));
        let exact = entries.iter().find_map(|entry| self.advertiser(entry)).map(|(_, listener)| listener);
        exact.or_else(|| entries.iter().find_map(at_port)).or(usual.map(|own| own.listener.as_str()))
    }

    fn hosts_for_client(&self, entries: &[Endpoint], notes: &mut Notes) -> Hosts<'_> {
        if let Some(Kubernetes { listeners, .. }) = self.kubernetes {
            // A route, an ingress and a node port have another port than their listener.
            let by_port = listeners.iter().find(|own| entries.iter().any(|entry| entry.port == own.port));
            let external = listeners.iter().find(|own| own.has_services && !entries.is_empty());
            let Some(own) = by_port.or(external).or(listeners.first()) else { return Vec::new() };
            if by_port.is_none() && listeners.iter().any(|other| other.has_services != own.has_services) {
                let note = format!(
                    "the clients are taken to use this listener, unless {BOOTSTRAP} has another's port"
                );
                notes.at(&own.place, note);
            }
            return vec![(if own.has_services { Advertised::Stable } else { Advertised::Name }, &own.place)];
        }
        let Some(listener) = self.listener_of(entries) else { return Vec::new() };
        let is_remote = entries.iter().any(|entry| !is_loopback(&entry.host));
        let mut hosts = Vec::new();
        for (_, listeners) in self.described() {
            let (place, Some(own)) = (&listeners.setting.place, listeners.advertised_on(listener)) else {
                continue;
            };
            if is_loopback(&own.host) && entries.is_empty() {
                let remark = format!(
                    "localhost is advertised, so the clients are taken to run on the brokers' machine, unless their \
                     {BOOTSTRAP} names another"
                );
                notes.list(place, &remark, listeners.setting.written_name());
            }
            hosts.push((Advertised::of(own, is_remote), place));
        }
        hosts
    }

    fn hosts_for_brokers(&self) -> Hosts<'_> {
        let are_several = self.described().count() > 1;
        let mut hosts = Vec::new();
        for (index, listeners) in self.described() {
            let is_remote =
                are_several && self.brokers.all[index].server.is_some_and(|own| own.node.is_isolated);
            let own = listeners.advertised_on(&listeners.of_brokers);
            hosts.extend(own.map(|own| (Advertised::of(own, is_remote), &listeners.setting.place)));
        }
        hosts
    }

    /// The other nodes have the controllers' hosts in their own settings.
    fn hosts_of_controllers(&self) -> Hosts<'_> {
        let nodes = self.brokers.all.iter().filter_map(|broker| broker.server).map(|server| server.node);
        let mut settings = nodes.filter_map(|node| {
            node.get("controller.quorum.voters").or(node.get("controller.quorum.bootstrap.servers"))
        });
        let Some(setting) = settings.next() else { return Vec::new() };
        let addresses = setting.value.split(',').filter_map(|voter| voter.rsplit('@').next());
        let endpoints = addresses.map(Endpoint::parse).filter(|own| !own.host.is_empty());
        endpoints.map(|own| (Advertised::of(&own, false), &setting.place)).collect()
    }

    /// Adds `advertise` and `network` to a scenario's cluster. `bootstrap` has the lists of the clients' files.
    pub fn describe(
        &self,
        cluster: &mut Value,
        bootstrap: &[&Property],
        uses_kraft: bool,
        notes: &mut Notes,
    ) {
        let mut lists =
            Vec::from_iter(bootstrap.iter().map(|own| entries_of(own)).filter(|own| !own.is_empty()));
        if lists.is_empty() {
            lists.push(Vec::new());
        }
        let for_clients =
            Vec::from_iter(lists.iter().flat_map(|entries| self.hosts_for_client(entries, notes)));
        let of_quorum = if uses_kraft { self.hosts_of_controllers() } else { Vec::new() };
        for (key, to, hosts) in [
            ("clients", "the clients", for_clients),
            ("brokers", "each other", self.hosts_for_brokers()),
            ("controllers", "the quorum", of_quorum),
        ] {
            let advertised = common(&hosts, to, notes);
            if advertised != Advertised::Name {
                cluster["advertise"][key] = json!(advertised.word());
            }
        }
        if let Some(kubernetes) = self.kubernetes {
            cluster["network"]["dns"]["delay"] = json!(DNS_DELAY);
            let note = format!(
                "in a rolling restart, each pod gets a new address, which DNS is taken to have after {DNS_DELAY}"
            );
            notes.at(&kubernetes.place, note);
        }
    }

    /// Returns the broker that is the only voter on a host. That names one which advertises its machine's own name.
    fn voter_at(&self, entry: &Endpoint) -> Option<usize> {
        let mut servers = self.brokers.all.iter().filter_map(|broker| broker.server);
        let voters = servers.find_map(|server| server.node.get("controller.quorum.voters"))?;
        let all = voters.value.split(',').filter_map(|voter| voter.split_once('@'));
        let there = Vec::from_iter(all.filter(|(_, address)| Endpoint::parse(address).host == entry.host));
        let [(id, _)] = there[..] else { return None };
        self.brokers.new_id(id.trim().parse().ok()?).filter(|_| !is_loopback(&entry.host))
    }

    /// Returns the broker that a bootstrap address names.
    fn broker_of(&self, entry: &Endpoint) -> Option<usize> {
        if self.kubernetes.is_none() {
            return self.advertiser(entry).map(|(index, _)| index).or_else(|| self.voter_at(entry));
        }
        // The name of a pod, and of its Service, ends with the node's id.
        self.brokers.new_id(first_label(&entry.host).rsplit_once('-')?.1.parse().ok()?)
    }

    /// Returns a client's `bootstrap.servers` with the brokers' new names, unless it is the default of all brokers.
    pub fn bootstrap_servers(
        &self,
        setting: &Property,
        incident: Template,
        notes: &mut Notes,
    ) -> Option<String> {
        let (entries, count, name) = (entries_of(setting), self.brokers.all.len(), setting.written_name());
        let mut named = SortedSet::from_iter(entries.iter().filter_map(|entry| self.broker_of(entry)));
        let unknown = Vec::from_iter(entries.iter().filter(|entry| self.broker_of(entry).is_none()));
        if named.is_empty() && unknown.iter().all(|entry| is_loopback(&entry.host)) {
            notes.at(
                &setting.place,
                format!("{name} names no broker of your files, and is taken to name all"),
            );
            return None;
        }
        let is_fixed = |entry: &Endpoint| entry.is_ip_address() && !is_loopback(&entry.host);
        if incident.changes_addresses() && self.kubernetes.is_none() && entries.iter().any(is_fixed) {
            let what = format!("`{name}` has an IP address, but this incident gives each broker another");
            notes.refuse(
                setting.place.problem(what).help("write the names of the brokers, or one name for all"),
            );
        }
        let is_numbered =
            |entry: &Endpoint| first_label(&entry.host).ends_with(|last: char| last.is_ascii_digit());
        let value = match &entries[..] {
            [only] if count > 1 && named.is_empty() && (self.kubernetes.is_some() || !is_numbered(only)) => {
                notes.at(
                    &setting.place,
                    format!("{name} is taken for one name with the addresses of all brokers"),
                );
                return Some(ALL_BROKERS.to_owned());
            }
            _ => {
                let others =
                    Vec::from_iter((0..count).filter(|index| !named.contains(index)).take(unknown.len()));
                named.extend(others);
                joined(named.iter().map(|index| format!("broker-{index}")))
            }
        };
        if named.len() == count {
            return None;
        }
        notes.at(&setting.place, format!("{name} is taken to name only {value}"));
        Some(value.replace(' ', ""))
    }
}
