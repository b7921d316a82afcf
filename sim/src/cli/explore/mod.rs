//! `trial explore`: runs trials in parallel. Prints a line for each failing trial, and then a summary.

pub mod arguments;
pub mod guided;
pub mod ran;

use super::explore::arguments::ExploreArguments;
use super::explore::guided::Guided;
use super::explore::ran::Ran;
use super::options::Format;
use super::out::Out;
use super::outcome::CommandOutcome;
use super::{interrupt, panics};
use crate::commands::jobs::{Jobs, in_parallel};
use crate::commands::search::failing;
use crate::commands::search::found::Found;
use crate::commands::search::parts::{Finished, SplitSearch, finished_before};
use crate::commands::search::report;
use crate::input::parse::parse;
use kafka::collections::SortedMap;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Source;
use simulator::runner::first_era;
use simulator::runner::validation::validate;
use simulator::trials::base_cluster::{BaseCluster, Own};
use simulator::trials::part::Part;
use simulator::trials::progress;
use simulator::trials::search::{Summary, twice};
use simulator::trials::trial::{self, Question};
use std::path::Path;
use std::sync::atomic::Ordering;

/// The number of trials if neither `--trials` nor `--for` is given.
const TRIALS: u64 = 1000;

/// `trial explore` writes a scenario file for only this many failing runs with the same violated properties. The
/// shortest failing scenarios are written in addition.
const FILES_OF_A_KIND: u64 = 10;

/// Builds the parameters of a search from the arguments of `trial explore`.
fn question(arguments: &ExploreArguments) -> Result<Question, Problem> {
    let ExploreArguments { profile, property, .. } = arguments;
    // Read the `--cluster` scenario file only once: it may be a pipe, which cannot be read a second time.
    let read = |file: &String| parse(Source::read(Path::new(file))?);
    let own = arguments.cluster.as_ref().map(read).transpose()?;
    let era = match (&arguments.era, &own) {
        (Some(era), _) => era.clone(),
        (None, Some(parsed)) => first_era(&validate(parsed.clone(), None, &[])?).release.to_string(),
        (None, None) => "3.9".to_owned(),
    };
    let question = Question::read(&era, &arguments.overrides.rule, profile, property)?;

    let own = own.zip(arguments.cluster.as_ref());
    let cluster =
        own.map(|(parsed, file)| Own::of(parsed, file, &question.era, question.profile)).transpose()?;
    question.on(BaseCluster { cluster, set: arguments.settings.set.clone() })
}

/// Runs `trial explore`.
pub fn explore(arguments: &ExploreArguments, out: &mut Out) -> Result<CommandOutcome, Problem> {
    let ExploreArguments { seed, during, part, ref found, .. } = *arguments;
    let question = question(arguments)?;
    for note in question.notes() {
        out.error(&format!("note: {note}\n"));
    }
    let seeds_left = (u64::MAX - seed).saturating_add(1);
    let trials = match arguments.trials.map(|trials| trials as u64) {
        Some(run_count) if run_count > seeds_left => {
            return Err(Problem::new(format!(
                "{run_count} random runs starting at seed {seed} would exceed the largest seed"
            )));
        }
        None if during.is_none() => Some(TRIALS.min(seeds_left)),
        trials => trials,
    };
    let files = (!arguments.twice).then(|| Files::open(found)).transpose()?;
    files.iter().for_each(|files| panics::save_in(&files.found));
    let own = part.unwrap_or(Part::WHOLE);
    let search = SplitSearch::new(&question, seed, trials, during, own.of).guided(arguments.guided);
    if part.is_some() && finished_before(found, &search, own)? {
        let directory = found.display();
        out.error(&format!(
            "note: {own} has already finished and is not run again; its result is in {directory}\n"
        ));
        return Ok(CommandOutcome::AsExpected);
    }
    let stop = interrupt::flag()?;
    let guided = arguments.guided.then(|| Guided::prepare(arguments, &question, out)).transpose()?;
    let text = arguments.format == Format::Text;
    if text {
        let remarks = [
            arguments.twice.then(|| ", each trial is run twice to check determinism".to_owned()),
            part.map(|part| format!(", {part}")),
        ];
        let remarks: String = remarks.into_iter().flatten().collect();
        let which_trials = match &guided {
            Some(guided) => format!("guided trials from {}{remarks}", guided.first_trial()),
            None => format!("seeds from {seed}{remarks}"),
        };
        out.text(&report::head(&question, &which_trials));
    }
    let count = own.share_of(trials.unwrap_or(seeds_left));
    let threads = arguments.workers.jobs;
    let jobs = Jobs { count: usize::try_from(count).unwrap_or(usize::MAX), threads, at_most: during, stop };
    let Ran { summary, millis, differing, refused } = match (guided, &files) {
        (Some(guided), Some(files)) => guided.run(&jobs, &files.found, out),
        _ => run_trials(arguments, &question, &jobs, files, out),
    };
    let interrupted = stop.load(Ordering::Relaxed) && summary.trials < count;
    if text {
        out.line("");
        out.text(&report::summary(&summary, millis));
        if arguments.coverage {
            out.text(&report::coverage(&question.kinds(), &summary.coverage));
        }
    } else {
        let mut all = report::summary_json(&question, &summary, millis);
        all["interrupted"] = interrupted.into();
        out.line(&all.to_string());
    }
    if let Some(seed_and_difference) = differing {
        out.line(&format!("\nNOT DETERMINISTIC  {seed_and_difference}"));
        return Ok(CommandOutcome::Differs);
    }
    if text && arguments.twice {
        let trial_count = progress::trials(summary.trials);
        out.line(&format!(
            "\ndeterminism check: {trial_count} ran twice, with no mismatch between the first and the second run"
        ));
    } else if text && summary.failing > 0 {
        out.line(&format!("\nscenario files are in {directory}", directory = found.display()));
        out.line("`trial shrink FILE` reduces one, and `trial confirm FILE` plays it on real Kafka");
    }
    if text && interrupted {
        out.line(&format!("\n{}", interrupt::message(summary.trials, trials.and(Some(count)))));
    }
    if let Some(problem) = refused.or_else(|| out.lost()) {
        return Err(problem);
    }
    if summary.failing > 0 && !arguments.twice && part.is_none() {
        return Ok(CommandOutcome::Differs);
    }
    if interrupted {
        return Ok(CommandOutcome::Interrupted);
    }
    if part.is_some() {
        Finished { search, number: own.number, millis, summary }.write(found)?;
        if text {
            out.line(&format!(
                "\n{own} has finished; run `trial sum` on the directory {} to combine the results of all parts",
                found.display()
            ));
        }
    }
    Ok(CommandOutcome::AsExpected)
}

