//! The named hosts of a run, and where a connection to an address leads.
//!
//! Each host has an address on loopback, so that two can have the same port. Any number of containers belong to one.

use super::Network;
use super::ports::{Binding, is_of_this_machine};
use crate::Supervisor;
use crate::launch::steps::c_path;
use crate::state::Group;
use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

pub const HOSTS_FILE: &str = "/etc/hosts";

const LOCALHOST: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

/// Docker's name for the machine, on whose loopback the published ports are.
const OF_MACHINE: &str = "127.0.0.1 host.docker.internal\n";

/// The names and the published ports of a run.
#[derive(Clone, Default, Debug)]
pub struct Names {
    /// The names of each host. Its address must be on loopback, but not 127.0.0.1.
    pub hosts: BTreeMap<IpAddr, Vec<String>>,
    /// The ports of 127.0.0.1 that lead to a port of a host.
    pub published: BTreeMap<u16, SocketAddr>,
    /// One of the `hosts`, each of whose ports leads to these addresses of [`Supervisor::listen`] in turn. One that
    /// refuses connections is skipped.
    pub pool: Option<(IpAddr, Vec<SocketAddr>)>,
}

/// Where a connection leads.
#[derive(Copy, Clone)]
pub struct Destination {
    /// The address of a host, or else 127.0.0.1, with the port. The supervisor's owner knows the port by it.
    pub address: SocketAddr,
    /// What the program has given.
    pub dialled: IpAddr,
}

impl Names {
    fn lines(&self) -> String {
        let named = self.hosts.iter().filter(|(_, names)| !names.is_empty());
        named.map(|(address, names)| format!("{address} {}\n", names.join(" "))).collect()
    }

    /// Returns `/etc/hosts` for a container with this host name, which belongs to `host`.
    pub fn file_of_image(&self, host_name: &str, host: Option<IpAddr>) -> String {
        let own = host.unwrap_or(LOCALHOST);
        format!("127.0.0.1 localhost\n::1 localhost\n{}{own} {host_name}\n{OF_MACHINE}", self.lines())
    }
}

impl Destination {
    pub fn on_loopback(dialled: SocketAddr) -> Destination {
        Destination { address: SocketAddr::new(LOCALHOST, dialled.port()), dialled: dialled.ip() }
    }

    /// Returns the address at which a socket gets the connection of a group, unless it cannot get it.
    pub fn reaches(self, socket: &Binding, caller: &Group) -> Option<IpAddr> {
        let host = self.address.ip();
        let addresses = if host == LOCALHOST {
            // The loopback of an image is its own.
            let is_shared = !caller.is_in_image && !socket.is_in_image;
            if is_shared || socket.container == caller.container { vec![self.dialled] } else { Vec::new() }
        } else if socket.host != Some(host) {
            Vec::new()
        } else if socket.is_in_image && caller.host != socket.host {
            vec![host]
        } else {
            vec![self.dialled, host, LOCALHOST]
        };
        addresses.into_iter().find(|address| socket.covers(*address))
    }
}

impl Network {
    /// Returns `None` for an address that does not belong to the run.
    pub fn destination(&self, caller: &Group, peer: SocketAddr) -> Option<Destination> {
        let to = |address| Some(Destination { address, dialled: peer.ip() });
        if self.names.hosts.contains_key(&peer.ip()) {
            return to(peer);
        }
        if !is_of_this_machine(peer.ip()) {
            return None;
        }
        let local = Destination::on_loopback(peer);
        let bindings = || self.ports.bindings(peer.port());
        let is_own = |socket: &Binding| socket.container == caller.container && socket.covers(peer.ip());
        if self.owner_ports.contains_key(&local.address) || bindings().any(is_own) {
            return Some(local);
        }
        if let Some(own) = caller.host.map(|host| SocketAddr::new(host, peer.port()))
            && (self.relayed_ports.contains_key(&own) || bindings().any(|socket| socket.host == caller.host))
        {
            return to(own);
        }
        if let Some(published) = self.names.published.get(&peer.port()) {
            return to(*published);
        }
        let is_of_run = caller.is_in_image
            || self.relayed_ports.contains_key(&local.address)
            || bindings().any(|socket| local.reaches(socket, caller).is_some());
        is_of_run.then_some(local)
    }

    /// If an address is that of the pool, returns the member whose turn it is.
    pub fn take_from_pool(&mut self, address: SocketAddr) -> Option<SocketAddr> {
        let (_, members) = self.names.pool.as_mut().filter(|(own, _)| *own == address.ip())?;
        let accepting = members.iter().position(|member| self.owner_ports.get(member) == Some(&true));
        members.rotate_left(accepting.unwrap_or(0) + 1);
        members.last().copied()
    }
}

impl Supervisor {
    /// Sets the names, which all programs then find in `/etc/hosts`. No program may have been started.
    ///
    /// # Errors
    /// If a file cannot be written.
    pub fn set_names(&mut self, names: Names) -> io::Result<()> {
        const ENTRY: &str = "hosts";
        assert!(names.pool.iter().all(|(_, members)| !members.is_empty()), "a pool has members");
        let of_machine = std::fs::read(HOSTS_FILE).unwrap_or_default();
        let content = [names.lines().as_bytes(), &of_machine, b"\n", OF_MACHINE.as_bytes()].concat();
        std::fs::write(self.temporary.run().join(ENTRY), content)?;
        let seen = self.temporary.alias().unwrap_or(self.temporary.run());
        self.network.hosts_file = Some(c_path(seen.join(ENTRY)));
        self.network.names = names;
        Ok(())
    }
}
