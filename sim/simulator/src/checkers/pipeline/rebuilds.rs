//! Chooses the moments at which the property `derived-state` compares a node's memory with its logs during a run.
//!
//! State is most likely to be wrong just after it was rebuilt: by a restart, a truncation, retention, compaction, a
//! change of leader or a coordinator's load. A later rebuild can hide the mistake before the run ends.
//!
//! A comparison reads a whole log, so the comparisons have an allowance that grows with the number of events. Rebuilds
//! may use all of it. Other changes of a replica are sampled with the part that rebuilds have left.

use crate::base::facts::EventId;
use crate::base::nodes::Nodes;
use crate::checkers::findings::Context;
use crate::checkers::properties::derived_state;
use crate::checkers::properties::derived_state::Disks;
use crate::history::observation::history::{Change, History};
use crate::history::observation::quorum_seen::QuorumSeen;
use kafka::broker::replica::view::{ReplicaView, Role};
use kafka::coordinator::is_internal;
use kafka::ids::{NodeId, TopicPartition};

/// The cost of a comparison apart from its batches. The unit of all costs is the comparison of one batch.
const FIXED_COST: u64 = 40;

/// The part of the allowance that only rebuilds may use. A run has it from the start.
const RESERVE: u64 = 600;

/// The number of events after which the allowance grows by one.
const EVENTS_PER_BATCH: u64 = 20;

/// A node's state that can be compared with a log.
#[derive(Copy, Clone, PartialEq, Debug)]
enum Subject {
    Replica(NodeId, TopicPartition),
    Controller(NodeId),
}

/// The incarnation of a controller's process, and whether the controller is active.
type Term = (u32, bool);

#[derive(Clone, Default)]
pub(crate) struct Rebuilds {
    /// What is compared at the end of the current event.
    due: Vec<Subject>,
    /// The new leaders of internal partitions, until their coordinator has loaded the log and has committed all of it.
    loading: Vec<(NodeId, TopicPartition)>,
    terms: Vec<(NodeId, Term)>,
    spent: u64,
}

impl Rebuilds {
    /// Schedules a comparison of a log with this many batches, if `allowance` covers it.
    fn schedule(&mut self, subject: Subject, batches: usize, allowance: u64) {
        let spent = self.spent + FIXED_COST + batches as u64;
        if spent <= allowance && !self.due.contains(&subject) {
            self.spent = spent;
            self.due.push(subject);
        }
    }

    #[inline]
    pub fn on_change(
        &mut self,
        partition: TopicPartition,
        change: &Change,
        view: &ReplicaView<'_>,
        context: &Context<'_>,
    ) {
        if !context.in_force(&derived_state::INFO) {
            return;
        }
        let replica = (change.node, partition);
        let is_new_leader = change.role_changed && view.role == Role::Leader;
        if change.role_changed {
            self.loading.retain(|it| *it != replica);
            self.loading.extend((is_new_leader && is_internal(partition.topic.name())).then_some(replica));
        }
        let has_loaded = self.loading.contains(&replica)
            && view.high_watermark == view.log.end_offset()
            && context.nodes.broker(change.node).is_some_and(|broker| broker.coordinates(partition));
        if has_loaded {
            self.loading.retain(|it| *it != replica);
        }
        let batches = view.log.batches().len();
        let is_rebuilt = has_loaded || change.cut || change.start_rose || is_new_leader;
        // Nothing is derived from an empty log, and all logs are empty when a cluster starts.
        if batches > 0 || change.start_rose {
            let reserve = if is_rebuilt { RESERVE } else { 0 };
            self.schedule(Subject::Replica(change.node, partition), batches, reserve + earned(context.event));
        }
    }

    /// Called after the log cleaner has replaced segments of a log, which now has this many batches.
    pub fn on_compaction(
        &mut self,
        (node, partition): (NodeId, TopicPartition),
        batches: usize,
        event: EventId,
    ) {
        self.schedule(Subject::Replica(node, partition), batches, RESERVE + earned(event));
    }

    /// Called after each event of a KRaft controller.
    #[inline]
    pub fn on_controller(&mut self, node: NodeId, event: EventId, nodes: &Nodes) {
        let Some((controller, raft)) = nodes.quorum_controller(node) else { return };
        let term = (nodes.slot(node).life, controller.active_epoch().is_some());
        let Some((_, known)) = self.terms.iter_mut().find(|(known, _)| *known == node) else {
            return self.terms.push((node, term));
        };
        let (life, was_active) = std::mem::replace(known, term);
        let has_restarted = life != term.0;
        let batches = raft.log().map_or(0, |log| log.log().batches().len());
        // The first controller of a cluster becomes active with one batch, which has the leader change.
        if (has_restarted || was_active != term.1) && batches > 1 {
            self.schedule(Subject::Controller(node), batches, RESERVE + earned(event));
        }
    }

    #[inline]
    pub fn are_due(&self) -> bool {
        !self.due.is_empty()
    }

    /// Runs the comparisons that the last event has made due.
    pub fn compare(
        &mut self,
        history: &History,
        quorum: &QuorumSeen,
        disk_of: Disks<'_>,
        context: &mut Context<'_>,
    ) {
        for subject in self.due.drain(..) {
            match subject {
                Subject::Replica(node, partition) => {
                    derived_state::check_replicas(node, &[partition], history, disk_of(node), context);
                }
                Subject::Controller(node) => {
                    derived_state::check_controller(node, quorum, disk_of(node), context)
                }
            }
        }
    }
}

fn earned(event: EventId) -> u64 {
    event.0 / EVENTS_PER_BATCH
}
