//! Finds the times in which a service made no progress, although it could work.

use super::flow::Flow;
use crate::harness::run_history::controls::PartitionStall;
use crate::harness::run_history::{Entry, ServiceHistory, entries_of};
use kafka::collections::SharedSort;
use kafka::ids::TopicPartition;
use kafka::time::{Micros, Time};
use simulator::base::part_name::PartName;
use simulator::language::grammar::step::expectation::Dataset;

/// The longest stall that is not reported.
pub(crate) const UNREMARKABLE_STALL: Micros = Micros(60_000_000);

#[derive(Clone, Debug)]
pub(crate) struct Stall {
    /// What did not happen, as in `the service did not advance orders-0`.
    what: String,
    /// The partition whose records have waited, if the stall is that of one.
    pub partition: Option<TopicPartition>,
    pub since: Time,
    pub until: Time,
    /// The part of that time in which the service could work.
    pub waited: Micros,
}

impl Stall {
    fn between(what: String, since: Time, until: Time, service: &ServiceHistory) -> Stall {
        let waited = service.observed.controls.calm.between(since, until);
        Stall { what, partition: None, since, until, waited }
    }

    pub(super) fn of_partition(stall: &PartitionStall) -> Stall {
        let at = |millis: u64| Time(millis.saturating_mul(1000));
        Stall {
            what: format!("the service did not advance {}", stall.partition),
            partition: partition_called(&stall.partition),
            since: at(stall.since_ms),
            until: at(stall.until_ms),
            waited: at(stall.waited_ms).since(Time::ZERO),
        }
    }

    pub fn sentence(&self) -> String {
        format!(
            "{what} for {waited} without an active fault, between {since} and {until}",
            what = self.what,
            waited = in_seconds(self.waited),
            since = in_seconds(self.since.since(Time::ZERO)),
            until = in_seconds(self.until.since(Time::ZERO))
        )
    }
}

/// The longest stalls of a run that have ended. One that never ends shows in the run's ending, or as missing output.
pub(super) struct Stalls {
    /// The run ends as soon as a partition stalls for too long, so this one has not.
    of_partition: Option<Stall>,
    /// A stall of a system's output, or of the acceptance of its feeds.
    of_system: Option<Stall>,
    limit: Option<Micros>,
}

impl Stalls {
    pub fn of(service: &ServiceHistory, flows: &[Flow]) -> Stalls {
        let controls = &service.observed.controls;
        let of_partition = controls.stall.as_ref().map(Stall::of_partition);
        let mut all = Vec::from_iter(flows.iter().filter_map(|flow| longest_gap(flow, service)));
        for feed in service.observed.system.refusals.keys() {
            all.extend(refusals(*feed, service).into_iter().filter(|one| one.has_ended).map(|one| one.stall));
        }
        // A history has the times at which faults were active only if it has the limit, and a stall needs them.
        let of_system =
            all.into_iter().max_by_key(|stall| stall.waited).filter(|_| controls.longest_stall.is_some());
        Stalls { of_partition, of_system, limit: controls.longest_stall }
    }

    /// Returns the stall that fails the run, if there is one.
    pub fn too_long(&self) -> Option<&Stall> {
        self.of_system.as_ref().filter(|stall| self.limit.is_some_and(|limit| stall.waited >= limit))
    }

    /// Returns the longest stall, if it is long enough to be reported.
    pub fn remarkable(&self) -> Option<&Stall> {
        let longest = self.of_partition.iter().chain(&self.of_system).max_by_key(|stall| stall.waited);
        longest.filter(|stall| stall.waited > UNREMARKABLE_STALL)
    }
}

/// Returns the longest time in which no id arrived, although one was on its way.
fn longest_gap(flow: &Flow, service: &ServiceHistory) -> Option<Stall> {
    let mut journeys = flow.journeys.clone();
    journeys.shared_sort_by_key(|journey| journey.arrival);
    let calm = &service.observed.controls.calm;
    let mut longest: Option<(Micros, Time, Time)> = None;
    let mut earliest_departure = Time::NEVER;
    for (index, journey) in journeys.iter().enumerate().rev() {
        earliest_departure = earliest_departure.min(journey.departed);
        let previous = index.checked_sub(1).map_or(Time::ZERO, |previous| journeys[previous].arrival.latest);
        let since = previous.max(earliest_departure);
        let until = journey.arrival.earliest;
        longest = longest.max(Some((calm.between(since, until), since, until)));
    }
    let (_, since, until) = longest?;
    let what = format!("no id of {} reached {}", flow.expectation.input, flow.outputs());
    Some(Stall::between(what, since, until, service))
}

/// Calls of a feed that have all failed, after an earlier one was accepted.
pub(super) struct Refusals {
    pub stall: Stall,
    /// Whether a later call was accepted.
    has_ended: bool,
}

pub(super) fn refusals(feed: PartName, service: &ServiceHistory) -> Vec<Refusals> {
    let dataset = Dataset::Calls(feed);
    if service.plan.must_never_arrive(dataset) {
        return Vec::new();
    }
    let mut calls: Vec<&Entry> = entries_of(dataset, &service.observed.logs).collect();
    calls.shared_sort_by_key(|call| call.at);
    let first_accepted = calls.iter().position(|call| call.is_committed()).unwrap_or(calls.len());
    let mut all = Vec::new();
    let mut series =
        calls[first_accepted..].chunk_by(|one, next| one.is_committed() == next.is_committed()).peekable();
    while let Some(calls) = series.next() {
        if let [first, .., last] = calls
            && !first.is_committed()
        {
            let stall = Stall::between(format!("no id of {feed} was accepted"), first.at, last.at, service);
            all.push(Refusals { stall, has_ended: series.peek().is_some() });
        }
    }
    all
}

/// Returns the partition that an event of a session names, such as `orders-0`.
pub(crate) fn partition_called(name: &str) -> Option<TopicPartition> {
    let (topic, number) = name.rsplit_once('-')?;
    Some(TopicPartition::new(topic, number.parse().ok()?))
}

/// Returns a duration as in `12.4 s`.
pub(crate) fn in_seconds(span: Micros) -> String {
    format!("{}.{} s", span.millis() / 1000, span.millis() / 100 % 10)
}
