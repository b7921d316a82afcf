//! The control before the faults: a run says something about faults only if the system works without them.

use super::flow::{Flow, Flows};
use crate::harness::run_history::{Entry, ServiceHistory, entries_of};
use kafka::ids::TopicPartition;
use kafka::time::Micros;
use simulator::base::layout::{counted, few};
use simulator::language::grammar::step::expectation::{Dataset, Guarantee};

/// How long the faults wait for what a correct service may never do: the first commit of a group, or the first id in an
/// input that only the services write. It is above the default `commit.interval.ms` of Kafka Streams.
pub(super) const FIRST_COMMIT: Micros = Micros(35_000_000);

/// How long they wait for a partition that the feed may never reach, because of its keys.
const FIRST_RECORD: Micros = Micros(10_000_000);

/// What a system that works would have done.
pub(crate) enum Lack<'a> {
    /// No id of this feed was accepted.
    Acceptance(Dataset),
    /// The first output of this flow has no id of its input.
    Output(&'a Flow),
}

impl<'a> Lack<'a> {
    /// Returns the first thing that the system has never done.
    pub fn of(service: &ServiceHistory, flows: &'a Flows) -> Option<Lack<'a>> {
        let is_refused = |feed: &Dataset| {
            !service.plan.must_never_arrive(*feed)
                && !entries_of(*feed, &service.observed.logs).any(Entry::is_committed)
        };
        if let Some(feed) = service.plan.sources().into_iter().find(is_refused) {
            return Some(Lack::Acceptance(feed));
        }
        flows.all.iter().find(|flow| lacks_output(flow, service)).map(Lack::Output)
    }

    /// Returns a clause that says what has not happened.
    pub fn symptom(&self) -> String {
        match self {
            Lack::Acceptance(Dataset::Calls(feed)) => format!("the command of {feed} has never succeeded"),
            Lack::Acceptance(feed) => format!("Kafka has accepted no record of {feed}"),
            Lack::Output(flow) => {
                let input = flow.expectation.input;
                let first = flow.expectation.outputs[0];
                let reached = flow.arrived_in.iter().filter(|(_, count)| **count > 0);
                let others: Vec<String> = reached
                    .map(|(output, count)| {
                        format!("{} reached {output}", counted(*count, "record", "records"))
                    })
                    .collect();
                if others.is_empty() {
                    format!("no record of {input} has reached {first}")
                } else {
                    format!("no record of {input} has reached {first}, but {}", few(&others, " and "))
                }
            }
        }
    }
}

fn has_entry(output: Dataset, service: &ServiceHistory) -> bool {
    entries_of(output, &service.observed.logs).any(|entry| entry.is_committed() && !entry.is_fed)
}

fn lacks_output(flow: &Flow, service: &ServiceHistory) -> bool {
    let guarantee = flow.expectation.guarantee;
    if guarantee == Guarantee::Never || flow.unreadable.is_some() || flow.records == 0 {
        return false;
    }
    let first = flow.expectation.outputs[0];
    // The runs without faults decide what a filter owes. They cannot show that it rejects everything.
    if guarantee.needs_baseline() {
        return flow.arrived > 0 && !has_entry(first, service);
    }
    flow.arrived_in[&first] == 0
}

/// Returns whether some store of an expectation has not been read yet.
pub(crate) fn has_unread_store(service: &ServiceHistory) -> bool {
    let mut datasets = service.plan.expectations.iter().flat_map(|expectation| expectation.datasets());
    datasets.any(|dataset| service.is_unread(dataset))
}

/// Returns whether the faults may begin, after the feed has run without them for the time `waited`.
pub(crate) fn has_worked(service: &ServiceHistory, waited: Micros) -> bool {
    let flows = Flows::of(service);
    let is_early = waited < FIRST_COMMIT.min(service.plan.catch_up);
    let may_get_output = |flow: &Flow| {
        flow.expectation.guarantee != Guarantee::Never && !has_entry(flow.expectation.outputs[0], service)
    };
    if Lack::of(service, &flows).is_some() || has_unread_store(service) {
        return false;
    }
    let awaits_output = is_early && flows.all.iter().any(may_get_output);
    !awaits_output && !awaits_commit(service, waited, is_early)
}

/// Without a committed offset, `auto.offset.reset` decides where the next consumer of a partition begins. A group in
/// production has had its offsets for long.
fn awaits_commit(service: &ServiceHistory, waited: Micros, is_early: bool) -> bool {
    let work = || service.observed.conduct.work.values();
    let fed =
        service.positions.offsets.keys().filter(|partition| service.plan.fed.contains(&partition.topic));
    for partition in fed {
        let mut groups = work().flat_map(|work| work.groups_of(partition.topic)).peekable();
        if groups.peek().is_none() {
            if is_early && work().any(|work| work.is_member && work.received.is_some()) {
                return true;
            }
            continue;
        }
        let lacks_commit = groups.any(|group| service.positions.committed(group, *partition).is_none());
        if lacks_commit && (waited < FIRST_RECORD || has_record(*partition, service)) {
            return true;
        }
    }
    // A member that has not received a record yet may be about to.
    is_early && !service.plan.fed.is_empty() && work().all(|work| work.received.is_none())
}

fn has_record(partition: TopicPartition, service: &ServiceHistory) -> bool {
    let mut entries = entries_of(Dataset::Topic(partition.topic), &service.observed.logs);
    entries
        .any(|entry| entry.is_committed() && entry.position.place().is_some_and(|(own, _)| own == partition))
}
