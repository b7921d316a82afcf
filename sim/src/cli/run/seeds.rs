//! `trial run --seeds A..B`: runs a scenario in every release with every seed.
//!
//! The command prints:
//!
//! 1. A line for each run that differs from its verdict.
//! 2. A table of all results.
//! 3. A table of client statistics. Each has its minimum, median and maximum, and the seed of the worst value.

use super::arguments::RunArguments;
use super::verdicts::{demanded, difference_lines, eras_of, outcome};
use crate::cli::disks::Disks;
use crate::cli::identity::identity;
use crate::cli::options::Format;
use crate::cli::out::Out;
use crate::cli::outcome::CommandOutcome;
use crate::commands::variants::Variants;
use crate::output::range::{Cells, Range};
use crate::output::run_report;
use crate::output::tally::{Alike, Tally};
use kafka::collections::SortedSet;
use kafka::era::Era;
use simulator::base::layout::{PAGE, table, wrapped};
use simulator::language::check::validate::ValidScenario;
use simulator::language::syntax::problem::Problem;
use simulator::runner::compare::possible_cause;
use simulator::runner::run as run_trial;
use simulator::simulation::figures::{GAINS, RECORDS_READ};

/// A range of seeds that excludes its upper bound.
type Seeds = std::ops::Range<u64>;

