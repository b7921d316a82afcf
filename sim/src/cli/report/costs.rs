//! Runs incidents, and measures what they cost the clients.

use super::incidents::{Incident, Subject};
use crate::observers::trace::duration;
use crate::scenarios::given::Given;
use crate::scenarios::run::{Budget, RunResult, first_era, run_within};
use crate::scenarios::validate::ValidScenario;
use crate::search::jobs::{Jobs, in_parallel};
use kafka::time::Micros;
use serde::Serialize;
use std::ops::Range;
use std::sync::atomic::AtomicBool;

/// What one run cost, or the worst of each figure in several runs. Times are in microseconds.
#[derive(Clone, Default, Debug, Serialize)]
pub(super) struct Cost {
    pub records_sent: u64,
    /// Acknowledged records that no replica has any more.
    pub records_lost: u64,
    /// Records whose `send()` failed, had no result at the end, or was never called.
    pub records_failed: u64,
    pub records_skipped: u64,
    pub records_processed_twice: u64,
    pub records_not_processed: u64,
    pub commits_failed: u64,
    pub rebalances: u64,
    pub highest_lag: u64,
    /// The median, the 99th percentile and the maximum of the time from `send()` to its result.
    pub send_latency_us: [u64; 3],
    /// The same figures for the time from the acknowledgement to processing. `None` if nothing was read.
    pub processing_latency_us: Option<[u64; 3]>,
    pub longest_without_leader_us: u64,
    pub violated: Vec<String>,
    /// The readers that make no progress at the end, each with the reason.
    pub stalls: Vec<String>,
    /// The reason why the run did not go as the incident describes.
    pub incomplete: Option<String>,
}

/// The harm of a run, most severe kind first. The last entry is the sum of the longest waits in microseconds.
pub(super) type Harm = [u64; 6];

/// Reads one figure of a cost.
pub(super) type Figure = fn(&Cost) -> u64;

/// A figure whose change the report describes.
#[derive(Copy, Clone)]
pub(super) struct Compared {
    name: &'static str,
    pub figure: Figure,
    /// Whether the figure is a time in microseconds. Otherwise it is a count.
    pub is_time: bool,
}

impl Compared {
    /// The figures that end each comparison.
    pub const LEAST_SEVERE: [Compared; 3] = [
        Compared::count("records processed twice", |cost| cost.records_processed_twice),
        Compared { name: "the longest wait of a producer", figure: Cost::longest_send, is_time: true },
        Compared { name: "the longest wait of a consumer", figure: Cost::longest_processing, is_time: true },
    ];

    pub const fn count(name: &'static str, figure: Figure) -> Compared {
        Compared { name, figure, is_time: false }
    }

    /// Describes a change of the figure, such as `failed records from 7 to 0`.
    pub fn change(self, before: u64, after: u64) -> String {
        let text = |value: u64| if self.is_time { time(value) } else { value.to_string() };
        format!("{} from {} to {}", self.name, text(before), text(after))
    }
}

/// Formats a figure that is a time in microseconds.
pub(super) fn time(micros: u64) -> String {
    duration::brief(Micros(micros))
}

impl Cost {
    fn of(result: &RunResult) -> Cost {
        let (figures, experience) = (&result.figures, result.experience());
        let three = |latency: &crate::base::histogram::Histogram| {
            Some(
                [latency.quantile(500)?, latency.quantile(990)?, latency.max()?].map(|Micros(micros)| micros),
            )
        };
        Cost {
            records_sent: figures.wanted(),
            records_lost: figures.lost,
            records_failed: figures.failed() + figures.unanswered + figures.never_sent,
            records_skipped: experience.total(|reader| reader.skipped),
            records_processed_twice: experience.total(|reader| reader.processed_twice),
            records_not_processed: experience.total(|reader| reader.unprocessed),
            commits_failed: experience.total(|reader| reader.failed_commits),
            rebalances: experience.total(|reader| reader.rebalances.count),
            highest_lag: experience.highest_lag(),
            send_latency_us: three(&experience.send_latency).unwrap_or_default(),
            processing_latency_us: three(&experience.processing_latency),
            longest_without_leader_us: figures.leaderless().0,
            violated: result.verdict.violates.clone(),
            stalls: experience.stalls_in_words(),
            incomplete: result.unmet.iter().chain(&result.missed).next().map(|unmet| unmet.what.clone()),
        }
    }

    pub fn longest_send(&self) -> u64 {
        self.send_latency_us[2]
    }

