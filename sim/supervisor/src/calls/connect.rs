//! `connect` on a TCP socket of the run: it succeeds or fails at once, or its SYN is repeated until there is an answer.

use super::addresses::loopback;
use super::call::Direction;
use super::outcome::{Failed, Handled, Outcome, error};
use crate::linux::raw::FdNumber;
use crate::network::{Attempt, Destination, Link, Network, Reach, Route, State, Unanswered};
use crate::state::descriptors::{Descriptor, Fd};
use crate::state::{Next, Thread};
use crate::{Event, Supervisor, Time};
use nix::errno::Errno;
use nix::sys::socket::{self, getsockopt, sockopt};
use std::net::SocketAddr;
use std::rc::Rc;

/// The time that bytes take between two processes. Within one process they arrive at once, as the program may expect.
const LATENCY: std::ops::Range<Time> = 10..100;

const DONE: Handled = Ok(Outcome::Done(Next::Return(0)));

impl Supervisor {
    pub(super) fn connect(
        &mut self,
        thread: &mut Thread,
        fd: FdNumber,
        inode: u64,
        mut peer: SocketAddr,
    ) -> Handled {
        let descriptor = self.copied_socket(thread, fd)?;
        let socket = self.network.socket(inode);
        // The call that follows one in progress reports how that has ended.
        if let Some(errno) = socket.error.take() {
            return Err(Failed::Call(errno));
        }
        match &mut socket.state {
            State::Unconnected => {}
            State::Connecting { .. } => return self.await_answer(thread, &descriptor, Errno::EALREADY),
            State::Connected { is_in_progress: is_in_progress @ true, .. } => {
                *is_in_progress = false;
                return DONE;
            }
            State::Connected { .. } | State::Listening { .. } | State::ShutDown => {
                return Err(Failed::Call(Errno::EISCONN));
            }
        }
        if peer.ip().is_unspecified() {
            peer.set_ip(loopback(peer.is_ipv6()));
        }
        let Some(destination) = self.network.destination(&self.groups[&thread.group], peer) else {
            return self.connect_outside(thread, fd, inode, peer);
        };
        let destination = self.resolve_pool(thread, destination);
        let local = self.source_for(inode, peer)?;
        let attempt =
            Attempt { inode, group: thread.group, process: thread.process, local, peer, destination };
        if let Reach::Silent(_) | Reach::Vacant(_) | Reach::Held = self.reach_of(attempt) {
            let waiting = self.network.attach_without_answer(&descriptor, attempt, self.now)?;
            self.network.socket(inode).state = State::Connecting { local };
            self.send_syn(waiting, self.now);
            return self.await_answer(thread, &descriptor, Errno::EINPROGRESS);
        }
        let link = match self.establish(attempt, |network| network.attach(&descriptor)) {
            Err(errno @ (Errno::ECONNREFUSED | Errno::EHOSTUNREACH)) => {
                return Ok(self.fail_connection(inode, &descriptor, errno));
            }
            other => other?,
        };
        self.network.connections.set_socket(link.connection, &descriptor);
        let is_in_progress = !descriptor.is_blocking();
        self.network.socket(inode).state = State::Connected { link, is_in_progress };
        self.apply_linger(inode);
        report_change(&descriptor);
        if is_in_progress { Ok(Outcome::Done(error(Errno::EINPROGRESS))) } else { DONE }
    }

    /// Handles a call on a socket that is connecting. It fails with `errno` if it cannot wait any longer.
    pub(super) fn await_answer(&self, thread: &mut Thread, socket: &Rc<Descriptor>, errno: Errno) -> Handled {
        if socket.is_blocking()
            && let wait @ Outcome::Wait(..) = self.await_ready(thread, Direction::Out, socket)?
        {
            return Ok(wait);
        }
        Ok(Outcome::Idle(error(errno)))
    }

    /// Repeats the SYNs that are due. Returns when the next one is.
    pub(crate) fn repeat_syns(&mut self) -> Time {
        while let Some((waiting, due)) = self.network.attempts.take_due(self.now) {
            if self.groups.contains_key(&waiting.attempt.group) && !waiting.is_abandoned() {
                self.send_syn(waiting, due);
                self.scheduler.touch();
            }
        }
        self.network.attempts.next_due()
    }

    /// Sends the SYN that is due at the time `at`.
    fn send_syn(&mut self, waiting: Unanswered, at: Time) {
        let attempt = waiting.attempt;
        let outcome = match self.reach_of(attempt) {
            Reach::Held => return self.network.attempts.add(Unanswered { due: None, ..waiting }),
            reach @ (Reach::Silent(repeats) | Reach::Vacant(repeats)) => {
                let since = waiting.since;
                let due = repeats.iter().map(|span| since + span.as_micros() as Time).find(|due| *due > at);
                if due.is_some() {
                    let address = attempt.destination.address;
                    if self.network.owner_ports.contains(&address) {
                        self.events.push_back(Event::Unanswered { address, group: attempt.group });
                    }
                    return self.network.attempts.add(Unanswered { due, ..waiting });
                }
                drop(waiting.into_end());
                Err(if let Reach::Silent(_) = reach { Errno::ETIMEDOUT } else { Errno::EHOSTUNREACH })
            }
            Reach::Open | Reach::Refused | Reach::Unreachable => {
                let end = waiting.into_end();
                self.establish(attempt, |_| Ok(end))
            }
        };
        let socket = self.network.socket(attempt.inode);
        socket.error = outcome.err();
        socket.state =
            outcome.map_or(State::Unconnected, |link| State::Connected { link, is_in_progress: true });
        self.apply_linger(attempt.inode);
    }

