//! Test code that verifies the incremental property checkers by recomputing every property from scratch.
//!
//! 1. After each change, the checkers' copy of the replica state (`observation/history.rs`) is
//!    compared with the real replicas. This finds changes that were not reported to the checkers, and logs that were
//!    copied incorrectly.
//! 2. Every invariant of the replicas' current state is evaluated again from the whole logs of all running replicas. If
//!    an invariant's checker is incremental, separate code does this. The checkers must have reported every violation
//!    that the recomputation finds. The recomputation must find every violation that they reported in this event.
//! 3. Properties of transitions are evaluated against a copy of each replica's previous state. Examples of violations
//!    are a high watermark that decreases, and two leaders in one epoch. The module `full_mechanisms` covers restarts,
//!    controller requests, ISRs and appends. `full_quorum` covers the metadata quorum.
//! 4. At the end of the run, `full_clients` evaluates the client properties from all results that clients received.
//!
//! The recomputation takes four facts from the checkers.
//!
//! - Which losses are allowed.
//! - When a topic is deleted.
//! - Which client results come from a deleted topic.
//! - Which batches are committed. The recomputation does verify that these include every batch below a leader's high
//!   watermark.
//!
//! The checker of `prefix-per-epoch` may find more violations than the recomputation, because it remembers batches that
//! are no longer in any log.

use super::full_clients::ClientResults;
use super::full_mechanisms::Mechanisms;
use super::full_quorum::Quorum;
use super::full_states::States;
use super::incremental::Incremental;
use crate::base::facts::Observed;
use crate::base::nodes::{Nodes, Status};
use crate::checkers::findings::Finding;
use crate::checkers::properties::{
    bounds, candidate_completeness, epoch_monotone, high_watermark_monotone, leader_completeness,
    log_matching, min_isr_high_watermark, one_leader_per_epoch, prefix_per_epoch, quorum_superset,
    stable_offset_monotone, weak_isr,
};
use crate::history::observation::cleanup::CleanupHistory;
use crate::history::observation::committed_log::{CommittedLog, Log, Seen};
use crate::history::observation::present::leader_view;
use kafka::broker::replica::view::{ReplicaView, Role};
use kafka::collections::{Collect, SortedMap, SortedSet};
use kafka::ids::{LeaderEpoch, NodeId, Offset, TopicId, TopicPartition};
use kafka::log::partition_log::BatchInfo;
use std::collections::BTreeSet;

/// Tests verify the checkers by recomputing their results from scratch. This is the number of events between two
/// recomputations for all partitions. In between, only changed partitions are recomputed.
const ALL_EVERY: u64 = 32;

