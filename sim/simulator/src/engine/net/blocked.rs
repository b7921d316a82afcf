//! What TCP does with the packets that cannot be sent at once: on a link that is cut or loses packets, or to a machine
//! without power.
//!
//! Each direction of a connection has one retransmission timer, which runs only while something is unacknowledged. A
//! heal is not signalled, so the packets wait for that timer.
//!
//! | the link | a SYN | data |
//! |---|---|---|
//! | drops packets | is repeated | is retransmitted |
//! | answers with a reset | is refused | ends the connection for the sender |
//! | answers "unreachable" | is refused | is retransmitted |
//! | is cut only in the other direction | is repeated | arrives until the timer first expires, and then waits |
//! | has a proxy that holds data | waits for the heal | waits for the heal |
//!
//! Not simulated: a retransmission of the peer acknowledges nothing, and a link that loses a share of its packets never
//! loses an acknowledgement.

use super::connection::{Flow, Parked};
use super::link::CutKind;
use super::retransmission::{Retransmission, Segment};
use super::{Network, dispatch};
use crate::engine::packet::{Direction, Packet};
use crate::engine::schedule::entropy::{Domain, up_to};
use crate::engine::schedule::scheduler::{Pending, Scheduler};
use kafka::ids::{ConnectionId, NodeId};
use kafka::time::{Micros, Time};

/// The payload of a full segment on Ethernet.
const SEGMENT_BYTES: u64 = 1_448;

const MILLION: u64 = 1_000_000;

/// What happens to a segment that is sent on a link.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Passage {
    /// It arrives, and is acknowledged.
    Open,
    /// It arrives, but its acknowledgement does not.
    Unacknowledged,
    /// A proxy acknowledges it, and holds it.
    Held,
    /// It is lost without an answer.
    Dropped,
    /// The link answers with an error that ends the connection.
    Rejected,
}

impl Passage {
    /// Returns the passage over a link that may be cut in the segment's direction (`there`) and in the other (`back`).
    pub fn of(segment: Segment, there: Option<CutKind>, back: Option<CutKind>) -> Passage {
        match (there, back, segment) {
            (Some(CutKind::Proxy), ..) => Passage::Held,
            (Some(CutKind::Reset), ..) | (Some(CutKind::Unreachable), _, Segment::Handshake) => {
                Passage::Rejected
            }
            (Some(CutKind::Silent | CutKind::Unreachable), ..) => Passage::Dropped,
            (None, None | Some(CutKind::Proxy), _) => Passage::Open,
            (None, Some(_), Segment::Handshake) => Passage::Dropped,
            (None, Some(_), Segment::Data) => Passage::Unacknowledged,
        }
    }
}

impl Network {
    /// Sends the packets that wait in one direction of a connection, in order, until one is blocked.
    #[cold]
    pub(super) fn flush(
        &mut self,
        scheduler: &mut Scheduler,
        id: ConnectionId,
        direction: Direction,
        at: Time,
    ) {
        while let Some(connection) = self.connections.get(id) {
            let (ends, segment) = (connection.ends(direction), connection.segment(direction));
            let lane = connection.lane(direction);
            let is_next_free = lane.backlog.front().is_some_and(|next| next.held_by.is_none());
            match lane.flow {
                Flow::Aborted => return self.answer_with_reset(scheduler, id, direction, at),
                Flow::BackingOff(_) => return,
                Flow::Open | Flow::Unacknowledged(_) if !is_next_free => return,
                Flow::Open | Flow::Unacknowledged(_) => {}
            }
            match self.passage(scheduler, ends, segment, at) {
                Passage::Open => {
                    self.set_flow(scheduler, id, direction, Flow::Open);
                    self.send_next(scheduler, id, direction, at);
                }
                Passage::Unacknowledged => {
                    self.start_timer(scheduler, id, direction, at, Flow::Unacknowledged);
                    self.send_next(scheduler, id, direction, at);
                }
                Passage::Held => return,
                Passage::Dropped => {
                    return self.start_timer(scheduler, id, direction, at, Flow::Unacknowledged);
                }
                Passage::Rejected => return self.abort(scheduler, id, direction, at),
            }
        }
    }

    /// Handles the expiry of a retransmission timer. `has_power` is about the receiving machine.
    #[cold]
    pub(crate) fn retransmit(
        &mut self,
        scheduler: &mut Scheduler,
        (id, direction): (ConnectionId, Direction),
        has_power: bool,
        at: Time,
    ) {
        let Some(connection) = self.connections.get(id) else { return };
        // The timer may have been stopped, or started again.
        let Some(timer) = connection.retransmission(direction).filter(|timer| timer.due == at) else {
            return;
        };
        if timer.gives_up(connection.is_sender_closed(direction)) {
            return self.abort(scheduler, id, direction, at);
        }
        let ends = connection.ends(direction);
        match self.passage(scheduler, ends, timer.segment, at) {
            Passage::Rejected => self.abort(scheduler, id, direction, at),
            Passage::Held => self.set_flow(scheduler, id, direction, Flow::Open),
            Passage::Open if has_power => {
                self.set_flow(scheduler, id, direction, Flow::Open);
                self.flush(scheduler, id, direction, at);
            }
            Passage::Open | Passage::Unacknowledged | Passage::Dropped => {
                self.set_flow(scheduler, id, direction, Flow::BackingOff(timer.backed_off()));
            }
        }
    }

