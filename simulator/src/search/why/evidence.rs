//! The evidence that a failing run must contain before a known Kafka bug is reported as its cause.
//!
//! To test whether a known bug is the cause, Trial sometimes changes the scenario so that the bug cannot occur. For
//! example, it flushes page caches before a power loss, or lengthens timeouts. Such a change can prevent unrelated
//! failures too. Trial therefore also checks that the bug was really triggered in the failing run, before the property
//! violation.

use super::case::Case;
use super::deleted_producer_state;
use super::missed_epoch_start;
use super::missed_tombstone::Observer;
use crate::base::nodes::Process;
use crate::observers::checkers::Violation;
use crate::observers::checkers::memory::committed_log::{CommittedLog, Declared, Drop, find};
use crate::observers::checkers::properties::KEPT_POSITION;
use crate::observers::checkers::share::account::Fate;
use crate::observers::checkers::share::leaders::NO_STORED_START;
use crate::scenarios::cluster::JournalWord;
use crate::scenarios::run::{Budget, Going};
use crate::scenarios::words::Setting;
use crate::simulation::World;
use kafka::broker::Broker;
use kafka::command::{Delivery, TransactionCall};
use kafka::ids::{NodeId, Offset, TopicPartition};
use kafka::log::partition_log::BatchInfo;
use kafka::messages::Request;
use kafka::raft::client::RaftClient;
use kafka::time::Time;
use kafka::transaction::TRANSACTION_STATE_TOPIC;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// What must be observed in a failing run to show that a known Kafka bug was triggered.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Evidence {
    /// No separate evidence is needed, because the simulator can switch this Kafka bug off. If the runs with and
    /// without the bug differ, the bug was triggered. [`super::confirm`] finds the point at which they first differ.
    Decision,
    /// Evidence of a known Kafka bug: in the failing run, a replica lost a committed record in a power failure.
    CommittedRecordLost,
    /// Evidence of a known Kafka bug: in the failing run, a KRaft controller lost committed metadata in a restart.
    MetadataLost,
    /// Evidence of a known Kafka bug: in the failing run, a KRaft controller restarted without its metadata log and its
    /// quorum epoch. Its file system is one that loses unflushed directory entries.
    MetadataDirectoryLost,
    /// Evidence of a known Kafka bug: in the failing run, a request that belonged to a transaction was still in flight
    /// after that transaction had ended.
    LateRequest,
    /// Evidence of a known Kafka bug: in the failing run, two copies of one transaction marker were in flight at once.
    RepeatedMarker,
    /// Evidence of a known Kafka bug: in the failing run, a producer split a batch into smaller batches.
    SplitBatch,
    /// Evidence of a known Kafka bug: in the failing run, an unclean leader election removed a transaction marker, or
    /// removed records from the log of a transaction coordinator.
    TransactionEndLost,
    /// Evidence of a known Kafka bug: in the failing run, a consumer skipped records of a topic. The consumer had
    /// earlier read from a deleted topic with the same name.
    PositionOfDeletedTopic,
    /// Evidence of a known Kafka bug: in the failing run, a replica never copied a tombstone or a transaction marker,
    /// because the leader's log cleaner had removed it.
    TombstoneMissed,
    /// Evidence of a known Kafka bug: in the failing run, a leader's epoch cache has too high a start offset for a
    /// leader epoch. This happens if the broker, as a follower, copied the log after compaction had removed the first
    /// batches of that epoch.
    EpochStartMissed,
    /// Evidence of a known Kafka bug: in the failing run, a batch was deleted before the producer's retry of that batch
    /// reached the leader.
    RetriedBatchDeleted,
    /// Evidence of a known Kafka bug: in the failing run, a leader lacked records that another replica had deleted.
    OffsetsReused,
    /// Evidence of a known Kafka bug: in the failing run, a broker restarted with a batch that it had truncated.
    TruncationUndone,
    /// Evidence of a known Kafka bug: in the failing run, a consumer group without members lost its committed offset.
    OffsetExpired,
    /// Evidence of a known Kafka bug: in the failing run, a share group skipped a record that replaced a lost one.
    FinishedOffsetsReused,
    /// Evidence of a known Kafka bug: in the failing run, a group that had never committed an offset of the partition
    /// applied `auto.offset.reset` a second time, and passed the skipped record.
    ResetBeforeFirstCommit,
    /// Evidence of a known flaw: in the failing run, a share-partition without a stored start offset skipped records.
    NoStoredStart,
    /// Evidence of a known Kafka bug: the failing run violates the correctness property with this name. Violating that
    /// property is the bug's direct effect.
    Violation(&'static str),
}

