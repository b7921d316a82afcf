//! `coordinator-loads`: a new group coordinator knows every offset that the group has committed.
//!
//! A new coordinator loads its partition of `__consumer_offsets` and responds from the loaded state. If it misses a
//! commit that is in its log, the group loses that commit and processes the records again.

use crate::checkers::findings::{
    Breach, Context, Property, PropertyClass, PropertyIndex, breach, exceptions, report,
};
use crate::history::observation::groups_seen::GroupsSeen;
use crate::history::observation::history::History;
use kafka::broker::replica::view::ReplicaView;
use kafka::group::consumer_group::ConsumerGroup;
use kafka::ids::{NodeId, Offset, TopicPartition};

pub(crate) const INFO: Property = Property {
    name: "coordinator-loads",
    claim: "a new coordinator of a group knows every committed offset and target assignment that is in its own log",
    broken: "a new group coordinator has not loaded the state of a group from its log",
    also_called: "CoordinatorLoads",
    class: PropertyClass::CoordinatorState,
    exceptions: Exception::ALL,
    ..Property::promise(PropertyIndex::coordinator_loads)
};

exceptions! {
    /// A coordinator does not verify checksums, so it may refuse a record that its disk has altered. This broker's
    /// replica must be damaged.
    DamagedLog,
    /// An offset was removed before the checkers could see that. Its topic must be deleted, or the offset must be
    /// absent altogether while the log may have a tombstone that was never observed as committed.
    RemovedOffset,
    /// `__consumer_offsets` has lost the commit marker of the offset's transaction. The offset must be loaded as
    /// pending, in a transaction that is open in this log.
    LostMarker,
    /// A target assignment may differ from the previous coordinator's if the group's partition of `__consumer_offsets`
    /// has lost committed records.
    LostTarget,
}

/// Checks that a new group coordinator has loaded every committed offset in its log. Does nothing unless this replica's
/// broker has just become the coordinator.
pub(crate) fn on_replica_changed(
    node: NodeId,
    partition: TopicPartition,
    groups: &GroupsSeen,
    history: &History,
    context: &mut Context<'_>,
) {
    let inconsistency =
        context.nodes.broker(node).and_then(|broker| broker.groups().inconsistency(partition.partition));
    let is_damaged = || history.get(partition).is_some_and(|log| log.damaged.contains(&node));
    if let Some(reason) = inconsistency
        && !context.excuses(Exception::DamagedLog, is_damaged())
    {
        report!(context, &INFO, { partition, node },
            "{node} cannot load {partition}, and serves none of its groups: {reason}.");
    }
    let Some(taken_over) = groups.taken_over(node, partition, context.nodes) else { return };
    let (Some(committed_log), Some(broker)) = (history.get(partition), context.nodes.broker(node)) else {
        return;
    };
    let Some(ReplicaView { log, .. }) = broker.replica(partition) else { return };
    // From 4.0 on, an offset is deleted only when the high watermark passes its tombstone, but a load reads the whole
    // log.
    let may_have_read_tombstones = groups.had_uncommitted_writes(partition.partition);
    // A coordinator that has written in the step of its load has let offsets expire, because it has served no request.
    // If it is alone in the ISR, that write is already committed.
    // A predecessor that was deposed, or never committed its load, may have written unobserved tombstones too.
    let has_appended = log.batches().last().is_some_and(|batch| !groups.has_observed(committed_log, batch));
    let has_written = taken_over.has_uncommitted_writes(partition.partition)
        || has_appended && context.nodes.slot(node).era.rules.group_coordinator.is_new();
    for (name, seen) in groups.all().filter(|(name, _)| taken_over.partition_of(name) == partition.partition)
    {
        let group = taken_over.group(name);
        for (consumed_partition, stored) in &seen.stored {
            let known = group
                .and_then(|group| group.offsets.get(consumed_partition))
                .map(|record| record.appended_at);
            if !is_forgotten(known, stored.appended_at, log.start_offset(), log.end_offset())
                || stored.is_replaced_in(log)
            {
                continue;
            }
            let may_be_removed = known.is_none() && (may_have_read_tombstones || has_written)
                || history.is_being_deleted(consumed_partition.topic, context.nodes);
            let mut pending = group.into_iter().flat_map(|group| &group.pending_txn_offsets);
            let is_pending = pending.any(|(producer, offsets)| {
                offsets.get(consumed_partition).is_some_and(|record| record.appended_at >= stored.appended_at)
                    && log.open_transaction(*producer).is_some_and(|first| first <= stored.appended_at)
            });
            if context.excuses(Exception::RemovedOffset, may_be_removed)
                || context.excuses(Exception::LostMarker, is_pending)
            {
                continue;
            }
            report!(context, &INFO, { partition, offset: stored.appended_at, group: name, node },
                "{node} has become the coordinator of group {group}, but has not loaded the group's committed \
                 offset {committed} for partition {consumed_partition}.",
                committed = stored.offset;
                "The offset commit is in the coordinator's log, at offset {offset} of {partition}.");
        }
    }
}

/// Returns how the consumer group that a new coordinator has loaded differs from its predecessor's in the same epoch.
pub(crate) fn other_targets(before: &ConsumerGroup, loaded: &ConsumerGroup) -> Option<Breach> {
    let is_same_epoch = (before.epoch, before.assignment_epoch) == (loaded.epoch, loaded.assignment_epoch);
    let mut common =
        loaded.members.iter().filter(|(id, _)| is_same_epoch && before.members.contains_key(*id));
    let (id, member) = common.find(|(id, _)| before.target(id) != loaded.target(id))?;
    let client = &member.subscription.client;
    let epoch = loaded.assignment_epoch;
    Some(breach!({ member: id },
        "the new coordinator has not loaded the target assignment of {client} for epoch {epoch}"))
}

/// Returns whether a coordinator has missed an offset commit that is in its log. A commit is missed if neither it nor a
/// later commit was loaded.
pub fn is_forgotten(known: Option<Offset>, stored_at: Offset, start: Offset, end: Offset) -> bool {
    let is_in_log = start <= stored_at && stored_at < end;
    is_in_log && known.is_none_or(|known| known < stored_at)
}