/// Runs the trials of a blind search, and prints those that fail.
fn run_trials(
    arguments: &ExploreArguments,
    question: &Question,
    jobs: &Jobs<'_>,
    mut files: Option<Files>,
    out: &mut Out,
) -> Ran {
    let (mut summary, mut differing) = (Summary::default(), None);
    let trial = |index| {
        let seed = arguments.seed + arguments.part.unwrap_or(Part::WHOLE).in_whole(index as u64);
        if arguments.twice {
            return twice(question, seed);
        }
        Ok(question.attributed(question.searched_trial(seed)))
    };
    let elapsed = in_parallel(jobs, trial, |result, bar| {
        let outcome = match result {
            Ok(outcome) => outcome,
            Err(mismatch) => {
                differing = Some(mismatch);
                return false;
            }
        };
        let alike = summary.take(&outcome);
        bar.set_message(format!("{} events simulated, {} trials failed", summary.events, summary.failing));
        if let Some(files) = &mut files
            && let Some(line) = failing(&outcome, &summary, arguments.format == Format::Text)
        {
            // Print the `trial replay` command before writing the scenario file. The command reproduces the failing run
            // even if the file cannot be written.
            bar.suspend(|| out.line(&line));
            // Write the scenario files of the first few failures of each kind at once, unless `--part` is given.
            // `--part` may split a search into thousands of jobs that each write their own files. Such a job therefore
            // writes only its shortest failing scenarios, when it ends.
            if alike < FILES_OF_A_KIND && arguments.part.is_none() {
                files.keep(&outcome);
            }
            files.shortest.push(outcome);
            files.shortest.retain(|kept| summary.shortest.values().any(|plan| plan.seed == kept.seed));
        }
        // Stop running trials if standard output cannot be written.
        out.lost().is_none()
    });
    let refused = files.and_then(|files| files.close(&mut summary));
    Ran { summary, millis: elapsed.as_millis() as u64, differing, refused }
}

/// Returns the output line for a trial that failed, or `None` if the trial passed.
fn failing(outcome: &trial::Outcome, so_far: &Summary, text: bool) -> Option<String> {
    match text {
        true => failing::failing(outcome),
        false => report::failing_json_in(so_far, outcome).map(|json| json.to_string()),
    }
}

/// Writes the scenario files of failing trials. A write error is recorded, and does not stop `trial explore`.
struct Files {
    found: Found,
    /// The failing trials that have the shortest scenarios so far. Their scenarios are written to files when `trial
    /// explore` ends.
    shortest: Vec<trial::Outcome>,
    /// The errors that occurred while saving failing trials as scenario files, keyed by the seed of the run.
    refused: SortedMap<u64, Problem>,
}

impl Files {
    fn open(directory: &Path) -> Result<Files, Problem> {
        Ok(Files { found: Found::open(directory)?, shortest: Vec::new(), refused: SortedMap::new() })
    }

    /// Writes the scenario file of a failing trial, and returns the file's name.
    fn keep(&mut self, outcome: &trial::Outcome) -> Option<String> {
        match self.found.save_failure(outcome, outcome.failure.as_ref()?) {
            Ok(path) => Some(path.file_name()?.to_string_lossy().into_owned()),
            Err(problem) => {
                self.refused.insert(outcome.seed, problem);
                None
            }
        }
    }

    /// Writes the shortest failing scenarios to files.
    ///
    /// Returns an error if any scenario file of this search could not be written. The error describes the file with the
    /// lowest seed, and counts the others.
    fn close(mut self, summary: &mut Summary) -> Option<Problem> {
        let shortest = std::mem::take(&mut self.shortest);
        for plan in summary.shortest.values_mut() {
            plan.file = shortest.iter().find(|kept| kept.seed == plan.seed).and_then(|kept| self.keep(kept));
        }
        let others = self.refused.len().saturating_sub(1);
        let first = self.refused.into_values().next()?;
        let first = if others > 0 {
            first.help(format!("{others} more scenario files could not be written"))
        } else {
            first
        };
        Some(first.help("the `trial replay` commands above still reproduce the failing runs"))
    }
}