/// The correctness properties whose violation means that a record is missing. Such a violation includes the offset of
/// the missing record.
const OF_A_MISSING_RECORD: &[&str] = &["acked-durable", "leader-completeness", "candidate-completeness"];

impl Evidence {
    /// Returns whether this evidence explains a violation of `property` regardless of timing, because it concerns the
    /// same record, offset or log as the violation. Such a cause needs no reruns that reproduce the violation.
    pub(super) fn explains(self, property: &str) -> bool {
        match self {
            Evidence::CommittedRecordLost => OF_A_MISSING_RECORD.contains(&property),
            Evidence::MetadataLost | Evidence::MetadataDirectoryLost => property == "committed-metadata",
            Evidence::PositionOfDeletedTopic => property == "no-silent-gap",
            Evidence::TransactionEndLost => property == "stable-offset-arrives",
            Evidence::TombstoneMissed => property == "compacted-replicas-agree",
            Evidence::RetriedBatchDeleted => property == "exactly-once-append",
            Evidence::TruncationUndone => property == "epoch-monotone",
            Evidence::OffsetExpired | Evidence::ResetBeforeFirstCommit => property == "at-least-once",
            Evidence::FinishedOffsetsReused | Evidence::NoStoredStart => property == "share-no-skip",
            _ => false,
        }
    }

    /// Searches a failing run for this evidence that a known Kafka bug was triggered. Returns a sentence that describes
    /// what was found. `violation` is the run's property violation, or `None` if the run fails in another way.
    pub(super) fn find(self, case: &Case, violation: Option<&Violation>, budget: Budget) -> Option<String> {
        let run = Run { case, until: violation.map_or(Time::NEVER, |violation| violation.at), budget };
        match self {
            Evidence::Decision => None,
            Evidence::CommittedRecordLost => committed_record_lost(&run.end()?, violation, run.until)
                .or_else(|| deleted_offsets_lost(&run, violation?.partition)),
            Evidence::MetadataLost => metadata_lost(&run, |_| true),
            Evidence::MetadataDirectoryLost => {
                let is_strict = case.plan.cluster.disks.journal == JournalWord::Strict;
                // A controller that has lost its metadata directory has also lost its quorum epoch, and restarts in
                // epoch 0. If it is the only voter, it elects itself at once and is already in epoch 1.
                metadata_lost(&run, |raft| {
                    is_strict && raft.election().epoch.0 <= i32::from(raft.voters().len() == 1)
                })
            }
            Evidence::LateRequest => run.first(|world| late_request(case, world)),
            Evidence::RepeatedMarker => run.first(repeated_marker),
            Evidence::SplitBatch => {
                let is_split = run.end()?.recorder.noted().contains("BatchSplit");
                is_split.then(|| "A producer split a batch that was too large.".to_owned())
            }
            Evidence::TransactionEndLost => transaction_end_lost(&run.end()?, violation?),
            Evidence::PositionOfDeletedTopic => {
                violation?.report.iter().find(|line| line.ends_with(KEPT_POSITION)).cloned()
            }
            Evidence::NoStoredStart => {
                violation?.report.iter().find(|line| line.contains(NO_STORED_START)).cloned()
            }
            Evidence::TombstoneMissed => tombstone_missed(&run, violation?),
            Evidence::EpochStartMissed => {
                let (partition, mut starts) = (violation?.partition, BTreeMap::new());
                run.first(|world| missed_epoch_start::evidence(world, partition, &mut starts))
            }
            Evidence::RetriedBatchDeleted => deleted_producer_state::evidence(&run.end()?, violation?),
            Evidence::OffsetsReused => offsets_reused(&run.end()?, violation?),
            Evidence::TruncationUndone => truncation_undone(&run, violation?.partition),
            Evidence::OffsetExpired => offset_expired(&run, violation?.partition),
            Evidence::ResetBeforeFirstCommit => reset_before_first_commit(&run, violation?),
            Evidence::FinishedOffsetsReused => finished_offsets_reused(&run.end()?, violation?.partition),
            Evidence::Violation(property) => {
                let violations = case.watched(budget, &mut |_| true)?.result.violations;
                violations.into_iter().find(|violation| violation.property == property)?.report.pop()
            }
        }
    }
}

