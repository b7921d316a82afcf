//! Connections to servers outside the run. A TCP socket that connects to an address which nothing in the run has bound
//! is replaced by a real one, unless the run is isolated.

use super::call::{Direction, GivenAddress};
use super::outcome::{Failed, Handled, Outcome};
use super::tables::move_onto;
use crate::linux::raw::{FdNumber, raw_call};
use crate::linux::tracee::Tracee;
use crate::network::is_of_this_machine;
use crate::state::caveat::{Caveat, DNS_PORT, OutsideServer};
use crate::state::descriptors::{Descriptor, Kind};
use crate::state::{Next, Thread};
use crate::{Event, Supervisor};
use nix::errno::Errno;
use nix::sys::socket::{self, SockType, SockaddrStorage, getsockopt, sockopt};
use std::mem::offset_of;
use std::net::SocketAddr;
use std::rc::{Rc, Weak};

/// A descriptor's entry in an epoll instance.
struct Registration {
    epoll: FdNumber,
    /// The bytes of its `struct epoll_event`.
    event: [u8; size_of::<libc::epoll_event>()],
}

pub fn internet_address(address: &SockaddrStorage) -> Option<SocketAddr> {
    let of_v4 = address.as_sockaddr_in().map(|address| SocketAddr::V4((*address).into()));
    let address = of_v4.or(address.as_sockaddr_in6().map(|address| SocketAddr::V6((*address).into())))?;
    Some(SocketAddr::new(address.ip().to_canonical(), address.port()))
}

impl Supervisor {
    /// Lets the kernel execute a `connect` call on a real TCP socket.
    pub(super) fn connect_outside(
        &mut self,
        thread: &Thread,
        fd: FdNumber,
        inode: u64,
        peer: SocketAddr,
    ) -> Handled {
        let is_hidden = self.network.hides_name_server(peer, self.now);
        if self.config.is_isolated || is_hidden {
            if !is_hidden {
                self.caveats.insert(Caveat::Isolated(OutsideServer::Internet(peer)));
            }
            let descriptor = self.copied_descriptor(thread, fd)?;
            return Ok(self.fail_connection(inode, &descriptor, Errno::ECONNREFUSED));
        }
        // On this machine, the refusal by a closed port comes at once, and is no use of a server.
        if !is_of_this_machine(peer.ip()) {
            self.note_server(OutsideServer::Internet(peer));
        }
        let family = if self.network.socket(inode).is_v6 { libc::AF_INET6 } else { libc::AF_INET };
        let (real_inode, real) = self.replace_socket(thread, fd, inode, family)?;
        let socket = self.network.sockets.remove(&inode).expect("the socket was of the run");
        socket.apply_options(real.fd());
        self.network.replaced.insert(real_inode, socket);
        socket::setsockopt(real.fd(), sockopt::TcpNoDelay, &true).ok();
        if !real.is_blocking() {
            self.network.outside.expect(&real, libc::POLLOUT);
        }
        self.network.outside.connecting.push(Rc::downgrade(&real));
        // The call must follow at once, because a socket is ready for writing before it begins to connect.
        Ok(Outcome::Free(Next::Execute))
    }

    /// Takes a real socket whose `connect` has failed back into the run's network, if the address is of the run now.
    pub(super) fn take_back(
        &mut self,
        thread: &Thread,
        fd: FdNumber,
        address: GivenAddress,
    ) -> Result<(), Failed> {
        let Kind::Socket { inode, .. } = self.descriptor(thread, fd)?.kind else { return Ok(()) };
        if self.network.replaced.contains_key(&inode)
            && let Ok(peer) = address.internet(thread.tracee)
            && self.network.destination(&self.groups[&thread.group], peer).is_some()
            && self.copied_descriptor(thread, fd)?.is_ready(libc::POLLHUP)
        {
            let (new, _) = self.replace_socket(thread, fd, inode, libc::AF_UNIX)?;
            let socket = self.network.replaced.remove(&inode).expect("the socket was replaced");
            self.network.sockets.insert(new, socket);
        }
        Ok(())
    }

