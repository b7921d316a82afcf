//! What the cluster was at every moment of a story, kept as what changed: for whoever shows a run.
//!
//! 1. Nothing is kept unless a world is told to ([`World::keep_moments`](crate::world::World::keep_moments)); no hash depends on it.
//! 2. It begins with the story: what is so then counts as changed by the event before it.
//! 3. After every event it looks at what that event may have changed, and keeps what is otherwise now, in a [`Series`] for
//!    each thing. What a thing was at a moment is the last entry up to it.
//!
//! Metrics are looked at whenever somebody's role or life has changed, and besides four times a second of virtual time.

mod logs;
mod messages;

pub use logs::{Cell, Log};
pub use messages::{Fate, Message, Messages};

use crate::metrics::{Metrics, Value, names_of};
use crate::trace::names::Names;
use crate::world::facts::{EventId, Fact, LifeEvent};
use crate::world::nodes::{Nodes, Process, Status};
use kafka::broker::view::Role;
use kafka::coordinator::is_internal;
use kafka::ids::{BrokerId, ControllerEpoch, LeaderEpoch, NodeId, Offset, TopicPartition};
use kafka::time::{Micros, Time};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Metrics are looked at so often at least.
const LOOKS_EVERY: Micros = Micros(250_000);

/// What something was, from which event on.
#[derive(Clone, Debug)]
pub struct Series<T>(pub Vec<(EventId, T)>);

impl<T> Default for Series<T> {
    fn default() -> Series<T> {
        Series(Vec::new())
    }
}

impl<T: PartialEq> Series<T> {
    /// It is so after an event. Says whether that is a change.
    pub fn set(&mut self, event: EventId, value: T) -> bool {
        match self.0.last_mut() {
            Some((_, last)) if *last == value => return false,
            Some((at, last)) if *at == event => *last = value,
            _ => self.0.push((event, value)),
        }
        true
    }

    /// What it was after an event.
    pub fn at(&self, event: EventId) -> Option<&T> {
        let place = self.0.partition_point(|(at, _)| *at <= event);
        place.checked_sub(1).map(|place| &self.0[place].1)
    }
}

/// What a broker takes a replica of its for.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Part {
    /// It leads.
    Leader,
    /// It follows.
    Follower,
    /// Neither.
    Neither,
    /// Its broker is down; its log is what the disk holds.
    Down,
    /// Its broker is down, and its machine has lost something: what the disk holds, the next start finds out.
    Unknown,
}

/// One replica.
#[derive(Clone, Default, Debug)]
pub struct Replica {
    /// Its part, and in which leader epoch.
    pub part: Series<(Part, LeaderEpoch)>,
    /// Its high watermark.
    pub high_watermark: Series<Offset>,
    /// Its last stable offset while that is below the high watermark.
    pub last_stable_offset: Series<Option<Offset>>,
    /// Its open transactions: producer id, epoch, first offset.
    pub open_transactions: Series<Vec<(i64, i16, Offset)>>,
    /// Where its log starts.
    pub start: Series<Offset>,
    /// Its log.
    pub log: Log,
}

/// What the cluster has agreed on about a partition.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Agreed {
    /// Who leads it, if anybody does.
    pub leader: Option<NodeId>,
    /// In which epoch.
    pub epoch: LeaderEpoch,
    /// Who is in sync.
    pub isr: Vec<NodeId>,
    /// To whom it is assigned.
    pub assigned: Vec<NodeId>,
}

/// What a member of a group owns.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Owns {
    /// Its group.
    pub group: Arc<str>,
    /// The partitions that it was given.
    pub partitions: Vec<TopicPartition>,
}

/// Something that was done to the cluster: a fault, or its end.
#[derive(Copy, Clone, Debug)]
pub struct Done {
    /// The event.
    pub event: EventId,
    /// What, in words.
    pub what: &'static str,
    /// To whom; to ZooKeeper's node if to nobody in particular.
    pub node: NodeId,
    /// Whether it undoes something.
    pub mends: bool,
}