/// A failing run that is searched for evidence of a known Kafka bug. The search ends at the time of the violation.
struct Run<'a> {
    case: &'a Case,
    until: Time,
    budget: Budget,
}

impl Run<'_> {
    /// Repeats the failing run up to its property violation, to search for evidence of a known Kafka bug. Calls `look`
    /// after every event, and returns the first evidence that it finds.
    ///
    /// The search includes one event after the violation. If a scenario step such as a restart caused the violation,
    /// the step's effect is not visible until that event, or until the end of the run.
    fn first(&self, mut check: impl FnMut(&World) -> Option<String>) -> Option<String> {
        let (mut found, mut was_seen) = (None, false);
        let gone = self.case.watched(self.budget, &mut |world: &World| {
            let counts = world.now() <= self.until || !was_seen;
            was_seen = world.checks.violations().iter().any(|violation| violation.at >= self.until);
            found = counts.then(|| check(world)).flatten();
            found.is_none() && counts
        })?;
        found.or_else(|| (!was_seen).then(|| check(&gone.result.world)).flatten())
    }

    /// Repeats the failing run, and returns the state of the simulation just after the violation. That state shows
    /// which kinds of events the nodes have reported.
    fn end(&self) -> Option<World> {
        let mut onlooker = |world: &World| world.now() <= self.until;
        let going = Going { budget: self.budget, count_notes: true, ..Going::default() };
        Some(self.case.go(going, &mut onlooker, None)?.result.world)
    }
}

fn offset_expired(run: &Run<'_>, partition: TopicPartition) -> Option<String> {
    // The consumer groups that had no members but an offset after the previous event, each with its coordinator.
    let mut empty = Vec::<(NodeId, Arc<str>)>::new();
    run.first(|world| {
        let has_expired = |(node, name): &(NodeId, Arc<str>)| {
            world.nodes.broker(*node).map(Broker::groups).is_some_and(|groups| {
                groups.coordinates(groups.partition_of(name))
                    && groups.group(name).is_none_or(|group| !group.offsets.contains_key(&partition))
            })
        };
        let expired = empty.drain(..).find(has_expired);
        for (node, groups) in world.nodes.brokers().map(|(node, broker)| (node, broker.groups())) {
            let is_empty =
                |name: &str| groups.committed_consumer_group(name).is_some_and(|it| it.members.is_empty());
            let with_offset =
                groups.groups().filter(|it| it.offsets.contains_key(&partition) && is_empty(&it.name));
            empty.extend(with_offset.map(|group| (node, group.name.clone())));
        }
        let millis = world.now().millis();
        expired.map(|(_, name)| {
            format!("Group {name} had no members, and lost its offset of {partition} at {millis} ms.")
        })
    })
}

fn reset_before_first_commit(run: &Run<'_>, violation: &Violation) -> Option<String> {
    let partition = violation.partition;
    // Where each group without a committed offset has started last. Its earlier offsets may have expired.
    let mut starts = BTreeMap::new();
    run.first(|world| {
        let groups = world.nodes.brokers().flat_map(|(_, broker)| broker.groups().groups());
        for group in groups.filter(|it| it.offsets.contains_key(&partition)) {
            starts.remove(&group.name);
        }
        world.deliveries().iter().find_map(|(node, delivery)| {
            let Delivery::PositionReset { partition: of, from: None, to } = delivery else { return None };
            let Process::Consumer(consumer) = &*world.nodes.slot(*node).process else { return None };
            let group = consumer.member().filter(|_| *of == partition)?.membership.group();
            let earlier = starts.insert(group.clone(), *to)?;
            (earlier..*to).contains(&violation.offset).then(|| {
                let millis = world.now().millis();
                format!("Group {group} had not committed yet, and started {partition} again at offset {to} at {millis} ms.")
            })
        })
    })
}

