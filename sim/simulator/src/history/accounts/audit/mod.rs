//! The audit: the final state of every record that an application sent, computed at the end of a run.
//!
//! For each `send()` call, the audit reports whether and how it was acknowledged, and which nodes have a copy. A copy
//! on a stopped or damaged broker counts too. For a lost record, the audit reports which broker dropped the last copy,
//! when and why. It also reports whether the operator's settings allowed the loss.
//!
//! A record that an operator has deleted is not lost: it is below the log start offset. A batch that is only partly
//! below the log start offset counts as kept. A record that retention or compaction has removed is not lost either
//! ([`Removed`]).
//!
//! An acknowledgement guarantees the record, not its offset. A producer that retries may write a record twice, and
//! receive the offset of either copy. If the acknowledged batch is gone and the current leader still has the other
//! copy, the record is not lost. The reuse of its offset still violates the properties `leader-completeness` and
//! `consistent-read`. Copies are recognized by their CRC, which does not cover the offset or the leader epoch. With
//! `LogAppendTime` the two copies differ, so the record counts as lost.
//!
//! The offset of an unacknowledged `send()` call is unknown. So the audit searches the logs for the value of the call's
//! first record.

mod fate;
mod missed;
mod records;
mod removed;
mod tombstone;
mod unmatched;

pub use crate::history::observation::cleanup::RemovalCause;
pub use fate::RecordFate;
pub use missed::{DeletedUnread, MissedTombstone};
pub(crate) use records::AcknowledgedSend;
pub use records::{AuditedRecord, Records, SendResult};
pub use removed::Removed;

use super::external::application_account::ApplicationAccount;
use super::ledger::{Ledger, Names, Outcome, Send};
use super::transactions::{Decided, End, Written, decided, written};
use crate::base::nodes::Nodes;
use crate::base::record_name::RecordName;
use crate::history::observation::cleanup::CleanupHistory;
use crate::history::observation::committed_log::{CommittedLog, Declared, Deletion, Seen, duplicate};
use crate::history::observation::history::History;
use crate::history::observation::reused_offsets::ReusedOffsets;
use kafka::collections::{SharedSort, SortedMap};
use kafka::command::SendId;
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::log::partition_log::BatchInfo;
use kafka::messages::produce::Acks;
use kafka::partition_map::PartitionMap;
use records::{AuditResult, error_of};
use removed::Ending;
use std::collections::BTreeMap;
use std::sync::Arc;
use unmatched::Unmatched;

/// How a record is lost that a broker has acknowledged as the duplicate of another record.
const MISTAKEN_FOR_ANOTHER: &str = "a different record is at this record's offset";

/// The final state of every record that was sent in a run.
#[derive(Clone, Default, Debug)]
pub struct Audit {
    /// The final state of each record or batch that an application sent, oldest first.
    pub records: Records,
    /// The records that were lost during the run: a subset of `records`.
    lost: Vec<AuditedRecord>,
    /// Records that were scheduled but never sent, because their producer was down or the run ended first.
    pub never_sent: Vec<NeverSent>,
    /// The transactional batches in the leaders' logs, each with the outcome of its transaction.
    pub written: Written,
    /// The records that retention or DeleteRecords deleted before a consumer or consumer group had read them.
    pub deleted_unread: Vec<DeletedUnread>,
    /// The deleted keys whose tombstone expired before a consumer or consumer group read it. That consumer or group
    /// still holds a value for the key.
    pub missed_tombstones: Vec<MissedTombstone>,
    /// The readers that have skipped records of each `send()` call with a named record. Empty in a run without a story.
    pub(crate) skipped_by: SortedMap<SendId, Vec<String>>,
    /// What has become of the records that a test of a real application has reported.
    pub application: Option<ApplicationAccount>,
    /// What has become of the records in each share group.
    pub shares: Vec<super::share_account::ShareAccount>,
}

/// One or more records that an application was scheduled to produce, but had not sent by the end of the run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct NeverSent {
    /// The name of the record, which is the short value that the scenario gave it. `None` for records that a workload
    /// generates, which have no names.
    pub name: Option<String>,
    /// The number of records that were scheduled but never sent.
    pub records: u64,
    /// The producer that was scheduled to send these records but never sent them.
    pub producer: NodeId,
}