/// Everything that was kept.
#[derive(Clone, Default, Debug)]
pub struct Moments {
    /// Whether the story has begun.
    is_on: bool,
    /// The first event of the story: what was so when it began.
    pub first: EventId,
    /// Of every event since: when it was, and what caused it.
    pub events: Vec<(Time, EventId)>,
    /// Whether each process runs, by node.
    pub lives: Vec<Series<Status>>,
    /// Who takes himself for the active controller, and in which epoch.
    pub controller: Series<Option<(NodeId, ControllerEpoch)>>,
    /// What the cluster has agreed on; none once a partition is gone.
    pub agreed: BTreeMap<TopicPartition, Series<Option<Agreed>>>,
    /// All replicas.
    pub replicas: BTreeMap<(TopicPartition, NodeId), Replica>,
    /// What members of groups own.
    pub owners: BTreeMap<NodeId, Series<Option<Owns>>>,
    /// Metrics of processes.
    pub metrics: BTreeMap<(NodeId, &'static str), Series<Value>>,
    /// What was done to the cluster, also before the story.
    pub done: Vec<Done>,
    /// Messages, in the order in which they were sent.
    pub messages: Messages,
    states_version: Option<u64>,
    measured: Time,
}

/// What is looked at after an event.
#[derive(Copy, Clone)]
pub struct Scene<'a> {
    /// The processes.
    pub nodes: &'a Nodes,
    /// What they measure.
    pub metrics: &'a Metrics,
    /// What records are called.
    pub names: &'a Names,
}

impl Moments {
    /// The story begins after this event.
    pub fn begin(&mut self, last: EventId, scene: Scene<'_>) {
        (self.is_on, self.first, self.messages.first) = (true, last, last);
        self.lives = vec![Series::default(); scene.nodes.slots.len()];
        self.events.push((scene.nodes.now, last));
        let mut marks = Vec::new();
        for (_, node) in scene.nodes.broker_nodes() {
            let own = scene.nodes.broker(node).map(|broker| broker.partitions()).unwrap_or_default();
            marks.extend(own.into_iter().map(|partition| (node, partition)));
        }
        self.look(last, &marks, &[], scene);
    }

    /// After an event: which replicas it changed, and whose lives.
    pub fn after(
        &mut self,
        event: EventId,
        cause: EventId,
        marks: &[(NodeId, TopicPartition)],
        lives: &[(NodeId, LifeEvent)],
        scene: Scene<'_>,
    ) {
        if self.is_on {
            let place = (event.0 - self.first.0) as usize;
            self.events.resize(place + 1, (scene.nodes.now, cause));
            self.look(event, marks, lives, scene);
        }
    }

    /// A message was sent, has arrived, or was stopped on its way.
    pub fn take(&mut self, event: EventId, cause: EventId, node: NodeId, fact: &Fact<'_>, scene: Scene<'_>) {
        if self.is_on {
            self.messages.take(event, cause, node, fact, scene);
        }
    }

    /// When an event was.
    pub fn time(&self, event: EventId) -> Time {
        let place = event.0.saturating_sub(self.first.0) as usize;
        self.events[place.min(self.events.len() - 1)].0
    }

    /// The last event up to a time.
    pub fn last_until(&self, at: Time) -> EventId {
        let place = self.events.partition_point(|(time, _)| *time <= at);
        EventId(self.first.0 + place.saturating_sub(1) as u64)
    }

    fn look(
        &mut self,
        event: EventId,
        marks: &[(NodeId, TopicPartition)],
        lives: &[(NodeId, LifeEvent)],
        scene: Scene<'_>,
    ) {
        let nodes = scene.nodes;
        let mut is_news = false;
        for (series, slot) in self.lives.iter_mut().zip(&nodes.slots) {
            is_news |= series.set(event, slot.status);
        }
        is_news |= self.controller.set(event, nodes.active_controller());
        for (node, partition) in marks {
            is_news |= self.replica(event, *node, *partition, scene);
        }
        for (node, life) in lives {
            let own: Vec<TopicPartition> =
                self.replicas.keys().filter(|(_, at)| at == node).map(|(partition, _)| *partition).collect();
            for partition in own {
                self.replica(event, *node, partition, scene);
                if matches!(life, LifeEvent::LostPower | LifeEvent::DiskDamaged)
                    && nodes.broker(*node).is_none()
                    && let Some(replica) = self.replicas.get_mut(&(partition, *node))
                {
                    let epoch = replica.part.0.last().map_or(LeaderEpoch::NONE, |(_, (_, epoch))| *epoch);
                    replica.part.set(event, (Part::Unknown, epoch));
                }
            }
        }
        is_news |= self.agree(event, nodes);
        self.own(event, nodes);
        if is_news || nodes.now.since(self.measured) >= LOOKS_EVERY {
            self.measured = nodes.now;
            self.measure(event, scene);
        }
    }

