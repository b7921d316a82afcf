//! `trial explore`: trials side by side, one line for each that fails, and a summary.

use super::args::{Explore, Format};
use super::jobs::{Jobs, side_by_side};
use super::out::Out;
use super::{Outcome, interrupt};
use crate::explore::found::Found;
use crate::explore::ground::{Ground, Own};
use crate::explore::parts::{Finished, Part, Search, finished_before};
use crate::explore::report;
use crate::explore::search::{Mismatch, Summary, twice};
use crate::explore::trial::{self, Question};
use crate::scenario::parse::parse;
use crate::scenario::problem::Problem;
use crate::scenario::run::first_era;
use crate::scenario::source::Source;
use crate::scenario::validate::validate;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::Ordering;

/// So many trials are run unless somebody says how many, or for how long.
const TRIALS: u64 = 1000;

/// So many files are kept of trials that fail in the same way.
const FILES_OF_A_KIND: u64 = 10;

/// What is asked.
fn question(arguments: &Explore) -> Result<Question, Problem> {
    let Explore { profile, property, .. } = arguments;
    // A file is read once: it may be a pipe.
    let read = |file: &String| parse(Source::read(Path::new(file))?);
    let own = arguments.cluster.as_ref().map(read).transpose()?;
    let era = match (&arguments.era, &own) {
        (Some(era), _) => era.clone(),
        (None, Some(parsed)) => first_era(&validate(parsed.clone(), None, &[])?).release.to_string(),
        (None, None) => "3.9".to_owned(),
    };
    let question = Question::read(&era, &arguments.overrides.rule, profile, property)?;
    let own = own.zip(arguments.cluster.as_ref());
    let cluster = own.map(|(parsed, file)| Own::of(parsed, file, &question.era)).transpose()?;
    question.on(Ground { cluster, set: arguments.settings.set.clone() })
}

/// Runs `trial explore`.
pub fn explore(arguments: &Explore, out: &mut Out) -> Result<Outcome, Problem> {
    let Explore { seed, during, part, ref found, .. } = *arguments;
    let question = question(arguments)?;
    for note in question.ground.notes(&question.era, question.profile) {
        out.error(&format!("note: {note}\n"));
    }
    let seeds_left = (u64::MAX - seed).saturating_add(1);
    let trials = match arguments.trials.map(|trials| trials as u64) {
        Some(trials) if trials > seeds_left => {
            return Err(Problem::new(format!("there are no {trials} seeds from {seed} on")));
        }
        None if during.is_none() => Some(TRIALS.min(seeds_left)),
        trials => trials,
    };
    let mut files = (!arguments.twice).then(|| Files::open(found)).transpose()?;
    let own = part.unwrap_or(Part::WHOLE);
    let search = Search::of(&question, seed, trials, during, own.of);
    if part.is_some() && finished_before(found, &search, own)? {
        out.error(&format!("note: {own} has finished before; its result in {} stays\n", found.display()));
        return Ok(Outcome::AsExpected);
    }
    let stop = interrupt::flag()?;
    let text = arguments.format == Format::Text;
    if text {
        let again = if arguments.twice { ", each trial twice" } else { "" };
        out.text(&report::head(&question, seed, &part.map_or(again.to_owned(), |part| format!(", {part}"))));
    }
    let count = own.share_of(trials.unwrap_or(seeds_left));
    let threads = arguments.workers.jobs;
    let jobs = Jobs { count: usize::try_from(count).unwrap_or(usize::MAX), threads, at_most: during, stop };
    let (mut summary, millis, differing) = run_trials(arguments, &question, &jobs, files.as_mut(), out);
    let refused = files.and_then(|files| files.close(&mut summary));
    let interrupted = stop.load(Ordering::Relaxed) && summary.trials < count;
    if text {
        out.line("");
        out.text(&report::summary(&summary, millis));
        if arguments.coverage {
            out.text(&report::coverage(&question, &summary.coverage));
        }
    } else {
        let mut all = report::summary_json(&question, &summary, millis);
        all["interrupted"] = interrupted.into();
        out.line(&all.to_string());
    }
    if let Some(mismatch) = differing {
        out.line(&format!("\nNOT THE SAME TWICE  {mismatch}"));
        return Ok(Outcome::Differs);
    }
    if text && arguments.twice {
        out.line(&format!("\n{} twice: no mismatch", report::trials(summary.trials)));
    } else if text && summary.failing > 0 {
        out.line(&format!("\nscenario files are in {}", found.display()));
    }
    if text && interrupted {
        out.line(&format!("\n{}", interrupt::said(summary.trials, trials.and(Some(count)))));
    }
    if let Some(problem) = refused.or_else(|| out.lost()) {
        return Err(problem);
    }
    if summary.failing > 0 && !arguments.twice && part.is_none() {
        return Ok(Outcome::Differs);
    }
    if interrupted {
        return Ok(Outcome::Interrupted);
    }
    if part.is_some() {
        Finished { search, number: own.number, millis, summary }.write(found)?;
        if text {
            out.line(&format!("\n{own} has finished; `trial sum` adds up the parts in {}", found.display()));
        }
    }
    Ok(Outcome::AsExpected)
}

