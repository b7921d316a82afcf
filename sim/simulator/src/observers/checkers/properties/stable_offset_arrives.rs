//! `stable-offset-arrives`: once the cluster is stable, no open transaction blocks `read_committed` consumers forever.
//!
//! A hanging transaction is one that no coordinator knows of, because one of its records arrived late or its marker was
//! lost. `read_committed` consumers cannot read past it until an operator aborts it (KIP-664).

use super::excuse::{coordinators_can_write, is_below_minimum, leader_view};
use crate::base::nodes::Status;
use crate::observers::checkers::findings::{Context, Property, PropertyIndex, exceptions, report};
use crate::observers::checkers::observation::history::History;

pub(crate) const INFO: Property = Property {
    name: "stable-offset-arrives",
    claim: "at the end of the run every leader's last stable offset equals its high watermark",
    broken: "a hanging transaction blocks read_committed consumers",
    also_called: "Hanging transaction",
    exceptions: Exception::ALL,
    ..Property::liveness(PropertyIndex::stable_offset_arrives)
};

exceptions! {
    /// A running application still has a transaction open, or the transaction at the last stable offset belongs to a
    /// real producer, whose calls the checkers cannot see.
    OpenTransaction,
    /// A marker cannot be written: a transaction coordinator cannot write, or this partition's ISR is smaller than
    /// `min.insync.replicas`.
    Unwritable,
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
        let is_external =
            |(producer, _, first)| first <= stable && transactions.is_external_producer(producer);
        let is_open = transactions.with_open().any(is_up) || view.log.open_transactions().any(is_external);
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
