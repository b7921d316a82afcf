//! Follows one wait through a run, and collects its parts.

use super::cause::{Cause, CauseKind};
use super::scene::Scene;
use super::settings::Setting;
use super::wait::{Wait, Waiter};
use kafka::collections::SortedMap;
use kafka::endpoint::Listener;
use kafka::ids::NodeId;
use kafka::time::{Micros, Time};

/// A follower that has not fetched a record for this long is lagging. It is twice the default of
/// `replica.fetch.wait.max.ms`.
const LONGEST_FETCH: Micros = Micros::from_millis(1_000);

/// A leader that has a Fetch request for longer than this holds it on purpose.
const LONGEST_HANDLING: Micros = Micros::from_millis(50);

/// An exchange of messages between working nodes that takes longer than this has a cause which was not found.
const LONGEST_EXCHANGE: Micros = Micros::from_millis(5_000);

/// A wait with more consecutive parts than this alternates between causes, and gets one part for each cause.
const MOST_CONSECUTIVE: usize = 8;

/// The time for which a wait had one cause.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct WaitPart {
    pub kind: CauseKind,
    pub sentence: String,
    /// The node that is waited for.
    pub awaited: Option<NodeId>,
    /// For a cause in the network, the listener of that node.
    pub listener: Option<Listener>,
    /// The last fault or operation before the part that has concerned that node, or else any node.
    pub intervention: Option<Intervention>,
    /// The setting that decides how long the part lasts.
    pub setting: Option<Setting>,
    /// When the wait first had the cause.
    pub began: Time,
    pub lasted: Micros,
    /// The number of separate periods that the part consists of.
    pub periods: u64,
}

/// A wait with its parts.
#[derive(Clone, Debug)]
pub struct DividedWait {
    pub wait: Wait,
    /// The parts, in the order of their first occurrence. They add up to the length of the wait.
    pub parts: Vec<WaitPart>,
    /// Each time at which the cause changes, with the index of the part that lasts until the next such time.
    pub periods: Vec<(Time, usize)>,
}

/// A step that has injected a fault or has operated the cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Intervention {
    pub at: Time,
    /// The index of the step, followed by its index in each `when` step that contains it.
    pub place: Vec<usize>,
    /// The nodes into which it has injected faults.
    pub nodes: Vec<NodeId>,
}

/// The causes that a wait has had so far.
#[derive(Clone, Debug)]
pub(crate) struct WaitTrace {
    wait: Wait,
    /// Each change of the cause, with its time.
    changes: Vec<(Time, Cause)>,
    /// The latest cause, and since when the nodes have shown it.
    shown: Option<(Cause, Time)>,
    /// The sentence and the setting of each cause, from the time of its first occurrence.
    descriptions: SortedMap<Cause, (String, Option<Setting>)>,
    interventions: Vec<Intervention>,
}

impl WaitTrace {
    pub fn new(wait: Wait) -> WaitTrace {
        WaitTrace {
            wait,
            changes: Vec::new(),
            shown: None,
            descriptions: SortedMap::new(),
            interventions: Vec::new(),
        }
    }

    pub fn wait(&self) -> &Wait {
        &self.wait
    }

    pub fn on_intervention(&mut self, at: Time, place: Vec<usize>) {
        self.interventions.push(Intervention { at, place, nodes: Vec::new() });
    }

    /// Notes that the latest intervention injects a fault into a node.
    pub fn on_fault(&mut self, node: NodeId) {
        if let Some(latest) = self.interventions.last_mut() {
            latest.nodes.push(node);
        }
    }

    fn intervention_before(&self, time: Time, awaited: Option<NodeId>) -> Option<Intervention> {
        let mut earlier = self.interventions.iter().rev().filter(|it| it.at <= time);
        let of_node = earlier.clone().find(|it| awaited.is_some_and(|node| it.nodes.contains(&node)));
        of_node.or(earlier.next()).cloned()
    }