impl Audit {
    /// Determines the final state of every record that was sent. `on_disk` reads a partition's batches from a node's
    /// disk, whether or not the node is running.
    pub fn new(
        history: &History,
        ledger: &Ledger,
        nodes: &Nodes,
        on_disk: &dyn Fn(NodeId, TopicPartition) -> Vec<RecordBatch>,
    ) -> Audit {
        let mut disks = Disks {
            read: on_disk,
            history,
            logs: SortedMap::new(),
            named: SortedMap::new(),
            decided: SortedMap::new(),
        };
        let mut names = Names::default();
        let mut copies = Vec::new();
        let mut named: (Vec<NodeId>, Arc<[Arc<str>]>) = Default::default();
        let mut places = PartitionMap::default();
        let mut unmatched = PartitionMap::default();
        let mut last: SortedMap<TopicPartition, Arc<AuditResult>> = SortedMap::new();
        let accounts = ledger.sends().map(|send| {
            let committed_log = history.get(send.partition);
            let found = committed_log.and_then(|committed_log| disks.find(committed_log, send, ledger));
            copies.clear();
            if let (Some(committed_log), Some(last)) = (committed_log, send.last_batch().or(found)) {
                // Find the replicas whose logs have the sent batch. In each log, start the search at the index where
                // the batch of the previous `send()` call was found. That is fast, because records were sent roughly in
                // log order and the replicas' logs are nearly equal.
                let place = places.get_or_insert_with(send.partition, || 0);
                copies.extend(holders(committed_log, last, nodes, place, &mut disks));
            }
            let cleanup = history.cleanups.get(send.partition);
            let mut removed = None;
            let mut account = AuditResult {
                name: committed_log
                    .filter(|_| send.record == RecordName::Tombstone && is_listed(send, ledger))
                    .and_then(|committed_log| tombstone::name(committed_log, cleanup, send, on_disk))
                    .unwrap_or_else(|| names.of(send)),
                is_named: is_listed(send, ledger),
                error: error_of(send, nodes),
                found,
                fate: match committed_log {
                    Some(committed_log) if found.is_none() && ledger.was_never_appended(send) => {
                        let unmatched = unmatched.get_or_insert_with(send.partition, || {
                            Unmatched::of(committed_log, cleanup, ledger, nodes)
                        });
                        removed = unmatched
                            .take_expired(send)
                            .map(|removal| Removed::of(removal, send.count as u64, nodes));
                        if removed.is_some() {
                            RecordFate::Expired(committed_log.deleted)
                        } else {
                            unmatched.fate_of(send, is_listed(send, ledger))
                        }
                    }
                    Some(_) if found.is_none() && ledger.is_mistaken(send) && !send.is_deleted => {
                        RecordFate::Lost { declared: None, how: MISTAKEN_FOR_ANOTHER.to_owned() }
                    }
                    // If the producer has received no offset (`acks=0`) or a wrong one, the ledger may not know the
                    // record's batch. In that case use `found`, the batch in the logs that contains the record.
                    Some(committed_log) => {
                        let found = found.filter(|_| send.acks == Acks::None || ledger.is_mistaken(send));
                        let last = send.last_batch().or(found);
                        let mut fate = fate(committed_log, &history.reused, send, last, nodes, &copies);
                        if let (Some(cleanup), Some(last)) = (cleanup, last) {
                            removed = Ending { committed_log, cleanup, ledger, nodes }.removed(
                                send,
                                last,
                                &mut fate,
                                &mut copies,
                            );
                        }
                        disks.in_transaction(committed_log, send, send.batch.or(found), fate, ledger)
                    }
                    None => RecordFate::NotPromised,
                },
                copies: {
                    if named.0 != copies {
                        let names = copies.iter().map(|node| Arc::clone(&nodes.slot(*node).name)).collect();
                        named = (copies.clone(), names);
                    }
                    Arc::clone(&named.1)
                },
                removed,
            };
            if send.is_external() && matches!(account.fate, RecordFate::Lost { .. } | RecordFate::Torn(_)) {
                account.name = send.name();
            }
            // The final state of a sent record (`AuditResult`) nearly always equals that of the previous record in the
            // same partition. In that case the two records share one copy of the state, to save memory.
            match last.get(&send.partition) {
                Some(last) if **last == account => Arc::clone(last),
                _ => {
                    let account = Arc::new(account);
                    last.insert(send.partition, Arc::clone(&account));
                    account
                }
            }
        });
        let accounts = accounts.collect();
        let records = Records::new(ledger.all_sends(), accounts);
        let lost = records.find_lost();
        let written =
            if ledger.transactions.are_possible() { written(history, on_disk) } else { Written::new() };
        Audit { records, lost, written, ..Audit::default() }
    }

