//! The properties: what Kafka promises, and what its mechanisms should keep. One claim a file.
//!
//! Three kinds. A *promise* is what users were told (acknowledged records, reads, order): in force in every era, excused
//! only by what the operator declared. A *mechanism* is a protocol rule: in force from the release that introduced it
//! ([`PropertyInfo::since`]), or earlier if a scenario names it. A *liveness* property says that something good happens
//! at last; it is judged at the end of a run, and only where a scenario names it, having given the cluster its time.
//!
//! How a run is watched:
//!
//! 1. After every event the kernel says which replicas changed ([`Observed::marks`]). Nothing changed: nothing is done.
//! 2. [`history`] compares each marked replica with what it last saw and makes one [`history::Change`] of it: what was
//!    appended, what was cut, how the high watermark and the role moved. It also keeps the [`ghost`] of each partition: the
//!    records that a leader's high watermark has passed.
//! 3. Every checker looks at the change, through the node's read-only view, and pushes [`Finding`]s.
//! 4. A finding becomes a [`Violation`] once per (property, partition, what); the run goes on.
//!
//! Checkers read state, never notes. In tests each is compared with its own recomputation from scratch ([`full`]). The
//! [`audit`] accounts for every record at the end; [`client_side`] says what clients alone would have noticed.

pub mod audit;
pub mod client_side;
pub mod consumed;
mod deletion;
pub mod excuse;
pub mod from_scratch;
pub mod ledger;
pub mod memory;
pub mod properties;
#[cfg(test)]
mod tests;
mod unanswered;

// Each is known by its own name, whatever room it stands in.
#[doc(no_inline)]
pub use {from_scratch::*, memory::*, properties::*};

pub use crate::world::facts::{Handed, LifeEvent, Observed};

use crate::world::facts::EventId;
use crate::world::nodes::{Nodes, Process};
use crate::world::spec::{NodeKind, NodeSpec, WorldSpec};
use history::{Change, Ghost, History};
use kafka::broker::view::{ReplicaView, Role};
use kafka::era::{Era, Release};
use kafka::group::OFFSETS_TOPIC;
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::time::Time;
use ledger::Ledger;
use std::collections::BTreeSet;
use std::sync::Arc;

/// Whether a property was promised to users, is a rule of the protocol, or says that something happens at last.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum PropertyKind {
    /// In force in every era.
    Promise,
    /// In force from the release that introduced it.
    Mechanism,
    /// In force where a scenario names it, and judged at the end of the run.
    Liveness,
}

/// What is known of a property.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct PropertyInfo {
    /// Its place in [`PROPERTIES`].
    pub number: usize,
    /// Its name in scenario files and stories.
    pub name: &'static str,
    /// The claim, in a sentence.
    pub claim: &'static str,
    /// What is so when it does not hold, as a headline.
    pub broken: &'static str,
    /// Its name in the TLA+ specifications or the Jepsen reports.
    pub also_called: &'static str,
    /// Promise or mechanism.
    pub kind: PropertyKind,
    /// The first release it is in force in.
    pub since: Release,
    /// The KIP or KAFKA number behind `since`.
    pub source: &'static str,
    /// When it may be broken without being violated.
    pub excused: &'static str,
}

/// Lists the properties.
macro_rules! properties {
    ($($module:ident,)*) => {
        /// Every property, in the catalogue's order.
        pub const PROPERTIES: &[PropertyInfo] = &[$($module::INFO,)*];

        /// The place of each, by the name of its module.
        #[allow(non_camel_case_types, reason = "modules are called so")]
        enum Place { $($module,)* }
    };
}