fn finished_offsets_reused(world: &World, partition: TopicPartition) -> Option<String> {
    let log = world.checks.history.get(partition).filter(|log| log.unclean.is_some())?;
    let accounts = world.checks.share_accounts(&world.nodes);
    accounts.iter().filter(|account| account.partition == partition).find_map(|account| {
        let mut lost = log.lost.iter().map(|(lost, _)| lost.batch.base_offset.0..lost.batch.last_offset.0 + 1);
        let skipped = lost.find_map(|offsets| account.of(offsets).iter().find(|it| it.fate == Fate::Skipped))?;
        let (offset, group) = (skipped.offsets.start, &account.group);
        Some(format!("Offset {offset} of {partition} got a new record after an unclean election, and group {group} had finished it."))
    })
}

fn committed_record_lost(world: &World, violation: Option<&Violation>, until: Time) -> Option<String> {
    let missing = violation.filter(|violation| OF_A_MISSING_RECORD.contains(&violation.property));
    let is_evidence = |committed_log: &CommittedLog, drop: &Drop| {
        if !drop.by_loss || drop.at > until {
            return false;
        }
        let batch = drop.batch;
        let is_lost = committed_log.lost.iter().any(|(lost, _)| lost.batch == batch);
        let was_committed =
            is_lost || committed_log.committed_at(batch.base_offset).is_some_and(|kept| kept.batch == batch);
        // Check that the batch lost in the power failure can explain the violation. If a record is missing, the batch
        // must be in the same partition and start at or before that record. An earlier batch counts, because the
        // records after a lost batch are also lost or replaced.
        let is_related = missing.is_none_or(|missing| {
            missing.partition == committed_log.partition && batch.base_offset <= missing.offset
        });
        // An allowed loss is due to a flaw only if a leader lacked the batch while another replica still had it.
        let had_other_copy = || {
            let is_later_removal =
                |other: &Drop| other.batch == batch && !other.by_loss && other.at >= drop.at;
            let mut intact = committed_log
                .replicas
                .iter()
                .filter(|seen| seen.alive || !committed_log.lossy.contains(&seen.node));
            committed_log.drops.iter().any(is_later_removal)
                || intact.any(|seen| find(&seen.batches, batch.base_offset) == Some(&batch))
        };
        was_committed && is_related && (violation.is_some() || is_lost && had_other_copy())
    };
    world.checks.history.committed_logs().find_map(|committed_log| {
        let drop = committed_log.drops.iter().find(|drop| is_evidence(committed_log, drop))?;
        Some(format!(
            "{broker} restarted at {millis} ms without the committed record at offset {offset} of {partition}.",
            broker = world.nodes.name(drop.node),
            millis = drop.at.millis(),
            offset = drop.batch.base_offset,
            partition = committed_log.partition
        ))
    })
}

/// Searches the failing run for a replica that lost committed offsets in a restart. The evidence is a new log end
/// offset below the old log start offset. This counts as a loss even though the records at those offsets had already
/// been deleted.
fn deleted_offsets_lost(run: &Run<'_>, partition: TopicPartition) -> Option<String> {
    let mut starts: BTreeMap<NodeId, (u32, Offset)> = BTreeMap::new();
    run.first(|world| {
        world.checks.history.get(partition)?.replicas.iter().find_map(|seen| {
            let (life, start) = starts.insert(seen.node, (seen.life, seen.start))?;
            (life != seen.life && seen.end < start).then(|| {
                format!(
                    "{broker} restarted at {millis} ms with a log of {partition} that ends at offset {end}; before \
                     the restart, the log started at offset {start}.",
                    broker = world.nodes.name(seen.node),
                    millis = world.now().millis(),
                    end = seen.end
                )
            })
        })
    })
}

