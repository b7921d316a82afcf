//! For tests: checks the invariants of restarts, controller requests, ISR changes and appends from scratch. Each check
//! uses a copy of every replica's previous state.

use super::incremental::Incremental;
use crate::base::facts::{LifeEvent, Observed};
use crate::base::nodes::Nodes;
use crate::checkers::findings::Finding;
use crate::checkers::properties::{
    appended_once, completable_produce, isr_entry, isr_shrinks, own_orders, restart_keeps, start_as_ordered,
    stopped_in_turn,
};
use crate::history::observation::committed_log::Deletion;
use crate::history::observation::restarts;
use kafka::broker::replica::view::{ReplicaView, Role};
use kafka::collections::{SortedMap, SortedSet};
use kafka::ids::{BrokerId, LeaderEpoch, NodeId, Offset, TopicPartition};
use kafka::log::partition_log::BatchInfo;
use kafka::time::Time;

/// Test-only state for a second, independent check of each change to a replica, which verifies the regular checkers. It
/// holds the previous state of every replica and broker, for comparison after the next event.
#[derive(Clone, Default)]
pub(crate) struct Mechanisms {
    held: SortedMap<(TopicPartition, NodeId), ReplicaCopy>,
    /// For each broker: which run of its process (incarnation) was last observed, and how many requests from the
    /// controller it had applied by then.
    orders: SortedMap<NodeId, (u32, u64)>,
    /// For each partition and broker, the latest leader epoch in which the broker was unassigned. A broker that a
    /// reassignment is removing counts as unassigned. Used to detect replicas that a stale StopReplica request has
    /// deleted.
    out: SortedMap<(TopicPartition, BrokerId), LeaderEpoch>,
}

/// A copy of a replica's state, taken when the replica last changed.
#[derive(Clone)]
struct ReplicaCopy {
    incarnation: u32,
    role: Role,
    epoch: LeaderEpoch,
    end: Offset,
    flushed: Offset,
    start: Offset,
    batches: Vec<BatchInfo>,
    maximal_isr: Vec<BrokerId>,
    lost_power: bool,
    /// The history of the replica's log end offset while the replica has been leader in its current leader epoch. Each
    /// time the log grew, the time and the new log end offset were added to this list.
    grown: Vec<(Time, Offset)>,
}

