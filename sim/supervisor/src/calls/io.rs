//! Reading and writing. The kernel executes a call once it cannot wait. A call that would wait halfway through, such as
//! a large write to a pipe, is made in parts by the supervisor.

use super::call::{Buffers, Direction, MessageHeader, Transfer};
use super::outcome::{Failed, Handled, Outcome, error};
use crate::linux::raw::{Address, FdNumber};
use crate::linux::tracee::Gone;
use crate::state::clocks::{Clock, NANOS_PER_SECOND, after};
use crate::state::descriptors::{Descriptor, Kind, poll};
use crate::state::{FileId, Next, Thread, Wait};
use crate::{Event, NEVER, Supervisor, Time};
use nix::errno::Errno;
use nix::fcntl::OFlag;
use nix::sys::socket::{MsgFlags, SockType, getsockopt, recv, send, sockopt};
use std::rc::Rc;

/// The most bytes of one write to a group's output that are reported.
const MOST_PRINTED: usize = 4096;

/// The most bytes with which one thread only wakes another, as through an eventfd.
const LARGEST_WAKE_UP: usize = 8;

/// The most bytes that the supervisor moves at once.
const PART: usize = 64 << 10;

/// How often a call is handled again that waits for more bytes than its socket has, although that is ready.
const PEEK_INTERVAL: Time = 1000;

impl Direction {
    /// Returns the event of a descriptor that is ready for a transfer in this direction.
    pub fn event(self) -> i16 {
        if self == Direction::In { libc::POLLIN } else { libc::POLLOUT }
    }
}

pub(super) fn total_of(parts: &[(Address, usize)]) -> usize {
    parts.iter().fold(0, |total, (_, length)| total.saturating_add(*length))
}

/// Returns the rest of the buffer that has the byte at `position`.
fn part_at(parts: &[(Address, usize)], mut position: usize) -> Option<(Address, usize)> {
    for &(address, length) in parts {
        if position < length {
            return Some((address + position, (length - position).min(PART)));
        }
        position -= length;
    }
    None
}

impl Supervisor {
    pub(super) fn transfer(&mut self, thread: &mut Thread, transfer: Transfer) -> Handled {
        let descriptor = self.descriptor(thread, transfer.fd)?;
        match (&descriptor.kind, transfer.direction) {
            (Kind::Random, Direction::In) => {
                return self.fill_randomly(thread, &transfer.buffers.parts(thread.tracee)?);
            }
            (Kind::Procfs(file), Direction::In) => {
                return self.read_procfs(thread, file, transfer.fd, transfer.buffers, None);
            }
            (Kind::File(file), Direction::Out) => {
                self.before_write(thread, transfer.fd, *file, transfer.buffers, None);
                self.on_file_write(thread, *file, transfer.buffers)?;
                return Err(Failed::LeftToKernel);
            }
            (Kind::File(_) | Kind::Random | Kind::Procfs(_), _) => return Err(Failed::LeftToKernel),
            (Kind::Signals(_) | Kind::Timer(_), Direction::Out) => return Err(Failed::Call(Errno::EINVAL)),
            (Kind::Signals(mask), Direction::In) => {
                match self.read_signal(thread, mask.get(), transfer.buffers)? {
                    Some(outcome) => return Ok(outcome),
                    None => descriptor.set_counter(0),
                }
            }
            _ => {}
        }
        let descriptor = self.copied_descriptor(thread, transfer.fd)?;
        match descriptor.kind {
            Kind::Socket { inode, .. } if self.network.sockets.contains_key(&inode) => {
                self.transfer_on_tcp(thread, transfer, inode, &descriptor)
            }
            Kind::Socket { .. } => self.transfer_on_real_socket(thread, transfer, &descriptor),
            _ => self.transfer_when_ready(thread, transfer, &descriptor),
        }
    }

