//! Follows a connection through a Compose project: from a program, by a host and a port, to a listener of a broker.

use super::attachment::Mode;
use super::members::Member;
use super::roles::Role;
use crate::commands::new::import::is_placeholder;
use crate::commands::new::listeners::{Listeners, is_loopback, is_wildcard};
use std::net::IpAddr;

/// The name of the machine that Docker Desktop and Podman give each container, and Docker Engine does not.
pub(super) const DESKTOP_NAME: &str = "host.docker.internal";

/// Further names of the machine. `extra_hosts` takes the first one in place of an address.
const MACHINE_NAMES: [&str; 6] = [
    "host-gateway",
    "host.containers.internal",
    "gateway.docker.internal",
    "kubernetes.docker.internal",
    "docker.for.mac.localhost",
    "docker.for.win.localhost",
];

/// The owner of the interfaces that a program uses.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(super) enum Stack {
    Machine,
    /// The container of the member with this index.
    Container(usize),
}

/// Why a connection reaches no listener.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(super) enum Obstacle {
    /// The host is the container that connects.
    OwnContainer,
    UnknownName,
    /// The host is the name of a container, and the program runs on the machine.
    NameOfContainer,
    /// The host is a container in other networks.
    OtherNetwork,
    Unpublished,
    /// The connection reaches the container of this member, which has no listener at that port.
    NoListener(usize, u16),
    /// The listener at that port of this member accepts only connections from its own container.
    BoundToLoopback(usize, u16),
}

/// Where a connection ends.
#[derive(Clone, PartialEq, Eq)]
pub(super) enum End {
    /// At the listener with this name, of the member with this index.
    Listener(usize, String),
    Failed(Obstacle),
    /// The project's files do not say, as with a proxy or a placeholder.
    Unknown,
}

pub(super) struct Routes<'a> {
    pub members: &'a [Member],
    /// The listeners of each member, if it is a server of Kafka and they are known.
    pub listeners: Vec<Option<Listeners>>,
}

fn listeners_of(member: &Member) -> Option<Listeners> {
    let command = member.command().join(" ").to_ascii_lowercase();
    let is_set_by_script = command.contains("listeners") && !command.contains("--override");
    Listeners::of(member.container.broker.as_deref().filter(|_| !is_set_by_script)?)
}

fn has_host(member: &Member, host: &str) -> bool {
    let attachment = &member.container.attachment;
    // Docker also answers for a name that is followed by its network's, which may begin with the project's.
    let in_network = host.rsplit_once('.').filter(|(_, domain)| {
        attachment.networks.iter().any(|network| domain.ends_with(&network.to_ascii_lowercase()))
    });
    let is_meant = |own: &str| {
        own.eq_ignore_ascii_case(host) || in_network.is_some_and(|(name, _)| own.eq_ignore_ascii_case(name))
    };
    member.is_in_compose
        && member.container.hosts().chain(attachment.hosts.iter().map(String::as_str)).any(is_meant)
}

impl<'a> Routes<'a> {
    pub fn of(members: &'a [Member]) -> Routes<'a> {
        Routes { members, listeners: members.iter().map(listeners_of).collect() }
    }

    /// Returns `None` if the files do not say whose interfaces a member has.
    pub fn stack_of(&self, mut index: usize) -> Option<Stack> {
        // Services that share each other's interfaces in a circle have none.
        for _ in self.members {
            match &self.members[index].container.attachment.mode {
                Mode::Own => return Some(Stack::Container(index)),
                Mode::Host => return Some(Stack::Machine),
                Mode::Shared(name) => index = self.members.iter().position(|own| has_host(own, name))?,
                Mode::Other => return None,
            }
        }
        None
    }

    fn members_on(&self, stack: Stack) -> impl Iterator<Item = usize> {
        (0..self.members.len()).filter(move |index| self.stack_of(*index) == Some(stack))
    }

    /// Returns the address that `extra_hosts` gives a name for a member.
    pub fn extra_host(&self, caller: usize, host: &str) -> Option<&'a str> {
        let members = self.members;
        let owner = if let Some(Stack::Container(owner)) = self.stack_of(caller) { owner } else { caller };
        let mut all =
            [caller, owner].into_iter().flat_map(|own| &members[own].container.attachment.extra_hosts);
        all.find(|(name, _)| name == host).map(|(_, address)| address.as_str())
    }