    /// Keeps a packet for retransmission, because it has reached a machine without power.
    #[cold]
    pub(super) fn keep_unanswered(
        &mut self,
        scheduler: &mut Scheduler,
        (id, direction): (ConnectionId, Direction),
        packet: Packet,
        at: Time,
    ) {
        let connection = self.connections.get(id).expect("the caller checked that the connection exists");
        let lane = connection.lane(direction);
        if lane.flow != Flow::Aborted {
            lane.backlog.push_back(Parked::new(packet, scheduler.cause));
            self.start_timer(scheduler, id, direction, at, Flow::BackingOff);
        }
    }

    /// Discards what a machine was retransmitting when it lost power.
    pub(crate) fn forget_unacknowledged(&mut self, node: NodeId) {
        for direction in [Direction::Forward, Direction::Backward] {
            let ids = self.connections.ids(|connection| {
                connection.ends(direction).0 == node && connection.retransmission(direction).is_some()
            });
            for id in ids {
                self.connections.get(id).expect("the id is from the table").lane(direction).abort();
            }
        }
    }

    fn passage(
        &self,
        scheduler: &mut Scheduler,
        (from, to): (NodeId, NodeId),
        segment: Segment,
        at: Time,
    ) -> Passage {
        let passage = Passage::of(segment, self.links.cut_kind(from, to), self.links.cut_kind(to, from));
        let loss = u64::from(self.links.loss(from, to));
        let mut is_lost = || up_to(scheduler.entropy.at(Domain::Loss, from, to, at), MILLION - 1) < loss;
        match passage {
            Passage::Open | Passage::Unacknowledged if loss > 0 && is_lost() => Passage::Dropped,
            passage => passage,
        }
    }

    fn send_next(&mut self, scheduler: &mut Scheduler, id: ConnectionId, direction: Direction, at: Time) {
        let connection = self.connections.get(id).expect("the caller checked that the connection exists");
        let (from, to) = connection.ends(direction);
        let mut next = connection.lane(direction).backlog.pop_front().expect("a packet waits");
        let loss = self.links.loss(from, to);
        if loss > 0 {
            next.late =
                next.late + congestion_delay(next.packet.wire_size(), loss, self.links.round_trip(from, to));
        }
        dispatch(&mut self.links, scheduler, connection, direction, next, at);
    }

    /// Starts the retransmission timer, unless it runs. `flow` makes the lane's new state.
    fn start_timer(
        &mut self,
        scheduler: &mut Scheduler,
        id: ConnectionId,
        direction: Direction,
        at: Time,
        flow: fn(Retransmission) -> Flow,
    ) {
        let connection = self.connections.get(id).expect("the caller checked that the connection exists");
        if connection.retransmission(direction).is_none() {
            let (from, to) = connection.ends(direction);
            let timer =
                Retransmission::start(connection.segment(direction), at, self.links.round_trip(from, to));
            self.set_flow(scheduler, id, direction, flow(timer));
        }
    }

    fn set_flow(&mut self, scheduler: &mut Scheduler, id: ConnectionId, direction: Direction, flow: Flow) {
        let connection = self.connections.get(id).expect("the caller checked that the connection exists");
        connection.lane(direction).flow = flow;
        if let Some(timer) = connection.retransmission(direction) {
            scheduler.schedule(timer.due, 0, scheduler.cause, Pending::Retransmission(id, direction));
        }
    }

    /// Ends a connection at the sender's machine, whose process then gets an error. The other end is not told.
    fn abort(&mut self, scheduler: &mut Scheduler, id: ConnectionId, direction: Direction, at: Time) {
        let connection = self.connections.get(id).expect("the caller checked that the connection exists");
        connection.lane(direction).abort();
        if !connection.is_sender_closed(direction) {
            let error = Parked::new(Packet::Close, scheduler.cause);
            dispatch(&mut self.links, scheduler, connection, direction.opposite(), error, at);
        }
    }

    /// Discards what is sent on a socket that no longer exists. Only the RST with which its machine answers the peer is
    /// sent, and that only once.
    fn answer_with_reset(
        &mut self,
        scheduler: &mut Scheduler,
        id: ConnectionId,
        direction: Direction,
        at: Time,
    ) {
        let connection = self.connections.get(id).expect("the caller checked that the connection exists");
        let (from, to) = connection.ends(direction);
        let lane = connection.lane(direction);
        let reset = lane.backlog.pop_back_if(|last| matches!(last.packet, Packet::Close));
        lane.abort();
        if let Some(reset) = reset.filter(|_| !self.links.is_cut(from, to)) {
            dispatch(&mut self.links, scheduler, connection, direction, reset, at);
        }
    }
}

/// Returns how much longer a message takes because losses keep the congestion window small. With the share `p` of lost
/// packets, a round trip carries about `1.22 / √p` segments (Mathis and others, 1997).
fn congestion_delay(bytes: u64, loss_per_million: u32, round_trip: Micros) -> Micros {
    let thousandfold_root = u64::from(loss_per_million.isqrt());
    let round_trips = bytes / SEGMENT_BYTES * thousandfold_root / 1_220;
    Micros(round_trip.0.saturating_mul(round_trips))
}
