//! Makes the Unix sockets of the run's network behave as TCP sockets on loopback.

use super::addresses::unspecified;
use super::call::{Buffers, Direction, MessageHeader, SizedResult, SocketCall, Transfer};
use super::io::has_only_bytes;
use super::options::inherit_options;
use super::outcome::{Failed, Handled, Outcome, error};
use crate::Supervisor;
use crate::linux::raw::{FdNumber, raw_call};
use crate::linux::tracee::Gone;
use crate::network::{Binding, Destination, Link, Socket, State, is_of_this_machine};
use crate::state::descriptors::{Descriptor, Kind};
use crate::state::{Next, Thread};
use nix::errno::Errno;
use nix::sys::socket::{self, Backlog, UnixAddr, getsockopt, sockopt};
use std::collections::VecDeque;
use std::mem::offset_of;
use std::net::SocketAddr;
use std::rc::Rc;

/// The bits of a socket's type that are not flags.
const TYPE_MASK: i32 = 0xf;

const DONE: Handled = Ok(Outcome::Done(Next::Return(0)));

impl Supervisor {
    pub(super) fn new_socket(&mut self, thread: &Thread, family: i32, kind: i32, protocol: i32) -> Handled {
        let is_tcp = kind & TYPE_MASK == libc::SOCK_STREAM
            && [0, libc::IPPROTO_TCP, libc::IPPROTO_MPTCP].contains(&protocol);
        if !is_tcp || ![libc::AF_INET, libc::AF_INET6].contains(&family) {
            return Err(Failed::LeftToKernel);
        }
        let fd = self.execute_as(thread, raw_call!(SYS_socket, libc::AF_UNIX, kind))?;
        if let Some(Kind::Socket { inode, .. }) = Kind::of(thread.tracee, FdNumber(fd as i32)) {
            self.network
                .sockets
                .insert(inode, Socket { is_v6: family == libc::AF_INET6, ..Socket::default() });
        }
        Ok(Outcome::Done(Next::Continue))
    }

    /// Returns the connection of a descriptor that a program takes for a TCP socket.
    pub(super) fn link_of(&self, descriptor: &Descriptor) -> Option<Link> {
        let Kind::Socket { inode, .. } = &descriptor.kind else { return None };
        self.network.sockets.get(inode)?.link()
    }

    /// Returns the connection of a socket, unless both sides have ended it or one has reset it.
    fn open_link(&mut self, inode: u64) -> Result<Link, Errno> {
        let link = self.network.socket(inode).link();
        link.filter(|link| self.network.connections.has(link.connection)).ok_or(Errno::ENOTCONN)
    }

    /// Returns whether a descriptor is a TCP socket with an error that the kernel does not know.
    pub(super) fn has_pending_error(&self, descriptor: &Descriptor) -> bool {
        let Kind::Socket { inode, .. } = &descriptor.kind else { return false };
        self.network.sockets.get(inode).is_some_and(|socket| socket.error.is_some())
    }

    /// Returns a copy of a TCP socket. Fetching it takes a free descriptor in the program for a moment.
    pub(super) fn copied_socket(&mut self, thread: &Thread, fd: FdNumber) -> Result<Rc<Descriptor>, Failed> {
        match self.copied_descriptor(thread, fd) {
            Err(Failed::LeftToKernel) => Err(Failed::Call(Errno::EMFILE)),
            other => other,
        }
    }

    pub(super) fn use_tcp(
        &mut self,
        thread: &mut Thread,
        fd: FdNumber,
        inode: u64,
        call: SocketCall,
    ) -> Handled {
        let tracee = thread.tracee;
        let socket = self.network.socket(inode);
        match call {
            SocketCall::Bind(address) => {
                self.bind(thread, fd, inode, address.internet(tracee)?)?;
                DONE
            }
            SocketCall::Listen => self.listen_on(thread, fd, inode),
            SocketCall::Connect(address) => self.connect(thread, fd, inode, address.internet(tracee)?),
            SocketCall::Accept { peer, flags } => self.accept(thread, fd, inode, peer, flags),
            SocketCall::Shutdown { how } => self.shut_down(thread, inode, how),
            SocketCall::OwnName(result) => {
                let local = socket.own_address();
                result.write_address(tracee, local.unwrap_or(unspecified(socket.is_v6)), socket.is_v6)?;
                Ok(Outcome::Free(Next::Return(0)))
            }
            SocketCall::PeerName(result) => {
                let is_v6 = socket.is_v6;
                result.write_address(tracee, self.open_link(inode)?.peer, is_v6)?;
                Ok(Outcome::Free(Next::Return(0)))
            }
            SocketCall::GetOption { level, name, value } => {
                self.get_option(thread, inode, level, name, value)
            }
            SocketCall::SetOption { level, name, value, length } => {
                self.set_option(thread, inode, (level, name), value, length as usize)
            }
        }
    }

