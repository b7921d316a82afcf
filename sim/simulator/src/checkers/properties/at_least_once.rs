//! `at-least-once`: a consumer group skips no record.
//!
//! A group does not read the records below its committed offset again. So at each commit, every record below the offset
//! must be processed already or be in progress on a member. If that member dies before it finishes, the record is never
//! processed.
//!
//! The application is at fault if it commits too early. It is also at fault if it passes records to other threads while
//! `enable.auto.commit` commits their offsets. Kafka is at fault if committed offsets are lost, or if
//! an offset outlives its topic and a member continues from it in a new topic with the same name.

use super::committed_read::reads_committed;
use crate::base::facts::Handed;
use crate::base::nodes::{Nodes, Process};
use crate::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use crate::history::accounts::consumed::Returned;
use crate::history::accounts::external::application_account::ApplicationAccount;
use crate::history::accounts::ledger::Ledger;
use crate::history::accounts::positions::resets_to_earliest;
use crate::history::accounts::spans::Spans;
use crate::history::observation::committed_log::CommittedLog;
use crate::history::observation::groups_seen::GroupsSeen;
use crate::history::observation::history::History;
use kafka::collections::{SortedMap, SortedSet};
use kafka::command::Delivery;
use kafka::consumer::work::RecordRange;
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::log::partition_log::BatchInfo;
use std::ops::Range;
use std::sync::Arc;

pub(crate) const INFO: Property = Property {
    name: "at-least-once",
    claim: "when a consumer group commits an offset, its members have processed every earlier record that still \
         exists, are still processing it, or have skipped it with seek()",
    broken: "a consumer group skips records and never processes them",
    also_called: "AtLeastOnce",
    exceptions: Exception::ALL,
    ..Property::promise(PropertyIndex::at_least_once)
};

exceptions! {
    /// `auto.offset.reset=latest` passes over records that still exist, as documented. The run reports that as damage.
    /// The record at the old position must be deleted, and only the records below the new position may be skipped.
    OffsetReset,
    /// The committed offset belongs to a deleted topic with the same name. It must have been removed, be above all
    /// that the group has polled from the new topic, or be unchanged with no member having continued from it.
    OffsetOfDeletedTopic,
}

type Key = (Arc<str>, TopicPartition);

/// Tracks which records the consumer applications are processing and which they have processed.
#[derive(Clone, Default, Debug)]
pub(crate) struct AtLeastOnce {
    work: Arc<SortedMap<Key, Work>>,
    /// The partitions in which each consumer's application has called `seek` and has not polled since.
    pending_seeks: Arc<SortedSet<(NodeId, TopicPartition)>>,
    /// The groups and partitions that have polled or processed records since the committed offsets were last checked.
    touched: Arc<SortedSet<Key>>,
}

/// The work of one group on one partition of the current topic.
#[derive(Clone, Default, Debug)]
struct Work {
    /// The offset from which the group must process all records. `None` until the group has a position.
    start: Option<Offset>,
    /// The offsets that are processed, or need no processing.
    done: Spans,
    in_progress: SortedMap<NodeId, Spans>,
    /// The highest position that the group has reached.
    reached: Offset,
    /// The committed offset at the deletion of the topic. A coordinator that is down then does not remove it. It is
    /// forgotten when the group commits another offset, or a member continues from it in the new topic.
    of_deleted_topic: Option<Offset>,
    inherited: Option<Inherited>,
    /// Whether an operator has deleted the committed offset, so that the group chooses anew where it starts.
    is_offset_deleted: bool,
}

/// A first position in a new topic that comes from a position in a deleted one.
#[derive(Copy, Clone, Debug)]
struct Inherited {
    position: Offset,
    reads_committed: bool,
}

impl Work {
    /// A group chooses where it starts to read, but not if it starts at a position that it has inherited.
    fn inherit(&mut self, position: Offset, node: NodeId, nodes: &Nodes) {
        self.of_deleted_topic = None;
        self.reached = self.reached.max(position);
        if self.start.is_none() {
            self.start = Some(Offset::ZERO);
            self.inherited = Some(Inherited { position, reads_committed: reads_committed(node, nodes) });
        }
    }

    /// Takes the records before the position of a seek as processed, because the application skips them on purpose.
    fn on_seek(&mut self, position: Offset) {
        if let Some(start) = self.start {
            self.done.add(start, position);
        }
    }

    fn on_poll(&mut self, node: NodeId, passed: Range<Offset>, returned: &[Returned], nodes: &Nodes) {
        if self.reached < passed.start && self.of_deleted_topic == Some(passed.start) {
            self.inherit(passed.start, node, nodes);
        }
        self.start.get_or_insert(passed.start);
        self.reached = self.reached.max(passed.end);
        // Transaction markers, aborted records and records that compaction has removed need no processing.
        let mut next = passed.start;
        for Returned { offsets, .. } in returned {
            self.done.add(next, offsets.start);
            self.in_progress.entry(node).or_default().add(offsets.start, offsets.end);
            next = offsets.end;
        }
        self.done.add(next, passed.end);
    }