/// Searches the failing run for a broker that restarted with a batch that it had removed from its log.
fn truncation_undone(run: &Run<'_>, partition: TopicPartition) -> Option<String> {
    // Maps each broker to two values, as last observed: the incarnation number of its process, and the batches that it
    // had removed and not fetched again.
    let mut removed: BTreeMap<NodeId, (u32, Vec<BatchInfo>)> = BTreeMap::new();
    run.first(|world| {
        let committed_log = world.checks.history.get(partition)?;
        committed_log.replicas.iter().find_map(|seen| {
            let is_in_log = |batch: &BatchInfo| seen.batches.iter().any(|own| own == batch);
            let drops = committed_log.drops.iter().filter(|drop| drop.node == seen.node && !drop.by_loss);
            let absent = drops.map(|drop| drop.batch).filter(|batch| !is_in_log(batch)).collect();
            let (life, before) = removed.insert(seen.node, (seen.life, absent))?;
            let batch = before.into_iter().find(|batch| life != seen.life && is_in_log(batch))?;
            Some(format!(
                "{broker} restarted at {millis} ms with the batch at offset {offset} of {partition}, which it had \
                 truncated.",
                broker = world.nodes.name(seen.node),
                millis = world.now().millis(),
                offset = batch.base_offset
            ))
        })
    })
}

fn offsets_reused(world: &World, violation: &Violation) -> Option<String> {
    let is_about_record = OF_A_MISSING_RECORD.contains(&violation.property);
    let mut reuses = world.checks.history.reused.of(violation.partition).rev();
    let reuse = reuses.find(|reuse| !is_about_record || violation.offset < reuse.offsets.end)?;
    Some(format!(
        "{leader} became the leader of {partition} in epoch {epoch} without the records from offset {from} on. \
         Another replica had deleted the records below offset {to}.",
        leader = world.nodes.name(reuse.leader),
        partition = violation.partition,
        epoch = reuse.epoch,
        from = reuse.offsets.start,
        to = reuse.offsets.end
    ))
}

fn tombstone_missed(run: &Run<'_>, violation: &Violation) -> Option<String> {
    let mut observer = Observer::new(violation.partition);
    run.first(|world| {
        observer.observe(world);
        None
    });
    observer.evidence()
}

fn transaction_end_lost(world: &World, violation: &Violation) -> Option<String> {
    world.checks.history.committed_logs().find_map(|committed_log| {
        let is_of_coordinator = committed_log.partition.topic.name() == TRANSACTION_STATE_TOPIC;
        let (lost, _) = committed_log.lost.iter().find(|(lost, declared)| {
            let is_marker = committed_log.partition == violation.partition && lost.batch.is_control;
            *declared == Some(Declared::UncleanElection) && (is_marker || is_of_coordinator)
        })?;
        let record_or_marker = if is_of_coordinator { "record" } else { "marker" };
        let (offset, partition) = (lost.batch.base_offset, committed_log.partition);
        Some(format!("An unclean election removed the {record_or_marker} at offset {offset} of {partition}."))
    })
}

/// Searches the failing run for a KRaft controller that lost committed metadata in a restart. The callback `counts`
/// receives the Raft state of such a controller just after the restart. It returns whether the suspected Kafka bug
/// explains the loss.
fn metadata_lost(run: &Run<'_>, counts: impl Fn(&RaftClient) -> bool) -> Option<String> {
    let mut committed = Offset::ZERO;
    // Maps each controller to two values, as last observed: the incarnation number of its process, and the end offset
    // of its metadata log.
    let mut ends: BTreeMap<NodeId, (u32, Offset)> = BTreeMap::new();
    run.first(|world| {
        world.nodes.controllers().find_map(|(node, name)| {
            let (_, raft) = world.nodes.quorum_controller(node)?;
            let (life, end) = (world.nodes.slot(node).life, raft.log()?.log().end_offset());
            committed = committed.max(raft.high_watermark().unwrap_or(Offset::ZERO));
            let (last_life, last_end) = ends.insert(node, (life, end))?;
            let is_lost = life != last_life && end < last_end.min(committed);
            (is_lost && counts(raft)).then(|| {
                format!(
                    "{controller} restarted at {millis} ms with a metadata log that ends at offset {end}; \
                     before the restart, its log had committed metadata up to offset {committed_offset}.",
                    controller = name,
                    millis = world.now().millis(),
                    committed_offset = last_end.min(committed)
                )
            })
        })
    })
}

