//! The timeline of a run, which `trial view` displays. The timeline gives the cluster's state after every event, but
//! stores only the changes.
//!
//! 1. The timeline is recorded only on request ([`World::keep_moments`](crate::simulation::World::keep_moments)).
//!    Recording does not change the hash that identifies the run's behaviour.
//! 2. Recording starts after cluster startup. The first entries hold the state after the last event of the startup.
//! 3. After every event, each value that changed, such as a high watermark, is appended to that value's history
//!    ([`Series`]).

mod details;
mod logs;
mod messages;
mod sampling;
mod traffic;

pub(crate) use details::timers::awaited as awaited_timers;
pub use details::{Batch, Impairment, Machines, Storage};
pub use logs::Removal;
pub use logs::{Cell, Log};
pub use messages::{Fate, Message, Messages};
pub use sampling::is_sampled;
pub use traffic::Traffic;

use crate::base::facts::{EventId, Fact, LifeEvent};
use crate::base::nodes::{Nodes, Process, Status};
use crate::metrics::{Metrics, Value};
use crate::story::names::Names;
use kafka::broker::Broker;
use kafka::broker::replica::view::Role;
use kafka::coordinator::is_internal;
use kafka::ids::{BrokerId, ControllerEpoch, LeaderEpoch, NodeId, Offset, TopicPartition};
use kafka::time::Time;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

/// The history of a value that changes during a run, such as a high watermark. Each entry holds the id of the event
/// that changed the value, and the new value.
#[derive(Clone, Debug)]
pub struct Series<T>(pub Vec<(EventId, T)>);

impl<T> Default for Series<T> {
    fn default() -> Series<T> {
        Series(Vec::new())
    }
}

impl<T: PartialEq> Series<T> {
    /// Adds `value` to the history as the value after the given event. Returns whether it differs from the previous
    /// value.
    pub fn set(&mut self, event: EventId, value: T) -> bool {
        match self.0.last_mut() {
            Some((_, last)) if *last == value => return false,
            Some((at, last)) if *at == event => *last = value,
            _ => self.0.push((event, value)),
        }
        true
    }

    /// Returns the value that was current just after the given event, or `None` if no value had been recorded yet.
    pub fn at(&self, event: EventId) -> Option<&T> {
        let place = self.0.partition_point(|(at, _)| *at <= event);
        place.checked_sub(1).map(|place| &self.0[place].1)
    }
}

/// The role of a replica, as its own broker sees it.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ReplicaRole {
    /// The replica is the leader.
    Leader,
    /// The replica is a follower.
    Follower,
    /// The replica is neither leader nor follower.
    Neither,
    /// The replica's broker is down. The timeline then shows the replica's log as it is stored on the broker's disk.
    Down,
    /// The broker is down after a power loss or disk damage. The contents of its disk are unknown until it restarts.
    Unknown,
}

/// The history of one replica.
#[derive(Clone, Default, Debug)]
pub struct Replica {
    /// The replica's role and leader epoch.
    pub part: Series<(ReplicaRole, LeaderEpoch)>,
    /// The replica's high watermark.
    pub high_watermark: Series<Offset>,
    /// The history of the replica's last stable offset. The value is `None` while that offset is not below the high
    /// watermark.
    pub last_stable_offset: Series<Option<Offset>>,
    /// The open transactions, each as producer id, producer epoch and first offset.
    pub open_transactions: Series<Vec<(i64, i16, Offset)>>,
    /// The log start offset.
    pub start: Series<Offset>,
    /// The history of the replica's log.
    pub log: Log,
}

/// The state of a partition in the cluster metadata.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Agreed {
    /// The leader, if the partition has one.
    pub leader: Option<NodeId>,
    /// The leader epoch.
    pub epoch: LeaderEpoch,
    /// The in-sync replicas.
    pub isr: Vec<NodeId>,
    /// The assigned replicas.
    pub assigned: Vec<NodeId>,
}

/// The assignment of a consumer group member.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Owns {
    /// The id of the member's group.
    pub group: Arc<str>,
    /// The partitions that are assigned to the member.
    pub partitions: Vec<TopicPartition>,
}

