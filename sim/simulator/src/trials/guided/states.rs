//! Reduces the protocol events of a run to abstract states, the feedback of the guided search.
//!
//! A state is a hash of two facts that hold at the same time, such as the states of two replicas, or an event and a
//! held message. Pairs are specific enough to tell a new situation from a known one. Larger combinations would make
//! nearly every run new.

use super::replicas::{self, ReplicaState};
use crate::base::nodes::Status;
use crate::engine::schedule::entropy::mix;
use crate::engine::signals::{Message, Signal};
use crate::simulation::World;
use crate::trials::coverage::Moves;
use kafka::collections::SortedMap;
use kafka::ids::{NodeId, TopicPartition};
use kafka::note::value::{Naming, Value};
use kafka::note::{ControllerNote, GroupNote, Note, ReplicaNote, TransactionNote};
use kafka::safety::CheckSet;
use kafka::time::Time;
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

/// The kinds of states. The search chooses a kind first, so that a kind with many states does not get all the trials.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Area {
    /// The state of a replica, alone or with an event.
    Replica,
    /// The states of two replicas of one partition.
    ReplicaPair,
    /// An event of a broker or a controller.
    Control,
    /// An event of a client, a group or a transaction.
    Client,
    /// A held message, with an event or the state of a replica at one of its ends.
    HeldMessage,
    /// A message that is about to be sent, and can be intercepted.
    Message,
    /// A safety check that decides. With a second fact, the rarest states would mostly be those of common checks.
    SafetyCheck,
}

/// The moment at which a run first reached a state.
#[derive(Copy, Clone, Debug)]
pub struct Moment {
    pub area: Area,
    pub at: Time,
    /// The node that the state is about.
    pub node: NodeId,
    /// In the area `Message`, the message that is sent at this time.
    pub message: Option<Message>,
}

/// A message that a `hold` step has caught.
#[derive(Copy, Clone)]
struct Held {
    message: Message,
    /// The number of leader changes, group generations and transactions since the message was sent, at most 2.
    age: u64,
    /// Whether the message has been released. It then counts until the next action of the search.
    is_released: bool,
}

/// The number of recent messages that are remembered as targets for faults.
const RECENT_MESSAGES: usize = 24;

/// The fields of a note that say which case of the event occurred. Other fields have offsets, names and the like.
const CASE_FIELDS: [&str; 6] = ["error", "reason", "state", "role", "api", "name"];

/// Follows a run, and collects the states that it reaches.
#[derive(Clone, Default)]
pub struct Observer {
    /// The states reached since [`Observer::start`]. `None` before that call and after [`Observer::stop`].
    reached: Option<SortedMap<u64, Moment>>,
    pub moves: Moves,
    /// The latest distinct messages, oldest first.
    pub recent: Vec<Message>,
    /// The node that reported the latest protocol event.
    pub last_node: Option<NodeId>,
    /// Whether a group has begun a rebalance and not completed it.
    pub is_rebalancing: bool,
    held: Vec<Held>,
    /// The latest event of each node, group and transactional id.
    last_events: SortedMap<u64, u64>,
    replicas: SortedMap<(TopicPartition, NodeId), ReplicaState>,
    /// Whether all of `replicas` has been updated in the current simulation event, which can have hundreds of notes.
    has_seen_all_replicas: bool,
}

/// Returns a hash of a list of facts.
pub(super) fn combine(facts: &[u64]) -> u64 {
    facts.iter().fold(1, |hash, fact| mix(hash ^ fact).wrapping_add(*fact))
}

impl Observer {
    /// Starts to collect states.
    pub fn start(&mut self) {
        self.reached = Some(SortedMap::new());
    }

    /// Stops collecting states, and returns those collected.
    pub fn stop(&mut self) -> SortedMap<u64, Moment> {
        self.reached.take().unwrap_or_default()
    }

    /// Forgets the messages that were released before now. Call this before each action.
    pub fn forget_released(&mut self) {
        self.held.retain(|held| !held.is_released);
    }

    /// Notices which held messages have been released. Call this after a step.
    pub fn after_step(&mut self, world: &World) {
        for Held { message, is_released, .. } in &mut self.held {
            *is_released |= !world.kernel.network.rules.holds(message);
        }
    }

