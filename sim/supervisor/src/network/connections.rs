//! The supervisor's ends of the programs' connections. It passes bytes between two such ends, or between one and the
//! owner, and ends a connection as TCP does:
//!
//! - After one side has closed, the other reads the end of the stream. Its first write succeeds, and later ones fail.
//! - If a side closes without having read everything, the other gets ECONNRESET.

use crate::state::descriptors::{Descriptor, Fd, poll};
use crate::{Event, NEVER, Time};
use nix::errno::Errno;
use nix::sys::socket::{MsgFlags, Shutdown, getsockopt, recv, send, shutdown, sockopt};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::rc::{Rc, Weak};

/// The most bytes that are read from a socket at once.
const READ_SIZE: usize = 256 << 10;

/// No more is read from a program while the supervisor holds this many bytes for its peer.
const WINDOW: usize = 2 << 20;

/// A read of this many bytes may have made room for which a program is waiting.
const MAKES_ROOM: usize = 4096;

/// The number of a connection to a port of [`crate::Supervisor::listen`], or of one end of any other.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct ConnectionId(pub u64);

/// Who gets what a program sends.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Peer {
    Owner {
        is_reading: bool,
        /// The time that the owner's bytes take.
        latency: Time,
    },
    Program {
        end: ConnectionId,
        latency: Time,
    },
    /// The owner has closed the connection, which the program is about to learn.
    Closing,
    /// The peer has closed the connection.
    Gone,
}

/// What one program has done, on its way to the other.
enum Segment {
    Data(Vec<u8>),
    /// It sends no more, but may still receive.
    Finished,
    Closed,
    Reset,
}

/// The state of the stream to a program.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Output {
    Open,
    /// It ends after the bytes that are not sent yet.
    Finishing,
    Finished,
}

struct End {
    fd: Fd,
    /// The program's socket, while the process that has last used it has it open.
    socket: Weak<Descriptor>,
    peer: Peer,
    /// The bytes that the program's socket had no room for.
    unsent: VecDeque<u8>,
    /// The bytes that are on their way here.
    in_flight: usize,
    output: Output,
    /// Whether the program may still send.
    is_input_open: bool,
    /// Whether the program has set SO_LINGER with a time of 0.
    resets_on_close: bool,
}

impl End {
    fn flush(&mut self) {
        while !self.unsent.is_empty() {
            match send(
                self.fd.raw(),
                self.unsent.as_slices().0,
                MsgFlags::MSG_DONTWAIT | MsgFlags::MSG_NOSIGNAL,
            ) {
                Ok(sent) => _ = self.unsent.drain(..sent),
                Err(Errno::EAGAIN) => return,
                // The program no longer reads.
                Err(_) => self.unsent.clear(),
            }
        }
        if self.output == Output::Finishing {
            shutdown(self.fd.raw(), Shutdown::Write).ok();
            self.output = Output::Finished;
        }
    }

    fn finish(&mut self) {
        if self.output == Output::Open {
            self.output = Output::Finishing;
        }
        self.flush();
    }

    /// Returns whether the program's socket can neither send nor receive any more.
    fn has_hung_up(&self) -> bool {
        poll(&mut [libc::pollfd { fd: self.fd.raw(), events: 0, revents: 0 }], 0) > 0
    }
}

impl Drop for End {
    /// Ends the connection at once. Closing alone would take effect later if another thread of this process, such as
    /// another test, is starting a process, which briefly has a copy of every descriptor.
    fn drop(&mut self) {
        shutdown(self.fd.raw(), Shutdown::Both).ok();
    }
}

#[derive(Default)]
pub struct Connections {
    ends: BTreeMap<ConnectionId, End>,
    /// Each segment with its destination, by its time of arrival and its number.
    segments: BTreeMap<(Time, u64), (ConnectionId, Segment)>,
    /// The connections that were reset while their Unix sockets could not be told.
    unreported_resets: BTreeSet<ConnectionId>,
    /// The number of ends and segments so far.
    created: u64,
    /// The ends whose entries were added to the current scan.
    scanned: Vec<ConnectionId>,
    buffer: Vec<u8>,
}