    pub(super) fn read_at(
        &mut self,
        thread: &Thread,
        fd: FdNumber,
        buffers: Buffers,
        position: u64,
    ) -> Handled {
        match &self.descriptor(thread, fd)?.kind {
            Kind::Random => self.fill_randomly(thread, &buffers.parts(thread.tracee)?),
            Kind::Procfs(file) => self.read_procfs(thread, file, fd, buffers, Some(position)),
            _ => Err(Failed::LeftToKernel),
        }
    }

    /// Handles a transfer on a descriptor that can make it wait.
    pub(super) fn transfer_when_ready(
        &mut self,
        thread: &mut Thread,
        transfer: Transfer,
        descriptor: &Rc<Descriptor>,
    ) -> Handled {
        let Transfer { direction, buffers, flags, .. } = transfer;
        if flags & libc::MSG_DONTWAIT != 0 {
            return Ok(outcome_without_waiting(thread, transfer, descriptor));
        }
        let mode = descriptor.flags();
        let other_end = if direction == Direction::In { OFlag::O_WRONLY } else { OFlag::O_RDONLY };
        if mode & OFlag::O_ACCMODE == other_end {
            return Ok(Outcome::Idle(Next::Execute));
        }
        if mode.contains(OFlag::O_NONBLOCK) {
            return Ok(outcome_without_waiting(thread, transfer, descriptor));
        }
        let is_ready = descriptor.is_ready(direction.event());
        let is_whole =
            direction == Direction::Out || flags & (libc::MSG_WAITALL | libc::MSG_PEEK) == libc::MSG_WAITALL;
        if is_whole && has_only_bytes(thread, transfer)? {
            let parts = buffers.parts(thread.tracee)?;
            let total = total_of(&parts);
            let is_small = direction == Direction::Out && total <= libc::PIPE_BUF;
            match descriptor.kind {
                _ if total == 0 || is_small && is_ready => return Ok(Outcome::Done(Next::Execute)),
                Kind::Pipe if is_small => return self.write_atomically(thread, buffers, descriptor),
                // A socket that is no longer ready may still have room.
                Kind::Socket { .. }
                    if getsockopt(descriptor.fd(), sockopt::SockType) == Ok(SockType::Stream) =>
                {
                    return self.transfer_in_parts(thread, transfer, descriptor, &parts);
                }
                Kind::Pipe | Kind::Other if direction == Direction::Out && !is_small => {
                    return self.transfer_in_parts(thread, transfer, descriptor, &parts);
                }
                _ => {}
            }
        }
        if is_ready && self.peeks_at_too_little(thread, transfer, descriptor) {
            return Ok(Outcome::Wait(Wait::Retry, self.now + PEEK_INTERVAL));
        }
        if is_ready || matches!(buffers, Buffers::One { length: 0, .. }) {
            return Ok(Outcome::Done(Next::Execute));
        }
        self.await_ready(thread, direction, descriptor)
    }

    /// Returns whether a call peeks at a whole buffer of a TCP connection, and fewer bytes have arrived.
    fn peeks_at_too_little(&self, thread: &Thread, transfer: Transfer, socket: &Descriptor) -> bool {
        const BOTH: i32 = libc::MSG_WAITALL | libc::MSG_PEEK;
        if transfer.flags & BOTH != BOTH || self.link_of(socket).is_none() || socket.is_ready(libc::POLLRDHUP)
        {
            return false;
        }
        let parts = transfer.buffers.parts(thread.tracee).unwrap_or_default();
        socket.unread() < total_of(&parts).min(PART)
    }

    /// Handles a call with which the kernel copies from another descriptor to `fd`.
    pub(super) fn copy_to(&mut self, thread: &mut Thread, fd: FdNumber, may_be_socket: bool) -> Handled {
        match self.descriptor(thread, fd)?.kind {
            // Programs then use `write`, which is reported.
            Kind::File(file) if file == self.groups[&thread.group].output => Err(Failed::Call(Errno::EINVAL)),
            Kind::File(file) => {
                self.file_times.on_modified(file, self.reading(&Clock::Wall));
                Err(Failed::LeftToKernel)
            }
            Kind::Socket { .. } if may_be_socket => {
                let descriptor = self.copied_descriptor(thread, fd)?;
                self.on_socket_use(&descriptor, Direction::Out);
                if descriptor.is_blocking() && !descriptor.is_ready(libc::POLLOUT) {
                    return self.await_ready(thread, Direction::Out, &descriptor);
                }
                // The call may send less than it was asked to.
                self.execute_without_waiting(thread, &descriptor)?;
                if let Some(link) = self.link_of(&descriptor) {
                    self.network.connections.pass_on(link.connection, self.now);
                }
                Ok(Outcome::Done(Next::Continue))
            }
            _ => Err(Failed::LeftToKernel),
        }
    }