properties! {
    leader_completeness,
    candidate_completeness,
    weak_isr,
    log_matching,
    prefix_per_epoch,
    epoch_monotone,
    one_leader_per_epoch,
    one_active_controller,
    bounds,
    high_watermark_monotone,
    end_offset_monotone,
    quorum_superset,
    isr_subset,
    eligible_isr,
    min_isr_high_watermark,
    acked_durable,
    definite_error,
    consistent_read,
    read_below_high_watermark,
    no_silent_gap,
    offset_unique,
    producer_order,
    isr_refills,
    high_watermark_arrives,
    exactly_once_append,
    leader_arrives,
    sends_are_answered,
    consumers_arrive,
    restart_keeps,
    isr_entry,
    isr_shrinks,
    own_orders,
    stopped_in_turn,
    appended_once,
    reset_for_cause,
    ripe_produce,
    start_as_ordered,
    start_is_told,
    log_start_arrives,
    fetch_progress,
    group_converges,
    bounded_poll_rate,
    consumer_progress,
    single_owner,
    coordinator_loads,
    committed_offset_owner,
    one_member_per_instance,
    at_least_once,
    one_quorum_leader,
    committed_metadata,
    quorum_high_watermark,
    unfenced_isr,
    metadata_arrives,
    committed_read,
    whole_transaction,
    fenced_producer,
    stable_offset_monotone,
    stable_offset_arrives,
    exactly_one_result,
}

/// What a checker found: the same finding again says nothing new.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Finding {
    /// Which property.
    pub property: &'static str,
    /// Which partition.
    pub partition: TopicPartition,
    /// The offset it is about.
    pub offset: Offset,
    /// What was promised to whom and when, what happened, and which rule allowed it: a line each.
    pub report: Vec<String>,
}

/// A finding, with its moment.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Violation {
    /// Which property.
    pub property: &'static str,
    /// Which partition.
    pub partition: TopicPartition,
    /// The offset it is about.
    pub offset: Offset,
    /// When.
    pub at: Time,
    /// The event after which it was seen.
    pub event: EventId,
    /// The report, a line each.
    pub report: Vec<String>,
}

/// What every checker is lent.
pub struct Context<'a> {
    /// When.
    pub at: Time,
    /// The event.
    pub event: EventId,
    /// The processes.
    pub nodes: &'a Nodes,
    /// Who sent what and what they were told.
    pub ledger: &'a Ledger,
    /// What is in force.
    force: &'a [bool],
    /// What was found.
    findings: &'a mut Vec<Finding>,
}

impl Context<'_> {
    /// Whether a property is in force.
    fn in_force(&self, info: &PropertyInfo) -> bool {
        self.force[info.number]
    }

    /// Reports a finding, if the property is in force. The report is only built if so, and not in line with what looks
    /// at every change.
    #[cold]
    #[inline(never)]
    fn find(
        &mut self,
        info: &PropertyInfo,
        ghost: &Ghost,
        offset: Offset,
        report: impl FnOnce() -> Vec<String>,
    ) {
        self.find_in(info, ghost.partition, offset, report);
    }

    /// The same in a partition of which there is no ghost, such as the metadata log.
    #[cold]
    #[inline(never)]
    fn find_in(
        &mut self,
        info: &PropertyInfo,
        partition: TopicPartition,
        offset: Offset,
        report: impl FnOnce() -> Vec<String>,
    ) {
        if self.force[info.number] {
            let finding = Finding { property: info.name, partition, offset, report: report() };
            self.findings.push(finding);
        }
    }
}

