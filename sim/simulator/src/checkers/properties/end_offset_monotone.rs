//! `end-offset-monotone`: the end offset that ListOffsets returns to one client never decreases.
//!
//! Up to 2.1 a new leader returned its own high watermark, which may be lower than the previous leader's (KAFKA-2334).

use crate::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use crate::history::observation::committed_log::{Committed, CommittedLog, Declared, Seen};
use crate::history::observation::history::History;
use kafka::broker::replica::view::Role;
use kafka::collections::SortedMap;
use kafka::command::Delivery;
use kafka::ids::{BrokerId, NodeId, Offset, TopicPartition};
use std::sync::Arc;

pub(crate) const INFO: Property = Property {
    name: "end-offset-monotone",
    claim: "the end offset that ListOffsets returns to a client never decreases, and never exceeds the end \
         of the committed records",
    broken: "the end offset that a client receives decreases",
    also_called: "AppliedHwMonotone",
    source: "KIP-207",
    exceptions: Exception::ALL,
    ..Property::promise(PropertyIndex::end_offset_monotone)
};

exceptions! {
    /// The partition has had an unclean election, or the settings allow the loss of a batch between the two offsets. An
    /// offset beyond the committed records must come from a deposed leader that has dropped the record before it.
    PermittedLoss,
    /// A last stable offset is never below the log start offset, and only the former leader has deleted the first
    /// records of an open transaction. The earlier offset must be a deleted one that the new leader has committed.
    DeletedTransactionStart,
}

/// Returns the highest high watermark that the partition has ever had. No end offset sent to a client may exceed it.
fn committed_end(committed_log: &CommittedLog) -> Offset {
    let committed = committed_log.committed.last().map(|one| one.batch.last_offset + 1);
    let lost = committed_log.lost.iter().map(|(one, _)| one.batch.last_offset + 1);
    let seen = committed_log.replicas.iter().map(|seen| seen.high_watermark.max(seen.start));
    committed.into_iter().chain(lost).chain(seen).max().unwrap_or(Offset::ZERO)
}

/// The last end offset that each client received for each partition, and the broker that returned it.
#[derive(Clone, Default, Debug)]
pub struct EndOffsetMonotone {
    returned: Arc<SortedMap<(NodeId, TopicPartition), (Offset, BrokerId)>>,
}

impl EndOffsetMonotone {
    /// Returns the last end offset that a client received for a partition.
    pub fn last(&self, node: NodeId, partition: TopicPartition) -> Option<Offset> {
        self.returned.get(&(node, partition)).map(|(offset, _)| *offset)
    }

    /// Forgets a deleted partition, because the offsets of a new topic with the same name start at 0.
    pub fn topic_is_deleted(&mut self, partition: TopicPartition) {
        Arc::make_mut(&mut self.returned).retain(|(_, of), _| *of != partition);
    }

    #[inline]
    pub fn on_delivery(
        &mut self,
        node: NodeId,
        delivery: &Delivery,
        history: &History,
        context: &mut Context<'_>,
    ) {
        let Delivery::EndOffset { partition, offset, broker } = delivery else { return };
        let before = Arc::make_mut(&mut self.returned).insert((node, *partition), (*offset, *broker));
        check(node, *partition, (*offset, *broker), before, history, context);
    }
}

/// Checks an end offset that a client has received from a broker. `before` is an end offset that the client had
/// received earlier, with the broker that returned it.
pub(crate) fn check(
    node: NodeId,
    partition: TopicPartition,
    (offset, broker): (Offset, BrokerId),
    before: Option<(Offset, BrokerId)>,
    history: &History,
    context: &mut Context<'_>,
) {
    let Some(committed_log) = history.get(partition) else { return };
    // A leader that an unclean election has replaced may have removed its records while its response was delayed.
    let is_from_deposed_leader = || {
        let leads_again =
            |seen: &Seen| seen.role == Role::Leader && Some(seen.leader_epoch) >= committed_log.unclean;
        let node = context.nodes.broker_node(broker);
        node.is_some_and(|node| committed_log.has_dropped_as_deposed_leader(node, offset + -1))
            && !committed_log.replica_of(broker).is_some_and(leads_again)
    };
    let end = committed_end(committed_log);
    if offset > end && !context.excuses(Exception::PermittedLoss, is_from_deposed_leader()) {
        report!(context, &INFO, { partition, offset, node },
            "{partition}: {node} received end offset {offset}, but the committed records end at {end}.");
    }
    let Some((earlier_offset, earlier_broker)) = before.filter(|(earlier, _)| offset < *earlier) else {
        return;
    };
    // An allowed loss still explains the lower offset when the replicas have long recovered.
    let is_allowed_loss = |(old, declared): &(Committed, Option<Declared>)| {
        declared.is_some() && offset <= old.batch.last_offset && old.batch.base_offset < earlier_offset
    };
    let is_lost = committed_log.lost.iter().any(is_allowed_loss)
        || committed_log.unclean.is_some()
        || committed_log.declared_at(offset).is_some();
    let has_earlier_offset = |seen: &Seen| seen.broker == broker && seen.high_watermark >= earlier_offset;
    let is_deleted =
        earlier_offset <= committed_log.deleted && committed_log.replicas.iter().any(has_earlier_offset);
    if context.excuses(Exception::PermittedLoss, is_lost)
        || context.excuses(Exception::DeletedTransactionStart, is_deleted)
    {
        return;
    }
    report!(context, &INFO, { partition, offset, node, peer: earlier_broker, second_peer: broker },
        "{partition}: {node} received end offset {earlier_offset} from {peer}, and then the lower end offset \
         {offset} from {second_peer}.");
}