    pub fn longest_processing(&self) -> u64 {
        self.processing_latency_us.map_or(0, |latency| latency[2])
    }

    pub fn harm(&self) -> Harm {
        [
            self.records_lost + self.records_skipped,
            (self.violated.len() + self.stalls.len() + self.incomplete.iter().count()) as u64,
            self.records_failed,
            self.records_not_processed,
            self.records_processed_twice,
            self.longest_send() + self.longest_processing(),
        ]
    }

    /// Keeps the worse of each figure.
    fn add(&mut self, other: &Cost) {
        macro_rules! worst {
            ($($field:ident)*) => {$(self.$field = self.$field.max(other.$field);)*};
        }
        worst!(records_sent records_lost records_failed records_skipped records_processed_twice);
        worst!(records_not_processed commits_failed rebalances highest_lag longest_without_leader_us);
        self.send_latency_us = larger_of_each(self.send_latency_us, other.send_latency_us);
        self.processing_latency_us = [self.processing_latency_us, other.processing_latency_us]
            .into_iter()
            .flatten()
            .reduce(larger_of_each);
        let new: Vec<String> =
            other.violated.iter().filter(|name| !self.violated.contains(name)).cloned().collect();
        self.violated.extend(new);
        if self.stalls.is_empty() {
            self.stalls.clone_from(&other.stalls);
        }
        self.incomplete = self.incomplete.take().or_else(|| other.incomplete.clone());
    }
}

fn larger_of_each(one: [u64; 3], other: [u64; 3]) -> [u64; 3] {
    [0, 1, 2].map(|index| one[index].max(other[index]))
}

/// The runs of one incident.
#[derive(Clone, Debug)]
pub(super) struct Runs {
    /// The worst of each figure over all seeds.
    pub worst: Cost,
    /// The seed of the most harmful run, and its cost.
    pub seed: u64,
    pub of_seed: Cost,
}

/// One incident, with its runs or with the reason why it does not apply.
#[derive(Clone, Debug)]
pub(super) struct Row {
    pub incident: Incident,
    pub runs: Result<Runs, String>,
}

/// Returns the incidents that ran, each with its worst figures.
pub(super) fn measured(rows: &[Row]) -> impl Iterator<Item = (Incident, &Cost)> + Clone {
    rows.iter().filter_map(|row| Some((row.incident, &row.runs.as_ref().ok()?.worst)))
}

/// Runs each scenario with its seed, in parallel. The progress bar shows `what`.
pub(super) fn run_all(runs: &[(&ValidScenario, u64)], what: &str) -> Vec<Cost> {
    let run = |index: usize| {
        let (ready, seed) = runs[index];
        match run_within(ready, first_era(ready), seed, false, Budget::default()) {
            Ok(result) => Cost::of(&result),
            Err(aborted) => Cost { incomplete: Some(aborted.problem.what), ..Cost::default() },
        }
    };
    let (mut costs, stop) = (Vec::new(), AtomicBool::new(false));
    in_parallel(&Jobs { count: runs.len(), threads: None, at_most: None, stop: &stop }, run, |cost, bar| {
        bar.set_message(what.to_owned());
        costs.push(cost);
        true
    });
    costs
}

/// Runs each incident with each seed.
pub(super) fn rows(
    subject: &Subject,
    incidents: &[Incident],
    set: &[Given],
    seeds: &Range<u64>,
    what: &str,
) -> Vec<Row> {
    let scenarios: Vec<_> = incidents.iter().map(|incident| subject.scenario(*incident, set)).collect();
    let runs: Vec<_> =
        scenarios.iter().flatten().flat_map(|ready| seeds.clone().map(move |seed| (ready, seed))).collect();
    let mut costs = run_all(&runs, what).into_iter();
    let mut next_runs = || {
        let own: Vec<(u64, Cost)> = seeds.clone().zip(costs.by_ref()).collect();
        let (seed, of_seed) =
            own.iter().rev().max_by_key(|(_, cost)| cost.harm()).expect("a range has a seed").clone();
        let mut worst = of_seed.clone();
        own.iter().for_each(|(_, cost)| worst.add(cost));
        Runs { worst, seed, of_seed }
    };
    let row = |(incident, ready): (&Incident, &Result<_, String>)| Row {
        incident: *incident,
        runs: ready.as_ref().map(|_| next_runs()).map_err(String::clone),
    };
    incidents.iter().zip(&scenarios).map(row).collect()
}