impl Connections {
    fn add(&mut self, fd: Fd, peer: Peer) -> ConnectionId {
        self.created += 1;
        let id = ConnectionId(self.created);
        let end = End {
            fd,
            socket: Weak::new(),
            peer,
            unsent: VecDeque::new(),
            in_flight: 0,
            output: Output::Open,
            is_input_open: true,
            resets_on_close: false,
        };
        self.ends.insert(id, end);
        id
    }

    pub fn add_to_owner(&mut self, fd: Fd, latency: Time) -> ConnectionId {
        self.add(fd, Peer::Owner { is_reading: true, latency })
    }

    /// Joins two programs, and returns the numbers of the client's and the server's end. Without the `client`, the
    /// server finds the connection closed.
    pub fn add_between(&mut self, client: Option<Fd>, server: Fd, latency: Time) -> [ConnectionId; 2] {
        let of_server = self.add(server, Peer::Gone);
        let Some(client) = client else {
            self.ends.remove(&of_server);
            return [of_server; 2];
        };
        let of_client = self.add(client, Peer::Program { end: of_server, latency });
        let end = self.ends.get_mut(&of_server).expect("the end was just added");
        end.peer = Peer::Program { end: of_client, latency };
        [of_client, of_server]
    }

    /// Notes through which descriptor a program uses a connection.
    pub fn set_socket(&mut self, id: ConnectionId, socket: &Rc<Descriptor>) {
        if let Some(end) = self.ends.get_mut(&id) {
            end.socket = Rc::downgrade(socket);
        }
    }

    pub fn set_resets_on_close(&mut self, id: ConnectionId, resets: bool) {
        if let Some(end) = self.ends.get_mut(&id) {
            end.resets_on_close = resets;
        }
    }

    /// Returns whether the supervisor still has its end of a connection.
    pub fn has(&self, id: ConnectionId) -> bool {
        self.ends.contains_key(&id)
    }

    /// Returns whether the supervisor must report that a connection was reset, which it does once.
    pub fn take_reset(&mut self, id: ConnectionId) -> bool {
        self.unreported_resets.remove(&id)
    }

    pub fn leads_to_owner(&self, id: ConnectionId) -> bool {
        self.ends.get(&id).is_some_and(|end| matches!(end.peer, Peer::Owner { .. }))
    }

    pub fn has_any_to_owner(&self) -> bool {
        self.ends.keys().any(|id| self.leads_to_owner(*id))
    }

    fn end_of_owner(&mut self, id: ConnectionId) -> Option<&mut End> {
        self.ends.get_mut(&id).filter(|end| matches!(end.peer, Peer::Owner { .. }))
    }

    /// Sends a segment from the owner, unless it has closed the connection.
    fn pass_from_owner(&mut self, id: ConnectionId, segment: Segment, now: Time) {
        if let Some(End { peer: Peer::Owner { latency, .. }, .. }) = self.ends.get(&id) {
            self.send_to(id, segment, *latency, now);
        }
    }

