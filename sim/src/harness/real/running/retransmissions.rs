//! What TCP does between two real processes if a link is cut, or a machine has no power.
//!
//! The simulated network's [`Passage`] says what happens to a packet, and its [`Retransmission`] when that is sent
//! again. This file applies them to the ends of the relayed connections. The host repeats the SYNs.

use super::network::{End, EndState, Network, Packet, Waiting};
use crate::host::ConnectionId;
use kafka::time::Time;
use simulator::engine::net::blocked::Passage;
use simulator::engine::net::connection::Flow;
use simulator::engine::net::retransmission::{Retransmission, Segment};

impl Network {
    /// Returns the retransmission timer of an end, if it runs.
    pub(super) fn timer(&self, id: ConnectionId) -> Option<Retransmission> {
        match self.ends[&id].flow {
            Flow::Unacknowledged(timer) | Flow::BackingOff(timer) => Some(timer),
            Flow::Open | Flow::Aborted => None,
        }
    }

    /// Returns whether an open end waits for a retransmission, or for a response that its running peer has given up.
    pub fn awaits_retransmission(&self) -> bool {
        self.ends.iter().any(|(id, end)| {
            let has_lost_response = self.is_forgotten(end.peer) && !end.unanswered.is_empty();
            end.state == EndState::Open
                && self.has_power(self.ends[&end.peer].node)
                && (self.timer(*id).is_some() || self.timer(end.peer).is_some() || has_lost_response)
        })
    }

    /// Sends the packets that wait at an end, in order, until one is blocked.
    pub(super) fn transmit(&mut self, id: ConnectionId, now: Time) {
        while self.end(id).is_next_free() && !matches!(self.end(id).flow, Flow::BackingOff(_)) {
            match self.passage(id) {
                Passage::Open => {
                    self.end(id).flow = Flow::Open;
                    self.send_next(id, now);
                    // The packet acknowledges what has arrived from the peer.
                    let peer = self.end(id).peer;
                    if self.timer(peer).is_some_and(|timer| timer.has_arrived) {
                        self.end(peer).flow = Flow::Open;
                        self.transmit(peer, now);
                    }
                }
                Passage::Unacknowledged => {
                    self.start_timer(id, now, |timer| {
                        Flow::Unacknowledged(Retransmission { has_arrived: true, ..timer })
                    });
                    self.send_next(id, now);
                }
                Passage::Held => return,
                Passage::Dropped => return self.start_timer(id, now, Flow::Unacknowledged),
                Passage::Rejected => return self.abort(id),
            }
        }
    }

    /// Handles the expiry of an end's timer, unless that has been stopped or started again.
    pub(super) fn retransmit(&mut self, id: ConnectionId, now: Time) {
        let Some(mut timer) = self.timer(id).filter(|timer| timer.due == now) else { return };
        let End { peer, state, .. } = *self.end(id);
        if timer.gives_up(state != EndState::Open) {
            return self.abort(id);
        }
        let has_power = self.has_power(self.ends[&peer].node);
        match self.passage(id) {
            Passage::Rejected => return self.abort(id),
            Passage::Held => return self.set_flow(id, Flow::Open),
            Passage::Open if has_power => {
                self.set_flow(id, Flow::Open);
                // The reset for the first transmission was lost together with the acknowledgements.
                if timer.has_arrived && self.is_forgotten(peer) {
                    self.answer_with_reset(peer, now);
                }
                return self.transmit(id, now);
            }
            Passage::Unacknowledged if has_power && !timer.has_arrived && self.end(id).is_next_free() => {
                timer.has_arrived = true;
                self.send_next(id, now);
            }
            Passage::Open | Passage::Unacknowledged | Passage::Dropped => {}
        }
        self.set_flow(id, Flow::BackingOff(timer.backed_off()));
    }

    /// Keeps a packet of an end for retransmission, because it has reached a machine without power.
    pub(super) fn keep_unanswered(&mut self, id: ConnectionId, packet: Packet, now: Time) {
        if !self.is_forgotten(id) {
            self.end(id).backlog.push_back(Waiting::new(packet));
            self.start_timer(id, now, Flow::BackingOff);
        }
    }

    /// Sends the reset with which a machine answers data for a socket that it does not have. Nothing repeats it.
    pub(super) fn answer_with_reset(&mut self, id: ConnectionId, now: Time) {
        if matches!(self.passage(id), Passage::Open | Passage::Unacknowledged | Passage::Held) {
            self.end(id).backlog.push_back(Waiting::new(Packet::Close));
            self.transmit(id, now);
        }
    }

    /// Ends a connection at one machine, whose process then gets an error. The other end is not told.
    pub(super) fn abort(&mut self, id: ConnectionId) {
        if self.end(id).state == EndState::Open {
            self.failed.push_back(id);
        }
        self.forget(id);
    }

    /// Drops a socket, with all that it has not delivered.
    pub(super) fn forget(&mut self, id: ConnectionId) {
        let end = self.end(id);
        end.state = EndState::Forgotten;
        end.flow = Flow::Open;
        end.backlog.clear();
    }

    fn passage(&self, id: ConnectionId) -> Passage {
        let End { node: from, peer, .. } = self.ends[&id];
        let to = self.ends[&peer].node;
        Passage::of(Segment::Data, self.cut(from, to), self.cut(to, from))
    }

    /// Starts the timer of an end, unless it runs. `flow` makes the end's new state.
    fn start_timer(&mut self, id: ConnectionId, now: Time, flow: fn(Retransmission) -> Flow) {
        if self.timer(id).is_none() {
            let End { node: from, peer, .. } = *self.end(id);
            let to = self.end(peer).node;
            let round_trip = self.link(from, to).shape.latency + self.link(to, from).shape.latency;
            self.set_flow(id, flow(Retransmission::start(Segment::Data, now, round_trip)));
        }
    }

    fn set_flow(&mut self, id: ConnectionId, flow: Flow) {
        self.end(id).flow = flow;
        if let Some(timer) = self.timer(id) {
            self.timers.insert((timer.due, id));
        }
    }
}