    /// Returns a label for the transactional batch that contains `offset`, if there is such a batch. The label is the
    /// first record value in the batch that is short text.
    pub(crate) fn in_transaction_at(&self, partition: TopicPartition, offset: Offset) -> Option<String> {
        let covers =
            |batch: &RecordBatch| (batch.header.base_offset..batch.header.next_offset()).contains(&offset);
        let (batch, _) = self.written.get(&partition)?.iter().find(|(batch, _)| covers(batch))?;
        names_in(batch).first().map(RecordName::to_string)
    }

    /// Returns the lost records, each with the setting or fault that allows the loss (such as `acks=1`), if any.
    pub fn losses(&self) -> impl Iterator<Item = (&AuditedRecord, Option<&'static str>)> {
        self.lost.iter().filter_map(|record| match record.fate {
            RecordFate::Lost { declared, .. } => Some((record, declared)),
            _ => None,
        })
    }
}

/// A cache of the logs on the nodes' disks. Each log is read on first use.
struct Disks<'a> {
    read: &'a dyn Fn(NodeId, TopicPartition) -> Vec<RecordBatch>,
    history: &'a History,
    /// The batches of each replica's log, sorted by offset.
    logs: SortedMap<(NodeId, TopicPartition), Vec<BatchInfo>>,
    /// An index from a record's value (`RecordName`) to the batches that contain the record and the nodes that store
    /// those batches.
    named: SortedMap<TopicPartition, SortedMap<RecordName, Vec<(NodeId, BatchInfo)>>>,
    /// For each transactional batch in the leader's log: the outcome of its transaction.
    decided: SortedMap<TopicPartition, BTreeMap<Offset, Decided>>,
}

impl Disks<'_> {
    /// Returns whether the batch can be read from the node's disk.
    fn hold(&mut self, node: NodeId, partition: TopicPartition, batch: &BatchInfo) -> bool {
        let (read, cleanup) = (self.read, self.history.cleanups.get(partition));
        let log = self.logs.entry((node, partition)).or_insert_with(|| {
            let mut log: Vec<BatchInfo> =
                read(node, partition).iter().map(|batch| original(batch, cleanup)).collect();
            log.shared_sort_by_key(|held| held.base_offset);
            log
        });
        let from = log.partition_point(|held| held.base_offset < batch.base_offset);
        log[from..].iter().take_while(|held| held.base_offset == batch.base_offset).any(|held| held == batch)
    }

    /// Returns the final state of a transactional record that is in the leader's log. The state depends on whether the
    /// transaction is committed, aborted or still open.
    fn in_transaction(
        &mut self,
        committed_log: &CommittedLog,
        send: &Send,
        batch: Option<BatchInfo>,
        fate: RecordFate,
        ledger: &Ledger,
    ) -> RecordFate {
        let (Some(transaction), Some(batch)) = (ledger.transactions.of(send.id), batch) else {
            return fate;
        };
        let Some(leader) = committed_log.leader().filter(|_| fate == RecordFate::Kept) else {
            return fate;
        };
        let read = self.read;
        let outcomes = || decided(&read(leader.node, send.partition));
        match self.decided.entry(send.partition).or_insert_with(outcomes).get(&batch.base_offset) {
            Some(Decided::Aborted(marker)) if transaction.end == End::Committed => RecordFate::Torn(*marker),
            Some(Decided::Aborted(_)) => RecordFate::Aborted,
            Some(Decided::Open) => RecordFate::Open,
            Some(Decided::Committed(_)) | None => fate,
        }
    }

    /// Searches the replicas' logs for the value of a sent record, and returns the batch that contains it. This is
    /// needed if the producer received no offset or a wrong one. If several replicas have the record, the current
    /// leader's batch is preferred.
    fn find(&mut self, committed_log: &CommittedLog, send: &Send, ledger: &Ledger) -> Option<BatchInfo> {
        if ledger.is_mistaken(send) {
            return ledger.other_attempt_of_mistaken(send, committed_log);
        }
        // Search only if the batch is unknown and the record can be recognized by its value. That value must be a short
        // text from the scenario.
        if send.batch.is_some() || !is_listed(send, ledger) {
            return None;
        }
        let (read, cleanup) = (self.read, self.history.cleanups.get(send.partition));
        let named = self.named.entry(send.partition).or_insert_with(|| {
            let mut named: SortedMap<RecordName, Vec<(NodeId, BatchInfo)>> = SortedMap::new();
            for node in committed_log.replicas.iter().map(|seen| seen.node) {
                for batch in read(node, committed_log.partition) {
                    let held = (node, original(&batch, cleanup));
                    names_in(&batch).into_iter().for_each(|name| named.entry(name).or_default().push(held));
                }
            }
            named
        });
        let leader = committed_log.leader().map(|leader| leader.node);
        // The record of a `send()` that has thrown can share its batch with acknowledged ones.
        let may_share =
            send.outcome.is_thrown_after_buffering() && ledger.is_unique(send.partition.topic, &send.record);
        let is_free = |(_, batch): &&(NodeId, BatchInfo)| {
            may_share || ledger.send_of(send.partition, batch).is_none_or(|other| other.id == send.id)
        };
        let mut found = named.get(&send.record)?.iter().filter(is_free);
        let any = found.next()?;
        let of_leader = [any].into_iter().chain(found).find(|(node, _)| Some(*node) == leader);
        Some(of_leader.unwrap_or(any).1)
    }
}

