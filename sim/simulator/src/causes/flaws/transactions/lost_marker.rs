//! The known flaw `lost-marker`: a transaction stays open.
//!
//! No node can mark it. The new leader does not know what it lacks, and the coordinator has completed the transaction.

use crate::causes::flaws::prelude::*;
use crate::causes::flaws::shared::transactions::{Observer, Transaction, coordinator_of, hanging};
use crate::history::observation::committed_log::{CommittedLog, Declared};
use kafka::log::partition_log::BatchInfo;

pub const FLAW: Known = Known {
    name: "lost-marker",
    source: "KIP-664",
    about: "An unclean election can remove the marker of a transaction and keep its records. The coordinator has \
        completed the transaction and does not send the marker again, so read_committed consumers cannot read past \
        those records.",
    end: End::Never,
    subject: Subject::Transactions,
    violates: &["stable-offset-arrives", "committed-read", "whole-transaction"],
    evidence: Evidence::replayed(end_lost).explaining(&[
        "stable-offset-arrives",
        "committed-read",
        "whole-transaction",
    ]),
    without: |case| with_clean_elections(with_transactions(case)?),
};

pub const DETAILS: Details = Details {
    consequence: "a transaction stays open",
    needs: "an unclean election",
    clusters: "from 0.11",
    description: "An unclean election removes the marker of a transaction, but not its records. The coordinator has \
        completed the transaction and does not send the marker again, so consumers with `read_committed` stop there, \
        until the next marker of the producer ends the transaction, possibly with the other outcome. The same happens \
        if the coordinator's own log loses an open transaction. The setting allows the loss of records, but this \
        consequence is easy to overlook.",
    source: "`TransactionMarkerChannelManager` sends markers until each partition has acknowledged one, and then \
        completes the transaction. `TransactionStateManager.timedOutTransactions` only aborts transactions that are \
        ongoing for the coordinator.",
    scenarios: &["transactions/marker-lost-in-an-election"],
    prevention: "no unclean elections. `kafka-transactions.sh find-hanging` and `abort` (KIP-664) release the \
        consumers.",
    test: "the plan without unclean elections, and with `--rule eligible-replicas=assigned`. In the failing run, such \
        an election must have removed a marker or a coordinator's record.",
    real_remark: None,
};

/// Returns the batches that an unclean election has removed from a partition, including those that the replaced leader
/// appended before it learned of the election.
fn lost_uncleanly(log: &CommittedLog) -> impl Iterator<Item = BatchInfo> {
    let committed = log.lost.iter().filter(|(_, declared)| *declared == Some(Declared::UncleanElection));
    let of_deposed_leader =
        log.drops.iter().map(|drop| drop.batch).filter(|batch| log.is_of_a_deposed_leader(batch));
    committed.map(|(lost, _)| lost.batch).chain(of_deposed_leader)
}

/// Searches the failing run for an unclean election that made a transaction's coordinator and partition disagree: the
/// partition has lost the marker, or the coordinator has lost the transaction.
fn end_lost(run: &Run<'_>, violation: &Finding) -> Option<String> {
    let mut observer = Observer::new(violation);
    let world = run.watch(|world| observer.observe(world))?;
    let history = &world.checks.history;
    let marker_lost = |transaction: Transaction| {
        let Transaction { partition, first, .. } = transaction;
        let follows_record = observer.is_about_record() && !observer.blocks_readers(transaction.producer);
        let after = if follows_record { first.max(violation.offset()) } else { first };
        let marker = lost_uncleanly(history.get(partition)?)
            .find(|it| it.base_offset > after && observer.ended.contains(&(transaction, *it)))?;
        Some(format!(
            "An unclean election removed the marker at offset {} of {partition}.",
            marker.base_offset
        ))
    };
    let state_lost = |Transaction { partition, producer, .. }| {
        let (id, stored_in) = observer.ids.get(&producer)?;
        let log = history.get(*stored_in)?;
        let last_known_in = *observer.coordinator_epochs.get(&(producer, partition))?;
        let offset = lost_uncleanly(log).find(|it| it.epoch <= last_known_in)?.base_offset;
        (log.unclean? > last_known_in).then(|| {
            format!("An unclean election removed the record at offset {offset} of {stored_in}, and the transaction of {id}.")
        })
    };
    // The next marker of the producer ends a transaction that has lost its own, possibly with the wrong outcome.
    if ["committed-read", "whole-transaction"].contains(&violation.property) {
        let is_involved = |it: &Transaction| {
            it.first <= violation.offset() && observer.is_involved(it.producer, it.partition)
        };
        return observer.ended.iter().map(|(it, _)| *it).filter(is_involved).find_map(marker_lost);
    }
    let mut forgotten = hanging(&world, violation).filter(|open| coordinator_of(&world, *open).is_none());
    forgotten.find_map(|transaction| marker_lost(transaction).or_else(|| state_lost(transaction)))
}
