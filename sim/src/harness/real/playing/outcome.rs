//! Finds out what has become of each record of a real run.

use super::player::Player;
use super::traffic::prefix_of;
use crate::harness::real::running::clients::{Delivery, SendResult, Sent};
use crate::harness::real::running::shares::{SharePartition, SharedRecord};
use crate::harness::run_history::facts::{Facts, FinalLogs, LogRecord, RecordKind};
use kafka::collections::{SortedMap, SortedSet};
use kafka::ids::TopicPartition;
use simulator::history::accounts::share_fates::Fate;
use std::ops::Range;

/// What the logs that count still have of a partition: that of its leader, or else those of all replicas.
#[derive(Default)]
struct Remains {
    values: SortedSet<Vec<u8>>,
    /// Whether the record at each offset is a tombstone.
    tombstones: SortedMap<i64, bool>,
    /// The offsets from the first segment to the log end offset.
    range: Range<i64>,
}

impl Remains {
    fn add(&mut self, records: &[LogRecord], range: Range<i64>) {
        for record in records {
            self.values.extend(record.value.as_deref().map(|value| prefix_of(value).to_vec()));
            self.tombstones.insert(record.offset.0, record.value.is_none());
        }
        self.range = self.range.start.max(range.start)..self.range.end.max(range.end);
    }

    /// Returns whether an acknowledged record is there at any offset, or was removed by retention or compaction.
    fn account_for(&self, sent: &Sent, offset: Option<i64>) -> bool {
        if sent.prefix.as_ref().is_some_and(|prefix| self.values.contains(prefix)) {
            return true;
        }
        // With `acks=0`, only retention that has deleted nothing shows that a missing value is lost.
        let Some(offset) = offset else { return sent.prefix.is_none() || self.range.start > 0 };
        match self.tombstones.get(&offset) {
            Some(is_tombstone) => *is_tombstone && sent.prefix.is_none(),
            None => offset < self.range.start || sent.has_key && offset < self.range.end,
        }
    }
}