    /// Returns a hash of the states of a partition's replicas.
    pub fn partition_state(&self, partition: TopicPartition) -> u64 {
        let of_partition = self.replicas.iter().filter(|((of, _), _)| *of == partition);
        of_partition.fold(0, |sum, (_, state)| sum.wrapping_add(mix(state.main)))
    }

    /// Takes the signals of one simulation event.
    pub fn on_signals(&mut self, world: &World, signals: &[Signal]) {
        self.moves.observe(world);
        self.has_seen_all_replicas = false;
        let mut latest_event = 0;
        for signal in signals {
            match signal {
                Signal::Note(node, note) => latest_event = self.on_note(world, *node, note),
                Signal::Held(message) if self.held.iter().all(|held| held.message != *message) => {
                    self.held.push(Held { message: *message, age: 0, is_released: false });
                }
                Signal::Held(_) | Signal::Sent(_) | Signal::Decided(..) => {}
            }
        }
        for signal in signals {
            match signal {
                Signal::Sent(message) => self.on_sent(world, *message, latest_event),
                Signal::Decided(node, checks) => self.on_decided(world, *node, checks),
                Signal::Note(..) | Signal::Held(_) => {}
            }
        }
    }

    fn reach(&mut self, world: &World, area: Area, node: NodeId, facts: &[u64]) {
        if let Some(reached) = &mut self.reached {
            let moment = Moment { area, at: world.now(), node, message: None };
            reached.entry(combine(facts)).or_insert(moment);
        }
    }

    fn on_decided(&mut self, world: &World, node: NodeId, checks: &CheckSet) {
        for check in checks.iter() {
            self.reach(world, Area::SafetyCheck, node, &[8, check.number()]);
        }
    }

    fn on_sent(&mut self, world: &World, message: Message, event: u64) {
        self.recent.retain(|known| *known != message);
        if self.recent.len() == RECENT_MESSAGES {
            self.recent.remove(0);
        }
        self.recent.push(message);
        if let Some(reached) = &mut self.reached {
            let node = if message.is_response { message.server } else { message.client };
            let moment = Moment { area: Area::Message, at: world.now(), node, message: Some(message) };
            reached.entry(combine(&[0, kind_of(&message), event])).or_insert(moment);
        }
    }

    /// Takes a protocol event, and returns its abstract form.
    fn on_note(&mut self, world: &World, node: NodeId, note: &Note) -> u64 {
        let event = abstract_event(world, node, note);
        self.last_node = Some(node);
        match note {
            Note::Group(_, GroupNote::RebalanceBegan { .. } | GroupNote::GroupEpochRaised { .. }) => {
                self.is_rebalancing = true
            }
            Note::Group(_, GroupNote::Stable { .. } | GroupNote::Reconciled { .. }) => {
                self.is_rebalancing = false
            }
            _ => {}
        }
        if begins_new_period(note) {
            self.held.iter_mut().for_each(|held| held.age = (held.age + 1).min(2));
        }
        let (area, subject) = match note {
            Note::Replica(partition, _) => {
                self.on_replica_event(world, node, *partition, event);
                return event;
            }
            Note::Group(id, _) | Note::Transaction(id, _) => (Area::Client, xxh3_64(id.as_bytes())),
            Note::Client(_) => (Area::Client, u64::from(node.0)),
            _ => (Area::Control, u64::from(node.0)),
        };
        let before = self.last_events.insert(subject, event).unwrap_or(0);
        if self.reached.is_some() {
            self.reach(world, area, node, &[1, event, before]);
            self.reach(world, area, node, &[2, event, stopped_nodes(world)]);
            // A group or a transaction is affected by the messages of all its clients.
            let is_shared = matches!(note, Note::Group(..) | Note::Transaction(..));
            for index in 0..self.held.len() {
                if is_shared || self.held[index].side_of(node) > 0 {
                    let held = self.held[index].fact(node);
                    self.reach(
                        world,
                        if is_shared { area } else { Area::HeldMessage },
                        node,
                        &[3, event, held],
                    );
                }
            }
        }
        if area == Area::Control && !matches!(note, Note::ZooKeeper(_)) && !self.has_seen_all_replicas {
            self.has_seen_all_replicas = true;
            // The controller's decisions and a broker's start change how replicas relate to the metadata.
            world.checks.history.partitions().for_each(|partition| self.observe_replicas(world, partition));
        }
        event
    }