    fn reach_of(&self, attempt: Attempt) -> Reach {
        self.network.attempts.reach(self.groups[&attempt.group].container, attempt.destination.address)
    }

    /// Replaces the address of the pool by that of a member.
    fn resolve_pool(&mut self, thread: &Thread, destination: Destination) -> Destination {
        let Some(address) = self.network.take_from_pool(destination.address) else { return destination };
        let group = self.groups.get_mut(&thread.group).expect("a thread has its group");
        if !std::mem::replace(&mut group.has_used_pool, true) {
            self.events.push_back(Event::UsesPool(thread.group));
        }
        Destination { address, ..destination }
    }

    /// Returns the address from which a socket connects to `peer`.
    fn source_for(&mut self, inode: u64, peer: SocketAddr) -> Result<SocketAddr, Errno> {
        let source = if peer.ip().is_loopback() { loopback(peer.is_ipv6()) } else { peer.ip() };
        Ok(match self.network.socket(inode).local {
            Some(bound) if bound.ip().is_unspecified() => SocketAddr::new(source, bound.port()),
            Some(bound) => bound,
            None => SocketAddr::new(source, self.network.ports.assign()?),
        })
    }

    /// Ends a `connect` with an error. A socket that does not wait learns of that only from its next call.
    pub(super) fn fail_connection(&mut self, inode: u64, descriptor: &Descriptor, errno: Errno) -> Outcome {
        if descriptor.is_blocking() {
            return Outcome::Idle(error(errno));
        }
        // A Unix socket without a connection is ready for writing, and reports a hang-up.
        self.network.socket(inode).error = Some(errno);
        report_change(descriptor);
        Outcome::Idle(error(Errno::EINPROGRESS))
    }

    /// Tells the owner of a refusal, if the port is one of those that it knows. Returns the error for the program.
    fn on_refusal(&mut self, attempt: Attempt) -> Errno {
        let address = attempt.destination.address;
        if self.network.owner_ports.contains(&address) || self.network.relayed_ports.contains_key(&address) {
            self.events.push_back(Event::Refused { address, group: attempt.group });
        }
        if self.reach_of(attempt) == Reach::Unreachable { Errno::EHOSTUNREACH } else { Errno::ECONNREFUSED }
    }

    /// Answers a SYN. `attach` returns the supervisor's end of the client's socket, if that is accepted.
    fn establish(
        &mut self,
        attempt: Attempt,
        attach: impl FnOnce(&Network) -> Result<Fd, Errno>,
    ) -> Result<Link, Errno> {
        let Attempt { group, local, peer, destination, .. } = attempt;
        let address = destination.address;
        if self.reach_of(attempt) != Reach::Open {
            return Err(self.on_refusal(attempt));
        }
        if self.network.owner_ports.contains(&address) {
            let end = attach(&self.network)?;
            let connection = self.network.connections.add_to_owner(end, 0);
            self.events.push_back(Event::Connected { connection, address, group });
            return Ok(Link { connection, local, peer });
        }
        let caller = &self.groups[&group];
        let is_own = self.network.ports.is_listening(caller.container, address.port())
            && (caller.host == Some(address.ip()) || address.ip() == loopback(false));
        let is_relayed = caller.is_relayed && (self.network.relays_own || !is_own);
        let relay_accepts = self.network.relayed_ports.get(&address).copied().filter(|_| is_relayed);
        if relay_accepts == Some(false) {
            return Err(self.on_refusal(attempt));
        }
        let Route::Listener { inode: listener, container, local: reached, end } =
            self.network.ports.connect(caller, destination)?
        else {
            return Err(self.on_refusal(attempt));
        };
        let State::Listening { process, .. } = self.network.socket(listener).state else {
            unreachable!("only a socket that listens accepts a connection")
        };
        let other = self.processes.get_mut(&attempt.process).filter(|_| process != attempt.process);
        let latency = other.map_or(0, |own| own.timing.within(LATENCY));
        // Without the client's end, the server must still find its connection in the backlog.
        let client = attach(&self.network);
        let has_failed = client.as_ref().err().copied();
        let server = self.groups.iter().find(|(_, group)| group.container == container).map(|(id, _)| *id);
        let [connection, of_server] = match (client, relay_accepts.and(server)) {
            (Ok(client), Some(server)) => {
                let [of_client, of_server] =
                    [client, end].map(|fd| self.network.connections.add_to_owner(fd, latency));
                self.events.push_back(Event::Relayed {
                    address,
                    client: (of_client, group),
                    server: (of_server, server),
                });
                [of_client, of_server]
            }
            (client, _) => self.network.connections.add_between(client.ok(), end, latency),
        };
        if let State::Listening { backlog, .. } = &mut self.network.socket(listener).state {
            // The server may have another family of addresses than the client has used.
            let source =
                if reached.is_ipv6() == local.is_ipv6() { local.ip() } else { loopback(reached.is_ipv6()) };
            backlog.push_back(Link {
                connection: of_server,
                local: SocketAddr::new(reached, address.port()),
                peer: SocketAddr::new(source, local.port()),
            });
        }
        has_failed.map_or(Ok(Link { connection, local, peer }), Err)
    }
}

/// Lets an epoll instance that reports only changes report a socket again, as at the end of a TCP handshake.
fn report_change(socket: &Descriptor) {
    // Setting the size of the buffer wakes the writers. The kernel doubles the size that it is given.
    if let Ok(size) = getsockopt(socket.fd(), sockopt::SndBuf) {
        socket::setsockopt(socket.fd(), sockopt::SndBuf, &(size / 2)).ok();
    }
}