impl Player<'_> {
    pub fn facts(&mut self) -> Facts {
        let ended = self.cluster.now();
        let mut facts = Facts { ended, killed_late: self.killed_late.clone(), ..Facts::default() };
        facts.refused_logins = self.cluster.refused_logins.clone();
        facts.without_controller = self.cluster.failovers.longest(ended);
        for (node, exception) in &self.cluster.clients.uncaught {
            facts.uncaught.insert(self.cluster.layout.name(*node).to_owned(), exception.clone());
        }
        let lost = self.lost_records();
        for (id, sent) in self.cluster.clients.sent.iter().enumerate() {
            // As in Trial's audit, the output of a `transform` counts as generated.
            let name =
                sent.name.as_deref().filter(|name| self.transforms.is_empty() || !name.ends_with('\''));
            match sent.result {
                SendResult::Acked(_) => facts.acknowledged.add(name),
                SendResult::Failed(_) => facts.failed.add(name),
                SendResult::Open => {}
            }
            if lost.contains(&id) {
                facts.lost.add(name);
            }
            facts.longest_wait = facts.longest_wait.max(Some(sent.wait(ended)));
        }
        for (node, consumed) in &self.cluster.clients.consumers {
            facts.consumers.insert(self.cluster.layout.name(*node).to_owned(), consumed.clone());
        }
        let groups = SortedSet::from_iter(self.cluster.shares.keys().map(|(group, ..)| group.clone()));
        let mut shared = SortedSet::from_iter(self.simulation.facts.shares.keys().cloned());
        for partition in self.cluster.metadata.partitions() {
            if !kafka::coordinator::is_internal(partition.topic.name()) {
                facts.partitions.insert(partition, self.final_logs(partition));
            }
            for group in groups.iter().filter(|group| self.share_partition(group, partition).is_some()) {
                shared.insert((group.clone(), partition));
            }
        }
        for (group, partition) in shared {
            let fates = self.share_fates(&group, partition);
            facts.shares.insert((group, partition), fates);
        }
        let readers = facts.consumers.iter().filter(|(_, consumed)| !consumed.reads.is_empty());
        for group in SortedSet::from_iter(readers.filter_map(|(name, _)| self.ready.names.group_of(name))) {
            for (partition, offset) in self.cluster.offsets_of_group(group).unwrap_or_default() {
                facts.committed.insert((group.to_owned(), partition), offset.0);
            }
        }
        facts.hash = self.cluster.hash.digest();
        facts
    }

    fn final_logs(&self, partition: TopicPartition) -> FinalLogs {
        let layout = self.cluster.layout;
        let leader = self.cluster.leader(partition).map(|node| layout.name(node).to_owned());
        let mut replicas = SortedMap::new();
        let Some(state) = self.cluster.metadata.state(partition) else { return FinalLogs::default() };
        for node in state.replicas.into_iter().filter_map(|broker| layout.with_id(broker)) {
            let log = self.cluster.log_files(node, partition).unwrap_or_default();
            replicas.insert(layout.name(node).to_owned(), log.records());
        }
        FinalLogs { leader, isr: state.isr.iter().map(|broker| broker.0).collect(), replicas }
    }

    /// Returns the ids of the acknowledged records that are gone, although nothing was meant to remove them.
    pub(super) fn lost_records(&self) -> SortedSet<usize> {
        let mut by_partition = SortedMap::new();
        let mut lost = SortedSet::new();
        for (id, sent) in self.cluster.clients.sent.iter().enumerate().filter(|(_, sent)| !sent.is_deleted) {
            if let SendResult::Acked(offset) = sent.result
                && let Some(remains) =
                    by_partition.entry(sent.partition).or_insert_with(|| self.remains(sent.partition))
                && !remains.account_for(sent, offset)
            {
                lost.insert(id);
            }
        }
        lost
    }

    /// Returns `None` if the topic is deleted.
    fn remains(&self, partition: TopicPartition) -> Option<Remains> {
        let replicas = self.cluster.metadata.state(partition)?.replicas;
        let leader = self.cluster.leader(partition).filter(|node| self.cluster.is_running(*node));
        let mut remains = Remains::default();
        for node in replicas.into_iter().filter_map(|broker| self.cluster.layout.with_id(broker)) {
            if leader.is_none_or(|leader| leader == node)
                && let Some(log) = self.cluster.log_files(node, partition)
            {
                remains.add(&log.records(), log.first_offset()..log.end_offset());
            }
        }
        Some(remains)
    }

    pub(super) fn share_partition(&self, group: &str, partition: TopicPartition) -> Option<&SharePartition> {
        self.cluster.shares.get(&(
            group.to_owned(),
            self.cluster.metadata.topic_id(partition)?,
            partition.partition,
        ))
    }

    pub(super) fn deliveries(&self, group: &str, partition: TopicPartition) -> Vec<&Delivery> {
        let all = self.cluster.clients.deliveries.iter();
        all.filter(|delivery| delivery.partition == partition && self.is_member(delivery.consumer, group))
            .collect()
    }

    /// Counts the records of a partition by what a share group has done with them.
    pub(super) fn share_fates(&mut self, group: &str, partition: TopicPartition) -> SortedMap<Fate, u64> {
        let log_start = self.offsets_of_leader(partition).map_or(0, |offsets| offsets.log_start);
        let reads_committed =
            self.cluster.metadata.has_group_setting(group, "share.isolation.level", "read_committed");
        // Only the acknowledgements still show the records that retention has deleted.
        let mut kinds = SortedMap::new();
        for sent in self.cluster.clients.sent.iter().filter(|sent| sent.partition == partition) {
            if let SendResult::Acked(Some(offset)) = sent.result
                && offset < log_start
            {
                kinds.insert(offset, RecordKind::Visible);
            }
        }
        for record in self.final_logs(partition).leading().iter().filter(|record| !record.is_marker()) {
            kinds.insert(record.offset.0, if reads_committed { record.kind } else { RecordKind::Visible });
        }
        let rejected = SortedSet::from_iter(
            self.deliveries(group, partition).iter().filter(|it| it.is_rejected).map(|it| it.offset),
        );
        let shared = self.share_partition(group, partition);
        let mut counts = SortedMap::from(Fate::ALL.map(|fate| (fate, 0)));
        for (offset, kind) in kinds {
            let record = SharedRecord {
                offset,
                kind,
                is_rejected: rejected.contains(&offset),
                is_deleted: offset < log_start,
            };
            *counts.entry(shared.map_or(Fate::Unfinished, |shared| shared.fate(&record))).or_default() += 1;
        }
        counts
    }
}
