//! The account of each partition in each share group: its committed records, each with its fate.

use super::share_fates::{Fate, PartitionFates, ShareFates};
use crate::base::nodes::{Nodes, Process, Status};
use crate::history::observation::cleanup::RemovalCause;
use crate::history::observation::history::History;
use crate::history::observation::share_partitions::may_be_aborted;
use kafka::broker::replica::view::ReplicaView;
use kafka::collections::{Collect, SharedSort, SortedSet};
use kafka::consumer::share_consumer::ShareConsumer;
use kafka::ids::{Offset, TopicPartition};
use kafka::log::partition_log::BatchInfo;
use kafka::time::{Micros, Time};
use std::ops::Range;
use std::sync::Arc;

/// How long a record may wait before the group counts as not getting it.
const PATIENCE: Micros = Micros::from_millis(20_000);

/// Consecutive records with the same fate and the same number of deliveries.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Entry {
    pub offsets: Range<i64>,
    pub fate: Fate,
    /// How often each record was acquired, at all leaders.
    pub deliveries: u32,
}

/// The committed records of one partition, in one share group. Transaction markers are left out.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ShareAccount {
    pub group: Arc<str>,
    pub partition: TopicPartition,
    /// The start offset. `None` if no leader has loaded the share-partition.
    pub start: Option<i64>,
    pub entries: Vec<Entry>,
    /// The offsets that got a new record after an unclean election, when the group had already left them behind.
    pub(crate) reused: Vec<Range<i64>>,
    /// The number of unfinished records that have been readable for long.
    pub(crate) overdue: u64,
    /// Whether some are overdue, the group subscribes to the topic, and it has got no record of the partition for long.
    pub(crate) is_starved: bool,
    /// For how long no record has been delivered, if some are overdue although the group has a member.
    pub stalled_for: Option<Micros>,
}

impl ShareAccount {
    /// Returns the number of records in the entries that a function selects.
    pub fn count(&self, is_counted: impl Fn(&Entry) -> bool) -> u64 {
        self.entries
            .iter()
            .filter(|entry| is_counted(entry))
            .map(|it| (it.offsets.end - it.offsets.start) as u64)
            .sum()
    }

    /// Returns the offset below which the group has no unfinished record.
    pub fn finished_below(&self) -> Offset {
        let unfinished = self.entries.iter().find(|entry| entry.fate == Fate::Unfinished);
        Offset(
            unfinished
                .map(|it| it.offsets.start)
                .or(self.entries.last().map(|it| it.offsets.end))
                .unwrap_or(0),
        )
    }

    /// Returns the entries that have any of these offsets.
    pub fn of(&self, offsets: Range<i64>) -> &[Entry] {
        let from = self.entries.partition_point(|entry| entry.offsets.end <= offsets.start);
        &self.entries[from..self.entries.partition_point(|entry| entry.offsets.start < offsets.end).max(from)]
    }

    /// Adds records of a batch with one fate, except those that compaction has removed. Returns how many have `fate`.
    fn add_unless_compacted(
        &mut self,
        offsets: Range<i64>,
        fate: Fate,
        deliveries: u32,
        compacted: impl Iterator<Item = (i64, Fate)>,
    ) -> u64 {
        let mut next = offsets.start;
        let mut records = (offsets.end - offsets.start) as u64;
        for (offset, removal) in compacted.filter(|(offset, _)| offsets.contains(offset)) {
            self.add(next..offset, fate, deliveries);
            self.add(offset..offset + 1, removal, deliveries);
            next = offset + 1;
            records -= 1;
        }
        self.add(next..offsets.end, fate, deliveries);
        records
    }

    fn add(&mut self, offsets: Range<i64>, fate: Fate, deliveries: u32) {
        match self.entries.last_mut() {
            _ if offsets.is_empty() => {}
            Some(last)
                if (last.offsets.end, last.fate, last.deliveries) == (offsets.start, fate, deliveries) =>
            {
                last.offsets.end = offsets.end
            }
            _ => self.entries.push(Entry { offsets, fate, deliveries }),
        }
    }
}

