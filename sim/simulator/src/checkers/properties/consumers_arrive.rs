//! `consumers-arrive`: once the cluster is stable, every consumer has read up to the high watermark.

use super::excuse::{
    is_blocked_group, is_marked_for_deletion, is_stopped_by_application, knows_nobody, readable_end,
};
use crate::base::nodes::{Nodes, Process, Status};
use crate::checkers::findings::{Breach, Context, Property, PropertyIndex, breach, exceptions, report};
use crate::history::observation::committed_log::CommittedLog;
use crate::history::observation::history::History;
use crate::history::observation::present::awaited_offset;
use kafka::consumer::Consumer;
use kafka::consumer::subscription_state::End;
use kafka::ids::NodeId;

pub(crate) const INFO: Property = Property {
    name: "consumers-arrive",
    claim: "at the end of the run every consumer whose application is running has read all its partitions up to their \
         leaders' high watermarks. One that starts at the end of a partition may lack a position, unless it ignores \
         the leader",
    broken: "a consumer never reaches the high watermark",
    also_called: "Liveness: consumers make progress",
    exceptions: Exception::ALL,
    ..Property::liveness(PropertyIndex::consumers_arrive)
};

exceptions! {
    /// Every broker that the client knows is down, or has left its advertised address. The client does not return to
    /// its bootstrap servers (KIP-899).
    NoKnownBroker,
    /// The group has no coordinator, or its application cannot finish a transaction: the output topic is deleted or
    /// waits for a replica that is down, or a transaction coordinator cannot write.
    BlockedGroup,
    /// With ZooKeeper, the topic is marked for deletion. Brokers then reject its requests, although a reassignment or
    /// an offline replica can postpone the deletion.
    MarkedForDeletion,
}

pub(crate) fn finish(history: &History, context: &mut Context<'_>) {
    let nodes = context.nodes;
    for (index, slot) in nodes.slots.iter().enumerate().filter(|(_, slot)| slot.status == Status::Up) {
        let Process::Consumer(consumer) = &*slot.process else { continue };
        let node = NodeId(index as u16);
        if is_stopped_by_application(node, nodes) {
            continue;
        }
        for committed_log in history.committed_logs() {
            let Some(Breach { subject, clause }) = lag(consumer, committed_log, nodes) else { continue };
            let is_blocked = consumer
                .member()
                .is_some_and(|member| is_blocked_group(member.membership.group(), history, context));
            if !context.excuses(Exception::NoKnownBroker, knows_nobody(node, nodes))
                && !context.excuses(Exception::BlockedGroup, is_blocked)
                && !context.excuses(
                    Exception::MarkedForDeletion,
                    is_marked_for_deletion(committed_log.partition, nodes),
                )
            {
                report!(context, &INFO, { node, ..subject }, "{node} {clause}.");
            }
        }
    }
}

/// Returns how a consumer is behind in a partition, with the first offset that it has yet to read.
fn lag(consumer: &Consumer, committed_log: &CommittedLog, nodes: &Nodes) -> Option<Breach> {
    let partition = committed_log.partition;
    let leader = committed_log.leader()?;
    let end = readable_end(consumer, committed_log, nodes)?;
    // A consumer that seeks to the end is not behind, unless it cannot even ask for that offset.
    let is_behind = |to: End| to == End::Earliest || consumer.metadata().doubts(partition);
    if leader.start < end && awaited_offset(consumer, partition).is_some_and(is_behind) {
        return Some(breach!({ partition, offset: leader.start }, "still has no position in {partition}"));
    }
    let offset = consumer.position(partition).filter(|position| *position < end)?;
    let limit = if end < leader.high_watermark { "last stable offset" } else { "high watermark" };
    Some(breach!({ partition, offset },
        "has read {partition} only up to offset {offset}, but the {limit} is {end}"))
}