/// A set of violations, each a property name and an offset.
type Broken = SortedSet<(&'static str, Offset)>;

/// Tests verify the property checkers by recomputing their results from scratch. This is the state that the
/// recomputation keeps from one event to the next.
#[derive(Clone, Default)]
pub struct Full {
    comparisons: u64,
    before: SortedMap<(TopicPartition, NodeId), Before>,
    /// The broker that appended records as leader in each leader epoch of a partition. The key includes the topic id to
    /// tell a recreated topic from the deleted one. In KRaft mode, replicas of both can exist at once.
    appenders: SortedMap<(TopicPartition, Option<TopicId>, LeaderEpoch), NodeId>,
    /// The partitions in which, as of the last event, the settings allow data loss (for example, because of an unclean
    /// election).
    excused: BTreeSet<TopicPartition>,
    /// The partitions in which the settings allowed data loss (such as by an unclean election) at any time in the run.
    ever_excused: BTreeSet<TopicPartition>,
    client_results: ClientResults,
    states: States,
    pub(crate) mechanisms: Mechanisms,
    quorum: Quorum,
}

/// A replica's state after the last event that changed it.
#[derive(Copy, Clone)]
struct Before {
    topic: Option<TopicId>,
    incarnation: u32,
    role: Role,
    leader_epoch: LeaderEpoch,
    high_watermark: Offset,
    stable: Offset,
    end: Offset,
    batches: usize,
}

impl Full {
    /// Checks the changed partitions from scratch, and panics if the incremental checkers reported different
    /// violations. `fresh` lists the violations that the incremental checkers reported in this event.
    pub(crate) fn compare(
        &mut self,
        checks: &Incremental<'_>,
        nodes: &Nodes,
        observed: &Observed<'_>,
        fresh: &[Finding],
    ) {
        self.comparisons += 1;
        let mut partitions: BTreeSet<TopicPartition> =
            observed.marks.iter().map(|(_, partition)| *partition).collect_btree_set();
        partitions.extend(fresh.iter().map(|finding| finding.place().0));
        if self.comparisons.is_multiple_of(ALL_EVERY) || !observed.lives.is_empty() {
            partitions.extend(checks.history.partitions());
        }
        for &partition in &checks.last_event.deleted_partitions {
            self.before.retain(|(of, _), _| *of != partition);
            self.appenders.retain(|(of, ..), _| *of != partition);
            self.client_results.topic_is_deleted(partition, checks);
            self.states.topic_is_deleted(partition);
            self.mechanisms.topic_is_deleted(partition);
        }
        self.client_results.record_event(observed, checks, nodes);
        self.states.compare(checks, nodes, fresh);
        self.quorum.compare(checks, nodes, fresh);
        self.mechanisms.compare(checks, nodes, observed, fresh);
        self.client_results.check_leaders(checks, nodes);
        self.client_results.find_uncommitted(observed, checks, nodes);
        for partition in partitions {
            let Some(committed_log) = checks.history.get(partition) else { continue };
            assert_matches_cluster(committed_log, checks.history.cleanups.get(partition), nodes);
            let mut broken = Broken::new();
            self.steps(committed_log, nodes, &mut broken);
            broken_now(committed_log, checks, nodes, &mut broken);
            let excused = committed_log.declared().is_some() || self.excused.contains(&partition);
            self.agree(partition, &broken, excused, checks, fresh, nodes);
            if committed_log.declared().is_some() {
                self.excused.insert(partition);
                self.ever_excused.insert(partition);
            } else {
                self.excused.remove(&partition);
            }
        }
    }

    /// Takes everything that clients returned to their applications, and recomputes from scratch which client-side
    /// properties were violated. Panics if the incremental checkers reported different violations.
    pub(crate) fn finish(&self, checks: &Incremental<'_>) {
        self.client_results.compare(checks, &self.ever_excused);
    }

    fn agree(
        &self,
        partition: TopicPartition,
        broken: &Broken,
        excused: bool,
        checks: &Incremental<'_>,
        fresh: &[Finding],
        nodes: &Nodes,
    ) {
        let committed_log = checks.history.get(partition).expect("the partition is known");
        let of_losses = [candidate_completeness::INFO.name, weak_isr::INFO.name];
        for (property, offset) in broken {
            assert!(
                !checks.judge.in_force(property)
                    || excused && of_losses.contains(property)
                    || checks.judge.recorded.places.contains(&(*property, partition, *offset)),
                "{property} is violated for {partition} at offset {offset} at time {now:?}, but no checker reported it{partition_details}",
                now = nodes.now,
                partition_details = describe(committed_log)
            );
        }
        // For these properties, the from-scratch check may confirm a reported violation at a different offset. It sees
        // only the current logs, whereas the checkers also remember batches that are no longer in any log.
        let looser = [epoch_monotone::INFO.name, log_matching::INFO.name, weak_isr::INFO.name];
        let lost = |offset| leader_lost(committed_log, offset);
        for finding in fresh.iter().filter(|finding| finding.place().0 == partition) {
            let is_shown = match finding.property {
                name if looser.contains(&name) => broken.iter().any(|(property, _)| *property == name),
                name if STATES.contains(&name) => broken.contains(&(name, finding.place().1)),
                // Also look for a reported data loss in the checkers' list of lost batches. A comparison of the logs
                // with the committed batches may not show the loss. A batch stops counting as committed as soon as its
                // loss is reported.
                name if name == candidate_completeness::INFO.name => {
                    broken.contains(&(name, finding.place().1)) || lost(finding.place().1)
                }
                name if name == leader_completeness::INFO.name => lost(finding.place().1),
                _ => true,
            };
            let (now, committed_log) = (nodes.now, describe(committed_log));
            assert!(
                is_shown,
                "at {now:?} the from-scratch check of all logs does not confirm the reported violation {finding:?}{committed_log}"
            );
        }
    }

    /// Compares each replica with its previous state, and adds violations such as a decreased high watermark to
    /// `broken`.
    fn steps(&mut self, committed_log: &CommittedLog, nodes: &Nodes, broken: &mut Broken) {
        for (node, broker) in nodes.brokers() {
            let Some(view) = nodes.replica(broker, committed_log.partition) else { continue };
            let batches = view.log.batches();
            let now = Before {
                topic: view.log.topic_id(),
                incarnation: nodes.slot(node).life,
                role: view.role,
                leader_epoch: view.leader_epoch,
                high_watermark: view.high_watermark,
                stable: view.log.last_stable_offset(view.high_watermark),
                end: view.log.end_offset(),
                batches: batches.len(),
            };
            let before = self.before.insert((committed_log.partition, node), now);
            // Skip the comparison if the topic id has changed. The replica's previous state then belongs to another
            // topic with the same name. A previous state without a topic id is still compared. A log has no id until
            // its broker has read the id from the metadata log.
            let is_it = |before: &Before| before.topic == now.topic || before.topic.is_none();
            let Some(before) = before.filter(is_it) else { continue };
            let same = (before.incarnation, before.role, before.leader_epoch)
                == (now.incarnation, now.role, now.leader_epoch);
            let shorter =
                before.incarnation == now.incarnation && now.batches < before.batches && now.end < before.end;
            if shorter
                && let (Role::Follower(_), Some(offset)) = (
                    now.role,
                    epoch_monotone::entry_at_log_end(&view).and_then(|breach| breach.subject.offset()),
                )
            {
                broken.insert((epoch_monotone::INFO.name, offset));
            }
            if !same || now.role != Role::Leader {
                continue;
            }
            if now.high_watermark < before.high_watermark {
                broken.insert((high_watermark_monotone::INFO.name, now.high_watermark));
            }
            if now.stable < before.stable {
                broken.insert((stable_offset_monotone::INFO.name, now.stable));
            }
            if now.high_watermark > before.high_watermark && view.isr.len() < view.min_insync_replicas {
                broken.insert((min_isr_high_watermark::INFO.name, before.high_watermark));
            }
            if let Some(first) = batches.get(before.batches) {
                let key = (committed_log.partition, now.topic, now.leader_epoch);
                if *self.appenders.entry(key).or_insert(node) != node {
                    broken.insert((one_leader_per_epoch::INFO.name, first.base_offset));
                }
            }
        }
    }
}

/// The properties for which a test must confirm each reported violation at exactly the reported offset. The test
/// confirms a violation by recomputing the property from scratch.
const STATES: [&str; 6] = [
    bounds::INFO.name,
    quorum_superset::INFO.name,
    high_watermark_monotone::INFO.name,
    stable_offset_monotone::INFO.name,
    min_isr_high_watermark::INFO.name,
    one_leader_per_epoch::INFO.name,
];

/// Describes a partition and its replicas for a panic message.
fn describe(committed_log: &CommittedLog) -> String {
    let mut text = format!(
        "\n  {committed} batches are committed and {lost} were lost; nodes that lost data: {nodes:?}; reason that allows data loss: {reason:?}; partition state: {state:?}",
        committed = committed_log.committed.len(),
        lost = committed_log.lost.len(),
        nodes = committed_log.lossy,
        reason = committed_log.declared(),
        state = committed_log.state
    );
    for seen in &committed_log.replicas {
        let Seen {
            node,
            alive,
            life: incarnation,
            role,
            leader_epoch,
            high_watermark,
            end,
            isr,
            complete,
            ..
        } = seen;
        text += &format!(
            "\n  replica on {node}: running={alive}, incarnation={incarnation}, role={role:?}, leader epoch={leader_epoch}, high watermark={high_watermark}, log end offset={end}, ISR={isr:?}, committed batches in its log={complete}"
        );
    }
    text
}

/// Panics unless the checkers' copy of a partition's state equals the actual state in the simulated cluster.
fn assert_matches_cluster(committed_log: &CommittedLog, cleanup: Option<&CleanupHistory>, nodes: &Nodes) {
    let partition = committed_log.partition;
    let state = nodes.control_plane().partition_state(partition).map(|(state, _)| state);
    if let (Some(state), Some(seen)) = (state, &committed_log.state) {
        assert_eq!(
            (state.leader, state.leader_epoch, &state.isr),
            (seen.leader, seen.leader_epoch, &seen.isr),
            "the checkers' copy of the state of {partition} is out of date"
        );
    }
    for (_, node) in nodes.broker_nodes() {
        let (seen, broker) = (committed_log.replica(node), nodes.broker(node));
        let name = nodes.name(node);
        if let Some(seen) = seen {
            assert_eq!(
                seen.alive,
                nodes.slot(node).status != Status::Down
                    && !broker.is_some_and(|broker| broker.is_replica_offline(partition)),
                "the checkers have the wrong status (running or down) for the replica of {partition} on {name}"
            );
        }
        let Some(view) = broker.and_then(|broker| nodes.replica(broker, partition)) else { continue };
        let Some(seen) = seen else {
            // The checkers do not know this replica. That is valid only if the replica is left over from a deleted
            // topic with the same name: KRaft removes a topic from the metadata before its replicas are deleted.
            assert!(
                committed_log.is_made_anew,
                "{partition} on {name} exists, but was never reported to the checkers"
            );
            continue;
        };
        let is = (
            view.role,
            view.leader_epoch,
            view.high_watermark,
            view.log.start_offset(),
            view.log.end_offset(),
        );
        let was = (seen.role, seen.leader_epoch, seen.high_watermark, seen.start, seen.end);
        assert_eq!(
            is, was,
            "{partition} on {name} has changed, but the change was not reported to the checkers"
        );
        assert_eq!(
            view.isr, seen.isr,
            "the checkers' copy of the ISR of {partition} on {name} is out of date"
        );
        // The checkers keep an uncompacted copy of each log. Verify that the copy has every batch of the real log, as
        // it was before compaction. The only extra batches allowed are those that compaction has removed.
        let originals =
            view.log.batches().iter().map(|batch| cleanup.map_or(*batch, |cleanup| cleanup.original(batch)));
        let mut originals = originals.peekable();
        let is_removed = |batch| cleanup.is_some_and(|cleanup| cleanup.cleaned.get(batch) == Some(&true));
        assert!(
            seen.batches.iter().all(|batch| originals.next_if_eq(batch).is_some() || is_removed(batch))
                && originals.next().is_none(),
            "the checkers' copy of the log of {partition} on {name} is out of date"
        );
    }
}

/// Finds the violations that are visible in the current logs of one partition, and adds them to `broken`.
fn broken_now(committed_log: &CommittedLog, checks: &Incremental<'_>, nodes: &Nodes, broken: &mut Broken) {
    let alive: Vec<usize> =
        (0..committed_log.replicas.len()).filter(|index| committed_log.replicas[*index].alive).collect();
    for &index in &alive {
        let seen = &committed_log.replicas[index];
        let view = nodes.broker(seen.node).and_then(|broker| nodes.replica(broker, committed_log.partition));
        let is_disordered = |view: ReplicaView<'_>| match bounds::disorder(&view) {
            Some(bounds::Disorder::HighWatermark) => view.role != Role::Idle,
            other => other.is_some(),
        };
        if view.is_some_and(is_disordered) {
            broken.insert((bounds::INFO.name, seen.high_watermark));
        }
        if let Some(offset) = view
            .and_then(|view| epoch_monotone::problem(&view, 0, checks.history.ever_deleted(committed_log)))
            .and_then(|breach| breach.subject.offset())
        {
            broken.insert((epoch_monotone::INFO.name, offset));
        }
        if candidate_completeness::is_candidate(committed_log, index)
            && let Some(missing) =
                lacks(committed_log, seen).find(|missing| committed_log.excuse(missing).is_none())
        {
            broken.insert((candidate_completeness::INFO.name, missing.base_offset));
        }
        if committed_log.current_leader() == Some(index) {
            // Assert that the leader has every batch that the checkers list as committed. This holds even after data
            // loss, because the checkers take a batch off that list as soon as a leader lacks it.
            let missing = lacks(committed_log, seen).next();
            assert_eq!(
                missing, None,
                "{}: the leader lacks a batch of the committed log",
                committed_log.partition
            );
            passed_is_committed(committed_log, seen);
        }
        for &other in alive.iter().filter(|other| **other != index) {
            pair(committed_log, index, other, broken);
        }
    }
    if let Some((leader, view)) = leader_view(committed_log, nodes)
        && view.isr.len() >= view.min_insync_replicas
        && quorum_superset::ignored(&view, committed_log, nodes).is_some()
    {
        broken.insert((quorum_superset::INFO.name, leader.high_watermark));
    }
}

