//! One TCP connection. Each end learns of a close independently, and each direction keeps its packets in order
//! ([`Lane`]).
//!
//! ```text
//!   opener end      Opening --SYN-ACK delivered--> Open --closed, loss reported, process ended--> Closed
//!   acceptor end    NotYet  --SYN accepted--> Open --FIN handled, closed, process ended--> Gone
//! ```
//!
//! The opener is the node that connects, and the acceptor is the node that accepts the connection. The state of the
//! opener's end changes when the opener's *process* is notified, not when a packet reaches its machine. Until it is
//! notified, the process keeps sending as if the connection were open. The field `broken` says whether the machine
//! already knows that the connection has ended.

use super::retransmission::{Retransmission, Segment};
use crate::base::facts::{EventId, MessageRuleId};
use crate::engine::packet::{Direction, Packet};
use kafka::endpoint::Address;
use kafka::ids::{CallId, ConnectionId, NodeId};
use kafka::node::Channel;
use kafka::time::{Micros, Time};
use std::collections::VecDeque;

/// The state of a connection as seen by the process that opened it.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum OpenerEnd {
    /// The client process has started to open the connection, and has not yet been notified that it is established.
    Opening,
    /// The process was notified that the connection is established.
    Open,
    /// The connection is closed: the process closed it, the process was notified that it was lost, or the process
    /// ended.
    Closed,
}

/// The state of a connection as seen by the process that accepts it.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum AcceptorEnd {
    /// The connection has not been accepted yet.
    NotYet,
    /// The process serves requests on the connection.
    Open,
    /// The accepting process's end of the connection is closed.
    Gone,
}

/// A TCP connection between two nodes.
#[derive(Clone)]
pub struct Connection {
    /// The id of the connection.
    pub id: ConnectionId,
    /// The node that opened the connection.
    pub opener: NodeId,
    /// The node that the opener wants to reach. Its effects and inputs name the connection by this node.
    pub wanted: NodeId,
    /// The address to which the opener connects. `None` if its lookup has failed.
    pub address: Option<Address>,
    /// The node that accepts the connection. While nobody has the address, this is the wanted node: see
    /// [`Connection::reaches`].
    pub acceptor: NodeId,
    /// What the client uses this connection for ([`Channel`]), for example Raft traffic. A client keeps a separate
    /// connection to the same server for each channel.
    pub channel: Channel,
    /// The state of the connection as seen by the process that opened it.
    pub opener_end: OpenerEnd,
    /// Whether the connecting machine has received the SYN-ACK.
    pub established: bool,
    /// The time at which a SYN of this connection first got no answer. Its timer backs off from then on.
    pub first_lost_syn: Option<Time>,
    /// Whether the machine that opened the connection knows that the connection has ended. It knows this once the
    /// connection attempt was refused or timed out, or a FIN or RST packet has arrived.
    pub broken: bool,
    /// The ids of the requests that have no response yet, in the order sent.
    pub outstanding: VecDeque<CallId>,
    /// The state of the connection as seen by the process that accepts it.
    pub acceptor_end: AcceptorEnd,
    /// The request that the server is handling. Later requests wait, because Kafka mutes the connection.
    pub serving: Option<Serving>,
    /// The packets that have arrived but have not been passed to the server process.
    pub waiting: VecDeque<(EventId, Packet)>,
    /// The number of requests on this connection that were passed to the server process.
    pub requests: u32,
    /// The state of the connection's two directions, indexed by [`Direction`].
    pub lanes: [Lane; 2],
}

/// The request that the server is handling on a connection.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Serving {
    /// The request's sequence number on its connection.
    pub ordinal: u32,
    /// The id that the sender gave to the request.
    pub call: CallId,
    /// Whether the sender expects a response.
    pub expects_answer: bool,
}