/// A fault that was injected or healed.
#[derive(Copy, Clone, Debug)]
pub struct Done {
    /// The event in which the fault was injected or healed.
    pub event: EventId,
    /// A short description of the fault that was injected or healed.
    pub what: &'static str,
    /// The node that the injected fault affects. For a fault that affects no particular node, the id of the ZooKeeper
    /// node is used as a placeholder.
    pub node: NodeId,
    /// `true` if a fault was healed, and `false` if a fault was injected.
    pub mends: bool,
}

/// The timeline of a run: the history of the cluster's state, of the injected faults and of the messages.
#[derive(Clone, Default, Debug)]
pub struct Timeline {
    /// Whether recording of the timeline has started. It starts after cluster startup.
    is_on: bool,
    /// The id of the event at which the timeline starts. The timeline's first entries hold the cluster's state just
    /// after this event.
    pub first: EventId,
    /// For each event in the timeline, in order: its simulated time, and the id of the event that caused it. The list
    /// starts with the event whose id is in the field `first`.
    pub events: Vec<(Time, EventId)>,
    /// The status of each process, by node.
    pub lives: Vec<Series<Status>>,
    /// The node that considers itself the active controller, and its controller epoch.
    pub controller: Series<Option<(NodeId, ControllerEpoch)>>,
    /// The history of each partition's state in the cluster metadata. The state is `None` after the partition is
    /// deleted.
    pub agreed: BTreeMap<TopicPartition, Series<Option<Agreed>>>,
    /// The history of each replica's role, offsets and log during the run, by partition and node.
    pub replicas: BTreeMap<(TopicPartition, NodeId), Replica>,
    /// The assignment of each consumer group member.
    pub owners: BTreeMap<NodeId, Series<Option<Owns>>>,
    /// The metrics of each process, by node and metric name.
    pub metrics: BTreeMap<(NodeId, &'static str), Series<Value>>,
    /// The faults that were injected or healed, including those during cluster startup.
    pub done: Vec<Done>,
    /// The requests and responses that nodes sent during the run, in the order in which they were sent.
    pub messages: Messages,
    pub details: details::Details,
    /// The events after which all metrics were read.
    pub samples: Vec<EventId>,
    /// If set, messages and samples are recorded only during this time, and the metadata quorum not at all.
    window: Option<Range<Time>>,
    states_version: Option<u64>,
    /// The number of readings of metrics that were left out since the last one, because the cluster is large.
    readings_left_out: usize,
    /// The replicas that the current event has changed.
    changed_replicas: Vec<(NodeId, TopicPartition)>,
    /// Whether a node has reported a note during the current event.
    has_note: bool,
    /// The numbers of faults and of story lines before the current event.
    faults_read: usize,
    story_lines: usize,
}

/// Read-only references to the simulation's nodes, metrics and record labels. They are read after each event to build
/// the timeline of the cluster's state.
#[derive(Copy, Clone)]
pub struct TimelineContext<'a> {
    /// All nodes of the simulated cluster, with the processes that run on them.
    pub nodes: &'a Nodes,
    /// The metrics that the simulated processes, such as brokers and clients, report.
    pub metrics: &'a Metrics,
    /// The labels, such as `m1`, that identify Kafka records in the story.
    pub names: &'a Names,
}

impl Timeline {
    /// Records the messages and the metrics only during `window`, because they cost most of the time of recording.
    /// Drops those of an earlier window.
    pub(crate) fn set_window(&mut self, window: Range<Time>) {
        self.window = Some(window);
        self.messages = Messages::default();
        (self.messages.first, self.messages.has_pings) = (self.first, true);
        self.samples.clear();
        self.metrics.clear();
    }

    fn is_in_window(&self, now: Time) -> bool {
        self.window.as_ref().is_none_or(|window| window.contains(&now))
    }

    /// Makes room for a node that is added during the run.
    pub(crate) fn add_node(&mut self) {
        self.lives.push(Series::default());
    }