/// Returns the committed batches that a replica lacks.
fn lacks<'a>(committed_log: &'a CommittedLog, seen: &'a Seen) -> impl Iterator<Item = BatchInfo> + 'a {
    let mut log = seen.batches.iter().peekable();
    let lacked = move |old: &&BatchInfo| {
        while log.next_if(|batch| batch.base_offset < old.base_offset).is_some() {}
        old.last_offset >= committed_log.deleted && log.peek() != Some(old)
    };
    committed_log.committed.iter().map(|old| &old.batch).filter(lacked).copied()
}

/// Panics if a leader's high watermark has passed a batch that is not in the committed log. The committed log does not
/// track a batch that reuses a deleted offset after an unclean election (see `docs/reference/known-flaws.md`).
fn passed_is_committed(committed_log: &CommittedLog, leader: &Seen) {
    let mut committed = committed_log.committed.iter().map(|old| old.batch).peekable();
    let passed = leader.batches.iter().take_while(|batch| batch.last_offset < leader.high_watermark);
    for batch in passed.filter(|batch| batch.last_offset >= committed_log.deleted) {
        while committed.next_if(|old| old.base_offset < batch.base_offset).is_some() {}
        assert_eq!(
            committed.peek(),
            Some(batch),
            "{}: a batch below the high watermark is not in the committed log",
            committed_log.partition
        );
    }
}