    /// Replaces the socket of a `connect` call with a new one of `family`. Returns its inode and its descriptor.
    fn replace_socket(
        &mut self,
        thread: &Thread,
        fd: FdNumber,
        inode: u64,
        family: i32,
    ) -> Result<(u64, Rc<Descriptor>), Failed> {
        let mode = if self.copied_descriptor(thread, fd)?.is_blocking() { 0 } else { libc::SOCK_NONBLOCK };
        let registrations = epoll_registrations(thread.tracee, fd, inode);
        let scratch = thread.scratch();
        let is_replaced = self.before_call(thread, |caller| {
            let new = caller.call(raw_call!(SYS_socket, family, libc::SOCK_STREAM | mode))?;
            if new < 0 {
                return Ok(false);
            }
            move_onto(caller, new, fd)?;
            for Registration { epoll, event } in &registrations {
                caller.tracee.write(scratch, event).ok();
                caller.call(raw_call!(SYS_epoll_ctl, *epoll, libc::EPOLL_CTL_ADD, fd, scratch))?;
            }
            caller.call(raw_call!(SYS_close, new))?;
            Ok(true)
        })?;
        if !is_replaced {
            return Err(Failed::Call(Errno::ENETUNREACH));
        }
        self.process_of(thread).descriptors.remove(&fd);
        let new = self.copied_descriptor(thread, fd)?;
        // Another thread of the program cannot have replaced it, because none runs.
        let Kind::Socket { inode, .. } = new.kind else { unreachable!("the descriptor is the new socket") };
        Ok((inode, new))
    }

    /// Notes the connections to a server outside that have been established. Such a server may speak first.
    pub(crate) fn check_connecting(&mut self) {
        for descriptor in
            std::mem::take(&mut self.network.outside.connecting).iter().filter_map(Weak::upgrade)
        {
            let is_unused =
                matches!(&descriptor.kind, Kind::Socket { is_outside, .. } if is_outside.get().is_none());
            if !descriptor.is_ready(libc::POLLOUT) {
                self.network.outside.connecting.push(Rc::downgrade(&descriptor));
            } else if is_unused && socket::getpeername::<SockaddrStorage>(descriptor.fd().raw()).is_ok() {
                self.on_socket_use(&descriptor, Direction::Out);
            }
        }
    }

    /// Notes a read or write. After a write to a server outside, the clock follows real time until it answers.
    pub(super) fn on_socket_use(&mut self, descriptor: &Rc<Descriptor>, direction: Direction) {
        let Kind::Socket { inode, is_outside } = &descriptor.kind else { return };
        if is_outside.get().is_none()
            && direction == Direction::Out
            && !self.network.sockets.contains_key(inode)
        {
            let server = self.answering_server(descriptor);
            is_outside.get_or_init(|| server.is_some());
            if let Some(server) = server {
                self.note_server(server);
            }
        }
        match (is_outside.get(), direction) {
            (Some(true), Direction::Out) => self.network.outside.expect(descriptor, libc::POLLIN),
            (Some(true), Direction::In) => self.network.outside.forget_answered(),
            _ => {}
        }
    }

    /// Returns the server outside the run to which a real socket is connected, if it can be expected to answer.
    fn answering_server(&self, socket: &Descriptor) -> Option<OutsideServer> {
        let peer: SockaddrStorage = socket::getpeername(socket.fd().raw()).ok()?;
        let is_stream = getsockopt(socket.fd(), sockopt::SockType) == Ok(SockType::Stream);
        if let Some(address) = internet_address(&peer) {
            // Other datagrams, such as metrics, usually get no answer.
            return (is_stream || address.port() == DNS_PORT).then_some(OutsideServer::Internet(address));
        }
        let name = peer.as_unix_addr()?;
        let process = getsockopt(socket.fd(), sockopt::PeerCredentials).ok()?.pid();
        if !is_stream || self.pids.contains(&process) {
            return None;
        }
        Some(OutsideServer::Unix(match name.as_abstract() {
            Some(name) => format!("@{}", String::from_utf8_lossy(name)),
            None => name.to_string(),
        }))
    }

    pub(super) fn note_server(&mut self, server: OutsideServer) {
        if self.caveats.insert(Caveat::Outside(server.clone())) {
            self.events.push_back(Event::Outside(server));
        }
    }
}

/// Returns the entries of the socket `fd` with this inode in the epoll instances of a process.
fn epoll_registrations(tracee: Tracee, fd: FdNumber, inode: u64) -> Vec<Registration> {
    let wanted = [fd.0.to_string(), format!("ino:{inode:x}")];
    let mut all = Vec::new();
    for entry in std::fs::read_dir(tracee.in_procfs("fdinfo")).into_iter().flatten().flatten() {
        let Ok(epoll) = entry.file_name().to_string_lossy().parse() else { continue };
        for line in std::fs::read_to_string(entry.path()).unwrap_or_default().lines() {
            let words: Vec<&str> = line.split_whitespace().collect();
            if let ["tfd:", target, "events:", events, "data:", data, _, file, ..] = words[..]
                && [target, file] == wanted
                && let (Ok(events), Ok(data)) =
                    (u32::from_str_radix(events, 16), u64::from_str_radix(data, 16))
            {
                let mut event = [0; size_of::<libc::epoll_event>()];
                event[..4].copy_from_slice(&events.to_ne_bytes());
                event[offset_of!(libc::epoll_event, u64)..].copy_from_slice(&data.to_ne_bytes());
                all.push(Registration { epoll: FdNumber(epoll), event });
            }
        }
    }
    all
}
