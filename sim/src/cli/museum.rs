//! `trial museum`: prints the bug catalogue from a results file. It can also run more trials and add their results to
//! that file.

use super::interrupt;
use super::options::{Workers, trials, wall_time};
use super::out::Out;
use super::outcome::CommandOutcome;
use crate::commands::jobs::{Jobs, Meter, in_parallel, timed};
use crate::commands::museum::category::BugCategory;
use crate::commands::museum::fingerprint::fingerprint;
use crate::commands::museum::flaws::{FLAWS, Flaw};
use crate::commands::museum::planted::{category_of, found_by, mutations};
use crate::commands::museum::results_file::{BASES, Catch, Found, Mutation, ResultsFile, Shrunk};
use crate::commands::museum::table::Museum;
use crate::commands::museum::work::{Place, question, take, trial, try_again};
use crate::commands::processors::Threads;
use crate::commands::search::found::is_stream;
use crate::commands::shrink::order::{Order, Progress};
use crate::commands::shrink::shrink;
use clap::{Args, ValueEnum};
use kafka::collections::SortedMap;
use kafka::era::{Era, Release};
use simulator::causes::case::Case;
use simulator::causes::executor::Executor;
use simulator::causes::failure::Failure;
use simulator::causes::fixing_changes::FixingChanges;
use simulator::language::check::eras;
use simulator::language::grammar::file::executed_steps;
use simulator::language::syntax::problem::Problem;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// The maximum time between two saves of the bug catalogue's results file.
const SAVE: Duration = Duration::from_secs(20);
/// The maximum number of failing runs that `trial museum` tries to reduce to a minimal scenario for one bug. One
/// attempt is not always enough, because the reduced scenario may fail because of a different bug.
const ATTEMPTS: usize = 3;
/// The maximum number of candidate scenarios to try while reducing a failing scenario to a minimal one.
const TRIES: u64 = 100_000;

/// Show or update the bug catalogue.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial museum                                       print the summary of the bug catalogue
  trial museum --all                                 list each bug
  trial museum --format markdown                     print it as Markdown
  trial museum --trials 10000 --era 2.8.0 --era 2.8.1
  trial museum --trials 500 --shrink 60s             run more trials of every release; shrink one per bug
  trial museum --planted --trials 2000               check that trials find deliberately added bugs
  trial museum --trials 100 --anew                   replace stale counts, even those from more trials

The catalogue lists Kafka bugs, and how many trials found each one. With --trials, `museum` \
runs more trials. It searches for each bug in the newest Kafka release that has the bug, with all fault profiles \
and nine ranges of seeds. A trial that fails because of several bugs counts for each of them. Ctrl-C ends the \
search and saves the counts.

The counts are stored in a file, and later searches add to them. Counts are stale if they come from a version of \
Trial that generates different plans. A search replaces stale counts if it runs at least as many trials, or if \
you give --anew.
Exit codes: 0 every failing trial has a known cause, 1 a failure has no known cause or (with --planted) a \
deliberately added bug is not found, 2 bad input, 130 stopped by Ctrl-C before any failure. Printing the \
built-in counts gives 0.")]
pub struct MuseumArguments {
    /// List each bug, each release and each planted bug, instead of the summary. The other formats always do.
    #[arg(long)]
    pub all: bool,
    /// The file that stores the bug catalogue's results: how many trials were run, and what they found. The default is
    /// `museum.json`, or the built-in counts if that file does not exist.
    #[arg(long, value_name = "FILE")]
    pub file: Option<PathBuf>,
    /// Run N more trials for each Kafka release. The trials use all fault profiles and several ranges of random seeds.
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_parser = trials)]
    pub trials: Option<usize>,
    /// Replace stale results, even if they cover more trials than this command runs. Results are stale if they come
    /// from a version of Trial that generates different plans.
    #[arg(long, requires = "trials")]
    pub anew: bool,
    /// Run trials only for this release, or for the newest release that behaves the same. May be given several times.
    #[arg(long, value_name = "RELEASE", conflicts_with = "planted")]
    pub era: Vec<String>,
    /// Run trials only for this category of bugs.
    #[arg(long, value_name = "WING", value_enum)]
    pub wing: Option<BugCategory>,
    /// Test the bug search itself: deliberately add bugs to the simulated Kafka, and check that at most --trials trials
    /// find each one. A bug is added to the newest Kafka release that is tested for its category (see --wing).
    #[arg(long)]
    pub planted: bool,
    /// For each catalogued bug without a minimal scenario, spend up to this time on shrinking a failing trial.
    #[arg(long, value_name = "TIME", allow_hyphen_values = true, value_parser = wall_time)]
    pub shrink: Option<Duration>,
    /// The number of trials to run in parallel.
    #[command(flatten)]
    pub workers: Workers,
    /// The output format.
    #[arg(long, default_value = "text", value_enum)]
    pub format: MuseumFormat,
}

