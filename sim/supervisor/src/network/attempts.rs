//! The attempts to connect that have got no answer yet, and what the network does with the SYN for each port.

use super::Destination;
use crate::state::descriptors::{Fd, poll};
use crate::state::{ContainerId, GroupId, ProcessId};
use crate::{NEVER, Time};
use nix::sys::socket::{MsgFlags, recv};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

/// What happens to a SYN for a port.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Reach {
    /// It arrives.
    Open,
    /// It is lost, and is repeated at these times after the first. At the last of them, `connect` fails with ETIMEDOUT.
    Silent(&'static [Duration]),
    /// The same, but `connect` fails with EHOSTUNREACH, as it does when ARP finds no machine with the address.
    Vacant(&'static [Duration]),
    /// It waits until the port has another [`Reach`].
    Held,
    /// `connect` fails with ECONNREFUSED.
    Refused,
    /// `connect` fails with EHOSTUNREACH.
    Unreachable,
}

/// A call of `connect` for an address of the run.
#[derive(Copy, Clone)]
pub struct Attempt {
    /// The inode of the socket.
    pub inode: u64,
    pub group: GroupId,
    pub process: ProcessId,
    pub local: SocketAddr,
    pub peer: SocketAddr,
    pub destination: Destination,
}

/// An attempt whose socket seems to be still connecting: it is not ready for writing, because its buffer is full.
pub struct Unanswered {
    pub attempt: Attempt,
    /// The supervisor's end of the socket.
    pub end: Fd,
    /// The number of bytes that fill the buffer.
    pub filling: usize,
    /// The time of the first SYN.
    pub since: Time,
    /// The time of the next SYN, unless the last one is held.
    pub due: Option<Time>,
}

impl Unanswered {
    /// Returns whether the program has closed its socket.
    pub fn is_abandoned(&self) -> bool {
        poll(&mut [libc::pollfd { fd: self.end.raw(), events: 0, revents: 0 }], 0) > 0
    }

    /// Makes the program's socket ready for writing, and returns the supervisor's end.
    pub fn into_end(mut self) -> Fd {
        let mut buffer = [0; 1 << 14];
        while self.filling > 0 {
            let most = self.filling.min(buffer.len());
            let Ok(length @ 1..) = recv(self.end.raw(), &mut buffer[..most], MsgFlags::MSG_DONTWAIT) else {
                break;
            };
            self.filling -= length;
        }
        self.end
    }
}

#[derive(Default)]
pub struct Attempts {
    /// The ports that are not open, for one container or for all.
    blocked: BTreeMap<(Option<ContainerId>, SocketAddr), Reach>,
    /// The oldest first.
    unanswered: Vec<Unanswered>,
}

impl Attempts {
    /// Also sends the held SYNs again.
    pub fn set_reach(&mut self, from: Option<ContainerId>, address: SocketAddr, reach: Reach, now: Time) {
        match reach {
            Reach::Open => self.blocked.remove(&(from, address)),
            _ => self.blocked.insert((from, address), reach),
        };
        for waiting in self.unanswered.iter_mut().filter(|one| one.attempt.destination.address == address) {
            waiting.due.get_or_insert(now);
        }
    }

    /// What is set for one container goes before what is set for all.
    pub fn reach(&self, from: ContainerId, address: SocketAddr) -> Reach {
        let set = |from| self.blocked.get(&(from, address)).copied();
        set(Some(from)).or_else(|| set(None)).unwrap_or(Reach::Open)
    }

    pub fn refuses_all(&self, address: SocketAddr) -> bool {
        self.blocked.get(&(None, address)) == Some(&Reach::Refused)
    }

    pub fn add(&mut self, waiting: Unanswered) {
        self.unanswered.retain(|other| !other.is_abandoned());
        self.unanswered.push(waiting);
    }

    pub fn unanswered(&self) -> &[Unanswered] {
        &self.unanswered
    }

    pub fn next_due(&self) -> Time {
        self.unanswered.iter().filter_map(|waiting| waiting.due).min().unwrap_or(NEVER)
    }

    /// Takes an attempt whose SYN is due, with the time for which it was.
    pub fn take_due(&mut self, now: Time) -> Option<(Unanswered, Time)> {
        let position =
            self.unanswered.iter().position(|waiting| waiting.due.is_some_and(|due| due <= now))?;
        let waiting = self.unanswered.remove(position);
        let due = waiting.due?;
        Some((waiting, due))
    }
}
