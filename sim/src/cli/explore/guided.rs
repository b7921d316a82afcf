//! `trial explore --guided`: runs the rounds of a guided search, writes the scenario files of its failures, and saves
//! its corpus.

use super::arguments::ExploreArguments;
use super::ran::Ran;
use crate::cli::options::Format;
use crate::cli::out::Out;
use crate::commands::jobs::{Jobs, hidden_bar, show_if_due};
use crate::commands::processors::Threads;
use crate::commands::search::corpus_store::Store;
use crate::commands::search::found::{Found, titled};
use crate::commands::search::report;
use crate::formats::shell::quoted;
use simulator::causes::limit::Limit;
use simulator::language::syntax::problem::Problem;
use simulator::trials::figures::SearchFigures;
use simulator::trials::guided::GuidedSearch;
use simulator::trials::part::Part;
use simulator::trials::search::{FIRST_SEED, Summary};
use simulator::trials::trial::{Failure, Outcome, Question};
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::time::Duration;

/// The time between two saves of the corpus. A search that is killed loses at most this much work.
const SAVE_INTERVAL: Duration = Duration::from_secs(300);

/// How long after the end of `--for` the analyses of the last round may continue.
const LAST_ANALYSES: Duration = Duration::from_secs(60);

/// A guided search of the command line.
pub(super) struct Guided<'a> {
    arguments: &'a ExploreArguments,
    search: GuidedSearch<'a>,
    store: Option<Store>,
}

impl<'a> Guided<'a> {
    /// Prepares a search, and restores its corpus.
    ///
    /// # Errors
    /// If the corpus cannot be read or written, or belongs to another search.
    pub fn prepare(
        arguments: &'a ExploreArguments,
        question: &'a Question,
        out: &mut Out,
    ) -> Result<Guided<'a>, Problem> {
        let part = arguments.part.unwrap_or(Part::WHOLE);
        let mut search = GuidedSearch::new(question, arguments.seed, part);
        let store = arguments.corpus.as_ref().map(|directory| Store::open(directory, part)).transpose()?;
        if let Some(store) = &store {
            let left_out = store.restore(&mut search)?;
            if left_out > 0 {
                out.error(&format!(
                    "note: {left_out} saved runs are left out, because this version of Trial generates other \
                     clusters from their seeds\n"
                ));
            }
            let (seed, first) = (arguments.seed, search.first_trial());
            if seed != FIRST_SEED && seed != first {
                out.error(&format!(
                    "warning: the search starts at trial {first}, not at `--seed {seed}`, because the corpus \
                     already covers the lower trial numbers\n"
                ));
            }
        }
        Ok(Guided { arguments, search, store })
    }

    /// Returns the number of the first trial. It is higher than `--seed` if a saved search is continued.
    pub fn first_trial(&self) -> u64 {
        self.search.first_trial()
    }

    /// Runs the search until it reaches a limit of `jobs`, or until a file cannot be written.
    pub fn run(mut self, jobs: &Jobs<'_>, found: &Found, out: &mut Out) -> Ran {
        let (bar, count) = (hidden_bar(jobs.count), jobs.count as u64);
        let is_over = |extra: Duration| {
            jobs.stop.load(Ordering::Relaxed)
                || jobs.at_most.is_some_and(|time| bar.elapsed() >= time.saturating_add(extra))
        };
        let stop = || is_over(Duration::ZERO);
        let abandon = |_percent: u64| is_over(LAST_ANALYSES);
        let (mut summary, mut refused, mut saved_at) = (Summary::default(), None, Duration::ZERO);
        while summary.trials < count && !stop() && refused.is_none() && out.lost().is_none() {
            for outcome in
                self.search.round(count - summary.trials, &Threads(jobs.threads), &stop, Limit::new(&abandon))
            {
                summary.take(&outcome);
                match self.keep_if_shortest(&outcome, &mut summary, found) {
                    Ok(line) => line.iter().for_each(|line| bar.suspend(|| out.line(line))),
                    Err(problem) => refused = refused.or(Some(problem)),
                }
            }
            let (states, failing) = (self.search.progress().states, summary.failing);
            show_if_due(&bar);
            bar.set_position(summary.trials);
            bar.set_message(format!("{states} states reached, {failing} trials failed"));
            if bar.elapsed() > saved_at + SAVE_INTERVAL {
                (refused, saved_at) = (refused.or_else(|| self.save().err()), bar.elapsed());
            }
        }
        let millis = bar.elapsed().as_millis() as u64;
        bar.finish_and_clear();
        summary.figures = SearchFigures::of_guided(self.search.progress());
        for outcome in self.search.unexplained_failures() {
            match write(&outcome, found) {
                Ok(path) => {
                    out.line(&self.line(&path, &outcome, &summary));
                    summary.figures.add_not_analysed(&path, &outcome.fails_by);
                }
                Err(problem) => refused = refused.or(Some(problem)),
            }
        }
        Ran { summary, millis, differing: None, refused: refused.or(self.save().err()) }
    }

    fn save(&self) -> Result<(), Problem> {
        self.store.as_ref().map_or(Ok(()), |store| store.save(&self.search))
    }

    /// Writes the scenario of a failure that is the first or the shortest of its kind. Returns the line to print.
    fn keep_if_shortest(
        &self,
        outcome: &Outcome,
        summary: &mut Summary,
        found: &Found,
    ) -> Result<Option<String>, Problem> {
        let Some(shortest) = summary.shortest.values_mut().find(|plan| plan.seed == outcome.seed) else {
            return Ok(None);
        };
        let path = write(outcome, found)?;
        shortest.file = path.file_name().map(|name| name.to_string_lossy().into_owned());
        Ok(Some(self.line(&path, outcome, summary)))
    }

    /// Returns the output line for a failure whose scenario is in the file `path`.
    fn line(&self, path: &Path, outcome: &Outcome, so_far: &Summary) -> String {
        let command = format!("trial replay {}", quoted(&path.to_string_lossy()));
        match (self.arguments.format, &failure_of(outcome).attribution) {
            (Format::Text, Some(causes)) => format!("{command}  # {causes}"),
            (Format::Text, None) => {
                format!(
                    "{command}  # {}: NOT ANALYSED; `trial why` finds the cause",
                    outcome.fails_by.join(", ")
                )
            }
            (Format::Json, _) => {
                let mut json = report::failing_json_in(so_far, outcome).expect("the trial has failed");
                json["line"] = command.into();
                json.to_string()
            }
        }
    }
}

fn failure_of(outcome: &Outcome) -> &Failure {
    outcome.failure.as_ref().expect("a failure that is saved has its details")
}

/// Writes the scenario of a failure, and returns the path of the file.
fn write(outcome: &Outcome, found: &Found) -> Result<PathBuf, Problem> {
    let failure = failure_of(outcome);
    let (era, profile, number) = (failure.line.era, failure.line.profile, outcome.seed);
    let mut scenario = titled(outcome, failure);
    // Replace the `trial replay` command, which would generate a different scenario.
    scenario.about[0] = format!("Found by trial {number} of a guided search with the profile {profile}.");
    found.save(&format!("{era}-{profile}-guided-{number}"), &scenario)
}