/// Returns the simulated share consumers that are running.
pub(crate) fn share_consumers(nodes: &Nodes) -> impl Iterator<Item = &ShareConsumer> {
    nodes.slots.iter().filter_map(|slot| match &*slot.process {
        Process::Consumer(consumer) if slot.status == Status::Up => consumer.share(),
        _ => None,
    })
}

fn has_locks(group: &str, partition: TopicPartition, nodes: &Nodes) -> bool {
    let mut loaded = nodes.brokers().flat_map(|(_, broker)| broker.share_partitions());
    loaded.any(|(key, it)| {
        (&*key.group, it.partition) == (group, partition) && it.records().any(|(_, it)| it.lock.is_some())
    })
}

fn leader<'a>(partition: TopicPartition, history: &History, nodes: &'a Nodes) -> Option<ReplicaView<'a>> {
    let log = history.get(partition)?;
    nodes.broker(log.leader()?.node)?.replica(partition)
}

/// Returns the groups that have members in some coordinator, each with a topic that they subscribe to.
fn subscriptions(nodes: &Nodes) -> SortedSet<(&Arc<str>, &str)> {
    let coordinators = nodes.brokers().map(|(_, broker)| broker.groups());
    let groups = coordinators
        .flat_map(|groups| groups.groups().filter_map(|it| Some((&it.name, groups.share_group(&it.name)?))));
    let known = groups
        .flat_map(|(name, group)| group.subscribed_topics().into_iter().map(move |topic| (name, &**topic)));
    let running = share_consumers(nodes).filter(|it| !it.is_closed());
    known
        .chain(running.flat_map(|it| it.topics().iter().map(|topic| (it.group(), topic.name()))))
        .collect_set()
}

/// Returns the offsets of a batch whose records compaction has removed, each with its fate in a group that missed it.
fn compacted(
    history: &History,
    partition: TopicPartition,
    batch: &BatchInfo,
    reads_committed: bool,
) -> impl Iterator<Item = (i64, Fate)> {
    let all = history.cleanups.get(partition).into_iter();
    let removed = all
        .flat_map(|cleanup| cleanup.compacted.range((batch.base_offset, 0)..=(batch.last_offset, u32::MAX)));
    removed.filter(|((_, crc), _)| *crc == batch.crc).map(move |((offset, _), removal)| match removal.cause {
        RemovalCause::AbortedBy(_) if reads_committed => (offset.0, Fate::Aborted),
        _ => (offset.0, Fate::Compacted),
    })
}