/// The results of one run that `trial run --seeds` keeps for its summary tables.
struct Summary {
    outcome: CommandOutcome,
    verdict: String,
    hash: u64,
    events: u64,
    figures: Vec<(&'static str, u64)>,
    has_readers: bool,
    text: Option<String>,
    unmodelled: Option<Problem>,
    possible_cause: Option<String>,
}

/// The results of running one scenario with many seeds in one Kafka release.
#[derive(Default)]
struct Count {
    verdicts: Tally,
    hashes: SortedSet<u64>,
    events: u64,
    differing: u64,
    /// The seed and the client statistics of each run.
    figures: Vec<(u64, Vec<(&'static str, u64)>)>,
    has_readers: bool,
    possible_cause: Option<String>,
}

/// Runs every scenario in each of its releases, with every seed.
pub fn run(
    arguments: &RunArguments,
    all: &[ValidScenario],
    seeds: Seeds,
    disks: Option<&Disks>,
    out: &mut Out,
) -> Result<CommandOutcome, Problem> {
    let mut total = CommandOutcome::AsExpected;
    if arguments.format == Format::Text {
        out.line(&format!("seeds {}..{}", seeds.start, seeds.end));
    }
    for ready in all {
        let mut rows = vec![
            ["  release", "verdict", "runs", "first seed", "hashes", "events"].map(str::to_owned).to_vec(),
        ];
        let mut ranges = vec![["  release", "figure", "min", "median", "max"].map(str::to_owned).to_vec()];
        let mut cause = None;
        for era in eras_of(arguments, ready) {
            let count = one_era(arguments, ready, era, seeds.clone(), disks, out)?;
            if count.differing > 0 {
                total = CommandOutcome::Differs;
            }
            ranges.extend(count.ranges(era));
            for (index, Alike { verdict, runs, first_seed }) in count.verdicts.0.iter().enumerate() {
                let (hashes, events) = (count.hashes.len().to_string(), count.events.to_string());
                let only_first = |text: String| if index == 0 { text } else { String::new() };
                rows.push(vec![
                    only_first(format!("  {era}")),
                    verdict.clone(),
                    runs.to_string(),
                    first_seed.to_string(),
                    only_first(hashes),
                    only_first(events),
                ]);
            }
            cause = cause.or(count.possible_cause);
        }
        if arguments.format == Format::Text {
            out.possible_cause(ready, cause.as_deref());
            let title = format!("{}: {}", ready.parsed.source.name, ready.scenario().title);
            out.line("");
            wrapped(&title, PAGE).iter().for_each(|line| out.line(line));
            out.text(&table(&rows, &[1]));
            if ranges.len() > 1 {
                out.line("");
                out.text(&table(&ranges, &[]));
                if ranges.iter().any(|row| row[2..].iter().any(|cell| cell.ends_with(')'))) {
                    out.line(
                        "The number in brackets is the seed that gave the worst value. Pass it to \
                         --seed to repeat that run.",
                    );
                }
            }
        }
    }
    Ok(total)
}

fn one_era(
    arguments: &RunArguments,
    ready: &ValidScenario,
    era: &Era,
    seeds: Seeds,
    disks: Option<&Disks>,
    out: &mut Out,
) -> Result<Count, Problem> {
    let wanted = demanded(arguments, ready, era);
    let mut count = Count::default();
    let seed_at = |index| seeds.start + index as u64;
    Variants::numbered((seeds.end - seeds.start) as usize, arguments.workers.jobs, seed_at).try_each(
        |seed| -> Result<Summary, Problem> {
            let result = run_trial(ready, era, seed, false)?;
            disks.map_or(Ok(()), |disks| disks.write(ready, era, seed, &result.world))?;
            let outcome = outcome(wanted, &result);
            let text = match arguments.format {
                Format::Json => Some(run_report::json(ready, &result, wanted).to_string()),
                Format::Text if outcome == CommandOutcome::Differs => {
                    let mut text = identity(ready, era, seed);
                    text += &format!("  hash {:016x}  {}", result.hash, run_report::in_full(&result));
                    text.extend(difference_lines(wanted, &result).iter().map(|line| format!("\n  {line}")));
                    Some(text)
                }
                Format::Text => None,
            };
            // Runs are counted by this text, so it has no figures.
            let mut verdict = run_report::judged(&result);
            if run_report::damage_despite_verdict(&result).is_some() {
                verdict += &format!(", {}", run_report::BUT_DAMAGE);
            }
            let figures = run_report::compared_by(&result);
            let (hash, events, has_readers) = (result.hash, result.events, result.figures.has_readers);
            let possible_cause = possible_cause(ready, &result).map(str::to_owned);
            let unmodelled = result.unmodelled;
            Ok(Summary {
                outcome,
                verdict,
                hash,
                events,
                figures,
                has_readers,
                text,
                unmodelled,
                possible_cause,
            })
        },
        |seed, summary| {
            if let Some(text) = &summary.text {
                out.line(text);
            }
            out.not_judged(summary.unmodelled.as_ref());
            count.add(summary, seed);
        },
    )?;
    Ok(count)
}

impl Count {
    /// Returns one table row for each client statistic, such as the number of duplicate records. A row has the minimum,
    /// median and maximum over all seeds. A statistic that is always zero is omitted, but "records read" is kept if the
    /// scenario has consumers.
    fn ranges(&self, era: &Era) -> Vec<Vec<String>> {
        let names =
            self.figures.first().map_or(Vec::new(), |(_, run)| run.iter().map(|(name, _)| *name).collect());
        let range = |(place, name): (usize, &'static str)| {
            let range = Range::of(self.figures.iter().map(|(seed, run)| (*seed, run[place].1)))?;
            let Cells { least, median, most } = range.cells(GAINS.contains(&name), |value| value.to_string());
            (range.most > 0 || name == RECORDS_READ && self.has_readers)
                .then(|| vec![format!("  {era}"), name.to_owned(), least, median, most])
        };
        let mut rows: Vec<Vec<String>> = names.into_iter().enumerate().filter_map(range).collect();
        rows.iter_mut().skip(1).for_each(|row| row[0].clear());
        rows
    }

    fn add(&mut self, summary: Summary, seed: u64) {
        self.hashes.insert(summary.hash);
        self.events += summary.events;
        self.figures.push((seed, summary.figures));
        self.has_readers |= summary.has_readers;
        self.differing += u64::from(summary.outcome == CommandOutcome::Differs);
        self.verdicts.add(seed, &summary.verdict);
        self.possible_cause = self.possible_cause.take().or(summary.possible_cause);
    }
}
