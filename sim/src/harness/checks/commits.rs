//! The control after the faults, for the groups that commit: they must have caught up.

use super::baseline::named;
use crate::harness::run_history::{Entry, ServiceHistory, entries_of};
use kafka::collections::{SortedMap, SortedSet};
use kafka::ids::{Offset, Topic, TopicPartition};
use simulator::base::layout::counted;
use simulator::base::part_name::PartName;
use simulator::language::grammar::step::expectation::{Dataset, Guarantee};
use std::sync::Arc;

/// The records of one partition that a service has handled and not committed. A restart would repeat them.
pub(crate) struct Lag {
    group: Arc<str>,
    partition: TopicPartition,
    committed: Option<Offset>,
    records: u64,
    /// Whether the lag is more than the service's habits explain. One that commits after some number of records, or
    /// only when it gets the next one, always leaves a few.
    pub has_stopped: bool,
}

impl Lag {
    /// Returns the worst lag of any service.
    pub fn of(service: &ServiceHistory) -> Option<Lag> {
        let mut lags = Vec::new();
        for topic in service.plan.inputs() {
            // A service may take a new group at each start, so only its furthest group counts.
            let mut groups: SortedMap<Option<PartName>, SortedSet<&Arc<str>>> = SortedMap::new();
            for (instance, work) in &service.observed.conduct.work {
                groups.entry(instance.service).or_default().extend(work.groups_of(topic));
            }
            for own in groups.values().filter(|own| !own.is_empty()) {
                lags.extend(lags_in(topic, own, service));
            }
        }
        lags.into_iter().max_by_key(|lag| (lag.has_stopped, lag.records))
    }

    pub fn sentence(&self) -> String {
        let position = match self.committed {
            Some(offset) => format!("has committed {} only up to offset {offset}", self.partition),
            None => format!("has never committed an offset of {}", self.partition),
        };
        let records = counted(self.records, "record", "records");
        format!("the group {} {position}, so a restart would repeat {records}", named(&self.group))
    }
}

/// Returns the ids that have an output in an expectation for this input.
fn answered(topic: Topic, service: &ServiceHistory) -> SortedSet<&str> {
    let own = service.plan.expectations.iter().filter(|expectation| {
        expectation.input.topic() == Some(topic) && expectation.guarantee != Guarantee::Never
    });
    let entries =
        own.flat_map(|one| &one.outputs).flat_map(|output| entries_of(*output, &service.observed.logs));
    entries
        .filter(|entry| entry.is_committed() && !entry.is_fed)
        .filter_map(|entry| entry.id.as_deref())
        .collect()
}

fn lags_in(topic: Topic, groups: &SortedSet<&Arc<str>>, service: &ServiceHistory) -> Vec<Lag> {
    let observed = &service.observed;
    let furthest = |partition| {
        let offsets = groups.iter().map(|group| (service.positions.committed(group, partition), *group));
        offsets.max().expect("the service has a group")
    };
    let input = || entries_of(Dataset::Topic(topic), &observed.logs).filter(|entry| entry.is_committed());
    let mut uncommitted: SortedMap<TopicPartition, Vec<&Entry>> = SortedMap::new();
    for entry in input().filter(|entry| entry.removed_early.is_none()) {
        let (partition, offset) = entry.position.place().expect("a topic has records");
        if furthest(partition).0.is_none_or(|committed| committed <= offset) {
            uncommitted.entry(partition).or_default().push(entry);
        }
    }
    if uncommitted.is_empty() {
        return Vec::new();
    }
    // A filter may never commit the last records that it leaves out. Results without the input's ids show no filter.
    let answered = answered(topic, service);
    let is_answered = |entry: &Entry| entry.id.as_deref().is_some_and(|id| answered.contains(id));
    let shows_ids = input().any(is_answered);
    let mut lags = Vec::new();
    for (partition, mut entries) in uncommitted {
        entries.retain(|entry| !shows_ids || is_answered(entry));
        let Some(last) = entries.last() else { continue };
        // A service need not repeat a commit that a fault has refused, until it gets a further record.
        let had_reason = observed.controls.last_round.as_ref().is_some_and(|round| last.at >= round.began);
        let (committed, group) = furthest(partition);
        let records = entries.len() as u64;
        let has_stopped = had_reason && records > 2 * observed.conduct.usual_commit(group, topic);
        lags.push(Lag { group: Arc::clone(group), partition, committed, records, has_stopped });
    }
    lags
}