    pub(super) fn execute_without_waiting(
        &mut self,
        thread: &Thread,
        descriptor: &Descriptor,
    ) -> Result<i64, Gone> {
        descriptor.without_waiting(|| self.execute(thread))
    }

    fn on_file_write(&mut self, thread: &Thread, file: FileId, buffers: Buffers) -> Result<(), Errno> {
        self.file_times.on_modified(file, self.reading(&Clock::Wall));
        if self.groups[&thread.group].output == file {
            self.events.push_back(Event::Printed(thread.group, buffers.bytes(thread.tracee, MOST_PRINTED)?));
        }
        Ok(())
    }

    /// Lets a thread wait until it can read or write, or until the timeout of its socket.
    pub(super) fn await_ready(
        &self,
        thread: &mut Thread,
        direction: Direction,
        descriptor: &Rc<Descriptor>,
    ) -> Handled {
        let deadline = *thread.call.deadline.get_or_insert_with(|| match timeout_of(descriptor, direction) {
            0 => NEVER,
            nanos => after(self.now, nanos),
        });
        if deadline <= self.now {
            return Ok(Outcome::Unchanged(match thread.call.transferred {
                0 => error(Errno::EAGAIN),
                some => Next::Return(some as i64),
            }));
        }
        let all = vec![(Rc::clone(descriptor), direction.event())];
        Ok(Outcome::Wait(Wait::Descriptors { all, on_timeout: None, mask: None }, deadline))
    }

    /// Writes a few bytes to a pipe, all or none. A pipe that is not ready may still have room in its last page.
    fn write_atomically(&mut self, thread: &mut Thread, buffers: Buffers, pipe: &Rc<Descriptor>) -> Handled {
        match write_at_once(pipe, &buffers.bytes(thread.tracee, libc::PIPE_BUF)?) {
            Ok(written) => Ok(Outcome::Done(Next::Return(written as i64))),
            Err(Errno::EAGAIN) => self.await_ready(thread, Direction::Out, pipe),
            Err(_) => Ok(Outcome::Done(Next::Execute)),
        }
    }

    /// Passes on what a full socket has taken, if it leads to another program. Returns whether it then has room.
    fn makes_room(&mut self, socket: &Descriptor) -> bool {
        let Some(link) = self.link_of(socket) else { return false };
        self.network.connections.pass_on(link.connection, self.now);
        socket.is_ready(libc::POLLOUT)
    }

    /// Moves the bytes of `parts` in the thread's place. A call that does not wait ends when there is no more room.
    pub(super) fn transfer_in_parts(
        &mut self,
        thread: &mut Thread,
        Transfer { direction, flags, .. }: Transfer,
        descriptor: &Rc<Descriptor>,
        parts: &[(Address, usize)],
    ) -> Handled {
        let may_wait = flags & libc::MSG_DONTWAIT == 0 && descriptor.is_blocking();
        let tracee = thread.tracee;
        while let Some((address, length)) = part_at(parts, thread.call.transferred) {
            let moved = match direction {
                Direction::Out => {
                    tracee.bytes(address, length).and_then(|bytes| write_at_once(descriptor, &bytes))
                }
                Direction::In => {
                    let mut bytes = vec![0; length];
                    let read = recv(descriptor.fd().raw(), &mut bytes, MsgFlags::MSG_DONTWAIT);
                    read.and_then(|read| tracee.write(address, &bytes[..read]).map(|()| read))
                }
            };
            match moved {
                Ok(moved @ 1..) => thread.call.transferred += moved,
                Err(Errno::EAGAIN) if direction == Direction::Out && self.makes_room(descriptor) => {}
                Err(Errno::EAGAIN) if may_wait => return self.await_ready(thread, direction, descriptor),
                // A socket reports a reset only once.
                Err(errno @ (Errno::EAGAIN | Errno::ECONNRESET)) if thread.call.transferred == 0 => {
                    return Err(Failed::Call(errno));
                }
                // The kernel reports the error again, and raises SIGPIPE if it must.
                Err(_) if thread.call.transferred == 0 => return Ok(Outcome::Done(Next::Execute)),
                Ok(0) | Err(_) => break,
            }
        }
        Ok(Outcome::Done(Next::Return(thread.call.transferred as i64)))
    }
}

