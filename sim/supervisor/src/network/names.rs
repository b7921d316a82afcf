//! The named hosts of a run, and where a connection to an address leads.
//!
//! Each host has an address on loopback, so that two can have the same port. Any number of containers belong to one.

use super::Network;
use super::ports::{Binding, is_of_this_machine};
use crate::launch::steps::c_path;
use crate::state::caveat::DNS_PORT;
use crate::state::clocks::Clock;
use crate::state::{FileId, Group};
use crate::{NEVER, Supervisor, Time};
use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;

pub const HOSTS_FILE: &str = "/etc/hosts";

/// The entry of the run's directory that the programs read in place of [`HOSTS_FILE`].
const ENTRY: &str = "hosts";

/// How long a program may use an old [`HOSTS_FILE`]. Go's resolver keeps it for 5 s.
const LONGEST_CACHE: Time = 6_000_000;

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

/// Names that change during a run, each with the addresses that it has at present.
pub type Records = BTreeMap<String, Vec<IpAddr>>;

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
        if self.names.hosts.contains_key(&peer.ip()) || self.owner_ports.contains(&peer) {
            return to(peer);
        }
        if !is_of_this_machine(peer.ip()) {
            return None;
        }
        let local = Destination::on_loopback(peer);
        let bindings = || self.ports.bindings(peer.port());
        let is_own = |socket: &Binding| socket.container == caller.container && socket.covers(peer.ip());
        if self.owner_ports.contains(&local.address) || bindings().any(is_own) {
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

    /// Returns whether an address is that of a name server which a program must not reach. It would ask that for a name
    /// of the run which has no address, and the answer would come from outside, in real time.
    pub fn hides_name_server(&self, peer: SocketAddr, now: Time) -> bool {
        peer.port() == DNS_PORT && now < self.lacks_address_until
    }

    /// If an address is that of the pool, returns the member whose turn it is.
    pub fn take_from_pool(&mut self, address: SocketAddr) -> Option<SocketAddr> {
        let (_, members) = self.names.pool.as_mut().filter(|(own, _)| *own == address.ip())?;
        let accepting = members.iter().position(|member| !self.attempts.refuses_all(*member));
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
        assert!(names.pool.iter().all(|(_, members)| !members.is_empty()), "a pool has members");
        self.network.names = names;
        self.write_hosts_file().map(drop)
    }

    /// Replaces the names that change during a run. Only the programs without an image find them in `/etc/hosts`. While
    /// one has no address, and for a few seconds after that, no name server answers.
    ///
    /// # Errors
    /// If a file cannot be written.
    pub fn set_records(&mut self, records: Records) -> io::Result<()> {
        let until = &mut self.network.lacks_address_until;
        *until =
            if records.values().any(Vec::is_empty) { NEVER } else { (*until).min(self.now + LONGEST_CACHE) };
        self.network.records = records;
        let file = FileId::of(&self.write_hosts_file()?.metadata()?);
        self.file_times.on_modified(file, self.reading(&Clock::Wall));
        Ok(())
    }

    /// Returns the real path of the file.
    fn write_hosts_file(&mut self) -> io::Result<PathBuf> {
        let mut lines = self.network.names.lines();
        for (name, addresses) in &self.network.records {
            lines.extend(addresses.iter().map(|address| format!("{address} {name}\n")));
        }
        let of_machine = std::fs::read(HOSTS_FILE).unwrap_or_default();
        let path = self.temporary.run().join(ENTRY);
        std::fs::write(&path, [lines.as_bytes(), &of_machine, b"\n", OF_MACHINE.as_bytes()].concat())?;
        let seen = self.temporary.alias().unwrap_or(self.temporary.run());
        self.network.hosts_file = Some(c_path(seen.join(ENTRY)));
        Ok(path)
    }
}