/// One direction of a connection.
#[derive(Clone, Default)]
pub struct Lane {
    /// The arrival time of the last packet that was scheduled in this direction. Packets that are sent later must not
    /// arrive before this time.
    pub last_arrival: Time,
    /// The tie-break number of the last packet sent in this direction of the connection. Packets with the same arrival
    /// time are delivered in the order of this number. To keep TCP's ordering, the next packet gets at least this
    /// number if it has the same arrival time.
    pub last_tie: u16,
    /// Whether FIN or RST has been sent, after which no packet follows.
    pub finished: bool,
    /// The blocked packets, in order. Packets are blocked if an injected fault holds the first one, the link is cut, or
    /// the receiving machine is off.
    pub backlog: VecDeque<Parked>,
    /// The state of the sending socket.
    pub flow: Flow,
    /// The address to which the packets go, if it does not lead to the other end.
    pub dead_end: Option<Address>,
}

/// The state of the socket that sends in one direction of a connection.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub enum Flow {
    /// Everything that was sent is acknowledged.
    #[default]
    Open,
    /// A segment is unacknowledged, and its timer has not expired yet. Later writes are still sent, and repair a loss.
    Unacknowledged(Retransmission),
    /// The timer has expired. Nothing more is sent until a retransmission is acknowledged.
    BackingOff(Retransmission),
    /// The kernel has dropped the socket: it got a reset, its retransmissions have failed, or the machine lost power.
    Aborted,
}

impl Lane {
    /// Returns whether a packet waits that no injected fault holds back.
    pub fn is_next_free(&self) -> bool {
        self.backlog.front().is_some_and(|next| next.held_by.is_none())
    }

    /// Drops the sending socket, with all that it has not delivered.
    pub(super) fn abort(&mut self) {
        self.flow = Flow::Aborted;
        self.backlog.clear();
        // A FIN was discarded too, and the machine must be able to answer the peer with RST.
        self.finished = false;
    }
}

/// A packet that cannot be delivered yet. Either an injected fault holds it back, or the link is cut, or the receiving
/// machine is powered off.
#[derive(Clone)]
pub struct Parked {
    /// The packet's contents.
    pub packet: Packet,
    /// The id of the injected network fault that is holding the packet back, if any.
    pub held_by: Option<MessageRuleId>,
    /// The extra delivery time that an injected network fault of the kind `delay` added to the packet.
    pub late: Micros,
    /// The id of the simulator event in which the packet was sent.
    pub cause: EventId,
}

impl Parked {
    /// Returns a packet that no injected fault holds or delays.
    pub(super) fn new(packet: Packet, cause: EventId) -> Parked {
        Parked { packet, held_by: None, late: Micros::ZERO, cause }
    }
}

impl Connection {
    /// Creates a connection in the `Opening` state, to the first address of `wanted`.
    pub fn new(id: ConnectionId, opener: NodeId, wanted: NodeId, channel: Channel) -> Connection {
        Connection {
            id,
            opener,
            wanted,
            address: Some(Address::first_of(wanted)),
            acceptor: wanted,
            channel,
            opener_end: OpenerEnd::Opening,
            established: false,
            first_lost_syn: None,
            broken: false,
            outstanding: VecDeque::new(),
            acceptor_end: AcceptorEnd::NotYet,
            serving: None,
            waiting: VecDeque::new(),
            requests: 0,
            lanes: [Lane::default(), Lane::default()],
        }
    }

    /// Returns the sending and the receiving node for one direction of the connection.
    pub fn ends(&self, direction: Direction) -> (NodeId, NodeId) {
        match direction {
            Direction::Forward => (self.opener, self.acceptor),
            Direction::Backward => (self.acceptor, self.opener),
        }
    }

    /// Returns the state of one direction of the connection.
    pub fn lane(&mut self, direction: Direction) -> &mut Lane {
        &mut self.lanes[direction as usize]
    }

    /// Returns the retransmission timer of one direction, if it runs.
    pub fn retransmission(&self, direction: Direction) -> Option<Retransmission> {
        match self.lanes[direction as usize].flow {
            Flow::Unacknowledged(timer) | Flow::BackingOff(timer) => Some(timer),
            Flow::Open | Flow::Aborted => None,
        }
    }

    /// Returns the kind of the next segment in one direction.
    pub(super) fn segment(&self, direction: Direction) -> Segment {
        match self.lanes[direction as usize].backlog.front().map(|next| &next.packet) {
            // On an established connection, `SynAck` stands for a late response to ApiVersions.
            Some(Packet::Syn | Packet::SynAck | Packet::Refused) if !self.established => Segment::Handshake,
            _ => Segment::Data,
        }
    }