/// Returns the outcome of a transfer that cannot wait, and that the kernel executes. What matters is whether it moves
/// data. A thread that polls often sends another only a few bytes to wake it, or reads those.
fn outcome_without_waiting(thread: &Thread, transfer: Transfer, descriptor: &Descriptor) -> Outcome {
    let is_socket = matches!(descriptor.kind, Kind::Socket { .. });
    let is_wake_up =
        !is_socket && matches!(transfer.buffers, Buffers::One { length: ..=LARGEST_WAKE_UP, .. });
    // Asking the kernel what the call will find is too slow for every call.
    let is_suspected = thread.polling.is_suspected();
    match transfer.direction {
        Direction::Out if is_wake_up => Outcome::Woke(Next::Execute),
        Direction::Out if is_suspected && !descriptor.is_ready(libc::POLLOUT) => Outcome::Idle(Next::Execute),
        Direction::Out => Outcome::Done(Next::Execute),
        Direction::In
            if is_suspected && descriptor.unread() > if is_socket { 0 } else { LARGEST_WAKE_UP } =>
        {
            Outcome::Done(Next::Execute)
        }
        Direction::In => Outcome::Idle(Next::Execute),
    }
}

/// Returns whether a call moves nothing but a stream of bytes, so that the supervisor can do that in its place.
pub fn has_only_bytes(thread: &Thread, transfer: Transfer) -> Result<bool, Errno> {
    Ok(match transfer.buffers {
        _ if transfer.flags & libc::MSG_OOB != 0 => false,
        Buffers::One { .. } | Buffers::Vector { .. } => true,
        Buffers::Message(header) => {
            let header = MessageHeader::read(thread.tracee, header)?;
            header.name.address.is_null() && !header.has_control
        }
        Buffers::Messages { .. } => false,
    })
}

/// Returns the timeout of a socket in nanoseconds. It is 0 if there is none.
fn timeout_of(descriptor: &Descriptor, direction: Direction) -> u64 {
    let timeout = match direction {
        Direction::In => getsockopt(descriptor.fd(), sockopt::ReceiveTimeout),
        Direction::Out => getsockopt(descriptor.fd(), sockopt::SendTimeout),
    };
    let Ok(timeout) = timeout else { return 0 };
    (timeout.tv_sec() as u64).saturating_mul(NANOS_PER_SECOND).saturating_add(timeout.tv_usec() as u64 * 1000)
}

/// Writes as much as there is room for to a socket or pipe that is in blocking mode.
fn write_at_once(descriptor: &Descriptor, bytes: &[u8]) -> Result<usize, Errno> {
    if let Kind::Socket { .. } = descriptor.kind {
        return send(descriptor.fd().raw(), bytes, MsgFlags::MSG_DONTWAIT | MsgFlags::MSG_NOSIGNAL);
    }
    // A write to a pipe without a reader would raise SIGPIPE in this process.
    let mut polled = [descriptor.polled(libc::POLLOUT)];
    if poll(&mut polled, 0) > 0 && polled[0].revents & libc::POLLERR != 0 {
        return Err(Errno::EPIPE);
    }
    descriptor.without_waiting(|| nix::unistd::write(descriptor.fd(), bytes))
}
