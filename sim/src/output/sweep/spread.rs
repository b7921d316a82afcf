//! Compares settings over many seeds: for each setting value, reports the median, maximum and minimum of every
//! statistic, and the seed of the worst run.

use super::columns::{COLUMNS, Column};
use super::measured::{Measured, left, names};
use super::sheet::{Line, Sheet};
use crate::output::range::{Cells, Range};
use crate::output::run_report::judged_alike;
use crate::output::tally::{Alike, Tally};
use kafka::collections::SharedSort;
use serde_json::{Value as Json, json};
use simulator::language::check::given::Given;
use simulator::runner::{Aborted, RunResult, Unmet};

/// The outcome of running a scenario with one random seed and one combination of settings. These outcomes are used to
/// compare settings over many seeds.
pub struct Sample {
    seed: u64,
    /// The statistics of the run, one for each column of the table that compares settings. `None` if the run was
    /// aborted.
    figures: Option<Vec<Option<u64>>>,
    verdict: String,
    missed: Vec<Unmet>,
}

impl Sample {
    /// Collects the statistics of the scenario's run with `seed`, for a comparison of settings over many seeds. The run
    /// must have had metrics enabled.
    pub fn new(seed: u64, run: Result<RunResult, Box<Aborted>>) -> Sample {
        match run {
            Ok(result) => {
                let came = Measured::of(&result, Json::Null);
                let figures = COLUMNS.iter().map(|column| (column.value)(&came)).collect();
                Sample {
                    seed,
                    figures: Some(figures),
                    verdict: came.after_stalls(judged_alike(&result)),
                    missed: came.missed,
                }
            }
            Err(aborted) => {
                let verdict = format!("run aborted: {}", aborted.problem.what);
                Sample { seed, figures: None, verdict, missed: Vec::new() }
            }
        }
    }
}

/// The outcomes of running a scenario with one combination of setting values, once for each of many seeds.
pub struct Spread {
    given: Vec<Given>,
    samples: Vec<Sample>,
}

impl Spread {
    /// Groups the runs of a scenario that used the settings in `given`. `samples` has the outcome of one run per seed,
    /// and must not be empty.
    pub fn new(given: Vec<Given>, samples: Vec<Sample>) -> Spread {
        assert!(!samples.is_empty(), "every combination of settings has at least one run");
        Spread { given, samples }
    }

    /// Returns the minimum, median and maximum of the statistic in one table column, over the runs with all seeds.
    /// Aborted runs are ignored.
    fn range(&self, column: usize) -> Option<Range> {
        let figures = self.samples.iter().filter_map(|sample| {
            let figure = sample.figures.as_ref()?[column]?;
            Some((sample.seed, figure))
        });
        Range::of(figures)
    }

    /// Groups the runs by their violated properties and their reasons for losing records. Groups that have a violation
    /// or a loss come first, and larger groups come before smaller ones.
    fn kinds(&self) -> Vec<Alike> {
        let mut tally = Tally::default();
        self.samples.iter().for_each(|sample| tally.add(sample.seed, &sample.verdict));
        let Tally(mut kinds) = tally;
        let is_harmless = |kind: &Alike| kind.verdict == simulator::language::grammar::file::NOTHING_BROKEN;
        kinds.shared_sort_by_key(|kind| (is_harmless(kind), usize::MAX - kind.runs));
        kinds
    }

    /// Returns how many runs did not meet the expectations of the scenario file, and also returns the first of those
    /// runs.
    fn missed(&self) -> (usize, Option<&Sample>) {
        let mut missed = self.samples.iter().filter(|sample| !sample.missed.is_empty());
        let first = missed.next();
        (first.iter().count() + missed.count(), first)
    }

    /// Returns the number of seeds for which the run with this combination of settings was not aborted.
    fn ended(&self) -> usize {
        self.samples.iter().filter(|sample| sample.figures.is_some()).count()
    }

    fn lines(&self) -> Vec<Line> {
        let total_runs = self.samples.len();
        let (mut least, mut median, mut most) = (Vec::new(), Vec::new(), Vec::new());
        for (place, column) in COLUMNS.iter().enumerate() {
            let cells =
                self.range(place).map(|range| range.cells(column.is_gain, |value| column.text(Some(value))));
            let cells =
                cells.unwrap_or_else(|| Cells { least: "-".into(), median: "-".into(), most: "-".into() });
            least.push(cells.least);
            median.push(cells.median);
            most.push(cells.most);
        }
        let is_alike = most == median && least == median;
        let mut rows = vec![(if is_alike { "all" } else { "median" }, median.clone())];
        if !is_alike {
            rows.push(("most", most));
            rows.extend((least != median).then_some(("least", least)));
        }
        let kinds = self.kinds();
        let verdicts: Vec<String> = match &kinds[..] {
            [only] => vec![only.verdict.clone()],
            many => Vec::from_iter(many.iter().map(|Alike { verdict, runs, first_seed }| {
                format!("{verdict} ({runs} of {total_runs}, seed {first_seed})")
            })),
        };
        let expected = match (self.missed().0, self.ended()) {
            (_, 0) => String::new(),
            (0, _) => "yes".to_owned(),
            (missed, ended) if missed == ended => "no".to_owned(),
            (missed, ended) => format!("{} of {ended}", ended - missed),
        };
        let given: Vec<String> = self.given.iter().map(|(_, value)| value.clone()).collect();
        let count = if self.ended() == 0 { verdicts.len() } else { rows.len().max(verdicts.len()) };
        (0..count)
            .map(|place| {
                let row = rows.get(place).filter(|_| self.ended() > 0);
                Line {
                    given: if place == 0 { given.clone() } else { vec![String::new(); given.len()] },
                    label: Some(row.map_or("", |(label, _)| *label)),
                    cells: row.map(|(_, cells)| cells.clone()),
                    expected: if place == 0 { expected.clone() } else { String::new() },
                    verdict: verdicts.get(place).cloned().unwrap_or_default(),
                }
            })
            .collect()
    }