    fn bind(
        &mut self,
        thread: &Thread,
        fd: FdNumber,
        inode: u64,
        mut address: SocketAddr,
    ) -> Result<(), Failed> {
        let descriptor = self.copied_socket(thread, fd)?;
        let socket = self.network.socket(inode);
        if socket.own_address().is_some() {
            return Err(Failed::Call(Errno::EINVAL));
        }
        if !is_of_this_machine(address.ip()) {
            return Err(Failed::Call(Errno::EADDRNOTAVAIL));
        }
        let is_dual = address.is_ipv6() && !socket.has_option(libc::IPPROTO_IPV6, libc::IPV6_V6ONLY);
        let shares_port = socket.has_option(libc::SOL_SOCKET, libc::SO_REUSEPORT);
        if address.port() == 0 {
            address.set_port(self.network.ports.assign()?);
        }
        let group = &self.groups[&thread.group];
        let is_reserved = self.network.owner_ports.contains(&Destination::on_loopback(address).address);
        if is_reserved && !group.is_in_image {
            return Err(Failed::Call(Errno::EADDRINUSE));
        }
        let binding = Binding {
            container: thread.container,
            host: group.host,
            is_in_image: group.is_in_image,
            address,
            is_dual,
            reuses_address: getsockopt(descriptor.fd(), sockopt::ReuseAddr)?,
            shares_port,
            is_listening: false,
            connections: 0,
            inode,
            name: UnixAddr::new_abstract(self.network.name(inode).as_bytes())?,
        };
        self.network.ports.bind(descriptor.fd(), binding)?;
        self.network.socket(inode).local = Some(address);
        Ok(())
    }

    fn listen_on(&mut self, thread: &Thread, fd: FdNumber, inode: u64) -> Handled {
        let descriptor = self.copied_socket(thread, fd)?;
        let socket = self.network.socket(inode);
        match socket.state {
            State::Unconnected => {}
            State::Listening { .. } => return DONE,
            State::Connecting { .. } | State::Connected { .. } | State::ShutDown => {
                return Err(Failed::Call(Errno::EINVAL));
            }
        }
        if socket.local.is_none() {
            let any = unspecified(socket.is_v6);
            self.bind(thread, fd, inode, any)?;
        }
        let local = self.network.socket(inode).local.expect("the socket is bound");
        self.network.ports.listen(local.port(), inode)?;
        // With a full backlog, a connection would be refused, where TCP tries again.
        socket::listen(descriptor.fd(), Backlog::MAXCONN)?;
        self.network.socket(inode).state =
            State::Listening { process: thread.process, backlog: VecDeque::new() };
        DONE
    }

    fn accept(
        &mut self,
        thread: &mut Thread,
        fd: FdNumber,
        listener: u64,
        peer: SizedResult,
        flags: i32,
    ) -> Handled {
        let descriptor = self.copied_socket(thread, fd)?;
        if !matches!(self.network.socket(listener).state, State::Listening { .. }) {
            return Err(Failed::Call(Errno::EINVAL));
        }
        if !descriptor.is_ready(libc::POLLIN) {
            return self.await_connection(thread, &descriptor);
        }
        // The kernel would write the address of a Unix socket.
        let result = self.execute_as(thread, raw_call!(SYS_accept4, fd, 0, 0, flags))?;
        let new = FdNumber(result as i32);
        let Some(kind @ Kind::Socket { inode, .. }) = Kind::of(thread.tracee, new) else {
            return Ok(Outcome::Idle(Next::Continue));
        };
        let Socket { is_v6, state: State::Listening { backlog, .. }, options, .. } =
            self.network.socket(listener)
        else {
            unreachable!("only a socket that listens accepts a connection")
        };
        // A process outside the run may have connected to the socket's name.
        let Some(link) = backlog.pop_front() else { return Ok(Outcome::Idle(Next::Continue)) };
        if !peer.buffer.is_null() {
            peer.write_address(thread.tracee, link.peer, *is_v6).ok();
        }
        let state = State::Connected { link, is_in_progress: false };
        let socket = Socket { is_v6: *is_v6, state, options: options.clone(), ..Socket::default() };
        self.network.sockets.insert(inode, socket);
        self.apply_linger(inode);
        if let Some(accepted) = self.add_descriptor_after_call(thread, new, kind)? {
            inherit_options(descriptor.fd(), accepted.fd());
            self.network.connections.set_socket(link.connection, &accepted);
        }
        Ok(Outcome::Done(Next::Continue))
    }

    /// Handles `accept` on a socket that has no connection to accept.
    pub(super) fn await_connection(&self, thread: &mut Thread, listener: &Rc<Descriptor>) -> Handled {
        if listener.is_blocking() {
            return self.await_ready(thread, Direction::In, listener);
        }
        // A connection may arrive before the thread runs again, and must not be accepted unseen.
        Ok(Outcome::Idle(error(Errno::EAGAIN)))
    }

