//! The data that a broker with hardware limits receives: packets on its network interface, and the Fetch responses of
//! its replica fetcher threads (`ReplicaFetcherThread`).
//!
//! Connections share the interface's bandwidth equally, and the packets of one connection stay in order. Each fetcher
//! thread has its own connection, and handles one response at a time.

use super::call::response_size;
use super::resource::transfer_nanos;
use super::{Action, BrokerMachine, Thread, Waiter};
use crate::base::facts::EventId;
use crate::engine::packet::{Direction, Packet};
use crate::engine::schedule::work::{Item, Work};
use kafka::collections::SortedMap;
use kafka::ids::ConnectionId;
use kafka::node::Effect;
use kafka::time::{Micros, Time};
use std::collections::VecDeque;

/// A packet of at most this many bytes fits one Ethernet frame, and is received at once.
const FRAME: u64 = 1500;

/// A packet that has reached a machine.
#[derive(Clone, Debug)]
pub(crate) struct Inbound {
    pub connection: ConnectionId,
    pub direction: Direction,
    pub packet: Packet,
    pub cause: EventId,
}

/// One direction of a connection: the connection's id, and whether this machine has accepted it.
pub(super) type LaneId = (ConnectionId, bool);

#[derive(Clone, Debug)]
struct Fetcher {
    busy_since: Time,
    /// The Fetch response that the fetcher thread is processing on the CPU. `None` while the thread waits for the disk.
    current: Option<Item>,
    waiting: VecDeque<Item>,
    /// The request that the thread sends when it has written to a slow disk, and the event that has produced it.
    next_request: Option<(EventId, Box<Effect>)>,
}

#[derive(Clone, Default, Debug)]
pub(super) struct Incoming {
    /// The packets that are being received. The first one of each connection is using the network interface.
    lanes: SortedMap<LaneId, VecDeque<Inbound>>,
    /// The replica fetcher threads that are busy.
    fetchers: SortedMap<ConnectionId, Fetcher>,
    /// The time that fetcher threads have spent on responses that they have finished.
    fetchers_busy: Micros,
}

impl Incoming {
    pub fn packets(&self) -> impl Iterator<Item = &Inbound> {
        self.lanes.values().flatten()
    }

    pub fn is_fetcher_busy(&self, id: ConnectionId) -> bool {
        self.fetchers.contains_key(&id)
    }

    pub fn fetchers_busy(&self, now: Time) -> Micros {
        self.fetchers.values().fold(self.fetchers_busy, |sum, fetcher| sum + now.since(fetcher.busy_since))
    }
}

impl BrokerMachine {
    /// Starts to receive a packet. Returns the packet if it has been received at once.
    pub fn receive(&mut self, inbound: Inbound, now: Time) -> Option<Inbound> {
        if let Some(peer) = self.peers.get_mut(&inbound.connection) {
            peer.last_used = now;
        }
        let lane = (inbound.connection, inbound.direction == Direction::Forward);
        if let Some(packets) = self.incoming.lanes.get_mut(&lane) {
            packets.push_back(inbound);
            return None;
        }
        let bytes = inbound.packet.wire_size();
        if bytes <= FRAME {
            return Some(inbound);
        }
        self.incoming.lanes.insert(lane, VecDeque::from([inbound]));
        self.network_in.submit(transfer_nanos(bytes, self.spec.network), Waiter::Received(lane), now);
        None
    }

    pub(super) fn on_received(&mut self, lane: LaneId) {
        let packets = self.incoming.lanes.get_mut(&lane).expect("a packet is being received");
        self.actions.extend(packets.pop_front().map(Action::Arrive));
        match packets.front() {
            Some(next) => {
                let nanos = transfer_nanos(next.packet.wire_size(), self.spec.network);
                self.network_in.submit(nanos, Waiter::Received(lane), self.now);
            }
            None => drop(self.incoming.lanes.remove(&lane)),
        }
    }

    /// Gives a response, or the loss of its connection, to a replica fetcher thread.
    pub(super) fn on_fetched(&mut self, id: ConnectionId, item: Item) {
        if let Some(fetcher) = self.incoming.fetchers.get_mut(&id) {
            return fetcher.waiting.push_back(item);
        }
        let waiting = VecDeque::from([item]);
        let fetcher = Fetcher { busy_since: self.now, current: None, waiting, next_request: None };
        self.incoming.fetchers.insert(id, fetcher);
        self.on_fetcher_ready(id);
    }

    /// Continues a replica fetcher thread's work after the CPU or the disk has finished.
    pub(super) fn on_fetcher_ready(&mut self, id: ConnectionId) {
        let fetcher = self.incoming.fetchers.get_mut(&id).expect("the fetcher thread is busy");
        if let Some(item) = fetcher.current.take() {
            return self.actions.push_back(Action::Append(id, item));
        }
        if let Some((cause, request)) = fetcher.next_request.take() {
            self.actions.push_back(Action::Send { connection: id, cause, request });
        }
        fetcher.current = fetcher.waiting.pop_front();
        match &fetcher.current {
            Some(Item { work: Work::Response { response, .. }, .. }) => {
                let cost = self.spec.costs.replica_fetcher;
                let nanos = cost.request + cost.of(response_size(response));
                self.use_cpu(nanos, Waiter::Fetcher(id));
            }
            Some(_) => self.use_cpu(0, Waiter::Fetcher(id)),
            None => {
                self.incoming.fetchers_busy =
                    self.incoming.fetchers_busy + self.now.since(fetcher.busy_since);
                self.incoming.fetchers.remove(&id);
            }
        }
    }

    /// Keeps the next request of a replica fetcher thread until that thread's write has finished.
    pub fn hold_request(&mut self, id: ConnectionId, cause: EventId, request: Effect) {
        let fetcher = self.incoming.fetchers.get_mut(&id).expect("the fetcher thread waits for the disk");
        let earlier = fetcher.next_request.replace((cause, Box::new(request)));
        assert!(earlier.is_none(), "a replica fetcher sends one request at a time");
    }

    /// Records that the broker handles its next input on the replica fetcher thread of the given connection.
    pub fn step_on_fetcher(&mut self, id: ConnectionId) {
        self.stepping = Thread::Fetcher(id);
    }
}