    /// Starts to record the history of the cluster's state. The history begins with the state after the event `last`.
    pub fn begin(&mut self, last: EventId, context: TimelineContext<'_>) {
        (self.is_on, self.first, self.messages.first) = (true, last, last);
        self.lives = vec![Series::default(); context.nodes.slots.len()];
        self.events.push((context.nodes.now, last));
        let mut changed = Vec::new();
        for (_, node) in context.nodes.broker_nodes() {
            let own = context.nodes.broker(node).map(|broker| broker.partitions()).unwrap_or_default();
            changed.extend(own.into_iter().map(|partition| (node, partition)));
        }
        self.record(last, &changed, &[], context);
    }

    /// Adds the state changes of one event to the timeline. `changed` lists the replicas that changed. `process_events`
    /// lists the processes whose status changed, for example by starting or stopping.
    pub fn after(
        &mut self,
        event: EventId,
        cause: EventId,
        changed: &[(NodeId, TopicPartition)],
        process_events: &[(NodeId, LifeEvent)],
        context: TimelineContext<'_>,
    ) {
        if self.is_on {
            let place = (event.0 - self.first.0) as usize;
            self.events.resize(place + 1, (context.nodes.now, cause));
            self.record(event, changed, process_events, context);
        }
    }

    /// Updates the timeline's list of network messages if `fact` is about a message. The message may have been sent,
    /// delivered, lost, or held back by an injected fault.
    pub fn take(
        &mut self,
        event: EventId,
        cause: EventId,
        node: NodeId,
        fact: &Fact<'_>,
        context: TimelineContext<'_>,
    ) {
        if self.is_on {
            if self.is_in_window(context.nodes.now) {
                self.messages.take(event, cause, node, fact, context);
            }
            self.details.batches.take(event, node, fact);
            self.details.consumers.take(event, node, fact);
            self.has_note |= matches!(fact, Fact::Note(_));
        }
    }

    /// Returns the simulated time at which an event happened.
    pub fn time(&self, event: EventId) -> Time {
        let place = event.0.saturating_sub(self.first.0) as usize;
        self.events[place.min(self.events.len() - 1)].0
    }

    /// Returns the last event at or before the given time.
    pub fn last_until(&self, at: Time) -> EventId {
        let place = self.events.partition_point(|(time, _)| *time <= at);
        EventId(self.first.0 + place.saturating_sub(1) as u64)
    }

    fn record(
        &mut self,
        event: EventId,
        changed: &[(NodeId, TopicPartition)],
        process_events: &[(NodeId, LifeEvent)],
        context: TimelineContext<'_>,
    ) {
        let nodes = context.nodes;
        let mut has_changed = false;
        for (series, slot) in self.lives.iter_mut().zip(&nodes.slots) {
            has_changed |= series.set(event, slot.status);
        }
        has_changed |= self.controller.set(event, nodes.active_controller());
        for (node, partition) in changed {
            has_changed |= self.replica(event, *node, *partition, context);
        }
        for (node, process_event) in process_events {
            let own: Vec<TopicPartition> =
                self.replicas.keys().filter(|(_, at)| at == node).map(|(partition, _)| *partition).collect();
            for partition in own {
                self.replica(event, *node, partition, context);
                if matches!(process_event, LifeEvent::LostPower | LifeEvent::DiskDamaged)
                    && nodes.broker(*node).is_none()
                    && let Some(replica) = self.replicas.get_mut(&(partition, *node))
                {
                    let epoch = replica.part.0.last().map_or(LeaderEpoch::NONE, |(_, (_, epoch))| *epoch);
                    replica.part.set(event, (ReplicaRole::Unknown, epoch));
                }
            }
        }
        has_changed |= self.record_partition_states(event, nodes);
        self.record_assignments(event, nodes);
        let sampled_at = self.samples.last().map_or(Time::ZERO, |sample| self.time(*sample));
        if nodes.now.since(sampled_at) >= self.sample_interval() || has_changed && self.is_turn_to_read() {
            self.sample(event, context);
        }
    }