/// The output format of `trial museum`.
#[derive(Copy, Clone, PartialEq, Eq, Debug, ValueEnum)]
pub enum MuseumFormat {
    /// Human-readable tables.
    Text,
    /// Markdown tables.
    Markdown,
    /// One JSON object.
    Json,
}

/// Runs `trial museum`.
pub fn museum(arguments: &MuseumArguments, out: &mut Out) -> Result<CommandOutcome, Problem> {
    let asked = arguments.era.iter().map(|era| Ok(eras::read(era)?.release));
    let asked: Vec<Release> = asked.collect::<Result<_, Problem>>()?;
    let categories: Vec<BugCategory> =
        arguments.wing.map_or(BugCategory::ALL.to_vec(), |category| vec![category]);
    let works = arguments.trials.is_some() || arguments.shrink.is_some();
    if arguments.planted && arguments.trials.is_none() {
        return Err(Problem::new(
            "--planted searches for deliberately added bugs, and needs --trials N: the limit on random runs per bug",
        ));
    }
    if !works && !asked.is_empty() {
        return Err(Problem::new(
            "--era needs --trials N or --shrink TIME: it selects the Kafka releases to run, and does not \
                 filter the table of results",
        ));
    }
    let file = arguments.file.as_deref().unwrap_or(Path::new("museum.json"));
    let is_built_in = arguments.file.is_none() && !file.exists();
    let mut stored = match file.exists() {
        false if is_built_in => ResultsFile::carried(),
        false if works => ResultsFile::default(),
        true if works && is_stream(file) => ResultsFile::default(),
        _ => ResultsFile::read(file)?,
    };
    let mut session =
        Session { arguments, file, stop: interrupt::flag()?, fingerprints: SortedMap::new(), done: 0 };
    if works {
        let is_asked = |category: BugCategory, tested: Release| {
            asked.is_empty()
                || asked.iter().any(|release| category.tested_release_of(*release) == Some(tested))
        };
        let all = categories
            .iter()
            .flat_map(|category| category.tested_releases().into_iter().map(|release| (*category, release)));
        let wanted: Vec<(BugCategory, Release)> =
            all.filter(|(category, release)| is_asked(*category, *release)).collect();
        let is_not_covered = |release: &&Release| {
            categories.iter().all(|category| category.tested_release_of(**release).is_none())
        };
        if let (Some(release), [category]) = (asked.iter().find(is_not_covered), &categories[..]) {
            let (oldest, newest) = (category.releases()[0], category.newest());
            return Err(Problem::new(format!(
                "the bug category `{category}` does not cover release {release} of Kafka"
            ))
            .help(format!("expected a release from {oldest} to {newest}")));
        }
        // Refuse to replace the results of many trials with the results of fewer. This check is needed only if the
        // results file exists, because otherwise nothing is overwritten.
        if let Some(trials) = arguments.trials.filter(|_| file.exists()) {
            session.check_no_trials_are_lost(&stored, &wanted, trials as u64)?;
        }
        if arguments.anew && !arguments.planted {
            // Of consecutive Kafka releases that behave alike for a category of bugs, only the newest is tested. With
            // `--anew`, remove stored results for the untested releases, but only within the categories and releases
            // that the user selected.
            stored.rungs.retain(|results| {
                let Ok(Era { release, .. }) = Era::parse(&results.era) else { return true };
                let is_covered =
                    categories.contains(&results.wing) && (asked.is_empty() || asked.contains(&release));
                !is_covered || results.wing.tested_release_of(release) == Some(release)
            });
        }
        // Save the results file once at the start, so that an unwritable file is reported before any trial starts.
        session.save(&stored)?;
        stored.version = env!("CARGO_PKG_VERSION").to_owned();
        if let Some(trials) = arguments.trials {
            if arguments.planted {
                session.plant(&mut stored, trials)?;
            } else {
                wanted.iter().try_for_each(|at| session.explore(&mut stored, *at, trials, out))?;
            }
        }
        if let Some(budget) = arguments.shrink {
            session.shrink(&mut stored, &wanted, budget)?;
        }
        stored.write(file)?;
    }
    let museum = Museum { stale: session.stale(&stored).into_iter().collect(), book: &stored };
    match arguments.format {
        MuseumFormat::Text if arguments.all => out.text(&museum.text()),
        MuseumFormat::Text => out.text(&museum.summary()),
        MuseumFormat::Markdown => out.text(&museum.markdown()),
        MuseumFormat::Json => out.line(&museum.json().to_string()),
    }
    // Print the message about Ctrl-C to standard error, so that it does not mix with Markdown or JSON on standard
    // output.
    if session.stopped() {
        out.error(&format!("{}\n", interrupt::message(session.done, None)));
    }
    // The built-in counts are not the result of any trial of the user's.
    if is_built_in && !works {
        return Ok(if session.stopped() { CommandOutcome::Interrupted } else { CommandOutcome::AsExpected });
    }
    // The command fails if a trial failed with no known cause. `--planted` adds bugs on purpose, to test the search.
    // Only with that option does a missed bug also make the command fail.
    let is_bad = stored.rungs.iter().any(|results| results.unattributed > 0)
        || arguments.planted && stored.planted.iter().any(|mutation| mutation.found.is_none());
    Ok(match session.stopped() {
        _ if is_bad => CommandOutcome::Differs,
        true => CommandOutcome::Interrupted,
        false => CommandOutcome::AsExpected,
    })
}