/// A set of property violations. Each entry has the name of the violated property and, where applicable, the partition
/// and the offset of the violation.
type Broken = SortedSet<(&'static str, Option<TopicPartition>, Option<Offset>)>;

impl Mechanisms {
    /// Forgets a deleted partition, so that its replicas are not compared with those of a new topic.
    pub(crate) fn topic_is_deleted(&mut self, partition: TopicPartition) {
        self.held.retain(|(of, _), _| *of != partition);
        self.out.retain(|(of, _), _| *of != partition);
    }

    /// Counts no record of a broker as flushed.
    pub(crate) fn forget_flushes(&mut self, node: NodeId) {
        for (_, held) in self.held.iter_mut().filter(|((_, on), _)| *on == node) {
            held.flushed = Offset::ZERO;
        }
    }

    /// Checks the state changes of the replicas from scratch, and panics if the incremental checkers reported different
    /// violations. `fresh` lists the violations that the incremental checkers reported in this event.
    pub(crate) fn compare(
        &mut self,
        checks: &Incremental<'_>,
        nodes: &Nodes,
        observed: &Observed<'_>,
        fresh: &[Finding],
    ) {
        for (node, process_event) in observed.lives {
            let of_node = self.held.iter_mut().filter(|((_, on), _)| on == node);
            of_node.for_each(|(_, held)| held.lost_power |= *process_event == LifeEvent::LostPower);
        }
        let mut broken = Broken::new();
        self.orders(nodes, &mut broken);
        self.record_unassigned(nodes);
        for &(node, partition) in observed.marks {
            let Some(broker) = nodes.broker(node) else { continue };
            match nodes.replica(broker, partition) {
                Some(view) => self.replica((partition, node), &view, checks, nodes, &mut broken),
                // The broker's replica belongs to a deleted topic with the same name as the current topic. Stop
                // tracking that replica.
                None if broker.replica(partition).is_some() => {
                    self.held.remove(&(partition, node));
                }
                None if broker.is_replica_offline(partition) => {}
                None => self.deletion((partition, node), broker.id(), checks, &mut broken),
            }
        }
        self.agree(&broken, checks, nodes, fresh);
    }

    fn orders(&mut self, nodes: &Nodes, broken: &mut Broken) {
        for (node, broker) in nodes.brokers() {
            let last = broker.carried_out();
            let now = (nodes.slot(node).life, last.count);
            let is_new = self.orders.insert(node, now) != Some(now) && last.count > 0;
            if is_new && last.meant_for.is_some() && last.meant_for < last.in_life {
                broken.insert((own_orders::INFO.name, None, None));
            }
        }
    }

    fn record_unassigned(&mut self, nodes: &Nodes) {
        let agreed = nodes.control_plane();
        for partition in agreed.partitions() {
            let (assigned, leaving) = (agreed.assignment(partition), agreed.leaving(partition));
            let Some((state, _)) = agreed.partition_state(partition).filter(|_| !assigned.is_empty()) else {
                continue;
            };
            for (broker, _) in nodes.broker_nodes() {
                if !assigned.contains(&broker) || leaving.contains(&broker) {
                    let epoch = self.out.entry((partition, broker)).or_insert(state.leader_epoch);
                    *epoch = (*epoch).max(state.leader_epoch);
                }
            }
        }
    }

    fn replica(
        &mut self,
        key: (TopicPartition, NodeId),
        view: &ReplicaView<'_>,
        checks: &Incremental<'_>,
        nodes: &Nodes,
        broken: &mut Broken,
    ) {
        let (partition, node) = key;
        let committed_log =
            checks.history.get(partition).expect("a changed partition is known to the checkers");
        let (start, end, batches) = (view.log.start_offset(), view.log.end_offset(), view.log.batches());
        let cleanup = checks.history.cleanups.get(partition);
        let batches: Vec<_> =
            batches.iter().map(|batch| cleanup.map_or(*batch, |cleanup| cleanup.original(batch))).collect();
        let mut now = ReplicaCopy {
            incarnation: nodes.slot(node).life,
            role: view.role,
            epoch: view.leader_epoch,
            end,
            start,
            flushed: view.log.recovery_point(),
            batches: batches.clone(),
            maximal_isr: view.maximal_isr.to_vec(),
            lost_power: false,
            grown: Vec::new(),
        };
        let is_whole = committed_log.lossy.is_empty() && committed_log.damaged.is_empty();
        let has_advanced = self.held.get(&key).is_none_or(|before| before.start < start);
        if has_advanced
            && start > committed_log.ordered.max(checks.history.ever_deleted(committed_log))
            && is_whole
        {
            broken.insert((start_as_ordered::INFO.name, Some(partition), None));
        }
        let before = self.held.remove(&key);
        if let Some(before) = before.as_ref().filter(|before| before.incarnation != now.incarnation) {
            let safe = if before.lost_power { before.flushed } else { before.end };
            let kept = |batch: &&BatchInfo| {
                batches.contains(batch)
                    || cleanup.is_some_and(|cleanup| cleanup.cleaned.get(batch) == Some(&true))
            };
            let mut needed =
                before.batches.iter().filter(|batch| batch.last_offset >= start && batch.last_offset < safe);
            let is_substitute =
                nodes.broker(node).is_some_and(|broker| restarts::is_substitute(broker, view.log));
            let lost = needed
                .find(|batch| !kept(batch))
                .filter(|_| !committed_log.damaged.contains(&node) && !is_substitute);
            broken
                .extend(lost.map(|lost| (restart_keeps::INFO.name, Some(partition), Some(lost.base_offset))));
        }
        let leads_on = before
            .filter(|old| {
                (old.incarnation, old.role, old.epoch) == (now.incarnation, Role::Leader, now.epoch)
            })
            .filter(|_| now.role == Role::Leader);
        if let Some(before) = leads_on {
            let came = view.followers.iter().filter(|remote| {
                view.maximal_isr.contains(&remote.broker) && !before.maximal_isr.contains(&remote.broker)
            });
            let bar = view.epoch_start.map_or(view.high_watermark, |start| start.max(view.high_watermark));
            let early = came.filter(|remote| remote.log_end < bar);
            broken.extend(early.map(|remote| (isr_entry::INFO.name, Some(partition), Some(remote.log_end))));
            now.grown = before.grown;
        }
        if now.role == Role::Leader {
            if now.grown.last().is_none_or(|(_, known)| *known < end) {
                now.grown.push((nodes.now, end));
            }
            self.find_duplicates(partition, &batches, checks, nodes, broken);
            if nodes.broker(node).is_some_and(|broker| broker.has_completable_produce(partition)) {
                broken.insert((completable_produce::INFO.name, Some(partition), None));
            }
        }
        self.held.insert(key, now);
    }

    /// Finds batches that appear in a leader's log more often than producers sent them. Searches the whole log.
    fn find_duplicates(
        &self,
        partition: TopicPartition,
        batches: &[BatchInfo],
        checks: &Incremental<'_>,
        nodes: &Nodes,
        broken: &mut Broken,
    ) {
        let mut bytes = SortedMap::new();
        for batch in batches {
            bytes.entry((batch.crc, batch.size, batch.max_timestamp)).or_insert_with(Vec::new).push(*batch);
        }
        let committed_log =
            checks.history.get(partition).expect("a changed partition is known to the checkers");
        let mut nothing = Default::default();
        let context = checks.context(nodes, &mut nothing);
        for copies in bytes.into_values().filter(|copies| copies.len() > 1) {
            let last = *copies.last().expect("the log has several copies of the batch");
            let log = copies.into_iter().collect();
            if appended_once::problem(&last, &log, committed_log, &context).is_some() {
                broken.insert((appended_once::INFO.name, Some(partition), None));
            }
        }
    }

    fn deletion(
        &mut self,
        key: (TopicPartition, NodeId),
        broker: BrokerId,
        checks: &Incremental<'_>,
        broken: &mut Broken,
    ) {
        let ordered =
            checks.history.get(key.0).is_some_and(|committed_log| committed_log.deletion == Deletion::Begun);
        let Some(held) = self.held.remove(&key).filter(|held| !ordered && held.epoch != LeaderEpoch::NONE)
        else {
            return;
        };
        if self.out.get(&(key.0, broker)).is_none_or(|out| *out < held.epoch) {
            broken.insert((stopped_in_turn::INFO.name, Some(key.0), None));
        }
    }

    fn agree(&self, broken: &Broken, checks: &Incremental<'_>, nodes: &Nodes, fresh: &[Finding]) {
        for (property, partition, offset) in broken.iter().filter(|(name, ..)| checks.judge.in_force(name)) {
            let is_reported = checks.judge.recorded.places.iter().any(|(name, of, at)| {
                name == property
                    && partition.is_none_or(|partition| partition == *of)
                    && offset.is_none_or(|offset| offset == *at)
            });
            assert!(
                is_reported,
                "{property} is violated for {partition:?} at {offset:?}, {:?}, but no checker reported it",
                nodes.now
            );
        }
        let compared = [
            restart_keeps::INFO.name,
            isr_entry::INFO.name,
            own_orders::INFO.name,
            stopped_in_turn::INFO.name,
            appended_once::INFO.name,
            completable_produce::INFO.name,
            start_as_ordered::INFO.name,
        ];
        for finding in fresh {
            let shows = |(name, of, _): &(&str, Option<TopicPartition>, Option<Offset>)| {
                *name == finding.property && of.is_none_or(|of| of == finding.place().0)
            };
            let is_shown = match finding.property {
                name if compared.contains(&name) => broken.iter().any(shows),
                name if name == isr_shrinks::INFO.name => self.any_member_lags(finding.place().0, nodes),
                _ => true,
            };
            assert!(
                is_shown,
                "at {:?} the from-scratch check of all replicas does not confirm the reported violation {finding:?}",
                nodes.now
            );
        }
    }

    /// Returns whether some member of a leader's ISR has lagged for so long that the leader should have removed it.
    fn any_member_lags(&self, partition: TopicPartition, nodes: &Nodes) -> bool {
        nodes.brokers().any(|(node, broker)| {
            let (Some(view), Some((checked_at, most))) =
                (nodes.replica(broker, partition), broker.lag_check(partition))
            else {
                return false;
            };
            let Some(held) = self.held.get(&(partition, node)) else { return false };
            let members = view.followers.iter().filter(|remote| view.isr.contains(&remote.broker));
            members.map(|remote| remote.log_end).any(|end| {
                let passed = held.grown.iter().find(|(_, reached)| *reached > end);
                passed.is_some_and(|(since, _)| checked_at > *since + isr_shrinks::allowed(most))
            })
        })
    }
}
