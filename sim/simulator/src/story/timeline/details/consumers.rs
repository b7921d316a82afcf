//! The history of each consumer: its positions, what its application is doing, and what it has processed.

use crate::base::facts::{EventId, Fact};
use crate::base::nodes::{Nodes, Process, Status};
use crate::story::timeline::Series;
use kafka::collections::{Collect, SortedMap};
use kafka::command::Delivery;
use kafka::consumer::application::Doing;
use kafka::consumer::member::Member;
use kafka::consumer::membership::Phase;
use kafka::ids::{NodeId, Offset, TopicPartition};
use std::sync::Arc;

/// The history of one consumer.
#[derive(Clone, Default, Debug)]
pub struct Consumer {
    pub reads_committed: bool,
    /// The position in each partition, which is `None` while the consumer has none.
    pub positions: SortedMap<TopicPartition, Series<Option<Offset>>>,
    /// What the consumer does as a member of its group. `None` if it has no group or is down.
    pub activity: Series<Option<&'static str>>,
    /// The offsets that the application of a group member has processed, each as a half-open range.
    pub processed: SortedMap<TopicPartition, Vec<(EventId, Offset, Offset)>>,
    /// The events in which an offset commit failed.
    pub failed_commits: Vec<EventId>,
}

/// The histories of all consumers.
#[derive(Clone, Default, Debug)]
pub struct Consumers {
    pub all: SortedMap<NodeId, Consumer>,
    /// The consumer that has used each member id.
    pub member_ids: SortedMap<Arc<str>, NodeId>,
}

impl Consumers {
    pub(super) fn record(&mut self, event: EventId, node: NodeId, nodes: &Nodes, spins: bool) {
        let slot = nodes.slot(node);
        let Process::Consumer(consumer) = &*slot.process else { return };
        let known = self.all.entry(node).or_default();
        known.reads_committed = consumer.reads_committed();
        let assigned = consumer.assigned().iter().filter(|_| slot.status != Status::Down);
        let positions: SortedMap<_, _> = assigned
            .filter_map(|assigned| Some((assigned.partition, assigned.position()?.offset)))
            .collect_map();
        positions.keys().for_each(|partition| _ = known.positions.entry(*partition).or_default());
        for (partition, series) in &mut known.positions {
            series.set(event, positions.get(partition).copied());
        }
        let member = consumer.member().filter(|_| slot.status != Status::Down);
        known.activity.set(event, member.map(|member| activity(member, spins)));
        if let Some(member) = member {
            self.member_ids.insert(Arc::clone(member.membership.generation().0), node);
        }
    }

    pub(in crate::story::timeline) fn take(&mut self, event: EventId, node: NodeId, fact: &Fact<'_>) {
        let Some(known) = self.all.get_mut(&node) else { return };
        match fact {
            Fact::Delivery(Delivery::Worked(range)) => {
                known.processed.entry(range.partition).or_default().push((event, range.from, range.to));
            }
            Fact::Delivery(Delivery::Committed { result: Err(_), .. }) => known.failed_commits.push(event),
            _ => {}
        }
    }
}

fn activity(member: &Member, spins: bool) -> &'static str {
    match (member.application.doing, member.membership.phase()) {
        _ if member.is_closed() => "closed",
        (Doing::Nothing, _) => "not polling",
        (Doing::Works { .. }, _) => "processing",
        (Doing::Commits { .. }, _) => "committing",
        (Doing::Closes, _) => "closing",
        _ if member.listener_returns_at().is_some() => "revoking",
        _ if spins => "spinning",
        _ if member.membership.coordinator().is_none() => "finding the coordinator",
        (Doing::Polls { .. }, Phase::Rejoining) => "joining",
        (Doing::Polls { .. }, Phase::Syncing) => "syncing",
        (Doing::Polls { .. }, Phase::Unjoined | Phase::Stable) => "polling",
    }
}