/// Returns whether the end-of-run report lists a `send()` call individually, by the value of its first record. Two
/// kinds of record are counted instead of listed: records from a workload, and tombstones if more than
/// `MOST_TOMBSTONES` were sent to their topic.
fn is_listed(send: &Send, ledger: &Ledger) -> bool {
    const MOST_TOMBSTONES: u32 = 8;
    match send.record {
        RecordName::Tombstone => ledger.times_sent(send.partition.topic, &send.record) <= MOST_TOMBSTONES,
        _ => send.is_named(),
    }
}

/// Returns the offsets, CRC and other metadata that `batch` had when the leader appended it. Compaction may have
/// rewritten the batch since then.
fn original(batch: &RecordBatch, cleanup: Option<&CleanupHistory>) -> BatchInfo {
    let stored = BatchInfo::of(&batch.header);
    cleanup.map_or(stored, |cleanup| cleanup.original(&stored))
}

/// Returns the names of the records in a batch, omitting records that have no name. A record's name is its value, if
/// the value is short text.
fn names_in(batch: &RecordBatch) -> Vec<RecordName> {
    let records = batch.records().map_while(Result::ok);
    records.map(|record| RecordName::of(record.value.as_deref())).filter(RecordName::is_named).collect()
}

/// Returns the nodes that have a copy of a batch. `place` is a hint that speeds up the search: the position at which
/// the batch is expected in a replica's list of batches. The function updates the hint for the next call.
fn holders<'a>(
    committed_log: &'a CommittedLog,
    batch: BatchInfo,
    nodes: &'a Nodes,
    place: &'a mut usize,
    disks: &'a mut Disks<'_>,
) -> impl Iterator<Item = NodeId> + 'a {
    let holds = move |seen: &&Seen| {
        let knows = seen.alive || nodes.broker(seen.node).is_some();
        let mut listed = || {
            let is_at = |place: usize| seen.batches.get(place) == Some(&batch);
            let near = [*place, *place + 1].into_iter().find(|near| is_at(*near));
            *place = near
                .unwrap_or_else(|| seen.batches.partition_point(|held| held.base_offset < batch.base_offset));
            is_at(*place)
        };
        match (knows, committed_log.damaged.contains(&seen.node)) {
            (true, false) => listed(),
            (true, true) => listed() && disks.hold(seen.node, committed_log.partition, &batch),
            (false, _) => disks.hold(seen.node, committed_log.partition, &batch),
        }
    };
    committed_log.replicas.iter().filter(holds).map(|seen| seen.node)
}

fn has_damaged_copy(committed_log: &CommittedLog, seen: &Seen, batch: &BatchInfo) -> bool {
    committed_log.damaged.contains(&seen.node) && seen.has(batch)
}

