//! The TCP ports of the containers. Each can bind any port. A connection reaches the container's own socket if it has
//! one at that address, and otherwise those of the others in turn.

use super::{Destination, unix_socket};
use crate::state::descriptors::Fd;
use crate::state::{ContainerId, Group};
use nix::errno::Errno;
use nix::sys::socket::{self, UnixAddr};
use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr, UdpSocket};

/// The ports that are assigned to sockets that name none.
const ASSIGNED: std::ops::Range<u32> = 40_000..60_000;

pub fn is_of_this_machine(ip: IpAddr) -> bool {
    ip.is_loopback() || ip.is_unspecified() || UdpSocket::bind((ip, 0)).is_ok()
}

/// An address to which a socket is or was bound.
pub struct Binding {
    pub container: ContainerId,
    /// The named host to which the container belongs.
    pub host: Option<IpAddr>,
    pub is_in_image: bool,
    pub address: SocketAddr,
    /// Whether the unspecified address of IPv6 stands for those of IPv4 too.
    pub is_dual: bool,
    /// Whether the socket has the option SO_REUSEADDR.
    pub reuses_address: bool,
    /// Whether it has SO_REUSEPORT.
    pub shares_port: bool,
    pub is_listening: bool,
    /// The number of connections that it has got.
    pub connections: u64,
    pub inode: u64,
    /// The name to which its Unix socket is bound.
    pub name: UnixAddr,
}

impl Binding {
    pub fn covers(&self, ip: IpAddr) -> bool {
        let own = self.address.ip();
        own == ip || own.is_unspecified() && (self.is_dual || own.is_ipv4() == ip.is_ipv4())
    }

    /// Returns whether a program still has the socket, which is so as long as its name is taken.
    fn is_open(&self) -> bool {
        unix_socket().is_ok_and(|probe| socket::bind(probe.raw(), &self.name) == Err(Errno::EADDRINUSE))
    }

    /// Returns whether this socket keeps `other` from being bound, or from listening.
    fn excludes(&self, other: &Binding) -> bool {
        let overlaps = self.covers(other.address.ip()) || other.covers(self.address.ip());
        let is_allowed = self.shares_port && other.shares_port
            || self.reuses_address && other.reuses_address && !self.is_listening;
        self.container == other.container
            && self.inode != other.inode
            && overlaps
            && !is_allowed
            && self.is_open()
    }
}

#[derive(Default)]
struct Port {
    /// The oldest first. A closed one is kept, so that its address never leads to another container or to the machine.
    bindings: Vec<Binding>,
    /// The container that has got the last connection from another.
    last_reached: Option<ContainerId>,
}

#[derive(Default)]
pub struct Ports {
    all: BTreeMap<u16, Port>,
    /// The number of ports that were assigned so far.
    assigned: u32,
}

/// Where a connection leads.
pub enum Route {
    /// The listening socket with this inode has a new connection, whose other end is `end`, at the address `local`.
    Listener {
        inode: u64,
        container: ContainerId,
        local: IpAddr,
        end: Fd,
    },
    Refused,
}

impl Ports {
    /// Returns a port that no container has bound.
    pub fn assign(&mut self) -> Result<u16, Errno> {
        for _ in ASSIGNED {
            self.assigned += 1;
            let port = (ASSIGNED.start + self.assigned % ASSIGNED.len() as u32) as u16;
            if self.all.get(&port).is_none_or(|known| !known.bindings.iter().any(Binding::is_open)) {
                return Ok(port);
            }
        }
        Err(Errno::EADDRNOTAVAIL)
    }

    /// Binds a program's socket.
    pub fn bind(&mut self, socket: &Fd, binding: Binding) -> Result<(), Errno> {
        assert_ne!(binding.address.port(), 0, "a port has been assigned");
        let port = self.all.entry(binding.address.port()).or_default();
        if port.bindings.iter().any(|other| other.excludes(&binding)) {
            return Err(Errno::EADDRINUSE);
        }
        socket::bind(socket.raw(), &binding.name)?;
        let is_replaced = |other: &Binding| {
            other.container == binding.container && other.address == binding.address && !other.is_open()
        };
        port.bindings.retain(|other| !is_replaced(other));
        port.bindings.push(binding);
        Ok(())
    }

    /// Notes that the bound socket with this inode listens.
    pub fn listen(&mut self, port: u16, inode: u64) -> Result<(), Errno> {
        // A socket that has only connected has a port, but no binding.
        let bindings = &mut self.all.get_mut(&port).ok_or(Errno::EINVAL)?.bindings;
        let position = bindings.iter().position(|binding| binding.inode == inode).ok_or(Errno::EINVAL)?;
        if bindings.iter().any(|other| other.is_listening && other.excludes(&bindings[position])) {
            return Err(Errno::EADDRINUSE);
        }
        bindings[position].is_listening = true;
        Ok(())
    }

    /// Returns the sockets that have ever been bound to a port.
    pub fn bindings(&self, port: u16) -> impl Iterator<Item = &Binding> {
        self.all.get(&port).into_iter().flat_map(|port| &port.bindings)
    }

    /// Returns whether a container has a socket that listens on a port, and that other containers can reach.
    pub fn is_listening(&self, container: ContainerId, port: u16) -> bool {
        // The images of databases listen on their own loopback while they create their files.
        let is_private = |own: &Binding| own.is_in_image && own.host.is_some_and(|host| !own.covers(host));
        let mut bindings = self.bindings(port).filter(|own| own.container == container && !is_private(own));
        bindings.any(|own| own.is_listening && own.is_open())
    }

    /// Connects to the socket that a group reaches at a destination.
    pub fn connect(&mut self, caller: &Group, destination: Destination) -> Result<Route, Errno> {
        let from = caller.container;
        let Some(port) = self.all.get_mut(&destination.address.port()) else { return Ok(Route::Refused) };
        let mut candidates: Vec<&mut Binding> =
            port.bindings.iter_mut().filter(|one| destination.reaches(one, caller).is_some()).collect();
        if candidates.iter().any(|binding| binding.container == from) {
            candidates.retain(|binding| binding.container == from);
        }
        // As in Linux, a socket for exactly this address is preferred. Those that share a port take turns.
        candidates.sort_by_key(|binding| {
            let has_had_its_turn = Some(binding.container) <= port.last_reached;
            (has_had_its_turn, binding.container, binding.address.ip().is_unspecified(), binding.connections)
        });
        let end = unix_socket()?;
        for binding in candidates {
            // This fails if the socket is closed, does not listen, or has a full backlog.
            if socket::connect(end.raw(), &binding.name).is_ok() {
                binding.connections += 1;
                if binding.container != from {
                    port.last_reached = Some(binding.container);
                }
                let local = destination.reaches(binding, caller).expect("the socket is a candidate");
                return Ok(Route::Listener {
                    inode: binding.inode,
                    container: binding.container,
                    local,
                    end,
                });
            }
        }
        Ok(Route::Refused)
    }
}
