//! The loopback network of a run.
//!
//! The kernel's TCP has timers that run in real time. So a program that asks for a TCP socket gets a Unix socket, and
//! the supervisor is at the other end of each of its connections. `calls::tcp` hides this from the program.

mod attempts;
mod connections;
mod names;
mod outside;
mod owner;
mod ports;
mod udp;

pub use attempts::{Attempt, Reach, Unanswered};
pub use connections::ConnectionId;
pub use names::{Destination, HOSTS_FILE, Names, Records};
pub use ports::{Binding, Route, is_of_this_machine};

use crate::Time;
use crate::state::descriptors::{Descriptor, Fd};
use crate::state::random::real_random;
use crate::state::{FileId, ProcessId};
use nix::errno::Errno;
use nix::sys::socket::{self, AddressFamily, SockFlag, SockType, UnixAddr, getsockopt, sockopt};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ffi::CString;
use std::io;
use std::net::SocketAddr;
use std::os::fd::OwnedFd;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{self, UnixListener};

/// What a program takes for a TCP socket.
#[derive(Default)]
pub struct Socket {
    pub is_v6: bool,
    pub local: Option<SocketAddr>,
    pub state: State,
    /// The error that the next call reports.
    pub error: Option<Errno>,
    /// The options that a Unix socket lacks, by their level and name.
    pub options: BTreeMap<(i32, i32), Vec<u8>>,
}

#[derive(Default)]
pub enum State {
    #[default]
    Unconnected,
    Listening {
        /// The process that has called `listen`.
        process: ProcessId,
        /// The connections that the socket has not accepted yet, the oldest first.
        backlog: VecDeque<Link>,
    },
    /// It has listened, and no longer does.
    ShutDown,
    /// Its SYN has got no answer yet.
    Connecting { local: SocketAddr },
    Connected {
        link: Link,
        /// Whether `connect` has returned EINPROGRESS, and has not been called again since.
        is_in_progress: bool,
    },
}

/// A connection as one of its sockets sees it.
#[derive(Copy, Clone)]
pub struct Link {
    pub connection: ConnectionId,
    pub local: SocketAddr,
    pub peer: SocketAddr,
}

impl Socket {
    pub fn link(&self) -> Option<Link> {
        if let State::Connected { link, .. } = self.state { Some(link) } else { None }
    }

    /// Returns the address that `getsockname` reports, unless the socket has none.
    pub fn own_address(&self) -> Option<SocketAddr> {
        match self.state {
            State::Connecting { local } | State::Connected { link: Link { local, .. }, .. } => Some(local),
            State::Unconnected | State::Listening { .. } | State::ShutDown => self.local,
        }
    }

    /// Returns whether an option that takes an `int` is set.
    pub fn has_option(&self, level: i32, name: i32) -> bool {
        self.options.get(&(level, name)).is_some_and(|value| value.iter().any(|byte| *byte != 0))
    }
}

/// The name of a Unix socket that a program has bound.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub enum UnixName {
    File(FileId),
    Abstract(Vec<u8>),
}

pub struct Network {
    /// The beginning of all names of this run in the abstract namespace.
    prefix: String,
    /// The socket to which the programs' sockets are really connected.
    hub: UnixListener,
    /// The programs' TCP sockets, by inode.
    pub sockets: BTreeMap<u64, Socket>,
    /// What those were that a real socket has replaced, by the inode of the real one.
    pub replaced: BTreeMap<u64, Socket>,
    pub unix_names: BTreeSet<UnixName>,
    pub owner_ports: BTreeSet<SocketAddr>,
    /// The ports that the owner relays, each with whether it accepts the connections of relayed groups.
    pub relayed_ports: BTreeMap<SocketAddr, bool>,
    pub names: Names,
    /// The further names of [`crate::Supervisor::set_records`].
    pub records: Records,
    /// The time until which a program may still find one of those without an address.
    pub lacks_address_until: crate::Time,
    /// The file that the programs of the machine read in place of [`HOSTS_FILE`], by the path at which they see it.
    pub hosts_file: Option<CString>,
    /// Whether a container's connections to its own relayed ports are relayed too.
    pub relays_own: bool,
    pub attempts: attempts::Attempts,
    pub ports: ports::Ports,
    pub udp: udp::UdpPorts,
    pub connections: connections::Connections,
    pub outside: outside::Outside,
}

impl Network {
    pub fn new() -> io::Result<Network> {
        let prefix = format!("supervisor-{:016x}", real_random());
        let hub = UnixListener::bind_addr(&net::SocketAddr::from_abstract_name(&prefix)?)?;
        hub.set_nonblocking(true)?;
        Ok(Network {
            prefix,
            hub,
            sockets: BTreeMap::new(),
            replaced: BTreeMap::new(),
            unix_names: BTreeSet::new(),
            owner_ports: BTreeSet::new(),
            relayed_ports: BTreeMap::new(),
            names: Names::default(),
            records: Records::new(),
            lacks_address_until: 0,
            hosts_file: None,
            relays_own: false,
            attempts: attempts::Attempts::default(),
            ports: ports::Ports::default(),
            udp: udp::UdpPorts::default(),
            connections: connections::Connections::default(),
            outside: outside::Outside::default(),
        })
    }

    /// Returns this run's name for something in the abstract namespace.
    pub fn name(&self, what: impl std::fmt::Display) -> String {
        format!("{}-{what}", self.prefix)
    }

    pub fn socket(&mut self, inode: u64) -> &mut Socket {
        self.sockets.get_mut(&inode).expect("the socket is known")
    }

    /// Connects a program's socket so that it seems to be still connecting, from `now` on.
    pub fn attach_without_answer(
        &self,
        socket: &Descriptor,
        attempt: Attempt,
        now: Time,
    ) -> Result<Unanswered, Errno> {
        let end = self.attach(socket)?;
        let mut filling = 0;
        while let Ok(sent) = socket::send(socket.fd().raw(), &[0; 1 << 14], socket::MsgFlags::MSG_DONTWAIT) {
            filling += sent;
        }
        Ok(Unanswered { attempt, end, filling, since: now, due: Some(now) })
    }

    /// Connects a program's socket to the supervisor, and returns the supervisor's end.
    pub fn attach(&self, socket: &Descriptor) -> Result<Fd, Errno> {
        let hub = UnixAddr::new_abstract(self.prefix.as_bytes())?;
        socket.without_waiting(|| socket::connect(socket.fd().raw(), &hub))?;
        loop {
            let (end, _) = self.hub.accept().map_err(|_| Errno::ENOBUFS)?;
            // Any process of this machine can connect to the name.
            if getsockopt(&end, sockopt::PeerCredentials)?.pid() as u32 == std::process::id() {
                return Ok(OwnedFd::from(end).into());
            }
        }
    }
}

fn unix_socket() -> Result<Fd, Errno> {
    let flags = SockFlag::SOCK_CLOEXEC | SockFlag::SOCK_NONBLOCK;
    Ok(socket::socket(AddressFamily::Unix, SockType::Stream, flags, None)?.into())
}