/// The state of one `trial museum` command.
struct Session<'a> {
    arguments: &'a MuseumArguments,
    /// The path of the file that stores the results of the trials.
    file: &'a Path,
    stop: &'static AtomicBool,
    fingerprints: SortedMap<(BugCategory, Release), String>,
    /// The number of trials that this command has run.
    done: u64,
}

impl Session<'_> {
    fn fingerprint(&mut self, category: BugCategory, release: Release) -> String {
        self.fingerprints.entry((category, release)).or_insert_with(|| fingerprint(category, release)).clone()
    }

    /// Returns the categories and releases whose stored results are outdated. Finding that out takes some trials each.
    fn stale(&self, stored: &ResultsFile) -> Vec<(BugCategory, Release)> {
        let if_stale = |index: usize| {
            let results = &stored.rungs[index];
            let (category, release) = (results.wing, Era::parse(&results.era).ok()?.release);
            let known = self.fingerprints.get(&(category, release)).cloned();
            let current = known.unwrap_or_else(|| fingerprint(category, release));
            (current != results.fingerprint).then_some((category, release))
        };
        Threads(self.arguments.workers.jobs)
            .all(stored.rungs.len(), &if_stale)
            .into_iter()
            .flatten()
            .collect()
    }

    /// Saves the counts of the trials so far to the results file. If that file is a pipe or a device, it cannot be
    /// rewritten, so only the final counts are written.
    fn save(&self, stored: &ResultsFile) -> Result<(), Problem> {
        if is_stream(self.file) { Ok(()) } else { stored.write(self.file) }
    }

    fn jobs(&self, trials: usize) -> Jobs<'static> {
        Jobs { count: trials, threads: self.arguments.workers.jobs, at_most: None, stop: self.stop }
    }

    fn stopped(&self) -> bool {
        self.stop.load(Ordering::Relaxed)
    }

    /// Checks that `trial museum` will not replace the results of many trials with the results of fewer.
    ///
    /// New results are normally added to those in the results file. They replace the stored results only if those came
    /// from a simulator version that behaves differently.
    ///
    /// # Errors
    /// If more runs would be discarded than added, and `--anew` is not given.
    fn check_no_trials_are_lost(
        &mut self,
        stored: &ResultsFile,
        wanted: &[(BugCategory, Release)],
        trials: u64,
    ) -> Result<(), Problem> {
        let all: Vec<(&str, (BugCategory, Release), u64, &str)> = match self.arguments.planted {
            true => {
                let asked = self.arguments.wing;
                let planted = stored.planted.iter().map(|known| (known, category_of(&known.mutation)));
                let planted = planted.filter(|(_, category)| asked.is_none_or(|asked| asked == *category));
                let planted = planted.map(|(known, category)| {
                    (&*known.mutation, (category, category.newest()), known.trials, &*known.fingerprint)
                });
                planted.collect()
            }
            false => {
                let results = wanted.iter().filter_map(|at| Some((*at, stored.results(at.0, at.1)?)));
                results
                    .map(|(at, results)| (&*results.era, at, results.trials, &*results.fingerprint))
                    .collect()
            }
        };
        let fewer: Vec<(&str, u64)> = all
            .into_iter()
            .filter(|(_, (category, release), before, fingerprint)| {
                !self.arguments.anew
                    && *before > trials
                    && self.fingerprint(*category, *release) != *fingerprint
            })
            .map(|(name, _, before, _)| (name, before))
            .collect();
        let Some((release_or_bug, stored_runs)) = fewer.first() else { return Ok(()) };
        let most = fewer.iter().map(|(_, before)| before).max().unwrap_or(stored_runs);
        let other_replaced_results = match fewer.len() - 1 {
            0 => String::new(),
            other_count => {
                format!(
                    ". It would also replace the stored results for {other_count} more releases or \
                     deliberately added bugs"
                )
            }
        };
        Err(Problem::new(format!(
            "the results file stores the results of {stored_runs} random runs for {release_or_bug} from \
                 another simulator version. This command would replace them with only \
                 {trials} new runs{other_replaced_results}"
        ))
        .help(format!(
            "use `--trials {most}` to do as many random runs as before, `--anew` to overwrite the stored \
                 results anyway, or `--file FILE` to start a new results file"
        )))
    }

    /// Runs `trials` more trials for one category of bugs in one Kafka release, and adds their outcomes to the results
    /// file.
    fn explore(
        &mut self,
        stored: &mut ResultsFile,
        (category, release): (BugCategory, Release),
        trials: usize,
        out: &mut Out,
    ) -> Result<(), Problem> {
        if self.stopped() {
            return Ok(());
        }
        let fingerprint = self.fingerprint(category, release);
        let (results, was_stale) = stored.continued(category, release, &fingerprint);
        if was_stale && self.arguments.format == MuseumFormat::Text {
            out.line(&format!(
                "Kafka {release}: the stored results are from another simulator version; counting restarts from zero"
            ));
        }
        try_again(results, release);
        let from = results.trials;
        let (mut saved, mut done) = (Duration::ZERO, 0);
        let mut failed = None;
        in_parallel(
            &self.jobs(trials),
            |index| timed(|| trial(category, release, from + index as u64)),
            |(outcome, took), bar| {
                done += 1;
                let (results, _) = stored.continued(category, release, &fingerprint);
                take(results, &outcome, took.as_micros() as u64);
                bar.set_message(format!(
                    "Kafka {release}, bug category {category}: {failed_runs} trials failed, \
                     {unexplained_runs} of them with no known cause",
                    failed_runs = results.failing,
                    unexplained_runs = results.unattributed
                ));
                if bar.elapsed() > saved + SAVE {
                    saved = bar.elapsed();
                    failed = self.save(stored).err();
                }
                failed.is_none()
            },
        );
        self.done += done;
        failed.map_or(Ok(()), Err)?;
        self.save(stored)
    }

    /// Creates a minimal scenario for each bug that the trials have found, unless the bug already has one. The scenario
    /// is made by shrinking a run that failed because of the bug.
    fn shrink(
        &mut self,
        stored: &mut ResultsFile,
        wanted: &[(BugCategory, Release)],
        budget: Duration,
    ) -> Result<(), Problem> {
        for flaw in FLAWS {
            let ((with, _), category) = (flaw.seen_in(stored), flaw.category());
            if self.stopped() || !wanted.contains(&(category, with)) {
                continue;
            }
            let fingerprint = self.fingerprint(category, with);
            let fresh = stored.results(category, with).filter(|results| results.fingerprint == fingerprint);
            let found = fresh.and_then(|results| results.find(&flaw.key()));
            let Some(found) = found.filter(|found| found.shrunk.is_none()) else { continue };
            let shrunk = self.shrunk(found, flaw, with, budget);
            stored.continued(category, with, &fingerprint).0.find_mut(&flaw.key()).shrunk = shrunk;
            self.save(stored)?;
        }
        Ok(())
    }

    fn shrunk(&self, found: &Found, flaw: &Flaw, with: Release, budget: Duration) -> Option<Shrunk> {
        let category = flaw.category();
        let mut places: Vec<Place> = Vec::new();
        for (profile, bases) in found.first.iter().enumerate() {
            let own = (0..BASES).filter_map(|base| Some(Place { profile, base, number: bases[base]? }));
            places.extend(own);
        }
        places.sort_by_key(|place| (place.number, place.profile, place.base));
        places.into_iter().take(ATTEMPTS).find_map(|place| {
            let question = question(with, category.fault_profiles()[place.profile]);
            let outcome = question.attributed_trial(place.seed());
            let failing = outcome.failure?;
            let attribution = failing.attribution?;
            // The minimal scenario must demonstrate one specific bug. Of the failures in this run, choose one that has
            // that bug as its only cause.
            let alone = attribution.0.iter().find(|explained| {
                explained.causes.len() == 1 && explained.causes.iter().all(|cause| flaw.is(cause))
            })?;
            let failure = Failure::named(alone.fails_by[0]).ok()?;
            let case = Case::of(&failing.scenario, &question.era, place.seed());
            let mut meter = Meter::new(budget);
            let stop = self.stop;
            let mut go_on =
                |progress: &Progress| meter.report_progress(progress) && !stop.load(Ordering::Relaxed);
            let order = Order { case, failure: Some(failure), most_tries: TRIES, go_on: &mut go_on };
            let shrunk = shrink(order, &Threads::PER_PROCESSOR);
            meter.finish();
            let shrunk = shrunk.ok()?;
            let causes = shrunk.reason.fix().map(FixingChanges::causes).unwrap_or_default();
            let same = causes.iter().any(|cause| flaw.is(cause));
            let before = executed_steps(&failing.scenario) as u64;
            let steps = executed_steps(&shrunk.scenario) as u64;
            (same && !self.stopped()).then(|| Shrunk { line: failing.line.to_string(), before, steps })
        })
    }

    /// Adds one bug at a time to the simulated Kafka, and runs trials until one of them finds the bug. `trials` is the
    /// maximum number of runs per bug.
    fn plant(&mut self, stored: &mut ResultsFile, trials: usize) -> Result<(), Problem> {
        let asked = self.arguments.wing;
        for planted in
            mutations().into_iter().filter(|planted| asked.is_none_or(|category| category == planted.wing))
        {
            if self.stopped() {
                break;
            }
            let (value, release) = (planted.value, planted.wing.newest());
            let fingerprint = self.fingerprint(planted.wing, release);
            let known = stored.planted.iter().position(|known| known.mutation == value.name);
            let known = known.map(|place| stored.planted.remove(place));
            let fresh = known.filter(|known| known.fingerprint == fingerprint);
            let mut mutation = fresh.unwrap_or_else(|| Mutation {
                mutation: value.name.to_owned(),
                era: release.to_string(),
                fingerprint: fingerprint.clone(),
                trials: 0,
                found: None,
            });
            let from = mutation.trials;
            if mutation.found.is_none() {
                in_parallel(
                    &self.jobs(trials),
                    |index| found_by(release, value.name, from + index as u64),
                    |found, bar| {
                        bar.set_message(value.name);
                        mutation.trials += 1;
                        mutation.found = found.map(|(line, fails_by)| Catch {
                            line: line.to_string(),
                            fails_by: fails_by.into_iter().map(str::to_owned).collect(),
                        });
                        mutation.found.is_none()
                    },
                );
            }
            self.done += mutation.trials - from;
            stored.planted.push(mutation);
            self.save(stored)?;
        }
        Ok(())
    }
}
