//! `sends-are-answered`: once the cluster is stable, every `send()` call has been acknowledged or has failed.

use super::excuse::{coordinators_can_write, is_below_minimum, knows_nobody};
use super::metadata_arrives::lacks_majority;
use super::writes_succeed;
use crate::base::nodes::{Nodes, Process, Status};
use crate::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use crate::history::accounts::ledger::Outcome;
use crate::history::observation::committed_log::CommittedLog;
use crate::history::observation::history::History;
use kafka::collections::SortedSet;
use kafka::group::OFFSETS_TOPIC;
use kafka::ids::NodeId;
use kafka::messages::produce::Acks;
use kafka::time::Time;

pub(crate) const INFO: Property = Property {
    name: "sends-are-answered",
    claim: "at the end of the run every send() call of a running producer is acknowledged or has failed",
    broken: "a producer's send() is never acknowledged and never fails",
    also_called: "Liveness: producers make progress",
    scope: "A producer that never gives up is left to `writes-succeed`, if the run checks that.",
    exceptions: Exception::ALL,
    ..Property::liveness(PropertyIndex::sends_are_answered)
};

exceptions! {
    /// Every broker that the client knows is down, or has left its advertised address. The client does not return to
    /// its bootstrap servers (KIP-899).
    NoKnownBroker,
    /// The call uses `acks=all` and the ISR is smaller than `min.insync.replicas`, so that a producer up to 2.0 retries
    /// forever. Or the call is transactional, and a coordinator cannot write, a partition has no leader, or an ISR is
    /// too small for its marker.
    Unwritable,
    /// The call, or an earlier one of its producer, waits for the metadata of a deleted topic. Each such call may
    /// block for `max.block.ms`.
    DeletedTopic,
    /// No majority of the KRaft voters is running, so no leader is elected and no producer id is allocated.
    NoMajority,
}

/// Returns whether the application of a producer is in a `send()` call that has not outlasted `max.block.ms`.
fn may_block(node: NodeId, now: Time, nodes: &Nodes) -> bool {
    let Process::Producer(producer) = &*nodes.slot(node).process else { return false };
    producer.blocked_since().is_some_and(|since| now.since(since) <= producer.config().max_block)
}

pub(crate) fn finish(history: &History, context: &mut Context<'_>) {
    let ledger = context.ledger;
    let nodes = context.nodes;
    let gets_markers = |committed_log: &CommittedLog| {
        committed_log.partition.topic.name() == OFFSETS_TOPIC
            || ledger.sends().any(|send| {
                send.partition == committed_log.partition && ledger.transactions.of(send.id).is_some()
            })
    };
    // A transaction cannot end while the ISR of one of its partitions is smaller than `min.insync.replicas`. The
    // transaction marker is written with acks=all, and the coordinator retries it for as long as it gets
    // NOT_ENOUGH_REPLICAS.
    let refuses_markers =
        |committed_log: &CommittedLog| is_below_minimum(committed_log, nodes) && gets_markers(committed_log);
    let can_end_transactions = || {
        coordinators_can_write(history, nodes)
            && history.committed_logs().all(|log| log.leader().is_some() && !refuses_markers(log))
    };
    let mut blocked = SortedSet::new();
    for send in ledger.sends().filter(|send| send.outcome == Outcome::Open && !send.is_orphan) {
        // A producer that never gives up may wait for a partition without a leader, which that property allows for.
        if context.in_force(&writes_succeed::INFO) && ledger.still_retries(send.producer, context.at) {
            continue;
        }
        if history.is_being_deleted(send.partition.topic, nodes) {
            blocked.insert(send.producer);
        }
        let Some(committed_log) = history.get(send.partition) else { continue };
        if nodes.slot(send.producer).status != Status::Up {
            continue;
        }
        let is_unwritable = || {
            send.acks == Acks::All && is_below_minimum(committed_log, nodes)
                || ledger.transactions.of(send.id).is_some() && !can_end_transactions()
        };
        if blocked.contains(&send.producer)
            && context.excuses(
                Exception::DeletedTopic,
                ledger.may_block(send, context.at) || may_block(send.producer, context.at, nodes),
            )
            || context.excuses(Exception::NoKnownBroker, knows_nobody(send.producer, nodes))
            || context.excuses(Exception::Unwritable, is_unwritable())
            || context.excuses(Exception::NoMajority, lacks_majority(nodes))
        {
            continue;
        }
        report!(context, &INFO, { partition: send.partition, record: &send.name(), node: send.producer },
            "the record {record} was sent to {partition} by {node}. After {waited} ms, the send() call has \
             neither succeeded nor failed.",
            waited = context.at.since(send.at).millis());
    }
}
