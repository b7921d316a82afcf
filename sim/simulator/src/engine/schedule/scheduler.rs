//! The future events of a run.

use super::entropy::{Domain, Entropy, mix};
use super::queue::{Key, Queue, Turns};
use crate::base::facts::EventId;
use crate::engine::packet::{Direction, Packet};
use kafka::command::NodeCommand;
use kafka::ids::{ConnectionId, NodeId};
use kafka::time::{Micros, Time};

/// An entry of the event queue.
#[derive(Clone, Debug)]
pub enum Pending {
    /// A packet in flight.
    Packet {
        /// The simulated TCP connection on which the packet is in flight.
        connection: ConnectionId,
        /// The direction of the packet on its connection: from the node that opened the connection, or to that node.
        direction: Direction,
        /// The network packet itself, such as a SYN, a request or a response.
        packet: Packet,
    },
    /// The timeout of a node's attempt to open a network connection expires.
    ConnectTimeOut(ConnectionId),
    /// The retransmission timer of one direction of a connection expires.
    Retransmission(ConnectionId, Direction),
    /// An earlier fault of names or addresses ends, or reaches its next stage.
    ChangeOfReach,
    /// A node starts for the first time.
    Start(NodeId),
    /// A command for a node.
    Command(NodeId, Box<NodeCommand>),
    /// The grace period of a shutdown ends.
    EndOfGracePeriod {
        node: NodeId,
        /// The incarnation of the process that was told to stop.
        life: u32,
        /// The length of the grace period.
        after: Micros,
    },
}

/// Holds all future events of the simulation, and decides their order.
#[derive(Clone)]
pub struct Scheduler {
    /// The queue of future simulation events: packet arrivals, commands, node starts and connection timeouts. Each
    /// entry has the id of the event that caused it.
    pub queue: Queue<(EventId, Pending)>,
    /// The time at which each node next needs the CPU.
    pub turns: Turns,
    /// The source of all random values in the run.
    pub entropy: Entropy,
    /// True if the run's seed is 0. That seed turns off network jitter and the random time offsets of periodic tasks.
    pub calm: bool,
    /// The id of the simulation event that is being handled. Every event that is scheduled in the meantime records this
    /// id as its cause.
    pub cause: EventId,
    order: Order,
}

/// Decides the order of events that are scheduled for the same time.
#[derive(Clone, Default)]
pub(crate) struct Order {
    /// Whether simultaneous events are ordered at random.
    pub is_random: bool,
    /// The number of keys created so far.
    sequence: u64,
}

impl Order {
    /// See [`Scheduler::tie`].
    #[inline]
    pub fn tie(&self, entropy: &mut Entropy, from: NodeId, to: NodeId, at: Time, about: u64) -> u16 {
        if !self.is_random {
            return 0;
        }
        mix(entropy.at(Domain::Tie, from, to, at) ^ about) as u16
    }

    /// See [`Scheduler::key`].
    #[inline]
    pub fn key(&mut self, at: Time, tie: u16) -> Key {
        self.sequence += 1;
        Key::new(at, tie, self.sequence)
    }
}

impl Scheduler {
    /// Creates the scheduler of a simulation with `nodes` nodes. No events are scheduled yet.
    pub fn new(nodes: usize, seed: u64) -> Scheduler {
        Scheduler {
            queue: Queue::default(),
            turns: Turns::new(nodes),
            entropy: Entropy::new(seed),
            calm: seed == 0,
            cause: EventId::default(),
            order: Order::default(),
        }
    }

    /// From now on, events that are scheduled for the same virtual time are handled in a random order. The run's seed
    /// determines that order.
    pub fn draw_ties(&mut self) {
        self.order.is_random = true;
    }

    /// Replaces the run's seed. All random values from now on are derived from the new seed.
    pub fn reseed(&mut self, seed: u64) {
        self.entropy = Entropy::new(seed);
        self.calm = seed == 0;
    }

    /// Returns a tie-breaker, which decides the order of events that are scheduled for the same time. Returns 0 unless
    /// the run orders simultaneous events at random. Otherwise returns a hash of the seed and the arguments.
    ///
    /// For a packet, the arguments are its sender, its receiver, its send time and its connection id (`about`).
    #[inline]
    pub fn tie(&mut self, from: NodeId, to: NodeId, at: Time, about: u64) -> u16 {
        self.order.tie(&mut self.entropy, from, to, at, about)
    }

    /// Returns the key that sets a new event's position in the event queue. Events are sorted by the time `at`, then by
    /// the tie-breaker `tie`, and then in the order of their creation.
    #[inline]
    pub fn key(&mut self, at: Time, tie: u16) -> Key {
        self.order.key(at, tie)
    }

    /// Adds an entry to the event queue.
    #[inline]
    pub fn schedule(&mut self, at: Time, tie: u16, cause: EventId, pending: Pending) {
        let key = self.key(at, tie);
        self.queue.push(key, (cause, pending));
    }
}
