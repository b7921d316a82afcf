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
//! A packet of the peer ends a wait for the timer only if it acknowledges a segment that has already arrived. A closed
//! socket that receives data gives up at once.
//!
//! Not simulated: a link that loses a share of its packets never loses an acknowledgement.

use super::connection::{Connection, Flow, Parked};
use super::link::CutKind;
use super::retransmission::{Retransmission, Segment};
use super::rules::Verdict;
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
            let segment = connection.segment(direction);
            let lane = connection.lane(direction);
            let is_next_free = lane.is_next_free();
            match lane.flow {
                Flow::Aborted => return self.answer_with_reset(scheduler, id, direction, at),
                Flow::BackingOff(_) => return,
                Flow::Open | Flow::Unacknowledged(_) if !is_next_free => return,
                Flow::Open | Flow::Unacknowledged(_) => {}
            }
            match self.passage(scheduler, (id, direction), segment, at) {
                Passage::Open => {
                    self.set_flow(scheduler, id, direction, Flow::Open);
                    self.send_next(scheduler, id, direction, at);
                    self.acknowledge(scheduler, id, direction.opposite(), at);
                }
                Passage::Unacknowledged => {
                    self.start_timer(scheduler, id, direction, at, |timer| {
                        Flow::Unacknowledged(Retransmission { has_arrived: true, ..timer })
                    });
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

    /// Stops the timer of one direction if it waits only for an acknowledgement, which a packet of the peer carries.
    fn acknowledge(&mut self, scheduler: &mut Scheduler, id: ConnectionId, direction: Direction, at: Time) {
        if self.existing(id).retransmission(direction).is_some_and(|timer| timer.has_arrived) {
            self.set_flow(scheduler, id, direction, Flow::Open);
            self.flush(scheduler, id, direction, at);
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
        let Some(mut timer) = connection.retransmission(direction).filter(|timer| timer.due == at) else {
            return;
        };
        if timer.gives_up(connection.is_sender_closed(direction)) {
            return self.abort(scheduler, id, direction, at);
        }
        let is_receiver_gone = connection.lane(direction.opposite()).flow == Flow::Aborted;
        let is_next_free = connection.lane(direction).is_next_free();
        match self.passage(scheduler, (id, direction), timer.segment, at) {
            Passage::Rejected => return self.abort(scheduler, id, direction, at),
            Passage::Held => return self.set_flow(scheduler, id, direction, Flow::Open),
            Passage::Open if has_power => {
                self.set_flow(scheduler, id, direction, Flow::Open);
                // The RST for the first transmission was lost together with the acknowledgements.
                if timer.has_arrived && is_receiver_gone {
                    self.reset_closed_socket(scheduler, id, direction.opposite(), at);
                }
                return self.flush(scheduler, id, direction, at);
            }
            Passage::Unacknowledged if has_power && !timer.has_arrived && is_next_free => {
                timer.has_arrived = true;
                self.send_next(scheduler, id, direction, at);
            }
            Passage::Open | Passage::Unacknowledged | Passage::Dropped => {}
        }
        self.set_flow(scheduler, id, direction, Flow::BackingOff(timer.backed_off()));
    }

    /// Keeps a packet for retransmission. It has reached a machine without power, or is a SYN for which the listen
    /// backlog has no room.
    #[cold]
    pub(crate) fn keep_unanswered(
        &mut self,
        scheduler: &mut Scheduler,
        (id, direction): (ConnectionId, Direction),
        packet: Packet,
        at: Time,
    ) {
        let lane = self.existing(id).lane(direction);
        if lane.flow != Flow::Aborted {
            lane.backlog.push_back(Parked::new(packet, scheduler.cause));
            self.start_timer(scheduler, id, direction, at, Flow::BackingOff);
        }
    }

    /// Answers data for a closed socket with RST, in `direction`. The kernel drops what that socket was retransmitting.
    #[cold]
    pub(super) fn reset_closed_socket(
        &mut self,
        scheduler: &mut Scheduler,
        id: ConnectionId,
        direction: Direction,
        at: Time,
    ) {
        let connection = self.existing(id);
        if connection.retransmission(direction).is_some() {
            connection.lane(direction).abort();
        }
        self.transmit(scheduler, id, direction, Packet::Close, at, Verdict::Send);
    }

    /// Discards what a machine was retransmitting when it lost power.
    pub(crate) fn forget_unacknowledged(&mut self, node: NodeId) {
        for direction in [Direction::Forward, Direction::Backward] {
            let ids = self.connections.ids(|connection| {
                connection.ends(direction).0 == node && connection.retransmission(direction).is_some()
            });
            for id in ids {
                self.existing(id).lane(direction).abort();
            }
        }
    }

    fn existing(&mut self, id: ConnectionId) -> &mut Connection {
        self.connections.get(id).expect("the caller checked that the connection exists")
    }

    /// Returns what the link does with a segment of a connection, apart from losing a share of them.
    fn usual_passage(&self, (id, direction): (ConnectionId, Direction), segment: Segment) -> Passage {
        if self.idle.is_silent(id) {
            return Passage::Dropped;
        }
        let connection = self.connections.find(id).expect("the caller checked that the connection exists");
        Passage::of(
            segment,
            self.cut_on(connection, direction),
            self.cut_on(connection, direction.opposite()),
        )
    }

    fn passage(
        &mut self,
        scheduler: &mut Scheduler,
        (id, direction): (ConnectionId, Direction),
        segment: Segment,
        at: Time,
    ) -> Passage {
        let (from, to) = self.existing(id).ends(direction);
        let loss = u64::from(self.links.loss(from, to));
        let mut is_lost = || up_to(scheduler.entropy.at(Domain::Loss, from, to, at), MILLION - 1) < loss;
        match self.usual_passage((id, direction), segment) {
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
            let segment = connection.segment(direction);
            // A repeated SYN may pass the link and be dropped by the server, which does not start its backoff again.
            let is_syn = segment == Segment::Handshake && direction == Direction::Forward;
            let since = if is_syn { *connection.first_lost_syn.get_or_insert(at) } else { at };
            let timer = Retransmission::start(segment, since, self.links.round_trip(from, to)).at(at);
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
        let passage = self.usual_passage((id, direction), Segment::Data);
        let connection = self.connections.get(id).expect("the caller checked that the connection exists");
        let lane = connection.lane(direction);
        let reset = lane.backlog.pop_back_if(|last| matches!(last.packet, Packet::Close));
        lane.abort();
        if let Some(reset) = reset.filter(|_| matches!(passage, Passage::Open | Passage::Unacknowledged)) {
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
