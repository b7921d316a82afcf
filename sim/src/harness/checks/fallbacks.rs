//! The control after the faults, for the outputs: each one that has had ids before must get some of the last round.
//!
//! A service with a circuit breaker may send all records to its dead-letter topic for a while, and then none is lost.
//! The last round is therefore repeated until the service has had as much time as it gets for a stall.

use super::failure::{Kind, ServiceFailure};
use super::flow::{arrival, why_unreadable};
use super::records::{Records, committed};
use crate::harness::run_history::{Entry, Lane, ServiceHistory, entries_of};
use kafka::collections::{SharedSort, SortedMap};
use kafka::time::{Micros, Time};
use simulator::base::layout::few;
use simulator::base::real_programs::incident::Incident;
use simulator::language::grammar::step::expectation::{Dataset, Expectation, Guarantee};
use simulator::language::grammar::words::Span;

/// An output has failed only if it would get no id by chance in less than one of this many runs.
const ODDS: u128 = 1000;

/// The number of ids that an output besides the first must have had before the faults.
const LEAST_EARLIER_IDS: usize = 2;

/// An output that has got no id of the last round.
pub(crate) struct Silence {
    expectation: String,
    output: Dataset,
    /// The partition of the input, if only its ids are meant. Each instance may have a circuit breaker of its own.
    source: Option<Lane>,
    /// The number of ids that it has got, and the number of those that were fed up to its last one.
    got: usize,
    among: usize,
    /// The number of ids in the last round and its repetitions.
    missed: usize,
    /// The other outputs that have got some of those, each with their number.
    fallbacks: Vec<(Dataset, usize)>,
}

/// An id of an expectation's input.
#[derive(Clone)]
struct Fed<'a> {
    id: &'a str,
    at: Time,
    lane: Lane,
    outputs: Vec<&'a Entry>,
}

impl Fed<'_> {
    fn is_in(&self, output: Dataset) -> bool {
        self.outputs.iter().any(|entry| entry.is_in(output))
    }

    fn arrived_at(&self, output: Dataset, service: &ServiceHistory) -> Option<Time> {
        let own = Vec::from_iter(self.outputs.iter().copied().filter(|entry| entry.is_in(output)));
        Some(arrival(self.id, &own, service)?.latest)
    }
}

/// Returns the ids of the input that a feed has sent, in the order in which it has.
fn fed_ids<'a>(expectation: &Expectation, service: &'a ServiceHistory) -> Vec<Fed<'a>> {
    let records = Records::of(expectation, &service.observed.logs);
    let mut all = Vec::new();
    for source in service.plan.sources() {
        for entry in entries_of(source, &service.observed.logs).filter(|entry| entry.is_committed()) {
            let Some(id) = entry.id.as_deref() else { continue };
            // A topic that is fed and is an output too has the service's answers with the same ids.
            let is_answer = !entry.is_fed && expectation.outputs.iter().any(|output| entry.is_in(*output));
            if records.inputs.contains_key(id) && !is_answer {
                all.push(Fed {
                    id,
                    at: entry.at,
                    lane: entry.position.lane,
                    outputs: committed(records.outputs_of(id)),
                });
            }
        }
    }
    all.shared_sort_by_key(|fed| fed.at);
    all
}

/// Returns the first sign of a fault after the time `since`.
fn first_fault(since: Time, service: &ServiceHistory, incidents: &[Incident]) -> Time {
    let observed = &service.observed;
    let faults = incidents.iter().filter(|incident| incident.what.is_fault()).map(|incident| incident.at);
    let troubles = observed.conduct.troubles.iter().filter(|series| !series.trouble.is_routine());
    let signs = faults.chain(troubles.map(|series| series.began)).chain(observed.controls.calm.hindrances());
    signs.filter(|at| *at > since).min().unwrap_or(Time::NEVER)
}