    fn shut_down(&mut self, thread: &Thread, inode: u64, how: i32) -> Handled {
        if let State::Listening { .. } = self.network.socket(inode).state {
            // The call wakes the threads that wait for the socket.
            if self.execute(thread)? == 0 && how != libc::SHUT_WR {
                self.network.socket(inode).state = State::ShutDown;
            }
            return Ok(Outcome::Free(Next::Continue));
        }
        let link = self.open_link(inode)?;
        self.execute(thread)?;
        self.network.connections.pass_on(link.connection, self.now);
        Ok(Outcome::Free(Next::Continue))
    }

    pub(super) fn transfer_on_tcp(
        &mut self,
        thread: &mut Thread,
        transfer: Transfer,
        inode: u64,
        descriptor: &Rc<Descriptor>,
    ) -> Handled {
        let is_write = transfer.direction == Direction::Out;
        let socket = self.network.socket(inode);
        if let Some(errno) = socket.error.take() {
            return Err(Failed::Call(errno));
        }
        if let State::Connecting { .. } = socket.state {
            if transfer.flags & libc::MSG_DONTWAIT != 0 {
                return Err(Failed::Call(Errno::EAGAIN));
            }
            return self.await_answer(thread, descriptor, Errno::EAGAIN);
        }
        let Some(Link { connection, .. }) = socket.link() else {
            return Err(Failed::Call(if is_write { Errno::EPIPE } else { Errno::ENOTCONN }));
        };
        self.network.connections.set_socket(connection, descriptor);
        if !self.network.connections.has(connection) && (is_write || descriptor.unread() == 0) {
            // For a write, a Unix socket would report EPIPE and raise SIGPIPE, even if it knows of the reset.
            let is_known = getsockopt(descriptor.fd(), sockopt::SocketError) == Ok(libc::ECONNRESET);
            if self.network.connections.take_reset(connection) || is_known {
                return Err(Failed::Call(Errno::ECONNRESET));
            }
        }
        let sender = sender_of(thread, transfer);
        let is_passed_on = is_write && !self.network.connections.leads_to_owner(connection);
        // TCP takes megabytes in one call, which is more than a Unix socket holds.
        let mut outcome = if is_passed_on && has_only_bytes(thread, transfer)? {
            self.transfer_in_parts(thread, transfer, descriptor, &transfer.buffers.parts(thread.tracee)?)?
        } else {
            self.transfer_when_ready(thread, transfer, descriptor)?
        };
        if outcome.is_ready() && (is_passed_on || sender.is_some() || has_destination(thread, transfer)) {
            let result = self.execute_without_destination(thread, transfer, descriptor)?;
            outcome = Outcome::of_executed(result);
        }
        // TCP reports no sender.
        if let Some(sender) = sender
            && !matches!(outcome, Outcome::Wait(..))
        {
            thread.tracee.put_int(sender.length, 0).ok();
        }
        if is_passed_on {
            self.network.connections.pass_on(connection, self.now);
        }
        Ok(outcome)
    }

    /// Executes a transfer without waiting. TCP ignores an address to send to, and a Unix socket refuses it.
    fn execute_without_destination(
        &mut self,
        thread: &Thread,
        transfer: Transfer,
        socket: &Descriptor,
    ) -> Result<i64, Gone> {
        let flags = transfer.flags | libc::MSG_DONTWAIT;
        match transfer.buffers {
            _ if !has_destination(thread, transfer) => self.execute_without_waiting(thread, socket),
            Buffers::One { address, length } => {
                self.execute_as(thread, raw_call!(SYS_sendto, transfer.fd, address, length, flags))
            }
            Buffers::Message(header) => {
                // The first two fields are the address and its length.
                let mut copy: [u64; size_of::<libc::msghdr>() / 8] =
                    thread.tracee.words(header).unwrap_or_default();
                copy[..2].fill(0);
                thread.tracee.put_words(thread.scratch(), copy).ok();
                self.execute_as(thread, raw_call!(SYS_sendmsg, transfer.fd, thread.scratch(), flags))
            }
            Buffers::Vector { .. } | Buffers::Messages { .. } => unreachable!("these have no destination"),
        }
    }
}

fn has_destination(thread: &Thread, transfer: Transfer) -> bool {
    let (Direction::Out, Buffers::Message(header)) = (transfer.direction, transfer.buffers) else {
        return transfer.to.is_some();
    };
    MessageHeader::read(thread.tracee, header).is_ok_and(|header| !header.name.address.is_null())
}

/// Returns where a call that receives writes the address of the sender, if it does.
pub fn sender_of(thread: &Thread, transfer: Transfer) -> Option<SizedResult> {
    let (Direction::In, Buffers::Message(header)) = (transfer.direction, transfer.buffers) else {
        return transfer.from;
    };
    let buffer = MessageHeader::read(thread.tracee, header).ok()?.name.address;
    (!buffer.is_null())
        .then_some(SizedResult { buffer, length: header + offset_of!(libc::msghdr, msg_namelen) })
}