    /// Returns whether the socket that sends in one direction is closed.
    pub(super) fn is_sender_closed(&self, direction: Direction) -> bool {
        match direction {
            Direction::Forward => self.opener_end == OpenerEnd::Closed || self.broken,
            Direction::Backward => self.acceptor_end != AcceptorEnd::Open,
        }
    }

    /// Returns whether the connection can be removed from the connection table. The client's end must be closed, and
    /// the server's end must not be open. No request may still be waiting for a response.
    pub fn is_over(&self) -> bool {
        self.opener_end == OpenerEnd::Closed
            && self.outstanding.is_empty()
            && self.acceptor_end != AcceptorEnd::Open
    }
}

/// The table of all connections. A connection id has two parts: the index of its entry in this table, and a count of
/// how often that entry has been used. The index allows a direct lookup. The count keeps ids unique when an entry is
/// reused.
#[derive(Clone, Default)]
pub struct Connections {
    pub slots: Vec<Slot>,
    free: Vec<u16>,
}

#[derive(Clone, Default)]
pub struct Slot {
    uses: u16,
    connection: Option<Connection>,
}

const SLOT_BITS: u32 = 16;

impl Connections {
    /// Adds a connection.
    pub fn open(&mut self, opener: NodeId, wanted: NodeId, channel: Channel) -> ConnectionId {
        let slot = self.free.pop().unwrap_or_else(|| {
            self.slots.push(Slot::default());
            u16::try_from(self.slots.len() - 1)
                .expect("there are fewer than 65536 connections at the same time")
        });
        let entry = &mut self.slots[usize::from(slot)];
        let id = ConnectionId(u32::from(entry.uses) << SLOT_BITS | u32::from(slot));
        entry.connection = Some(Connection::new(id, opener, wanted, channel));
        id
    }

    /// Returns a connection, or `None` if it has been removed.
    #[inline]
    pub fn get(&mut self, id: ConnectionId) -> Option<&mut Connection> {
        let slot = (id.0 & ((1 << SLOT_BITS) - 1)) as usize;
        let connection = self.slots.get_mut(slot)?.connection.as_mut()?;
        (connection.id == id).then_some(connection)
    }

    /// Returns a connection for reading, or `None` if it has been removed.
    pub fn find(&self, id: ConnectionId) -> Option<&Connection> {
        let connection = self.slots.get((id.0 & ((1 << SLOT_BITS) - 1)) as usize)?.connection.as_ref()?;
        (connection.id == id).then_some(connection)
    }

    /// Returns the node that has accepted a connection, or `None` if that has been removed.
    pub(crate) fn acceptor(&self, id: ConnectionId) -> Option<NodeId> {
        self.find(id).map(|connection| connection.acceptor)
    }

    /// Removes a connection from the table if it has ended on both sides and none of its requests is waiting for a
    /// response.
    pub fn reap(&mut self, id: ConnectionId) {
        if self.get(id).is_some_and(|connection| connection.is_over()) {
            let slot = (id.0 & ((1 << SLOT_BITS) - 1)) as u16;
            let entry = &mut self.slots[usize::from(slot)];
            entry.connection = None;
            // Reuse the table entry only if its use counter does not overflow. The counter is part of the connection
            // id, so an overflow could give two connections the same id.
            if let Some(uses) = entry.uses.checked_add(1) {
                entry.uses = uses;
                self.free.push(slot);
            }
        }
    }

    /// Returns the ids of the connections that match `wanted`, in a deterministic order.
    pub fn ids(&self, wanted: impl Fn(&Connection) -> bool) -> Vec<ConnectionId> {
        let connections = self.slots.iter().filter_map(|slot| slot.connection.as_ref());
        connections.filter(|connection| wanted(connection)).map(|connection| connection.id).collect()
    }

    /// Returns all connections.
    pub fn all(&self) -> impl Iterator<Item = &Connection> {
        self.slots.iter().filter_map(|slot| slot.connection.as_ref())
    }

    /// Returns the number of connections.
    pub fn count(&self) -> usize {
        self.slots.iter().filter(|slot| slot.connection.is_some()).count()
    }
}
