//! Finds the advertised listeners that the programs of a Compose project cannot use.
//!
//! A client uses its bootstrap address only for the first metadata. After that, it connects to what each broker
//! advertises for the listener on which it has asked.

use super::addresses::{Bootstrap, bootstrap_of};
use super::cluster::is_broker;
use super::members::Member;
use super::roles::Role;
use super::routes::{DESKTOP_NAME, End, Obstacle, Routes, Stack};
use crate::commands::new::listeners::{Endpoint, Listeners, is_wildcard};
use crate::commands::new::notes::joined;
use kafka::collections::{SortedMap, SortedSet};

/// One program of the project, as a client of Kafka.
struct Client<'a> {
    routes: &'a Routes<'a>,
    index: usize,
}

impl Client<'_> {
    fn name_of(&self, member: usize) -> &str {
        &self.routes.members[member].container.name
    }

    fn brokers(&self) -> impl Iterator<Item = (usize, &Listeners)> {
        let all = self.routes.listeners.iter().enumerate();
        all.filter(|(index, _)| is_broker(&self.routes.members[*index]))
            .filter_map(|(index, own)| Some((index, own.as_ref()?)))
    }

    fn is_on_machine(&self) -> bool {
        self.routes.stack_of(self.index) == Some(Stack::Machine)
    }

    fn in_words(&self, obstacle: Obstacle) -> String {
        match obstacle {
            Obstacle::OwnContainer => "In a container, that host is the container itself".to_owned(),
            Obstacle::UnknownName => "No container has that name".to_owned(),
            Obstacle::NameOfContainer => {
                "Only containers resolve that name, and the machine does not".to_owned()
            }
            Obstacle::OtherNetwork => "That host is only in other networks".to_owned(),
            Obstacle::Unpublished => {
                "That host is no container, and no container publishes that port".to_owned()
            }
            Obstacle::NoListener(member, port) => {
                format!("{} has no listener at the port {port}", self.name_of(member))
            }
            Obstacle::BoundToLoopback(member, port) => {
                format!("At the port {port}, {} listens only on its own localhost", self.name_of(member))
            }
        }
    }

    /// Returns what a broker advertises, with its own name in place of an empty host.
    fn completed(&self, broker: usize, advertised: &Endpoint) -> Option<Endpoint> {
        if !advertised.host.is_empty() {
            return Some(advertised.clone());
        }
        let container = &self.routes.members[broker].container;
        let host = container.host_name.as_ref().unwrap_or(&container.name).to_ascii_lowercase();
        let has_own_name = self.routes.stack_of(broker) == Some(Stack::Container(broker));
        has_own_name.then(|| Endpoint { host, ..advertised.clone() })
    }

    /// Says why the client does not reach a broker at an address that it advertises. The client has reached the host
    /// `known` already.
    fn why_not_reached(&self, broker: usize, address: &Endpoint, known: &str) -> Option<String> {
        let (host, routes) = (address.host.as_str(), self.routes);
        if is_wildcard(host) {
            return Some("Kafka refuses to start with that address".to_owned());
        }
        let is_new_host = host != known && !self.is_on_machine();
        match routes.follow(self.index, host, address.port?) {
            End::Unknown => None,
            End::Failed(obstacle) => Some(self.in_words(obstacle)),
            End::Listener(other, _) if other != broker => {
                Some(format!("That leads to {}", self.name_of(other)))
            }
            End::Listener(_, name) if routes.listeners[broker].as_ref()?.is_of_controllers(&name) => {
                Some(format!("That leads to the listener {name}, which is for controllers"))
            }
            End::Listener(..) if !is_new_host => None,
            End::Listener(..) if host == DESKTOP_NAME && routes.extra_host(self.index, host).is_none() => {
                Some(format!(
                    "Docker Engine resolves that name only with `extra_hosts: [{DESKTOP_NAME}:host-gateway]`"
                ))
            }
            End::Listener(..) => routes.is_foreign_name(self.index, host).then(|| {
                "No container has that name, so it works only where DNS has the machine's address for it"
                    .to_owned()
            }),
        }
    }

    /// Says why the client cannot use a listener, after it has reached that at the host `known`.
    fn why_unusable(&self, listener: &str, known: &str) -> Option<String> {
        self.brokers().find_map(|(broker, listeners)| {
            let (name, setting) = (self.name_of(broker), &listeners.setting);
            let place = format!("{} at {}", setting.written_name(), setting.place);
            let Some(advertised) = listeners.advertised_on(listener) else {
                return Some(format!("{name} does not advertise to clients ({place})"));
            };
            let address = self.completed(broker, advertised)?;
            let why = self.why_not_reached(broker, &address, known)?;
            Some(format!("{name} advertises as {address} ({place}). {why}"))
        })
    }

    /// Names a listener that the client can use, or says which to add.
    fn remedy(&self) -> String {
        let usable = self.brokers().take(1).find_map(|(broker, listeners)| {
            let mut all = listeners.advertised.iter().filter_map(|own| self.completed(broker, own));
            all.find(|own| {
                let end = own.port.map(|port| self.routes.follow(self.index, &own.host, port));
                end == Some(End::Listener(broker, own.listener.clone()))
                    && self.why_unusable(&own.listener, "").is_none()
            })
        });
        match usable {
            Some(address) => format!("Use {address}, which is the listener {}", address.listener),
            None if self.is_on_machine() => {
                "Advertise localhost and a published port on a listener".to_owned()
            }
            None => "Advertise the name and the port of the broker's container on a listener".to_owned(),
        }
    }

    /// Returns what is wrong with the most certain of the client's addresses that lead to a broker.
    fn findings(&self) -> Vec<String> {
        for Bootstrap { addresses, is_certain } in bootstrap_of(&self.routes.members[self.index]) {
            let mut reached = SortedMap::new();
            let mut refused = None;
            for (host, port) in
                addresses.iter().filter(|(host, _)| !self.routes.is_foreign_name(self.index, host))
            {
                match self.routes.follow(self.index, host, *port) {
                    End::Listener(_, listener) => _ = reached.entry(listener).or_insert((host, port)),
                    End::Failed(why @ (Obstacle::NoListener(at, _) | Obstacle::BoundToLoopback(at, _)))
                        if is_certain && self.routes.members[at].role == Role::Broker =>
                    {
                        refused = Some(format!(
                            "{host}:{port} leads to no advertised listener. {}",
                            self.in_words(why)
                        ));
                    }
                    End::Failed(_) | End::Unknown => {}
                }
            }
            if reached.is_empty() && refused.is_none() {
                continue;
            }
            let wrong = Vec::from_iter(reached.iter().filter_map(|(listener, (host, port))| {
                let why = self.why_unusable(listener, host)?;
                Some(format!("{host}:{port} is the listener {listener}, which {why}"))
            }));
            return match reached.len() {
                0 => refused.into_iter().collect(),
                // A program may only wait for one address, and use another.
                count if !is_certain && wrong.len() < count => Vec::new(),
                _ => wrong,
            };
        }
        self.unreachable_bootstrap().into_iter().collect()
    }

    /// Says why a container cannot reach its bootstrap address, if that is one which a broker advertises.
    fn unreachable_bootstrap(&self) -> Option<String> {
        let member = Some(&self.routes.members[self.index]).filter(|own| own.is_in_compose)?;
        let [certain, ..] = bootstrap_of(member);
        certain.addresses.iter().find_map(|(host, port)| {
            let mut all = self.brokers().flat_map(|(_, listeners)| &listeners.advertised);
            let listener = &all.find(|own| own.host == *host && own.port == Some(*port))?.listener;
            let why = self.why_unusable(listener, host)?;
            Some(format!("{host}:{port} is the listener {listener}, which {why}"))
        })
    }
}

/// Returns a sentence for each listener that some members cannot use.
pub(super) fn unusable(members: &[Member]) -> Vec<String> {
    let routes = Routes::of(members);
    let mut affected: SortedMap<String, SortedSet<&str>> = SortedMap::new();
    for (index, member) in members.iter().enumerate() {
        if matches!(member.role, Role::Broker | Role::ZooKeeper | Role::Database(_)) {
            continue;
        }
        let client = Client { routes: &routes, index };
        for finding in client.findings() {
            let text = format!("{finding}. {}.", client.remedy());
            affected.entry(text).or_default().insert(member.name.as_str());
        }
    }
    let sentence = |(text, names): (&String, &SortedSet<&str>)| {
        format!("Your own Kafka has an advertised listener that {} cannot use: {text}", joined(names))
    };
    affected.iter().map(sentence).collect()
}