    fn on_reset(
        &mut self,
        node: NodeId,
        (from, to): (Option<Offset>, Offset),
        log: &CommittedLog,
        context: &mut Context<'_>,
    ) {
        self.of_deleted_topic.take_if(|offset| *offset == to);
        let to_earliest = resets_to_earliest(node, context.nodes);
        let Some(from) = from else {
            if std::mem::take(&mut self.is_offset_deleted) {
                self.on_seek(to);
            }
            // A group that starts at the end must process what follows, even if its first `poll` comes much later.
            if !to_earliest && !log.is_made_anew {
                self.start.get_or_insert(to);
            }
            return;
        };
        let log_start = highest_start(log);
        // OffsetsForLeaderEpoch has no topic id. A consumer whose position in a deleted topic is beyond the end of its
        // leader epoch in the new one takes that for a truncation, and moves back only to that end.
        if log.is_made_anew && self.start.is_none() && to_earliest && (log_start + 1..from).contains(&to) {
            self.inherit(to, node, context.nodes);
        }
        if self.start.is_some() && from < log.deleted {
            let skips_records = to > log_start && context.excuses(Exception::OffsetReset, !to_earliest);
            self.done.add(from, if skips_records { to } else { to.min(log_start) });
        }
    }

    /// Returns the offsets below `committed` that nobody has processed or is processing.
    fn unprocessed(&self, committed: Offset, log: &CommittedLog, ledger: &Ledger) -> Spans {
        let mut open = Spans::default();
        let Some(start) = self.start else { return open };
        for (from, to) in self.done.missing(start.max(highest_start(log)), committed) {
            open.add(from, to);
        }
        for (from, to) in self.in_progress.values().flat_map(Spans::ranges) {
            open.remove(*from, *to);
        }
        // No `poll` has shown which of the offsets below an inherited position have a record for the application.
        if let Some(Inherited { position, reads_committed }) = self.inherited.filter(|_| !open.is_empty()) {
            let is_committed = |batch: &BatchInfo| {
                ledger.send_of(log.partition, batch).is_some_and(|send| ledger.is_committed(send))
            };
            for batch in
                log.committed.iter().map(|old| &old.batch).take_while(|batch| batch.base_offset < position)
            {
                if batch.is_control || reads_committed && batch.is_transactional && !is_committed(batch) {
                    open.remove(batch.base_offset, batch.last_offset + 1);
                }
            }
            open.remove(log.committed_end(), position);
        }
        open
    }
}

impl AtLeastOnce {
    pub fn on_handed(&mut self, node: NodeId, handed: &Handed) {
        if let Handed::Position(partition) = handed {
            Arc::make_mut(&mut self.pending_seeks).insert((node, *partition));
        }
    }

    /// Takes the records before an offset that an operator commits as processed, as after a seek.
    pub fn on_offset_altered(&mut self, group: &Arc<str>, partition: TopicPartition, offset: Offset) {
        if let Some(work) = Arc::make_mut(&mut self.work).get_mut(&(group.clone(), partition)) {
            work.on_seek(offset);
        }
    }

    /// Follows an operator's deletion of a group's offsets in these partitions, or with `None` in all.
    pub fn on_offsets_deleted(&mut self, group: &Arc<str>, partitions: Option<&[TopicPartition]>) {
        for ((of, partition), work) in Arc::make_mut(&mut self.work) {
            work.is_offset_deleted |= of == group && partitions.is_none_or(|named| named.contains(partition));
        }
    }

    /// Forgets the work on a deleted partition, whose records no group is required to process.
    pub fn topic_is_deleted(&mut self, partition: TopicPartition, groups: &GroupsSeen) {
        let work = Arc::make_mut(&mut self.work);
        work.retain(|(_, of), _| *of != partition);
        for (group, seen) in groups.all() {
            if let Some((offset, _)) = seen.committed.get(&partition) {
                work.insert(
                    (group.clone(), partition),
                    Work { of_deleted_topic: Some(*offset), ..Work::default() },
                );
            }
        }
    }

    /// Follows the polls, the processing and the resets of a group member. `returned` has the records of a `poll`.
    pub fn on_delivery(
        &mut self,
        node: NodeId,
        delivery: &Delivery,
        returned: &[Returned],
        history: &History,
        context: &mut Context<'_>,
    ) {
        let (Delivery::Polled { partition, .. }
        | Delivery::Worked(RecordRange { partition, .. })
        | Delivery::PositionReset { partition, .. }) = *delivery
        else {
            return;
        };
        let Some((member, log)) = context.nodes.member(node).zip(history.get(partition)) else { return };
        let key = (member.membership.group().clone(), partition);
        if !self.touched.contains(&key) {
            Arc::make_mut(&mut self.touched).insert(key.clone());
        }
        let work = Arc::make_mut(&mut self.work).entry(key).or_default();
        match *delivery {
            Delivery::Polled { from, position, .. } => {
                work.on_poll(node, from..position, returned, context.nodes);
                if self.pending_seeks.contains(&(node, partition)) {
                    Arc::make_mut(&mut self.pending_seeks).remove(&(node, partition));
                    work.on_seek(from);
                }
            }
            Delivery::Worked(RecordRange { from, to, .. }) => {
                let held = work.in_progress.entry(node).or_default();
                // The application may have processed the records that a deleted topic had at these offsets.
                if !log.is_made_anew || !held.common(from, to).is_empty() {
                    held.remove(from, to);
                    work.done.add(from, to);
                }
            }
            Delivery::PositionReset { from, to, .. } => work.on_reset(node, (from, to), log, context),
            _ => unreachable!("only these results have a partition here"),
        }
    }