    /// Returns whether a host can only be a name of the machine that the user's own DNS has.
    pub fn is_foreign_name(&self, caller: usize, host: &str) -> bool {
        host.contains('.')
            && host.parse::<IpAddr>().is_err()
            && host != DESKTOP_NAME
            && !MACHINE_NAMES.contains(&host)
            && self.extra_host(caller, host).is_none()
            && !self.members.iter().any(|own| has_host(own, host))
    }

    /// Returns where a member's connection ends. An unknown IP address, or a name with a domain, may be the machine's.
    pub fn follow(&self, caller: usize, host: &str, port: u16) -> End {
        let host = self.extra_host(caller, host).unwrap_or(host);
        let Some(from) = self.stack_of(caller).filter(|_| !is_placeholder(host)) else { return End::Unknown };
        if is_loopback(host) || is_wildcard(host) {
            return self.on_loopback(caller, from, port);
        }
        let named =
            Vec::from_iter((0..self.members.len()).filter(|index| has_host(&self.members[*index], host)));
        if named.is_empty() {
            let may_be_machine = host.contains(['.', ':']) || MACHINE_NAMES.contains(&host);
            return match may_be_machine {
                true => self.on_machine(port, false),
                false => End::Failed(Obstacle::UnknownName),
            };
        }
        let networks = |index: usize| &self.members[index].container.attachment.networks;
        let is_reached = |other: &usize| match from {
            Stack::Container(own) => networks(own).iter().any(|name| networks(*other).contains(name)),
            Stack::Machine => host.parse::<IpAddr>().is_ok(),
        };
        match Vec::from_iter(named.into_iter().filter(is_reached))[..] {
            [] if from == Stack::Machine => End::Failed(Obstacle::NameOfContainer),
            [] => End::Failed(Obstacle::OtherNetwork),
            [other] if self.stack_of(other) == Some(Stack::Container(other)) => {
                self.in_container(other, port)
            }
            _ => End::Unknown,
        }
    }

    fn on_loopback(&self, caller: usize, from: Stack, port: u16) -> End {
        if from == Stack::Machine {
            return self.on_machine(port, true);
        }
        let is_alone = self.members_on(from).all(|other| other == caller);
        let otherwise = if is_alone { End::Failed(Obstacle::OwnContainer) } else { End::Unknown };
        self.listener_on(from, port, true).unwrap_or(otherwise)
    }

    fn on_machine(&self, port: u16, is_local: bool) -> End {
        if let Some(end) = self.listener_on(Stack::Machine, port, is_local) {
            return end;
        }
        for (index, member) in self.members.iter().enumerate() {
            if let Some(own) = member.container.ports.iter().find(|own| own.published == Some(port)) {
                return self.in_container(index, own.inner);
            }
        }
        let may_listen = |index: usize| match self.members[index].role {
            Role::Broker => self.listeners[index].is_none(),
            role => role == Role::Server,
        };
        match self.members_on(Stack::Machine).any(may_listen) {
            true => End::Unknown,
            false => End::Failed(Obstacle::Unpublished),
        }
    }

    /// Returns where a connection from outside a member's container ends.
    fn in_container(&self, index: usize, port: u16) -> End {
        let stack = Stack::Container(index);
        let has_known_ports = |member: usize| match &self.listeners[member] {
            Some(listeners) => listeners.bound.iter().all(|own| own.port.is_some()),
            None => matches!(self.members[member].role, Role::ZooKeeper | Role::Database(_)),
        };
        match self.listener_on(stack, port, false) {
            Some(end) => end,
            None if self.members_on(stack).all(has_known_ports) => {
                End::Failed(Obstacle::NoListener(index, port))
            }
            None => End::Unknown,
        }
    }

    /// Returns the end of a connection if a broker on these interfaces has the port.
    fn listener_on(&self, stack: Stack, port: u16, is_local: bool) -> Option<End> {
        self.members_on(stack).find_map(|index| {
            let bound = self.listeners[index].as_ref()?.bound_at(port)?;
            Some(match is_loopback(&bound.host) && !is_local {
                true => End::Failed(Obstacle::BoundToLoopback(index, port)),
                false => End::Listener(index, bound.listener.clone()),
            })
        })
    }
}