fn account(
    group: &Arc<str>,
    partition: TopicPartition,
    seen: Option<&PartitionFates>,
    history: &History,
    nodes: &Nodes,
) -> ShareAccount {
    let mut account = ShareAccount {
        group: group.clone(),
        partition,
        start: seen.map(|seen| seen.start),
        entries: Vec::new(),
        reused: Vec::new(),
        overdue: 0,
        is_starved: false,
        stalled_for: None,
    };
    let replica = leader(partition, history, nodes);
    let reads_committed = seen.is_some_and(|seen| seen.reads_committed);
    let readable = replica.as_ref().map_or(Offset::ZERO, |it| {
        if reads_committed { it.log.last_stable_offset(it.high_watermark) } else { it.high_watermark }
    });
    let log_start = replica.as_ref().map_or(0, |it| it.log.start_offset().0);
    for committed in history
        .get(partition)
        .into_iter()
        .flat_map(|log| log.committed.iter())
        .filter(|it| !it.batch.is_control)
    {
        let batch = &committed.batch;
        let offsets = batch.base_offset.0..batch.last_offset.0 + 1;
        let is_aborted = reads_committed && replica.as_ref().is_some_and(|it| may_be_aborted(batch, it));
        for (offsets, own) in seen.map_or(vec![(offsets.clone(), None)], |seen| seen.records.within(offsets))
        {
            // After an unclean election, an offset can have another record than the one that the group has seen.
            let is_replaced = own.is_some_and(|own| batch.epoch > own.seen_in);
            let first = seen.map(|seen| seen.first);
            let before_start = offsets.start
                ..first.map_or(offsets.start, |(start, _)| start.clamp(offsets.start, offsets.end));
            let is_later = first.is_some_and(|(_, epoch)| batch.epoch > epoch);
            let (fate, deliveries) = match own {
                Some(own) if !is_replaced => (own.fate, own.deliveries),
                _ if is_aborted => (Fate::Aborted, 0),
                Some(own) if own.fate != Fate::Unfinished => (Fate::Skipped, 0),
                _ => (Fate::Unfinished, 0),
            };
            if is_replaced && fate == Fate::Skipped {
                account.reused.push(offsets.clone());
            }
            if own.is_none() {
                account.reused.extend(is_later.then(|| before_start.clone()));
                account.add(
                    before_start.clone(),
                    if is_later && !is_aborted { Fate::Skipped } else { Fate::BeforeStart },
                    0,
                );
            }
            let offsets = if own.is_none() { before_start.end } else { offsets.start }..offsets.end;
            let kept = match fate {
                Fate::Unfinished => log_start.clamp(offsets.start, offsets.end),
                Fate::Deleted => offsets.end,
                _ => offsets.start,
            };
            let removed = || compacted(history, partition, batch, reads_committed);
            account.add_unless_compacted(offsets.start..kept, Fate::Deleted, deliveries, removed());
            // An offset whose record compaction has removed is not waiting, and its archiving is no damage.
            let is_archived = matches!(fate, Fate::Exhausted | Fate::Rejected);
            let is_unread = fate == Fate::Unfinished || is_archived && deliveries == 0;
            let gaps = removed()
                .filter(|(at, _)| is_unread && !history.leader_stores(partition, batch, Offset(*at)));
            let records = account.add_unless_compacted(kept..offsets.end, fate, deliveries, gaps);
            let is_overdue =
                fate == Fate::Unfinished && offsets.end <= readable.0 && committed.at + PATIENCE <= nodes.now;
            account.overdue += if is_overdue { records } else { 0 };
        }
    }
    account
}

/// Returns the account of each partition that a share group has read or subscribes to.
pub(crate) fn accounts(fates: &ShareFates, history: &History, nodes: &Nodes) -> Vec<ShareAccount> {
    let subscribed = subscriptions(nodes);
    let is_current = |id, partition: TopicPartition| {
        nodes.brokers().any(|(_, it)| {
            it.metadata_image().is_some_and(|image| image.topic_ids.get(&partition.topic) == Some(&id))
        }) || nodes.brokers().next().is_none()
    };
    let loaded = fates.0.iter().filter(|(key, seen)| is_current(key.partition.0, seen.partition));
    let mut all = Vec::from_iter(loaded.map(|(key, seen)| (&key.group, seen.partition, Some(seen))));
    let known = all.iter().map(|(group, partition, _)| (*group, *partition)).collect_set();
    for (group, topic) in &subscribed {
        let unloaded = history.partitions().filter(|it| {
            it.topic.name() == *topic
                && nodes.control_plane().partition_state(*it).is_some()
                && !known.contains(&(*group, *it))
        });
        all.extend(unloaded.map(|partition| (*group, partition, None)));
    }
    all.shared_sort_by_key(|(group, partition, _)| (*group, *partition));
    let account = |(group, partition, seen): (&Arc<str>, TopicPartition, Option<&PartitionFates>)| {
        let account = account(group, partition, seen, history, nodes);
        let idle = nodes.now.since(seen.map_or(Time::ZERO, |seen| seen.delivered_at));
        // A real consumer counts as working while it holds a lock.
        let is_working = match share_consumers(nodes).any(|it| it.group() == group) {
            true => share_consumers(nodes).any(|it| it.group() == group && it.is_working()),
            false => has_locks(group, partition, nodes),
        };
        let is_starved =
            account.overdue > 0 && idle >= PATIENCE && subscribed.contains(&(group, partition.topic.name()));
        ShareAccount { is_starved, stalled_for: (is_starved && !is_working).then_some(idle), ..account }
    };
    all.into_iter().map(account).collect()
}