/// Returns the outputs that a working service uses: the first, and those that have had ids beside it before any fault.
fn outputs_in_use(
    expectation: &Expectation,
    earlier: &[Fed<'_>],
    service: &ServiceHistory,
    incidents: &[Incident],
) -> Vec<Dataset> {
    let arrivals = |output| earlier.iter().filter_map(move |fed| fed.arrived_at(output, service));
    let (first, others) = expectation.outputs.split_first().expect("an expectation has an output");
    let Some(since) = arrivals(*first).min() else { return Vec::new() };
    let before_faults = since..first_fault(since, service, incidents);
    let is_used = |output: &&Dataset| {
        arrivals(**output).filter(|at| before_faults.contains(at)).count() >= LEAST_EARLIER_IDS
    };
    [first].into_iter().chain(others.iter().filter(is_used)).copied().collect()
}

/// Returns the outputs that have had ids before the faults, and none of the last round so far.
pub(crate) fn silences(service: &ServiceHistory, incidents: &[Incident]) -> Vec<Silence> {
    let mut silences = Vec::new();
    let Some(round) = &service.observed.controls.last_round else { return silences };
    for expectation in &service.plan.expectations {
        let guarantee = expectation.guarantee;
        // The runs without faults show where each id belongs.
        if guarantee == Guarantee::Never
            || guarantee.needs_baseline()
            || why_unreadable(expectation, service).is_some()
        {
            continue;
        }
        let all = fed_ids(expectation, service);
        let earlier = &all[..all.partition_point(|fed| fed.at < round.began)];
        for output in outputs_in_use(expectation, earlier, service, incidents) {
            match Silence::of(expectation, output, &all, round.began) {
                Some(silence) => silences.push(silence),
                None if output == expectation.outputs[0] => {
                    silences.extend(silence_of_partition(expectation, &all, round.began));
                }
                None => {}
            }
        }
    }
    silences
}

/// Returns a partition of the input whose ids have mostly reached the first output, and now reach only others.
fn silence_of_partition(expectation: &Expectation, all: &[Fed<'_>], last_round: Time) -> Option<Silence> {
    let mut by_lane: SortedMap<Lane, Vec<Fed<'_>>> = SortedMap::new();
    for fed in all {
        by_lane.entry(fed.lane).or_default().push(fed.clone());
    }
    let mut silences = Vec::new();
    for (lane, ids) in by_lane {
        let Some(silence) = Silence::of(expectation, expectation.outputs[0], &ids, last_round) else {
            continue;
        };
        if 2 * silence.got > silence.among && !silence.fallbacks.is_empty() {
            silences.push(Silence { source: Some(lane), ..silence });
        }
    }
    silences.into_iter().max_by_key(Silence::is_significant)
}

impl Silence {
    /// Returns `None` unless `output` has got some of `ids` before the last round, and none of those since.
    fn of(expectation: &Expectation, output: Dataset, ids: &[Fed<'_>], last_round: Time) -> Option<Silence> {
        let (earlier, last) = ids.split_at(ids.partition_point(|fed| fed.at < last_round));
        let count = |ids: &[Fed<'_>], output| ids.iter().filter(|fed| fed.is_in(output)).count();
        if last.is_empty() || count(last, output) > 0 {
            return None;
        }
        let others = expectation.outputs.iter().map(|other| (*other, count(last, *other)));
        Some(Silence {
            expectation: expectation.to_string(),
            output,
            source: None,
            got: count(earlier, output),
            among: 1 + earlier.iter().rposition(|fed| fed.is_in(output))?,
            missed: last.len(),
            fallbacks: others.filter(|(_, count)| *count > 0).collect(),
        })
    }

    /// Returns whether so many ids in a row would hardly miss the output by chance, by Laplace's rule of succession.
    fn is_significant(&self) -> bool {
        const CERTAIN: u128 = 1 << 64;
        let mut chance = CERTAIN;
        for earlier in 0..self.missed {
            chance =
                chance * (self.among - self.got + 1 + earlier) as u128 / (self.among + 2 + earlier) as u128;
        }
        chance * ODDS < CERTAIN
    }

    /// Returns the failure if the service has had its time, and otherwise a note about what is not tested.
    pub(super) fn judge(&self, service: &ServiceHistory) -> Result<ServiceFailure, String> {
        let controls = &service.observed.controls;
        let round = controls.last_round.as_ref().expect("the last round has begun");
        let latest = round.repetitions.last().copied().unwrap_or(round.began);
        let Silence { output, got, among, missed, .. } = self;
        let source = self.source.map_or(String::new(), |lane| format!(" of {lane}"));
        let has_had_time = controls.longest_stall.is_some_and(|limit| {
            latest >= round.began + limit && controls.calm.between(round.began, latest).0 >= limit.0 / 2
        });
        if !has_had_time || !self.is_significant() {
            return Err(format!(
                "not tested: {output} at the end of the run, because it got none of the last {missed} ids{source}"
            ));
        }
        let fallbacks =
            Vec::from_iter(self.fallbacks.iter().map(|(other, count)| format!("{count} reached {other}")));
        let (what, instead) = if fallbacks.is_empty() {
            (format!("no longer writes to {output}"), String::new())
        } else {
            ("keeps using a fallback".to_owned(), format!("; {}", few(&fallbacks, " and ")))
        };
        let message = format!(
            "the service {what}: {output} got {got} of the first {among} ids{source}, but none of the {missed} that \
             were fed in the last {time}{instead}",
            time = Span(Micros(latest.since(round.began).0 / 1_000_000 * 1_000_000))
        );
        let mut failure = ServiceFailure::new(Kind::Fallback, message, None);
        failure.expectation = Some(self.expectation.clone());
        Ok(failure)
    }
}
