//! `stable-offset-arrives`: once the cluster is stable, no open transaction blocks `read_committed` consumers forever.
//!
//! A hanging transaction is one that no coordinator knows of, because one of its records arrived late or its marker was
//! lost. `read_committed` consumers cannot read past it until an operator aborts it (KIP-664).

use super::excuse::{coordinators_can_write, is_below_minimum};
use crate::base::nodes::{Nodes, Status};
use crate::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use crate::history::observation::history::History;
use crate::history::observation::present::leader_view;
use kafka::ids::TopicPartition;

pub(crate) const INFO: Property = Property {
    name: "stable-offset-arrives",
    claim: "at the end of the run every leader's last stable offset equals its high watermark",
    broken: "a hanging transaction blocks read_committed consumers",
    also_called: "Hanging transaction",
    exceptions: Exception::ALL,
    ..Property::liveness(PropertyIndex::stable_offset_arrives)
};

exceptions! {
    /// A running application still has a transaction open, and a coordinator must know each transaction that holds the
    /// last stable offset back. Or such a transaction belongs to a real producer, whose calls the checkers cannot see.
    OpenTransaction,
    /// A marker cannot be written: a transaction coordinator cannot write, or this partition's ISR is smaller than
    /// `min.insync.replicas`.
    Unwritable,
}

/// Returns whether a coordinator has a partition in the current transaction of a producer.
fn awaits_marker(producer: i64, partition: TopicPartition, nodes: &Nodes) -> bool {
    let coordinators = nodes.brokers().filter_map(|(_, broker)| broker.transactions());
    let mut known = coordinators.flat_map(|coordinator| coordinator.transactions());
    known.any(|(_, metadata)| {
        metadata.now.producer.0 == producer && metadata.now.partitions.contains(&partition)
    })
}

pub(crate) fn finish(history: &History, context: &mut Context<'_>) {
    let transactions = &context.ledger.transactions;
    let nodes = context.nodes;
    let is_up = |node| nodes.slot(node).status == Status::Up;
    for committed_log in history.committed_logs() {
        let Some((leader, view)) = leader_view(committed_log, nodes) else { continue };
        let stable = view.log.last_stable_offset(view.high_watermark);
        if stable >= leader.high_watermark {
            continue;
        }
        let blocking = || view.log.open_transactions().filter(|(_, _, first)| *first <= stable);
        let is_open = blocking().any(|(producer, ..)| transactions.is_external_producer(producer))
            || transactions.with_open().any(is_up)
                && blocking().all(|(producer, ..)| awaits_marker(producer, committed_log.partition, nodes));
        let is_unwritable = !coordinators_can_write(history, nodes) || is_below_minimum(committed_log, nodes);
        if context.excuses(Exception::OpenTransaction, is_open)
            || context.excuses(Exception::Unwritable, is_unwritable)
        {
            continue;
        }
        report!(context, &INFO, { partition: committed_log.partition, offset: stable },
            "{partition}: a transaction that starts at offset {offset} has not ended. read_committed consumers \
             stop there, although the high watermark is {high_watermark}.",
            high_watermark = leader.high_watermark);
    }
}