/// Runs the trials, and prints those that fail. Returns what they came to, in how many milliseconds, and the one that was not the
/// same twice.
fn run_trials(
    arguments: &Explore,
    question: &Question,
    jobs: &Jobs<'_>,
    mut files: Option<&mut Files>,
    out: &mut Out,
) -> (Summary, u64, Option<Mismatch>) {
    let (mut summary, mut differing) = (Summary::default(), None);
    let trial = |index| {
        let seed = arguments.seed + arguments.part.unwrap_or(Part::WHOLE).in_whole(index as u64);
        if arguments.twice { twice(question, seed) } else { Ok(question.attributed_trial(seed)) }
    };
    let elapsed = side_by_side(jobs, trial, |result, bar| {
        let outcome = match result {
            Ok(outcome) => outcome,
            Err(mismatch) => {
                differing = Some(mismatch);
                return false;
            }
        };
        let alike = summary.take(&outcome);
        bar.set_message(format!("{} events, {} fail", summary.events, summary.failing));
        if let Some(files) = &mut files
            && let Some(line) = failing(&outcome, arguments.format == Format::Text)
        {
            // The line first: it is all that is needed, should the file not be written.
            bar.suspend(|| out.line(&line));
            // Parts may be thousands: each writes its shortest plans only.
            if alike < FILES_OF_A_KIND && arguments.part.is_none() {
                files.keep(&outcome);
            }
            files.shortest.push(outcome);
            files.shortest.retain(|kept| summary.shortest.values().any(|plan| plan.seed == kept.seed));
        }
        // What nobody can read any more need not be found.
        out.lost().is_none()
    });
    (summary, elapsed.as_millis() as u64, differing)
}

/// The line of a failing trial.
fn failing(outcome: &trial::Outcome, text: bool) -> Option<String> {
    match text {
        true => report::failing(outcome),
        false => report::failing_json(outcome).map(|json| json.to_string()),
    }
}

/// Where failing trials go, and which could not be written: a search goes on without them.
struct Files {
    found: Found,
    /// The trials with the shortest plans so far: they are written at the end.
    shortest: Vec<trial::Outcome>,
    /// By seed.
    refused: BTreeMap<u64, Problem>,
}

impl Files {
    fn open(directory: &Path) -> Result<Files, Problem> {
        Ok(Files { found: Found::open(directory)?, shortest: Vec::new(), refused: BTreeMap::new() })
    }

    /// Writes a failing trial, and returns the name of its file.
    fn keep(&mut self, outcome: &trial::Outcome) -> Option<String> {
        match self.found.keep(outcome, outcome.failure.as_ref()?) {
            Ok(path) => Some(path.file_name()?.to_string_lossy().into_owned()),
            Err(problem) => {
                self.refused.insert(outcome.seed, problem);
                None
            }
        }
    }

    /// Writes the shortest plans. Returns the first file of all that could not be written, and how many more.
    fn close(mut self, summary: &mut Summary) -> Option<Problem> {
        let shortest = std::mem::take(&mut self.shortest);
        for plan in summary.shortest.values_mut() {
            plan.file = shortest.iter().find(|kept| kept.seed == plan.seed).and_then(|kept| self.keep(kept));
        }
        let others = self.refused.len().saturating_sub(1);
        let first = self.refused.into_values().next()?;
        let first =
            if others > 0 { first.help(format!("{others} more files could not be written")) } else { first };
        Some(first.help("no trial is lost: the lines above replay them"))
    }
}