fn late_request(case: &Case, world: &World) -> Option<String> {
    use TransactionCall::{Abort, Commit};
    world.deliveries().iter().find_map(|(node, delivery)| {
        let Delivery::Transaction { call: Commit | Abort, result: Ok(()) } = delivery else { return None };
        let name = world.nodes.name(*node);
        let Setting(own) = case.plan.cluster.clients.get(name)?.settings.get("transactional.id")?;
        let mut late = None;
        world.under_way(&mut |request| {
            let id = match request {
                Request::Produce(request) => request.transactional_id.as_deref(),
                Request::EndTxn(request) => Some(&*request.transactional_id),
                Request::AddPartitionsToTxn(request) => Some(&*request.transactional_id),
                Request::AddOffsetsToTxn(request) => Some(&*request.transactional_id),
                Request::TxnOffsetCommit(request) => Some(&*request.transactional_id),
                _ => None,
            };
            if id == Some(own.as_str()) {
                late = Some(request.api().name_in(&world.nodes.slot(*node).era));
            }
        });
        let (api, millis) = (late?, world.now().millis());
        Some(format!(
            "A transaction of {producer} ended at {millis} ms while one of its {api} requests was still in \
             the network.",
            producer = name
        ))
    })
}

fn repeated_marker(world: &World) -> Option<String> {
    let (mut seen, mut repeated) = (BTreeSet::new(), None);
    world.under_way(&mut |request| {
        let Request::WriteTxnMarkers(request) = request else { return };
        for marker in &request.markers {
            for partition in &marker.partitions {
                if !seen.insert((marker.producer.0, *partition)) {
                    repeated = Some((marker.producer.0, *partition));
                }
            }
        }
    });
    let ((producer, partition), at) = (repeated?, world.now().millis());
    Some(format!(
        "At {at} ms two transaction markers of producer id {producer} were in flight to {partition} at the same time."
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use kafka::era::Era;

    #[test]
    fn evidence_is_found_only_where_its_flaw_is_at_work() {
        let cases = [
            ("election/last-replica-standing", "2.8", Evidence::CommittedRecordLost, true),
            ("truncation/high-watermark", "0.10.2", Evidence::CommittedRecordLost, false),
            ("quorum/static-voter-loses-its-disk", "4.1", Evidence::MetadataLost, true),
            ("quorum/static-voter-loses-its-disk", "4.1", Evidence::MetadataDirectoryLost, false),
            ("transactions/late-end-txn", "3.9", Evidence::LateRequest, true),
            ("transactions/late-end-txn", "3.9", Evidence::RepeatedMarker, false),
            ("transactions/late-marker-ends-next-transaction", "3.9", Evidence::RepeatedMarker, true),
            ("transactions/late-marker-ends-next-transaction", "3.9", Evidence::LateRequest, false),
            ("transactions/coordinator-clock-set-back", "2.8", Evidence::TransactionEndLost, false),
            ("log/truncation-undone-by-power-loss", "4.4", Evidence::TruncationUndone, true),
            ("election/last-replica-standing", "2.8", Evidence::TruncationUndone, false),
            ("log/retry-after-retention", "4.4", Evidence::RetriedBatchDeleted, true),
            ("producer/duplicate-in-a-new-epoch", "3.9", Evidence::RetriedBatchDeleted, false),
        ];
        for (name, release, evidence, is_there) in cases {
            let era = Era::parse(release).unwrap();
            let path =
                std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../scenarios/{name}.json"));
            let ready = crate::scenarios::parse::read(&path, Some(&era), &[]).unwrap();
            let case = Case::of(ready.scenario(), &era, 0);
            let violations = case.first(false).unwrap().result.violations;
            let found = evidence.find(&case, violations.first(), Budget::default());
            assert_eq!(found.is_some(), is_there, "{name}: {evidence:?}: {found:?}");
        }
    }
}