    /// Checks the records that an application was still processing when its process ended.
    pub fn on_process_end(
        &mut self,
        node: NodeId,
        groups: &GroupsSeen,
        history: &History,
        context: &mut Context<'_>,
    ) {
        let mut dropped = Vec::new();
        for (key, work) in Arc::make_mut(&mut self.work) {
            if work.in_progress.remove(&node).is_some_and(|held| !held.is_empty()) {
                dropped.push(key.clone());
            }
        }
        for key in dropped {
            self.check(&key, groups, history, context);
        }
    }

    /// Checks the partitions in which a group has committed, polled or processed records since the last call.
    pub fn on_commits(&mut self, groups: &GroupsSeen, history: &History, context: &mut Context<'_>) {
        for key in groups.changed_offsets() {
            self.check(key, groups, history, context);
        }
        if !self.touched.is_empty() {
            for key in std::mem::take(Arc::make_mut(&mut self.touched)) {
                self.check(&key, groups, history, context);
            }
        }
    }

    fn check(&mut self, key: &Key, groups: &GroupsSeen, history: &History, context: &mut Context<'_>) {
        let &(ref group, partition) = key;
        let Some((seen, log)) = groups.get(group).zip(history.get(partition)) else { return };
        let Some(&(committed, _)) = seen.committed.get(&partition) else { return };
        let Some(work) = Arc::make_mut(&mut self.work).get_mut(key) else { return };
        // If the group commits the offset of the deleted topic again later, that offset belongs to the new one.
        work.of_deleted_topic.take_if(|offset| *offset != committed);
        if work.start.is_none_or(|start| work.done.next_missing(start) >= committed) {
            return;
        }
        let nodes = context.nodes;
        // A member can commit the position of a seek before it polls.
        for &(node, _) in self.pending_seeks.iter().filter(|(_, of)| *of == partition) {
            if let Process::Consumer(consumer) = &*nodes.slot(node).process
                && consumer.member().is_some_and(|member| member.membership.group() == group)
                && let Some(position) = consumer.position(partition)
            {
                work.on_seek(position);
            }
        }
        work.in_progress.retain(|node, _| !has_dropped_records(*node, partition, nodes));
        let unprocessed = work.unprocessed(committed, log, context.ledger);
        // A record that compaction has removed was replaced by a later one, and nobody has to process it.
        let is_compacted = |offset| history.cleanups.has_compacted(partition, Offset(offset));
        let is_of_deleted_topic = log.is_made_anew
            && (!seen.stored.contains_key(&partition)
                || work.of_deleted_topic.is_some()
                || work.reached < committed);
        for &(start, end) in
            unprocessed.ranges().iter().filter(|(start, end)| !(start.0..end.0).all(is_compacted))
        {
            if context.excuses(Exception::OffsetOfDeletedTopic, is_of_deleted_topic) {
                return;
            }
            report!(context, &INFO, { partition, offsets: start..=end + -1, group },
                "group {group} has committed offset {committed} of {partition}, but no member has processed \
                 {offsets}, and no member will.");
            // Each skip is reported only once.
            work.done.add(start, end);
        }
    }
}

/// Returns the offset below which some replica has deleted the records.
fn highest_start(log: &CommittedLog) -> Offset {
    log.replicas.iter().map(|replica| replica.start).fold(log.deleted, Offset::max)
}

/// Returns whether an application has dropped its records of a partition after an exception.
fn has_dropped_records(node: NodeId, partition: TopicPartition, nodes: &Nodes) -> bool {
    let application = nodes.member(node).map(|member| &member.application);
    application.is_some_and(|application| {
        application.dropped_before().is_some() && !application.has_work_of(partition)
    })
}

/// Reports each group of a real application that has committed past a record which it has never processed.
pub fn on_application(account: &ApplicationAccount, context: &mut Context<'_>) {
    let mut skipped: SortedMap<_, (Offset, u64)> = SortedMap::new();
    for loss in &account.lost {
        if let (Some((partition, offset)), Some(group)) = (loss.place, &loss.group) {
            skipped.entry((partition, group)).or_insert((offset, 0)).1 += 1;
        }
    }
    for ((partition, group), (offset, count)) in skipped {
        let records = if count == 1 { "1 record".to_owned() } else { format!("{count} records") };
        report!(context, &INFO, { partition, offset, group },
            "group {group} has committed past {records} of {partition} that the application never reported as \
             processed, from offset {offset} on.");
    }
}
