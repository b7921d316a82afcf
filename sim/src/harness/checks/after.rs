//! The control after the faults, for the feeds that are commands: their ids must be accepted again.
//!
//! That the ids of the last round arrive is part of each expectation.

use super::failure::{Kind, ServiceFailure};
use crate::harness::plan::ServicePlan;
use crate::harness::run_history::{Ending, Entry, Observations, ServiceHistory, entries_of};
use kafka::time::Micros;
use simulator::base::layout::counted;
use simulator::base::part_name::PartName;
use simulator::language::grammar::step::expectation::Dataset;
use simulator::language::grammar::words::Span;

/// The first calls of a feed, which show whether its service refuses some ids on purpose. No more than these must be
/// accepted in a row.
const SAMPLE: usize = 6;

/// The calls of one feed before its last round, and in it.
struct Calls<'a> {
    earlier: &'a [Entry],
    last: &'a [Entry],
}

impl<'a> Calls<'a> {
    fn of(feed: PartName, observed: &'a Observations) -> Option<Calls<'a>> {
        let dataset = Dataset::Calls(feed);
        let count = observed.controls.last_round.as_ref()?.earlier_calls.get(&dataset)?;
        let (earlier, last) = observed.logs[&dataset].entries.split_at(*count);
        Some(Calls { earlier, last })
    }

    /// Returns how many ids must be accepted in a row.
    fn needed(&self, feed: PartName, plan: &ServicePlan) -> usize {
        let sample = &self.earlier[..self.earlier.len().min(SAMPLE)];
        let is_meant_to_fail =
            plan.must_never_arrive(Dataset::Calls(feed)) && !sample.first().is_some_and(Entry::is_committed);
        if is_meant_to_fail || !self.earlier.iter().any(Entry::is_committed) {
            return 0;
        }
        if !sample.iter().all(Entry::is_committed) {
            return 1;
        }
        // The instances of a service take turns, and only one of them may be dead.
        let services = plan.system.iter().flat_map(|system| &system.services);
        let instances = services.filter(|service| service.listens).map(|service| service.instances).max();
        (usize::from(instances.unwrap_or(0)) + 1).min(sample.len())
    }
}

/// Returns whether the last round of a feed has shown that its ids are accepted as they were before the faults.
pub(crate) fn is_accepted_again(feed: PartName, plan: &ServicePlan, observed: &Observations) -> bool {
    let Some(calls) = Calls::of(feed, observed) else { return false };
    let in_a_row = calls.last.iter().rev().take_while(|call| call.is_committed()).count();
    !calls.last.is_empty() && in_a_row >= calls.needed(feed, plan)
}

/// Returns a failure for each feed whose ids were not accepted again.
pub(super) fn failures(service: &ServiceHistory) -> Vec<ServiceFailure> {
    let observed = &service.observed;
    let mut failures = Vec::new();
    if !matches!(service.ending, Some(Ending::Done | Ending::OutOfTime { .. })) {
        return failures;
    }
    for (feed, refusal) in &observed.system.refusals {
        let Some((calls, round)) = Calls::of(*feed, observed).zip(observed.controls.last_round.as_ref())
        else {
            continue;
        };
        let Some(last) = calls.last.last().filter(|_| !is_accepted_again(*feed, &service.plan, observed))
        else {
            continue;
        };
        let elapsed = last.at.since(round.began);
        if observed.controls.calm.between(round.began, last.at).0 < elapsed.0 / 2 {
            let message = format!("not judged: the service refuses {feed}, but the faults have not ended");
            failures.push(ServiceFailure::new(Kind::NotJudged, message, None));
            continue;
        }
        let refused = calls.last.iter().filter(|call| !call.is_committed()).count();
        let sent = counted(calls.last.len() as u64, "id", "ids");
        let share = if refused == calls.last.len() { "all".to_owned() } else { format!("{refused}") };
        let message = format!(
            "the service keeps refusing {feed}: in {time} after the faults, it refused {share} of {sent}; last, {why}",
            time = Span(Micros(elapsed.0.next_multiple_of(1_000_000))),
            why = refusal.message
        );
        let mut failure = ServiceFailure::new(Kind::KeepsRefusing, message, None);
        failure.output = Some(refusal.output.clone()).filter(|lines| !lines.is_empty());
        failures.push(failure);
    }
    failures
}

/// Names the fed topics that have got no record after the faults, so that the control says nothing about them.
pub(super) fn notes(service: &ServiceHistory) -> Vec<String> {
    let Some(round) = service.observed.controls.last_round.as_ref().filter(|_| service.ending.is_some())
    else {
        return Vec::new();
    };
    let mut notes = Vec::new();
    for topic in &service.plan.fed {
        if entries_of(Dataset::Topic(*topic), &service.observed.logs).all(|entry| entry.at < round.began) {
            notes.push(format!(
                "not tested: {topic} after the faults, because Kafka accepted no further record"
            ));
        }
    }
    notes
}