/// All checkers of a run, and the auditor's ledger.
#[derive(Clone)]
pub struct Checks {
    force: Arc<[bool]>,
    on: bool,
    /// Replicas whose role, ISR or minimum is another since the last event, and those that are gone.
    pub(crate) turned: Vec<(NodeId, TopicPartition)>,
    /// What was seen of every replica, and the ghost of every partition.
    pub history: History,
    /// Who sent what and what they were told.
    pub ledger: Ledger,
    /// What consumers were given, and what they were refused.
    pub consumed: consumed::Consumed,
    deletions: deletion::Deletions,
    end_offset_monotone: end_offset_monotone::EndOffsetMonotone,
    definite_error: definite_error::DefiniteError,
    no_silent_gap: no_silent_gap::NoSilentGap,
    reset_for_cause: reset_for_cause::ResetForCause,
    bounded_poll_rate: bounded_poll_rate::BoundedPollRate,
    groups: groups_seen::GroupsSeen,
    one_member_per_instance: one_member_per_instance::OneMemberPerInstance,
    at_least_once: at_least_once::AtLeastOnce,
    client_side: client_side::ClientSide,
    stable_offset_monotone: stable_offset_monotone::StableOffsetMonotone,
    moved_clocks: Arc<isr_shrinks::Moved>,
    obeyed: one_active_controller::Obeyed,
    quorum: quorum_seen::QuorumSeen,
    unfenced_isr: unfenced_isr::UnfencedIsr,
    found: Arc<BTreeSet<(&'static str, TopicPartition, Offset)>>,
    violations: Arc<Vec<Violation>>,
    full: Option<Box<full::Full>>,
}

impl Default for Checks {
    fn default() -> Self {
        Checks {
            force: vec![true; PROPERTIES.len()].into(),
            on: false,
            turned: Vec::new(),
            history: History::default(),
            ledger: Ledger::default(),
            consumed: Default::default(),
            deletions: Default::default(),
            end_offset_monotone: Default::default(),
            definite_error: Default::default(),
            no_silent_gap: Default::default(),
            reset_for_cause: Default::default(),
            bounded_poll_rate: Default::default(),
            groups: Default::default(),
            one_member_per_instance: Default::default(),
            at_least_once: Default::default(),
            client_side: Default::default(),
            stable_offset_monotone: Default::default(),
            moved_clocks: Arc::default(),
            obeyed: Default::default(),
            quorum: Default::default(),
            unfenced_isr: Default::default(),
            found: Arc::default(),
            violations: Arc::default(),
            full: None,
        }
    }
}

impl Checks {
    /// The checkers that watch such a world. `in_force`: mechanisms to be checked earlier than their release, and
    /// promises that the contract would excuse. A mechanism is in force if every broker's release has it.
    pub fn new(spec: &WorldSpec, in_force: &[String]) -> Checks {
        let eras: Vec<&Era> =
            spec.nodes.iter().filter(|node| node.kind.is_broker()).map(|node| &node.era).collect();
        let is_idempotent =
            |node: &NodeSpec| matches!(&node.kind, NodeKind::Producer(config) if config.idempotence);
        let once = spec.nodes.iter().any(is_idempotent);
        let force = PROPERTIES.iter().map(|info| {
            in_force.iter().any(|name| name == info.name)
                || (once && info.name == exactly_once_append::INFO.name)
                || eras.iter().all(|era| era.release.is_in(&[(info.since, Release::NEXT)]))
        });
        Checks { force: force.collect(), on: true, ledger: Ledger::new(spec, in_force), ..Checks::default() }
    }

    /// Nobody checks anything: only the ledger is kept.
    pub fn none(spec: &WorldSpec) -> Checks {
        Checks { ledger: Ledger::new(spec, &[]), ..Checks::default() }
    }

    /// Nothing is checked from now on; what applications are told is known all the same.
    pub fn stop(&mut self) {
        *self = Checks { ledger: std::mem::take(&mut self.ledger), ..Checks::default() };
    }

    /// Compares every checker with its recomputation from scratch from now on, and panics if they differ: for tests.
    pub fn compare_with_full(&mut self) {
        self.full = Some(Box::default());
    }

    /// Whether a property is in force in this run.
    pub fn in_force(&self, property: &str) -> bool {
        PROPERTIES.iter().any(|info| info.name == property && self.force[info.number])
    }

    /// What was violated so far, in order.
    pub fn violations(&self) -> &[Violation] {
        &self.violations
    }

    /// How often controllers of a quorum have died, and how many elections it has had.
    pub fn quorum_figures(&self) -> (u64, u64) {
        self.quorum.figures()
    }

    /// A node's wall clock was moved, or runs at another speed.
    pub fn clock_is_moved(&mut self, node: NodeId) {
        Arc::make_mut(&mut self.moved_clocks).insert(node);
    }