    /// Looks at a replica. Says whether it plays another part now.
    fn replica(&mut self, event: EventId, node: NodeId, of: TopicPartition, scene: Scene<'_>) -> bool {
        let Some(view) = scene.nodes.broker(node).and_then(|broker| broker.replica(of)) else {
            let Some(known) = self.replicas.get_mut(&(of, node)) else { return false };
            let (last, epoch) =
                known.part.0.last().map_or((Part::Down, LeaderEpoch::NONE), |(_, last)| *last);
            let part = match scene.nodes.slot(node).status {
                Status::Down if last == Part::Unknown => Part::Unknown,
                Status::Down => Part::Down,
                // It has not read its disk yet, or gives the replica up.
                Status::Up | Status::Paused => Part::Neither,
            };
            return known.part.set(event, (part, epoch));
        };
        let known = self.replicas.entry((of, node)).or_default();
        let part = match view.role {
            Role::Leader => Part::Leader,
            Role::Follower(_) => Part::Follower,
            Role::Idle => Part::Neither,
        };
        known.high_watermark.set(event, view.high_watermark);
        let stable = view.log.last_stable_offset(view.high_watermark);
        known.last_stable_offset.set(event, (stable < view.high_watermark).then_some(stable));
        known.open_transactions.set(event, view.log.open_transactions().collect());
        known.start.set(event, view.log.start_offset());
        known.log.look(event, of, view.log.batches(), scene.names);
        known.part.set(event, (part, view.leader_epoch))
    }

    /// What the cluster has agreed on. Says whether anything is otherwise now.
    fn agree(&mut self, event: EventId, nodes: &Nodes) -> bool {
        let plane = nodes.control_plane();
        let version = plane.partition_states_version() + (plane.assignments_version() << 32);
        if self.states_version.replace(version) == Some(version) {
            return false;
        }
        let node = |broker: &BrokerId| nodes.broker_node(*broker);
        let all = plane.partitions();
        let mut is_news = false;
        for of in &all {
            let agreed = plane.partition_state(*of).map(|(state, _)| Agreed {
                leader: node(&state.leader),
                epoch: state.leader_epoch,
                isr: state.isr.iter().filter_map(node).collect(),
                assigned: plane.assignment(*of).iter().filter_map(node).collect(),
            });
            is_news |= self.agreed.entry(*of).or_default().set(event, agreed);
        }
        let there: BTreeSet<&TopicPartition> = all.iter().collect();
        for (_, series) in self.agreed.iter_mut().filter(|(of, _)| !there.contains(of)) {
            is_news |= series.set(event, None);
        }
        is_news
    }

    /// What members of groups own.
    fn own(&mut self, event: EventId, nodes: &Nodes) {
        for (index, slot) in nodes.slots.iter().enumerate() {
            let Process::Consumer(consumer) = &*slot.process else { continue };
            let node = NodeId(index as u16);
            let member = consumer.member().filter(|_| slot.status != Status::Down);
            let series = self.owners.entry(node).or_default();
            let is = member.map(|member| (&**member.membership.group(), member.membership.assigned()));
            let was = series.0.last().and_then(|(_, owns)| owns.as_ref());
            if series.0.is_empty() || was.map(|owns| (&*owns.group, &owns.partitions[..])) != is {
                let owns = is.map(|(group, own)| Owns { group: group.into(), partitions: own.to_vec() });
                series.set(event, owns);
            }
        }
    }

    fn measure(&mut self, event: EventId, scene: Scene<'_>) {
        for (index, slot) in scene.nodes.slots.iter().enumerate() {
            let node = NodeId(index as u16);
            // A mean since the beginning changes at every moment, and says less than what it is the mean of.
            for name in names_of(&slot.process).into_iter().filter(|name| !name.ends_with(".MeanRate")) {
                let value = scene.metrics.of(scene.nodes, node, name).unwrap_or(Value(None));
                self.metrics.entry((node, name)).or_default().set(event, value);
            }
        }
    }
}

/// Whether a partition is one of the scenario's, not of Kafka's own topics.
pub fn is_own(partition: TopicPartition) -> bool {
    !is_internal(partition.topic.name())
}