/// Returns whether the current leader lacks a committed batch at this offset, and no setting allows that loss.
fn leader_lost(committed_log: &CommittedLog, offset: Offset) -> bool {
    let leader = committed_log.leader();
    let lost = committed_log.lost.iter().rev().find(|(old, _)| old.batch.base_offset == offset);
    let (Some(leader), Some((lost, None))) = (leader, lost) else { return false };
    !leader.batches.iter().any(|batch| *batch == lost.batch)
}

fn pair(committed_log: &CommittedLog, one: usize, two: usize, broken: &mut Broken) {
    let (left, right) = (&committed_log.replicas[one], &committed_log.replicas[two]);
    let limit = left.high_watermark.min(right.high_watermark).min(left.end).min(right.end);
    if one < two
        && log_matching::comparable(committed_log, one)
        && log_matching::comparable(committed_log, two)
    {
        let found = overlapping(&left.batches, &right.batches, limit)
            .find(|(here, there)| here != there && here.last_offset >= committed_log.deleted);
        broken.extend(found.map(|(here, _)| (log_matching::INFO.name, here.base_offset)));
    }
    if weak_isr::applies(committed_log, one, two) {
        let found = weak_isr::first_missing(
            &left.batches,
            &right.batches,
            committed_log.deleted,
            left.high_watermark,
        );
        let found = found.filter(|offset| !weak_isr::is_declared(committed_log, left, *offset));
        broken.extend(found.map(|offset| (weak_isr::INFO.name, offset)));
    }
    if one < two {
        broken.extend(
            first_other_prefix(left, right, committed_log)
                .map(|offset| (prefix_per_epoch::INFO.name, offset)),
        );
    }
}