    /// After an event: looks at what changed. Costs next to nothing when nothing did.
    pub fn observe(&mut self, observed: Observed<'_>, nodes: &Nodes) {
        self.turned.clear();
        if !self.on {
            for (node, delivery) in observed.deliveries {
                self.ledger.on_delivery(*node, delivery, observed.at, &self.history);
                self.consumed.on_delivery(*node, delivery, nodes);
            }
            return;
        }
        let leading = observed.controller.and_then(|node| self.quorum.look(node, nodes));
        let quiet = leading.is_none()
            && !(observed.controller.is_some() && self.unfenced_isr.is_behind(nodes))
            && observed.marks.is_empty()
            && observed.handed.is_empty()
            && observed.deliveries.is_empty()
            && observed.lives.is_empty()
            && observed.spun.is_none()
            && nodes.control_plane().partition_states_version() == self.history.states_version;
        if quiet {
            return;
        }
        let mut findings = Vec::new();
        self.watch(observed, nodes, &mut findings);
        self.watch_quorum(observed, leading.as_ref(), nodes, &mut findings);
        if let Some(mut full) = self.full.take() {
            let fresh = findings.clone();
            self.keep(findings, observed.at, observed.event);
            full.compare(self, nodes, &observed, &fresh);
            self.full = Some(full);
        } else if !findings.is_empty() {
            self.keep(findings, observed.at, observed.event);
        }
    }

    /// Whether the event that was just observed may have given a replica another role, epoch or ISR.
    #[inline]
    pub(crate) fn has_turned(&self, observed: &Observed<'_>) -> bool {
        if self.on { !self.turned.is_empty() } else { !observed.marks.is_empty() }
    }