    pub fn send_from_owner<'a>(
        &mut self,
        id: ConnectionId,
        pieces: impl IntoIterator<Item = &'a [u8]>,
        now: Time,
    ) {
        self.pass_from_owner(id, Segment::Data(pieces.into_iter().collect::<Vec<_>>().concat()), now);
    }

    pub fn finish_for_owner(&mut self, id: ConnectionId, now: Time) {
        self.pass_from_owner(id, Segment::Finished, now);
    }

    /// Returns whether this has changed anything.
    pub fn set_reading(&mut self, id: ConnectionId, is_read: bool) -> bool {
        let Some(End { peer: Peer::Owner { is_reading, .. }, .. }) = self.ends.get_mut(&id) else {
            return false;
        };
        std::mem::replace(is_reading, is_read) != is_read
    }

    /// Returns whether the program can neither send nor receive any more.
    pub fn has_hung_up(&self, id: ConnectionId) -> bool {
        self.ends.get(&id).is_none_or(End::has_hung_up)
    }

    pub fn discard_unsent(&mut self, id: ConnectionId) {
        if let Some(end) = self.end_of_owner(id) {
            end.unsent.clear();
        }
    }

    pub fn close_for_owner(&mut self, id: ConnectionId, now: Time) {
        self.pass_from_owner(id, Segment::Closed, now);
        // While the segment is on its way, the owner must get nothing more.
        if let Some(end) = self.end_of_owner(id) {
            end.peer = Peer::Closing;
        }
    }

    /// Returns whether what the program has sent can be taken now.
    fn can_take(&self, end: &End) -> bool {
        let has_room = match end.peer {
            Peer::Owner { is_reading, .. } => is_reading,
            Peer::Closing => false,
            Peer::Program { end: other, .. } => {
                self.ends.get(&other).is_none_or(|other| other.unsent.len() + other.in_flight < WINDOW)
            }
            // The answer to a write would be a reset, which must not overtake the bytes that are not sent yet.
            Peer::Gone => end.unsent.is_empty(),
        };
        has_room && end.is_input_open
    }

    /// Adds the connections to the descriptors of a scan.
    pub fn add_polled(&mut self, polled: &mut Vec<libc::pollfd>) {
        let mut scanned = std::mem::take(&mut self.scanned);
        scanned.clear();
        for (id, end) in &self.ends {
            let mut events = 0;
            if self.can_take(end) {
                events |= libc::POLLIN;
            }
            if !end.unsent.is_empty() {
                events |= libc::POLLOUT;
            }
            // `poll` reports a hang-up without being asked. The owner needs none, because it closes its side itself.
            let awaits_hang_up = !end.is_input_open && !matches!(end.peer, Peer::Owner { .. });
            if events != 0 || awaits_hang_up {
                polled.push(libc::pollfd { fd: end.fd.raw(), events, revents: 0 });
                scanned.push(*id);
            }
        }
        self.scanned = scanned;
    }

    /// Serves the connections that a scan has found ready. Returns whether another scan is needed.
    pub fn on_polled(&mut self, polled: &[libc::pollfd], now: Time, events: &mut VecDeque<Event>) -> bool {
        assert_eq!(polled.len(), self.scanned.len(), "these are the entries of `add_polled`");
        let mut needs_scan = false;
        for (position, polled) in polled.iter().enumerate().filter(|(_, polled)| polled.revents != 0) {
            let id = self.scanned[position];
            let Some(end) = self.ends.get_mut(&id) else { continue };
            needs_scan |= !end.unsent.is_empty();
            end.flush();
            if !self.leads_to_owner(id) {
                self.pass_on(id, now);
                needs_scan = true;
            } else if polled.events & libc::POLLIN != 0 && polled.revents != libc::POLLOUT {
                let length = self.take_for_owner(id, events);
                needs_scan |= length >= MAKES_ROOM || polled.revents & libc::POLLHUP != 0;
            }
        }
        needs_scan
    }

    fn receive(&mut self, id: ConnectionId) -> Result<Vec<u8>, Errno> {
        self.buffer.resize(READ_SIZE, 0);
        let length = recv(self.ends[&id].fd.raw(), &mut self.buffer, MsgFlags::MSG_DONTWAIT)?;
        Ok(self.buffer[..length].to_vec())
    }

    /// Returns the number of bytes that the program has sent.
    fn take_for_owner(&mut self, id: ConnectionId, events: &mut VecDeque<Event>) -> usize {
        match self.receive(id) {
            Ok(bytes) if !bytes.is_empty() => {
                let length = bytes.len();
                events.push_back(Event::Received(id, bytes));
                return length;
            }
            Err(Errno::EAGAIN | Errno::EINTR) => {}
            Ok(_) | Err(_) => {
                self.ends.get_mut(&id).expect("the end was read").is_input_open = false;
                events.push_back(Event::Closed(id));
            }
        }
        0
    }

    /// Takes what a program has sent, or that it has closed its socket, unless its peer is the owner.
    pub fn pass_on(&mut self, id: ConnectionId, now: Time) {
        if self.leads_to_owner(id) {
            return;
        }
        let mut is_refused = false;
        while self.ends.get(&id).is_some_and(|end| self.can_take(end)) {
            let received = self.receive(id);
            let end = self.ends.get_mut(&id).expect("the end was read");
            match received {
                Ok(bytes) if !bytes.is_empty() => {
                    is_refused = end.peer == Peer::Gone;
                    self.send_to_peer(id, Segment::Data(bytes), now);
                }
                Err(Errno::EAGAIN | Errno::EINTR) => break,
                Ok(_) => {
                    end.is_input_open = false;
                    if !end.has_hung_up() {
                        self.send_to_peer(id, Segment::Finished, now);
                    }
                }
                // The program has closed its socket with bytes that it has not read.
                Err(_) => {
                    self.send_to_peer(id, Segment::Reset, now);
                    self.ends.remove(&id);
                }
            }
        }
        let Some(end) = self.ends.get(&id) else { return };
        if is_refused {
            self.ends.remove(&id);
        } else if !end.is_input_open && end.has_hung_up() {
            // This error says that the program has closed its socket with bytes that it has not read.
            let resets =
                end.resets_on_close || getsockopt(&end.fd, sockopt::SocketError) == Ok(libc::ECONNRESET);
            self.send_to_peer(id, if resets { Segment::Reset } else { Segment::Closed }, now);
            self.ends.remove(&id);
        }
    }

    fn send_to_peer(&mut self, from: ConnectionId, segment: Segment, now: Time) {
        if let Peer::Program { end, latency } = self.ends[&from].peer {
            self.send_to(end, segment, latency, now);
        }
    }

    fn send_to(&mut self, end: ConnectionId, segment: Segment, latency: Time, now: Time) {
        if let (Segment::Data(bytes), Some(destination)) = (&segment, self.ends.get_mut(&end)) {
            destination.in_flight += bytes.len();
        }
        if latency == 0 {
            return self.on_arrival(end, segment);
        }
        // A connection has one latency, so its segments keep their order.
        self.created += 1;
        self.segments.insert((now + latency, self.created), (end, segment));
    }

    /// Lets the segments arrive that are due. Returns whether there were any.
    pub fn deliver(&mut self, now: Time) -> bool {
        let has_any = self.next_arrival() <= now;
        while self.next_arrival() <= now {
            let (_, (id, segment)) = self.segments.pop_first().expect("a segment is due");
            self.on_arrival(id, segment);
        }
        has_any
    }

    pub fn next_arrival(&self) -> Time {
        self.segments.first_key_value().map_or(NEVER, |((arrival, _), _)| *arrival)
    }

    fn on_arrival(&mut self, id: ConnectionId, segment: Segment) {
        let Some(end) = self.ends.get_mut(&id) else { return };
        match segment {
            Segment::Data(bytes) => {
                assert!(end.output == Output::Open, "no data follows the end of a stream");
                end.in_flight -= bytes.len();
                end.unsent.extend(bytes);
                end.flush();
            }
            Segment::Finished => end.finish(),
            Segment::Closed => {
                end.peer = Peer::Gone;
                end.finish();
            }
            Segment::Reset => {
                // A Unix socket gets ECONNRESET if its peer is closed with unread bytes.
                let flags = MsgFlags::MSG_DONTWAIT | MsgFlags::MSG_NOSIGNAL;
                let leave_byte = || {
                    end.socket.upgrade().is_some_and(|socket| send(socket.fd().raw(), &[0], flags).is_ok())
                };
                // After the end of the stream, Linux reports no reset.
                if end.output != Output::Finished && !leave_byte() {
                    self.unreported_resets.insert(id);
                }
                self.ends.remove(&id);
            }
        }
    }
}