fn fate(
    committed_log: &CommittedLog,
    reused: &ReusedOffsets,
    send: &Send,
    batch: Option<BatchInfo>,
    nodes: &Nodes,
    copies: &[NodeId],
) -> RecordFate {
    if send.is_deleted {
        return RecordFate::TopicDeleted;
    }
    let (Outcome::Acked(..), Some(batch)) = (&send.outcome, batch) else {
        return RecordFate::NotPromised;
    };
    let leader = committed_log.leader();
    if committed_log.deletion == Deletion::Begun && leader.is_none_or(|leader| !copies.contains(&leader.node))
    {
        return RecordFate::TopicDeleted;
    }
    // A record below the log start offset counts as deleted, even if its bytes are still on disk. The record counts as
    // kept if a crash has lowered the log start offset and so restored it.
    let start = leader.map_or(committed_log.deleted, |leader| leader.start).min(committed_log.ordered);
    // A new record at a reused offset was not meant by the earlier request to delete that offset.
    let is_new_and_lost = reused.has_lost_new_batch(committed_log, &batch);
    match leader {
        _ if start > batch.last_offset && is_new_and_lost => {}
        _ if start > batch.last_offset => return RecordFate::Deleted(start),
        Some(leader) if copies.contains(&leader.node) && start > batch.base_offset => {
            return RecordFate::KeptFrom(start);
        }
        Some(leader) if copies.contains(&leader.node) => return RecordFate::Kept,
        Some(leader) => {
            if let Some(other) = duplicate(&leader.batches, &batch) {
                return RecordFate::Duplicate(other.base_offset);
            }
            // A record whose copy on the leader is damaged does not count as lost while another replica has an intact
            // copy. That replica may be elected leader later.
            if has_damaged_copy(committed_log, leader, &batch) && !copies.is_empty() {
                return RecordFate::Waiting;
            }
        }
        None if !copies.is_empty() => return RecordFate::Waiting,
        None => {}
    }
    let earlier = reused
        .of(committed_log.partition)
        .filter(|reuse| reuse.had_deleted(&batch))
        .map(|reuse| reuse.offsets.end);
    let deleted = earlier.fold(committed_log.deleted, Offset::max).min(committed_log.ordered);
    if deleted > batch.last_offset && !is_new_and_lost {
        return RecordFate::Deleted(deleted);
    }
    let declared = match send.acks {
        Acks::None => Some("acks=0"),
        Acks::Leader if !committed_log.lost.iter().any(|(old, _)| old.batch == batch) => Some("acks=1"),
        _ => committed_log
            .lost
            .iter()
            .rev()
            .find(|(old, _)| old.batch == batch)
            .and_then(|(_, declared)| *declared)
            // Determine now whether the settings allow the loss, because the batch may not be listed as lost yet. The
            // checkers list it only when a replica that lacks it becomes leader.
            .or_else(|| committed_log.excuse(&batch))
            .or_else(|| committed_log.excuse_at_deleted_offset(&batch))
            .map(|d| d.name()),
    };
    let damaged = committed_log
        .replicas
        .iter()
        .find(|seen| seen.alive && has_damaged_copy(committed_log, seen, &batch));
    let how = match (damaged, committed_log.down_with_data_loss(&batch), committed_log.last_drop(&batch)) {
        (Some(seen), ..) if copies.is_empty() => {
            format!("the record's last copy, on {}, fails its CRC check", nodes.name(seen.node))
        }
        (_, Some(node), _) if copies.is_empty() => {
            format!("{} is down, and the record is not on its disk", nodes.name(node))
        }
        (.., Some(drop)) => {
            format!(
                "{broker} dropped the record at {time} ms due to {cause}",
                broker = nodes.name(drop.node),
                time = drop.at.millis(),
                cause = drop.why
            )
        }
        _ if copies.is_empty() => "no replica has the record".to_owned(),
        _ => "the current leader never had the record's batch".to_owned(),
    };
    RecordFate::Lost { declared, how: how + &earlier_loss(committed_log, &batch, declared, nodes) }
}

/// Names the fault that permits a loss by `power-loss`, if the last copy was truncated later. That term also covers
/// faults of a disk. Returns an empty text for other losses.
fn earlier_loss(
    committed_log: &CommittedLog,
    batch: &BatchInfo,
    declared: Option<&str>,
    nodes: &Nodes,
) -> String {
    let is_truncated = committed_log.last_drop(batch).is_some_and(|drop| !drop.by_loss);
    if declared != Some(Declared::PowerLoss.name()) || !is_truncated {
        return String::new();
    }
    match committed_log.drops.iter().rev().find(|drop| drop.by_loss && drop.batch == *batch) {
        Some(drop) => format!(", after {} had lost it due to {}", nodes.name(drop.node), drop.why),
        None => String::new(),
    }
}
