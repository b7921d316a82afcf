//! Determines the final state of records that were sent with `acks=0` and whose batch was not found in any log.
//!
//! The simulator recognizes an `acks=0` batch in a log by its CRC. If the leader rewrites the batch, the CRC changes,
//! and the appended records cannot be matched with their `send()` call. This module counts those unmatched records, and
//! assumes that they came from the oldest `send()` calls whose batches were not found.

use super::fate::RecordFate;
use crate::base::nodes::Nodes;
use crate::history::accounts::ledger::{Ledger, Send};
use crate::history::observation::cleanup::{CleanupHistory, Removal};
use crate::history::observation::committed_log::{CommittedLog, Seen};
use kafka::ids::Offset;
use std::collections::VecDeque;

/// The appended records of one partition that have not been matched with a `send()` call.
#[derive(Default)]
pub(super) struct Unmatched {
    /// The batches that retention has deleted and that could not be matched with a `send()` call, oldest first. Each
    /// entry has the batch's number of records, and when and why the batch was deleted.
    expired: VecDeque<(u64, Removal)>,
    /// The number of records in the leader's log that match no `send()` call. If there is no leader, this is the
    /// highest such number on any replica.
    in_log: u64,
    /// How many of the records in `in_log` the leader still stores after compaction. Zero if there is no leader.
    stored: u64,
    /// Whether compaction has removed records from the partition. If so, a record may have been appended even though a
    /// search of the logs does not find its value.
    is_cleaned: bool,
}

impl Unmatched {
    /// Counts the appended records of a partition that cannot be matched with a `send()` call. Batches sent with
    /// `acks=0` are matched by CRC, so there are unmatched records only if a leader rewrites batches.
    pub fn of(
        committed_log: &CommittedLog,
        cleanup: Option<&CleanupHistory>,
        ledger: &Ledger,
        nodes: &Nodes,
    ) -> Unmatched {
        let partition = committed_log.partition;
        let mut replicas = nodes.brokers().filter_map(|(_, broker)| broker.replica(partition));
        // Batches can be matched by CRC only if the leader does not rewrite them. If a topic has its own
        // `compression.type`, the leader rewrites every batch that uses a different codec.
        if ledger.keeps_bytes(partition) && replicas.all(|view| view.log.config().compression.is_none()) {
            return Unmatched::default();
        }
        let of_log = |seen: &Seen| -> u64 {
            let unmatched = seen.batches.iter().filter(|batch| ledger.send_of(partition, batch).is_none());
            let readable = unmatched.filter(|batch| cleanup.is_none() || batch.last_offset >= seen.start);
            readable.map(|batch| (batch.last_offset - batch.base_offset + 1) as u64).sum()
        };
        let leader = committed_log.leader();
        let start = leader.map_or(committed_log.deleted, |leader| leader.start);
        let expired = cleanup.into_iter().flat_map(|cleanup| {
            let below_start = cleanup.expired.iter().take_while(|old| old.base_offset < start);
            let unmatched =
                below_start.filter(|old| ledger.sent_as(partition, (old.base_offset, old.crc)).is_none());
            unmatched.filter_map(|old| Some((u64::from(old.records), cleanup.deletion_of(old)?)))
        });
        let removed_from = |seen: &Seen| {
            let Some(cleanup) = cleanup else { return 0 };
            let unmatched = cleanup.cleaned.keys().filter(|batch| ledger.send_of(partition, batch).is_none());
            let own = unmatched.filter(|batch| batch.last_offset >= seen.start && seen.has(batch));
            let is_removed = |batch, offset| !cleanup.stores(seen, batch, Offset(offset));
            let removed = own.map(|batch| {
                (batch.base_offset.0..=batch.last_offset.0)
                    .filter(|offset| is_removed(batch, *offset))
                    .count()
            });
            removed.sum::<usize>() as u64
        };
        let is_cleaned = cleanup.is_some_and(|cleanup| !cleanup.cleaned.is_empty());
        let in_log =
            leader.map_or_else(|| committed_log.replicas.iter().map(of_log).max().unwrap_or(0), of_log);
        let stored = leader.map_or(0, |leader| in_log - removed_from(leader));
        Unmatched { expired: expired.collect(), in_log, stored, is_cleaned }
    }

    /// Removes one record from the front of `expired` for each record of `send`. Returns the time and cause of the last
    /// one's deletion, or `None` if the list is empty.
    ///
    /// `expired` lists the records that retention has deleted and that match no `send()` call. The oldest of them are
    /// assumed to be the records of `send`.
    pub fn take_expired(&mut self, send: &Send) -> Option<Removal> {
        let (mut needed, mut last) = (send.count as u64, None);
        while let Some((left, removal)) = self.expired.front_mut().filter(|_| needed > 0) {
            let taken = needed.min(*left);
            (needed, *left, last) = (needed - taken, *left - taken, Some(*removal));
            if *left == 0 {
                self.expired.pop_front();
            }
        }
        last
    }

    /// Returns the final state of records that were sent with `acks=0` and whose batch was not found in any log.
    ///
    /// The log may have records that match no `send()` call. If enough of those remain, the records of `send` count as
    /// appended. Otherwise they count as lost.
    ///
    /// `was_searched` means that a search of the logs did not find their value. They then always count as lost, unless
    /// compaction may have removed them.
    pub fn fate_of(&mut self, send: &Send, was_searched: bool) -> RecordFate {
        if (self.is_cleaned || !was_searched)
            && let Some(left) = self.in_log.checked_sub(send.count as u64)
        {
            self.in_log = left;
            // Assume that compaction has removed the oldest of the unmatched records.
            return if left < self.stored && !was_searched {
                RecordFate::Kept
            } else {
                RecordFate::NotPromised
            };
        }
        RecordFate::Lost { declared: Some("acks=0"), how: "no leader ever appended the record".to_owned() }
    }
}