    fn watch(&mut self, observed: Observed<'_>, nodes: &Nodes, findings: &mut Vec<Finding>) {
        for (client, handed) in observed.handed {
            self.no_silent_gap.on_handed(*client, handed);
            self.reset_for_cause.on_handed(*client, handed);
            self.at_least_once.on_handed(*client, handed);
            self.client_side.on_handed(*client, handed);
            if let Handed::Deletion(partition, before) = handed {
                let ghost = self.history.ghost_mut(*partition);
                ghost.ordered = ghost.ordered.max(*before);
            }
            if let Handed::TopicDeletion(topic) = handed {
                self.history.order_deletion(*topic);
            }
        }
        self.forget_deleted_topics(nodes);
        if let Some((node, Process::Broker(broker))) = observed.ended {
            for (_, partition) in observed.marks.iter().filter(|(marked, _)| *marked == node) {
                self.history.on_last_mark(node, *partition, broker, nodes, observed.at);
            }
        }
        for (node, life) in observed.lives {
            self.history.on_life(*node, *life, nodes);
            self.client_side.on_life(*node, *life);
            if matches!(life, LifeEvent::Ended | LifeEvent::LostPower) {
                self.ledger.on_end(*node);
            }
            if *life != LifeEvent::DiskDamaged {
                self.no_silent_gap.on_life(*node);
                self.reset_for_cause.on_life(*node);
            }
        }
        let (at, event) = (observed.at, observed.event);
        let Checks {
            force,
            turned,
            history,
            ledger,
            deletions,
            reset_for_cause,
            bounded_poll_rate,
            groups,
            at_least_once,
            stable_offset_monotone,
            moved_clocks,
            obeyed,
            ..
        } = self;
        obeyed.look(history, &mut Context { at, event, nodes, ledger, force, findings });
        for (node, life) in observed.lives {
            let mut context = Context { at, event, nodes, ledger, force, findings };
            at_least_once.on_life(*node, *life, groups, history, &mut context);
        }

        if history.states_version != nodes.control_plane().partition_states_version()
            || !deletions.partitions.is_empty()
        {
            for change in history.read_states(nodes, &deletions.partitions) {
                ledger.transactions.partition_exists(change.partition);
                let mut context = Context { at, event, nodes, ledger, force, findings };
                let added = history.read_added(change.partition, nodes);
                let ghost = history.ghost_mut(change.partition);
                one_active_controller::on_state(&change, ghost, &mut context);
                isr_subset::on_state(ghost, &added, &mut context);
                eligible_isr::on_state(&change, ghost, &mut context);
                log_matching::on_state(ghost, &mut context);
                candidate_completeness::on_state(ghost, &mut context);
                quorum_superset::on_state(ghost, &mut context);
                let lost_before = ghost.lost.len();
                let missing = leader_completeness::on_state(ghost, &mut context);
                consistent_read::on_leader_without(&missing, ghost, &mut context);
                look_again(lost_before, ghost, &mut context);
            }
        }
        if let Some((node, turns)) = observed.spun {
            let mut context = Context { at, event, nodes, ledger, force, findings };
            bounded_poll_rate.on_turns(node, turns, history, &mut context);
        }
        for (node, partition) in observed.marks {
            let mut context = Context { at, event, nodes, ledger, force, findings };
            if partition.topic.name() == OFFSETS_TOPIC {
                coordinator_loads::on_mark(*node, *partition, groups, history, &mut context);
                groups.on_mark(*node, *partition, nodes, at);
                at_least_once.on_commits(groups, history, &mut context);
            }
            let Some((change, view, ghost)) = history.on_mark(*node, *partition, nodes, at) else {
                turned.push((*node, *partition));
                stopped_in_turn::on_deletion(history.ghost_mut(*partition), &mut context);
                continue;
            };
            if change.role_changed || change.isr_changed || change.minimum_changed {
                turned.push((*node, *partition));
            }
            if view.role == Role::Leader && ledger.awaits_appends(*partition) {
                ledger.on_append(*partition, ghost.replicas[change.index].batches.iter_from(change.kept));
            }
            let mut context = Context { at, event, nodes, ledger, force, findings };
            isr_shrinks::on_change(&change, &view, moved_clocks, ghost, &mut context);
            check_change(&change, &view, ghost, &mut context);
            reset_for_cause.on_change(&change, ghost);
            stable_offset_monotone.on_change(&change, &view, ghost, &mut context);
        }
        for (index, (node, delivery)) in observed.deliveries.iter().enumerate() {
            if self.take_if_of_deleted_topic((*node, delivery), &observed, nodes, findings) {
                self.deletions.deliveries.push(index);
                continue;
            }
            let Checks {
                force,
                history,
                ledger,
                end_offset_monotone,
                definite_error,
                no_silent_gap,
                reset_for_cause,
                groups,
                one_member_per_instance,
                at_least_once,
                client_side,
                consumed,
                ..
            } = self;
            let mut context = Context { at, event, nodes, ledger, force, findings };
            read_below_high_watermark::on_delivery(*node, delivery, history, &mut context);
            let differs = offset_unique::on_delivery(*node, delivery, history, &mut context);
            client_side.on_delivery(*node, delivery, differs);
            consistent_read::on_delivery(delivery, history, &mut context);
            no_silent_gap.on_delivery(*node, delivery, history, &mut context);
            reset_for_cause.on_delivery(*node, delivery, history, &mut context);
            end_offset_monotone.on_delivery(*node, delivery, history, &mut context);
            start_is_told::on_delivery(*node, delivery, end_offset_monotone, history, &mut context);
            definite_error.on_delivery(*node, delivery, history, &mut context);
            single_owner::on_delivery(*node, delivery, history, &mut context);
            committed_offset_owner::on_delivery(*node, delivery, groups, history, &mut context);
            one_member_per_instance.on_delivery(*node, delivery, history, &mut context);
            at_least_once.on_delivery(*node, delivery, nodes);
            ledger.on_delivery(*node, delivery, at, history);
            consumed.on_delivery(*node, delivery, nodes);
            let mut context = Context { at, event, nodes, ledger, force, findings };
            acked_durable::on_delivery(delivery, history, &mut context);
            producer_order::on_delivery(*node, delivery, history, &mut context);
            committed_read::on_delivery(*node, delivery, history, &mut context);
            fenced_producer::on_delivery(delivery, history, &mut context);
        }
    }

    fn watch_quorum(
        &mut self,
        observed: Observed<'_>,
        leading: Option<&quorum_seen::Leading<'_>>,
        nodes: &Nodes,
        findings: &mut Vec<Finding>,
    ) {
        let Checks { force, history, ledger, quorum, unfenced_isr, .. } = self;
        for (node, life) in observed.lives {
            quorum.on_life(*node, *life, nodes);
        }
        if observed.controller.is_none() {
            return;
        }
        let (at, event) = (observed.at, observed.event);
        let mut context = Context { at, event, nodes, ledger, force, findings };
        if unfenced_isr.is_behind(nodes) {
            unfenced_isr.look(history, &mut context);
        }
        if let Some(leading) = leading {
            one_quorum_leader::on_leading(leading, quorum, &mut context);
            committed_metadata::on_leading(leading, quorum, &mut context);
            quorum_high_watermark::on_leading(leading, quorum, &mut context);
            quorum.take_in(leading);
        }
    }