    /// Returns a JSON summary of the runs with one combination of settings. It has the minimum, median and maximum of
    /// each statistic over all seeds.
    pub fn json(&self) -> Json {
        let set: serde_json::Map<String, Json> =
            self.given.iter().map(|(name, value)| (name.clone(), json!(value))).collect();
        let figure = |(place, column): (usize, &Column)| {
            let range = self.range(place)?;
            let of = |value| column.json(Some(value));
            let figure = json!({
                "least": of(range.least),
                "median": of(range.median),
                "most": of(range.most),
                "seed_of_least": range.seed_of_least,
                "seed_of_most": range.seed_of_most,
            });
            Some((column.key.to_owned(), figure))
        };
        let figures: serde_json::Map<String, Json> = COLUMNS.iter().enumerate().filter_map(figure).collect();
        let verdicts = self
            .kinds()
            .into_iter()
            .map(|it| json!({ "verdict": it.verdict, "runs": it.runs, "first_seed": it.first_seed }));
        json!({
            "set": set,
            "runs": self.samples.len(),
            "broken_off": self.samples.len() - self.ended(),
            "as_the_file_expects": self.ended() - self.missed().0,
            "figures": figures,
            "verdicts": verdicts.collect::<Vec<_>>(),
        })
    }
}

/// Chooses one run for the user to inspect after settings have been compared over many seeds. Trial prints a `trial
/// run` command for this run below the table of results. Returns the run's settings and seed, which are chosen as
/// follows:
///
/// 1. Take the first statistic in the table that varies with the seed.
/// 2. Take the settings under which that statistic varies most.
/// 3. Take the seed that gave the worst value with those settings.
pub fn example(spreads: &[Spread]) -> Option<(&[Given], u64)> {
    let furthest = |(place, column): (usize, &Column)| {
        let ranges = spreads.iter().filter_map(|spread| Some((spread, spread.range(place)?)));
        let differing = ranges.filter(|(_, range)| range.least != range.most);
        let (spread, range) = differing.max_by_key(|(_, range)| range.most - range.least)?;
        Some((&spread.given[..], range.seed_of_worst(column.is_gain)))
    };
    COLUMNS.iter().enumerate().find_map(furthest)
}

/// Returns a heading and one row for each run, with all figures under their JSON keys. A cell is empty if there was
/// nothing to measure.
pub fn each_run(spreads: &[Spread]) -> Vec<Vec<String>> {
    let mut head = spreads.first().map_or(Vec::new(), |spread| names(&spread.given));
    head.extend(["seed", "verdict", "as_the_file_expects"].map(str::to_owned));
    head.extend(COLUMNS.iter().map(|column| column.key.to_owned()));
    let mut rows = vec![head];
    for (spread, sample) in
        spreads.iter().flat_map(|spread| spread.samples.iter().map(move |it| (spread, it)))
    {
        let mut row: Vec<String> = spread.given.iter().map(|(_, value)| value.clone()).collect();
        let is_as_expected = sample.figures.is_some() && sample.missed.is_empty();
        row.extend([sample.seed.to_string(), sample.verdict.clone(), is_as_expected.to_string()]);
        let cell = |(place, column): (usize, &Column)| {
            Some(column.json(Some(sample.figures.as_ref()?[place]?)).to_string())
        };
        row.extend(COLUMNS.iter().enumerate().map(|column| cell(column).unwrap_or_default()));
        rows.push(row);
    }
    rows
}

/// Returns the table that compares settings over many seeds.
pub fn sheet_of_seeds(spreads: &[Spread]) -> Sheet {
    let missed = spreads.iter().filter_map(|spread| {
        let (count, first) = spread.missed();
        let Sample { seed, missed, .. } = first?;
        let of = match (count, spread.samples.len()) {
            (count, all) if count == all => String::new(),
            (count, total) => format!(" (in {count} of {total} runs, such as the run with seed {seed})"),
        };
        Some((&spread.given[..], of, &missed[..]))
    });
    let names = spreads.first().map_or(Vec::new(), |spread| names(&spread.given));
    Sheet { names, lines: spreads.iter().flat_map(Spread::lines).collect(), missed: left(missed) }
}