    fn on_replica_event(&mut self, world: &World, node: NodeId, partition: TopicPartition, event: u64) {
        let before = self.replicas.get(&(partition, node)).copied().unwrap_or_default();
        self.reach(world, Area::Replica, node, &[4, event, before.main]);
        self.observe_replicas(world, partition);
    }

    /// Updates the abstract states of a partition's replicas.
    fn observe_replicas(&mut self, world: &World, partition: TopicPartition) {
        let Some(log) = world.checks.history.get(partition) else { return };
        let states: Vec<_> = log.replicas.iter().map(|seen| replicas::state(world, log, seen)).collect();
        for (index, (seen, state)) in log.replicas.iter().zip(&states).enumerate() {
            if self.replicas.insert((partition, seen.node), *state) == Some(*state) || self.reached.is_none()
            {
                continue;
            }
            self.reach(world, Area::Replica, seen.node, &[5, state.full]);
            for place in 0..self.held.len() {
                if self.held[place].side_of(seen.node) > 0 && self.held[place].age > 0 {
                    let held = self.held[place].fact(seen.node);
                    self.reach(world, Area::HeldMessage, seen.node, &[6, state.main, held]);
                }
            }
            for (_, other) in states.iter().enumerate().filter(|(place, _)| *place != index) {
                let pair = [7, state.main.min(other.main), state.main.max(other.main)];
                self.reach(world, Area::ReplicaPair, seen.node, &pair);
            }
        }
    }
}

impl Held {
    /// Returns 1 if `node` sends the message's request, 2 if it handles that request, and 0 otherwise.
    fn side_of(&self, node: NodeId) -> u64 {
        u64::from(self.message.client == node) + 2 * u64::from(self.message.server == node)
    }

    /// Returns the abstract form of the held message, as seen from `node`.
    fn fact(&self, node: NodeId) -> u64 {
        combine(&[kind_of(&self.message), self.side_of(node), self.age, u64::from(self.is_released)])
    }
}

fn kind_of(message: &Message) -> u64 {
    combine(&[message.api.key() as u64, u64::from(message.is_response)])
}

/// Returns whether an event starts a leader epoch, a group generation or a transaction, which makes earlier messages
/// stale.
fn begins_new_period(note: &Note) -> bool {
    use kafka::transaction::records::TransactionState::Ongoing;
    matches!(
        note,
        Note::Replica(_, ReplicaNote::BecameLeader { .. })
            | Note::Group(_, GroupNote::GenerationBegan { .. } | GroupNote::TargetComputed { .. })
            | Note::Transaction(_, TransactionNote::StateChanged { state: Ongoing, .. })
    )
}

/// Returns a hash of the kind of an event, and of the fields that say which case occurred.
fn abstract_event(world: &World, node: NodeId, note: &Note) -> u64 {
    let name = xxh3_64(note.name().as_bytes());
    let has_one_case = matches!(
        note,
        Note::ZooKeeper(_)
            | Note::Controller(ControllerNote::Sent { .. } | ControllerNote::ReplicaState { .. })
            | Note::Replica(
                _,
                ReplicaNote::AppendedAsLeader { .. }
                    | ReplicaNote::AppendedAsFollower { .. }
                    | ReplicaNote::HighWatermarkAdvanced { .. }
            )
    );
    if has_one_case {
        return name;
    }
    let naming =
        Naming { era: &world.nodes.slot(node).era, node: &|node| world.nodes.slot(node).name.clone() };
    note.fields(&naming).iter().fold(name, |event, (field, value)| match value {
        Value::Text(text) if CASE_FIELDS.contains(field) => combine(&[event, xxh3_64(text.as_bytes())]),
        Value::Flag(flag) => combine(&[event, u64::from(*flag)]),
        Value::List(list) => combine(&[event, u64::from(list.is_empty())]),
        _ => event,
    })
}

/// Returns a bit set that says whether brokers, controllers or clients are down or paused.
fn stopped_nodes(world: &World) -> u64 {
    use crate::base::nodes::Process;
    world.nodes.slots.iter().fold(0, |bits, slot| {
        let shift = match *slot.process {
            Process::Broker(_) => 0,
            Process::Controller(_) => 2,
            _ => 4,
        };
        bits | match slot.status {
            Status::Up => 0,
            Status::Paused => 1 << shift,
            Status::Down => 2 << shift,
        }
    })
}