/// Returns the pairs of batches from two logs that share an offset below `limit`.
fn overlapping<'a>(
    one: &'a Log,
    two: &'a Log,
    limit: Offset,
) -> impl Iterator<Item = (&'a BatchInfo, &'a BatchInfo)> {
    let mut there = two.iter().peekable();
    one.iter().take_while(move |batch| batch.base_offset < limit).filter_map(move |batch| {
        while there.next_if(|other| other.last_offset < batch.base_offset).is_some() {}
        there.peek().filter(|other| other.base_offset <= batch.last_offset).map(|other| (batch, *other))
    })
}

/// Returns the first offset at which two replicas have batches of the same leader epoch, but disagree about the
/// preceding batch.
///
/// Ignores an offset that was reused after a data loss that the settings allow. Also ignores an offset whose preceding
/// batch was deleted by retention or by an operator.
fn first_other_prefix(left: &Seen, right: &Seen, committed_log: &CommittedLog) -> Option<Offset> {
    let mut there = 0;
    for here in 0..left.batches.len() {
        let one = prefix_per_epoch::link(&left.batches, here, left.node);
        let other = loop {
            match right.batches.get(there) {
                Some(other) if other.base_offset < one.batch.base_offset => there += 1,
                other => break other,
            }
        };
        if other.is_some_and(|other| prefix_per_epoch::key(other) == prefix_per_epoch::key(&one.batch))
            && !prefix_per_epoch::agree(&one, &prefix_per_epoch::link(&right.batches, there, right.node))
            && !committed_log.given_anew.contains(&prefix_per_epoch::key(&one.batch))
            && (other != Some(&one.batch) || one.batch.base_offset > committed_log.deleted)
        {
            return Some(one.batch.base_offset);
        }
    }
    None
}
