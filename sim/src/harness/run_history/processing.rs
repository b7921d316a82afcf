//! Which records a run has duplicated, and which ones a consumer group has skipped or processed twice. Both kinds of
//! cluster are judged by these definitions.

use super::facts::{Consumed, Facts, FinalLogs, Read, RecordKind, Tally};
use kafka::ids::TopicPartition;
use simulator::language::check::names::Names;
use std::collections::{BTreeMap, BTreeSet};

/// A shorter generated value has no room for a number that tells it from all others.
const SHORTEST_UNIQUE_VALUE: usize = 4;

/// Returns the records that a reader of the final logs gets more than once.
pub(crate) fn duplicates(facts: &Facts) -> Tally {
    let mut copies = BTreeMap::new();
    let mut tally = Tally::default();
    for record in facts.partitions.values().flat_map(FinalLogs::leading) {
        let Some(value) = &record.value else { continue };
        let is_unique = record.name().is_some() || value.len() >= SHORTEST_UNIQUE_VALUE;
        if record.kind != RecordKind::Visible || !is_unique {
            continue;
        }
        let count = copies.entry(value).or_insert(0);
        *count += 1;
        if *count == 2 {
            tally.add(record.name());
        }
    }
    tally
}

/// A consumer group, or a consumer without one. The members of a group count together, because their random ids can
/// decide which one gets a partition.
pub(crate) struct Reader<'a> {
    pub name: &'a str,
    pub is_group: bool,
    /// Whether worker threads can finish the records of a partition in any order.
    has_workers: bool,
    /// Whether the application leaves out a record that it has processed before.
    deduplicates: bool,
    members: Vec<&'a Consumed>,
    facts: &'a Facts,
}

impl<'a> Reader<'a> {
    pub fn all_of(facts: &'a Facts, names: &'a Names) -> Vec<Reader<'a>> {
        let mut readers = BTreeMap::new();
        for (consumer, consumed) in &facts.consumers {
            let group = names.group_of(consumer);
            let name = group.unwrap_or(consumer);
            let reader = readers.entry(name).or_insert_with(|| Reader {
                name,
                is_group: group.is_some(),
                has_workers: false,
                deduplicates: true,
                members: Vec::new(),
                facts,
            });
            let spec = names.client(consumer).map(|client| &client.spec);
            reader.has_workers |= spec.is_some_and(|spec| spec.threads > Some(0));
            reader.deduplicates &= spec.is_some_and(|spec| spec.once_per_key == Some(true));
            reader.members.push(consumed);
        }
        readers.into_values().collect()
    }

    /// Returns how often `poll` has returned each record.
    pub fn reads(&self) -> BTreeMap<&'a Read, u64> {
        counted(self.members.iter().flat_map(|member| &member.reads))
    }

    /// Returns how often each record was processed. Without a group there is no application, so a read counts.
    pub fn processed(&self) -> BTreeMap<&'a Read, u64> {
        if !self.is_group {
            return self.reads();
        }
        counted(self.members.iter().flat_map(|member| &member.processed))
    }

    /// Returns the records that were processed more than once.
    pub fn repeated(&self) -> Tally {
        if self.deduplicates { Tally::default() } else { at_least(2, &self.processed()) }
    }

    /// Returns the partitions that the reader has read, or that its group has assigned to a member.
    pub fn partitions(&self) -> BTreeSet<TopicPartition> {
        let owned = self.members.iter().flat_map(|member| member.owned.iter().copied());
        owned.chain(self.reads().into_keys().map(|read| read.partition)).collect()
    }

    /// Returns the committed records in the final logs of `partitions` that the reader has not processed.
    pub fn unprocessed_in(&self, partitions: impl Iterator<Item = TopicPartition>) -> Vec<Read> {
        let processed = self.processed();
        let mut unprocessed = Vec::new();
        for partition in partitions {
            let log = self.facts.partitions.get(&partition).map_or(&[][..], FinalLogs::leading);
            for record in log.iter().filter(|record| record.kind == RecordKind::Visible) {
                let read = record.as_read(partition);
                if !processed.contains_key(&read) {
                    unprocessed.push(read);
                }
            }
        }
        unprocessed
    }

    /// Returns the unprocessed records that the reader has passed: it has processed a later one, or has committed past
    /// them. The records before its first read of a partition do not count.
    pub fn skipped(&self) -> Tally {
        let mut first_read = BTreeMap::new();
        for read in self.reads().into_keys() {
            first_read.entry(read.partition).or_insert(read.offset);
        }
        let last_processed =
            BTreeMap::from_iter(self.processed().into_keys().map(|read| (read.partition, read.offset)));
        let in_progress = BTreeSet::from_iter(self.members.iter().flat_map(|member| member.current_reads()));
        let mut skipped = Tally::default();
        for record in self.unprocessed_in(first_read.keys().copied()) {
            let Read { partition, offset, .. } = record;
            let committed = self.facts.committed.get(&(self.name.to_owned(), partition));
            let is_overtaken = !self.has_workers && Some(&offset) < last_processed.get(&partition);
            let is_committed = Some(&offset) < committed && !in_progress.contains(&record);
            if offset >= first_read[&partition] && (is_overtaken || is_committed) {
                skipped.add(record.name.as_deref());
            }
        }
        skipped
    }
}

fn counted<'a>(reads: impl Iterator<Item = &'a Read>) -> BTreeMap<&'a Read, u64> {
    let mut counts = BTreeMap::new();
    for read in reads {
        *counts.entry(read).or_default() += 1;
    }
    counts
}

/// Returns the records whose count is at least `least`.
pub(crate) fn at_least(least: u64, counts: &BTreeMap<&Read, u64>) -> Tally {
    let mut tally = Tally::default();
    for (read, _) in counts.iter().filter(|(_, count)| **count >= least) {
        tally.add(read.name.as_deref());
    }
    tally
}