    /// Adds a replica's current role, offsets and log to the timeline. Returns whether its role or leader epoch
    /// changed.
    fn replica(
        &mut self,
        event: EventId,
        node: NodeId,
        of: TopicPartition,
        context: TimelineContext<'_>,
    ) -> bool {
        self.changed_replicas.push((node, of));
        let Some(view) = context.nodes.broker(node).and_then(|broker| broker.replica(of)) else {
            let Some(known) = self.replicas.get_mut(&(of, node)) else { return false };
            let (last, epoch) =
                known.part.0.last().map_or((ReplicaRole::Down, LeaderEpoch::NONE), |(_, last)| *last);
            let role = match context.nodes.slot(node).status {
                Status::Down if last == ReplicaRole::Unknown => ReplicaRole::Unknown,
                Status::Down => ReplicaRole::Down,
                // The broker is running but has no such replica: it has not loaded the log yet, or is removing the
                // replica.
                Status::Up | Status::Paused => ReplicaRole::Neither,
            };
            let has_no_log =
                |broker: &Broker| broker.offline_directories().next().is_none() && !broker.has_two_logs(of);
            if context.nodes.broker(node).is_some_and(|broker| !broker.is_closing() && has_no_log(broker)) {
                known.log.remove_all(event);
                known.high_watermark.set(event, Offset::ZERO);
                known.last_stable_offset.set(event, None);
                known.open_transactions.set(event, Vec::new());
                self.details
                    .storage
                    .get_mut(&(of, node))
                    .into_iter()
                    .for_each(|storage| storage.remove_all(event));
            }
            return known.part.set(event, (role, epoch));
        };
        let known = self.replicas.entry((of, node)).or_default();
        let role = match view.role {
            Role::Leader => ReplicaRole::Leader,
            Role::Follower(_) => ReplicaRole::Follower,
            Role::Idle => ReplicaRole::Neither,
        };
        known.high_watermark.set(event, view.high_watermark);
        let stable = view.log.last_stable_offset(view.high_watermark);
        known.last_stable_offset.set(event, (stable < view.high_watermark).then_some(stable));
        known.open_transactions.set(event, view.log.open_transactions().collect());
        let start_before = known.start.0.last().map_or(Offset::ZERO, |(_, start)| *start);
        known.start.set(event, view.log.start_offset());
        known.log.record(event, view.log, start_before, context.nodes.slot(node).life, context.names);
        known.part.set(event, (role, view.leader_epoch))
    }

    /// Adds each partition's current leader, leader epoch, ISR and assigned replicas to the timeline. Returns whether
    /// any of them changed.
    fn record_partition_states(&mut self, event: EventId, nodes: &Nodes) -> bool {
        let plane = nodes.control_plane();
        let version = plane.partition_states_version();
        let changed = match self.states_version.replace(version) {
            Some(before) if before == version => return false,
            before => before.and_then(|before| plane.partitions_changed_since(before)),
        };
        let all = || self.agreed.keys().copied().chain(plane.partitions()).collect();
        let node = |broker: &BrokerId| nodes.broker_node(*broker);
        let mut has_changed = false;
        for of in changed.unwrap_or_else(all) {
            let agreed = plane.partition_state(of).map(|(state, _)| Agreed {
                leader: node(&state.leader),
                epoch: state.leader_epoch,
                isr: state.isr.iter().filter_map(node).collect(),
                assigned: plane.assignment(of).iter().filter_map(node).collect(),
            });
            self.details.coordinators.leader_changes += u64::from(!is_own(of));
            if agreed.is_some() || self.agreed.contains_key(&of) {
                has_changed |= self.agreed.entry(of).or_default().set(event, agreed);
            }
        }
        has_changed
    }

    /// Adds any changes in the partition assignments of consumer group members to the timeline.
    fn record_assignments(&mut self, event: EventId, nodes: &Nodes) {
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
}

/// Returns whether a partition belongs to a topic of the scenario, and not to one of Kafka's internal topics.
pub fn is_own(partition: TopicPartition) -> bool {
    !is_internal(partition.topic.name())
}