    /// Finds the cause that holds from this event until the next one.
    pub fn observe(&mut self, scene: Scene<'_>) {
        let now = scene.nodes.now;
        if !self.wait.is_in_progress(now) {
            return;
        }
        let mut cause = match &self.wait.waiter {
            Waiter::Producer { node, send } => scene.of_write(*node, *send),
            Waiter::Reader { reader, offset } => scene.of_read(reader, self.wait.partition, *offset),
            Waiter::Partition => scene.of_partition(self.wait.partition),
        };
        if cause.kind == CauseKind::Network {
            cause.awaited = None;
        }
        let since = self.shown.filter(|(shown, _)| *shown == cause).map_or(now, |(_, since)| since);
        self.shown = Some((cause, since));
        let cause = after(cause, now.since(since));
        let (_, setting) = self.descriptions.entry(cause).or_insert_with(|| (scene.sentence(cause), None));
        // A setting may begin to matter later, as an unclean election does when a replica returns.
        if setting.is_none() {
            *setting = scene.setting_of(cause);
        }
        while self.changes.last().is_some_and(|(at, _)| *at >= since) {
            self.changes.pop();
        }
        if self.changes.last().is_none_or(|(_, last)| *last != cause) {
            self.changes.push((since, cause));
        }
    }

    /// Divides the wait into its parts.
    pub fn divide(&self) -> DividedWait {
        let is_grouped = self.changes.len() > MOST_CONSECUTIVE;
        let mut parts: Vec<WaitPart> = Vec::new();
        let mut periods = Vec::new();
        let mut places: SortedMap<Cause, usize> = SortedMap::new();
        for (index, (at, cause)) in self.changes.iter().enumerate() {
            // No event may fall on the start of the wait.
            let began = if index == 0 { self.wait.began } else { *at };
            let ended = self.changes.get(index + 1).map_or(self.wait.ended(), |(next, _)| *next);
            let place = if is_grouped { *places.entry(*cause).or_insert(parts.len()) } else { parts.len() };
            if place == parts.len() {
                let (sentence, setting) = self.descriptions[cause].clone();
                parts.push(WaitPart {
                    kind: cause.kind,
                    sentence,
                    awaited: cause.awaited,
                    listener: cause.listener,
                    intervention: self.intervention_before(began, cause.awaited),
                    setting,
                    began,
                    lasted: Micros::ZERO,
                    periods: 0,
                });
            }
            parts[place].lasted = parts[place].lasted + ended.since(began);
            parts[place].periods += 1;
            periods.push((began, place));
        }
        let total: u64 = parts.iter().map(|part| part.lasted.0).sum();
        assert!(parts.is_empty() || total == self.wait.lasted.0, "the parts must add up to the wait");
        DividedWait { wait: self.wait.clone(), parts, periods }
    }
}

/// Returns what a cause means once the nodes have shown it for the time `lasted`. Some causes are the normal work of
/// the nodes, and explain only a short wait.
fn after(cause: Cause, lasted: Micros) -> Cause {
    use CauseKind::*;
    match cause.kind {
        SilentFollower if lasted > LONGEST_FETCH => Cause { kind: LaggingFollower, ..cause },
        FollowerFetchWait if lasted <= LONGEST_HANDLING => Cause { kind: Replication, ..cause },
        SilentFollower => Cause { kind: Replication, ..cause },
        // The follower gets an error with each attempt.
        FetcherBackoff if lasted > LONGEST_EXCHANGE => Cause { kind: LaggingFollower, ..cause },
        // These states are part of every failover. They are a cause of their own only if they do not end.
        MissingElection | InactiveLeader | UninformedLeader | StuckHighWatermark
            if lasted <= LONGEST_EXCHANGE =>
        {
            Cause { partition: cause.partition, ..PartitionChange.into() }
        }
        MissingController if lasted <= LONGEST_EXCHANGE => ControllerFailover.into(),
        PartitionChange | ControllerFailover | CoordinatorRequest | Markers | Rebalance
            if lasted > LONGEST_EXCHANGE =>
        {
            Unknown.into()
        }
        _ => cause,
    }
}