    /// The end of the run: claims that only the end can decide.
    pub fn finish(&mut self, at: Time, event: EventId, nodes: &Nodes, audit: &audit::Audit) {
        let mut findings = Vec::new();
        let Checks { force, history, ledger, groups, consumed, .. } = self;
        let mut context = Context { at, event, nodes, ledger, force, findings: &mut findings };
        acked_durable::finish(audit, history, &mut context);
        definite_error::finish(audit, history, &mut context);
        isr_refills::finish(history, &mut context);
        high_watermark_arrives::finish(history, &mut context);
        log_start_arrives::finish(history, &mut context);
        leader_arrives::finish(history, &mut context);
        sends_are_answered::finish(history, &mut context);
        consumers_arrive::finish(history, &mut context);
        group_converges::finish(groups, history, &mut context);
        consumer_progress::finish(groups, history, &mut context);
        fetch_progress::finish(history, &mut context);
        metadata_arrives::finish(&mut context);
        whole_transaction::finish(audit, consumed, history, &mut context);
        stable_offset_arrives::finish(history, &mut context);
        committed_read::finish(&audit.written, &mut context);
        exactly_one_result::finish(&audit.written, history, &mut context);
        self.keep(findings, at, event);
        if let Some(full) = &self.full {
            full.finish(self);
        }
    }

    /// The run is over. What only served to watch it goes, before every record is accounted for: there are many.
    pub(crate) fn run_is_over(&mut self) {
        if self.full.is_none() {
            self.history.forget_links();
        }
    }

    fn keep(&mut self, findings: Vec<Finding>, at: Time, event: EventId) {
        for finding in findings {
            let Finding { property, partition, offset, report } = finding;
            if Arc::make_mut(&mut self.found).insert((property, partition, offset)) {
                let violation = Violation { property, partition, offset, at, event, report };
                Arc::make_mut(&mut self.violations).push(violation);
            }
        }
    }
}

fn check_change(change: &Change, view: &ReplicaView<'_>, ghost: &mut Ghost, context: &mut Context<'_>) {
    bounds::on_change(change, view, ghost, context);
    restart_keeps::on_change(change, ghost, context);
    isr_entry::on_change(change, view, ghost, context);
    appended_once::on_change(change, ghost, context);
    ripe_produce::on_change(change, ghost, context);
    start_as_ordered::on_change(change, ghost, context);
    high_watermark_monotone::on_change(change, ghost, context);
    min_isr_high_watermark::on_change(change, ghost, context);
    one_leader_per_epoch::on_change(change, ghost, context);
    epoch_monotone::on_change(change, view, ghost, context);
    prefix_per_epoch::on_change(change, ghost, context);
    log_matching::on_change(change, ghost, context);
    weak_isr::on_change(change, ghost, context);
    candidate_completeness::on_change(change, ghost, context);
    quorum_superset::on_change(change, view, ghost, context);
    let lost_before = ghost.lost.len();
    let missing = leader_completeness::on_change(change, ghost, context);
    consistent_read::on_leader_without(&missing, ghost, context);
    acked_durable::on_change(change, ghost, context);
    exactly_once_append::on_change(change, ghost, context);
    look_again(lost_before, ghost, context);
}

/// Candidates are looked at once more if the ghost now follows another leader, or if a machine that lost something is
/// whole again, and what its loss excused of others is excused no more.
fn look_again(lost_before: usize, ghost: &mut Ghost, context: &mut Context<'_>) {
    let mut healed = false;
    if !ghost.lossy.is_empty() {
        for index in 0..ghost.replicas.len() {
            healed |= ghost.heal_lossy(index);
        }
    }
    if healed {
        weak_isr::on_state(ghost, context);
    }
    if healed || ghost.lost.len() > lost_before {
        candidate_completeness::on_state(ghost, context);
    }
}
