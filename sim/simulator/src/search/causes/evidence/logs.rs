//! Evidence of the known flaws in which truncation, deletion or compaction makes the logs of replicas differ.

use super::{OF_A_MISSING_RECORD, Run, mentions};
use crate::observers::checkers::Violation;
use crate::scenarios::cluster::JournalWord;
use crate::search::causes::missed_tombstone::Observer;
use crate::simulation::World;
use kafka::collections::SortedMap;
use kafka::ids::NodeId;
use kafka::log::partition_log::BatchInfo;
use kafka::log::segment;

/// Searches the failing run for a broker that restarted with a batch that it had removed from its log.
pub(super) fn truncation_undone(run: &Run<'_>, violation: &Violation) -> Option<String> {
    let partition = violation.partition;
    // Maps each broker to two values, as last observed: the incarnation number of its process, and the batches that it
    // had removed and not fetched again.
    let mut removed: SortedMap<NodeId, (u32, Vec<BatchInfo>)> = SortedMap::new();
    run.first(|world| {
        let committed_log = world.checks.history.get(partition)?;
        committed_log.replicas.iter().find_map(|seen| {
            let is_in_log = |batch: &BatchInfo| seen.batches.iter().any(|own| own == batch);
            let drops = committed_log.drops.iter().filter(|drop| drop.node == seen.node && !drop.by_loss);
            let absent = drops.map(|drop| drop.batch).filter(|batch| !is_in_log(batch)).collect();
            let (life, before) = removed.insert(seen.node, (seen.life, absent))?;
            let is_restored = |batch: &BatchInfo| life != seen.life && is_in_log(batch);
            let batch = before.into_iter().filter(is_restored).min_by_key(|batch| batch.base_offset)?;
            // Restored batches make logs differ only from their offset on.
            if violation.property == "log-matching" && violation.offset < batch.base_offset {
                return None;
            }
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

/// Searches the failing run for a power failure that removed the whole directory of the failed replica, before its
/// broker had written a checkpoint. Writing one flushes the log directory.
pub(super) fn directory_lost(run: &Run<'_>, violation: &Violation) -> Option<String> {
    if run.case.plan.cluster.disks.journal != JournalWord::Strict {
        return None;
    }
    let partition = violation.partition;
    let directory = format!("/{partition}/");
    // The checkpoints of each broker when it got its current replica.
    let mut at_creation = SortedMap::new();
    run.first(|world| {
        let checkpoints = |node: NodeId| -> Vec<_> {
            let disk = world.disk(node);
            let paths =
                disk.paths().into_iter().filter(|path| path.ends_with("/replication-offset-checkpoint"));
            paths.map(|path| disk.read_path(&path)).collect()
        };
        let log = world.checks.history.get(partition)?;
        at_creation.retain(|node, _| log.replica(*node).is_some());
        for seen in &log.replicas {
            if seen.lost_power {
                let is_lost = seen.flushed > violation.offset
                    && !world.disk(seen.node).paths().iter().any(|path| path.contains(&directory));
                if is_lost && at_creation.get(&seen.node) == Some(&checkpoints(seen.node)) {
                    let broker = world.nodes.name(seen.node);
                    return Some(format!(
                        "A power failure of {broker} removed the new directory of {partition}."
                    ));
                }
            } else {
                at_creation.entry(seen.node).or_insert_with(|| checkpoints(seen.node));
            }
        }
        None
    })
}

pub(super) fn offsets_reused(world: &World, violation: &Violation) -> Option<String> {
    let is_about_record = OF_A_MISSING_RECORD.contains(&violation.property);
    let mut reuses = world.checks.history.reused.of(violation.partition).rev();
    let reuse = reuses.find(|reuse| !is_about_record || reuse.offsets.contains(&violation.offset))?;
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

pub(super) fn tombstone_missed(run: &Run<'_>, violation: &Violation) -> Option<String> {
    let mut observer = Observer::new(violation.partition);
    run.first(|world| {
        observer.observe(world);
        None
    });
    observer.evidence((violation.property == "compacted-replicas-agree").then_some(violation.offset))
}

/// Searches the failing run for a power failure that left a later rename of a compaction without an earlier one: an old
/// segment at or below the failed offset is marked as deleted, although its replacement is not ready to be swapped in.
pub(super) fn replaced_segment_lost(run: &Run<'_>, violation: &Violation) -> Option<String> {
    if run.case.plan.cluster.disks.journal != JournalWord::Strict {
        return None;
    }
    let partition = violation.partition;
    let directory = format!("/{partition}/");
    // For each broker, the base offset of the `.swap` segment that it had while it was running.
    let mut swapping = SortedMap::new();
    run.first(|world| {
        for seen in &world.checks.history.get(partition)?.replicas {
            let paths = world.disk(seen.node).paths();
            let names = Vec::from_iter(paths.iter().filter_map(|path| Some(path.split_once(&directory)?.1)));
            let bases = |suffix: &'static str| names.iter().filter_map(move |name| segment::base_offset(name, suffix));
            if !seen.lost_power {
                swapping.insert(seen.node, bases(".log.swap").min());
                continue;
            }
            let Some(first) = swapping.remove(&seen.node).flatten() else { continue };
            let is_ready = bases(".log.swap").any(|base| base == first) && !names.iter().any(|it| it.ends_with(".cleaned"));
            let is_gone = |base: &_| (first..=violation.offset).contains(base) && bases(".log").all(|kept| kept != *base);
            if let Some(base) = bases(".log.deleted").find(is_gone).filter(|_| !is_ready) {
                let broker = world.nodes.name(seen.node);
                return Some(format!(
                    "After a power failure, {broker} had deleted segment {base} of {partition}, but lacked its \
                     compacted copy."
                ));
            }
        }
        None
    })
}

/// Searches the failing run for a restart that lowered the largest timestamp of the segment with the deleted record.
pub(super) fn largest_timestamp_lost(run: &Run<'_>, violation: &Violation) -> Option<String> {
    let partition = violation.partition;
    let is_reported = |name: &str| mentions(&violation.report, &format!("retention on {name}"));
    let mut last_seen = None;
    run.first(|world| {
        let (node, broker) = world.nodes.brokers().find(|(node, _)| is_reported(world.nodes.name(*node)))?;
        let log = broker.replica(partition)?.log;
        let segment = *log.segments().take_while(|segment| segment.base <= violation.offset).last()?;
        let life = world.checks.history.get(partition)?.replicas.iter().find(|it| it.node == node)?.life;
        let (earlier_life, earlier) = last_seen.replace((life, segment))?;
        let is_lost = life != earlier_life
            && (segment.base, segment.size) == (earlier.base, earlier.size)
            && segment.largest_timestamp.timestamp < earlier.largest_timestamp.timestamp;
        is_lost.then(|| {
            let name = world.nodes.name(node);
            format!(
                "{name} restarted without the largest timestamp of segment {} of {partition}.",
                segment.base
            )
        })
    })
}
