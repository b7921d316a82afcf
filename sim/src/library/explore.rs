//! The builder with which a Rust test configures and runs randomly generated scenarios, and the types of its results.
//! [`crate::explore()`] returns this builder.

use super::aftermath::{Aftermath, Failed, FailedRun, Finding, PanicGuard, failure_files};
use super::results::{self, FailedTrial};
use super::{problem, seeds};
use crate::commands::processors::Threads;
use crate::commands::search::cluster_file::read_own;
use crate::commands::search::found::{name, replay_line, titled};
use simulator::causes::case::Case;
use simulator::causes::executor::Executor;
use simulator::causes::failure::Failure;
use simulator::language::check::eras::{self, Override};
use simulator::language::check::given::{self, Given};
use simulator::language::syntax::problem::Problem;
use simulator::trials::base_cluster::BaseCluster;
use simulator::trials::search::{FIRST_SEED, Summary};
use simulator::trials::trial::{Outcome, Question};
use std::ops::RangeInclusive;
use std::panic::Location;
use std::path::{Path, PathBuf};

/// The maximum number of trials that are started together, to execute in parallel.
const AT_ONCE: u64 = 16;

/// The default number of trials.
const TRIALS: u64 = 100;

/// A builder for a test that runs randomly generated scenarios: see [`crate::explore()`].
#[derive(Clone, Debug)]
#[must_use = "this test does not run until you call `check`, `try_check` or `run`"]
pub struct ExploreCheck {
    profile: String,
    era: Option<String>,
    rules: Vec<Override>,
    properties: Vec<String>,
    cluster: Option<PathBuf>,
    settings: Vec<Given>,
    trials: u64,
    from_seed: u64,
    known_flaws_fail: bool,
    aftermath: Aftermath,
}

/// The results of all trials.
#[derive(Clone, Debug)]
pub struct Report {
    /// The totals of all trials.
    pub summary: results::Summary,
    /// The trials that failed, each with a scenario that contains the steps that actually ran.
    pub failing: Vec<FailedTrial>,
}

impl ExploreCheck {
    pub(super) fn new(profile: &str, caller: &'static Location<'static>) -> ExploreCheck {
        ExploreCheck {
            profile: profile.to_owned(),
            era: None,
            rules: Vec::new(),
            properties: Vec::new(),
            cluster: None,
            settings: Vec::new(),
            trials: TRIALS,
            from_seed: FIRST_SEED,
            known_flaws_fail: false,
            aftermath: Aftermath::new(caller),
        }
    }

    /// Sets the release: `2.8.1`, or `2.8` for the last 2.8.x. The default is the newest release with ZooKeeper (3.9).
    pub fn era(mut self, era: &str) -> Self {
        self.era = Some(era.to_owned());
        self
    }

    /// Overrides one rule. `trial eras --list` lists the rules.
    pub fn rule(mut self, rule: &str, value: &str) -> Self {
        self.rules.push((rule.to_owned(), value.to_owned()));
        self
    }

    /// Restricts the test to the named property: a trial then fails only if it violates that property. Call this
    /// several times to select several properties.
    pub fn property(mut self, property: &str) -> Self {
        self.properties.push(property.to_owned());
        self
    }

    /// Gives a setting the same value in every generated scenario, instead of a random one. Examples of names:
    /// `min.insync.replicas`, `acks`, `broker-1.log.flush.interval.messages`.
    pub fn set(mut self, setting: &str, value: &str) -> Self {
        self.settings.push(given::of(setting, value));
        self
    }

    /// Uses the brokers, topics, settings and clients of a scenario file instead of random clusters. The file's steps
    /// are ignored.
    pub fn cluster(mut self, file: impl AsRef<Path>) -> Self {
        self.cluster = Some(file.as_ref().to_owned());
        self
    }

    /// Makes the test also fail if a run fails only because of bugs on Trial's list of known Kafka
    /// bugs. By default such a run is reported, but the test passes.
    pub fn fail_on_known_flaws(mut self) -> Self {
        self.known_flaws_fail = true;
        self
    }

    /// Sets the number of trials. The default is 100.
    pub fn trials(mut self, trials: u64) -> Self {
        self.trials = trials;
        self
    }

    /// Sets the seed of the first trial; later runs use the following seeds. The default is 1, as in `trial explore`.
    pub fn from_seed(mut self, seed: u64) -> Self {
        self.from_seed = seed;
        self
    }

    failure_files!();

    /// Runs the check, and panics with a report at the first failure, like an assertion.
    ///
    /// # Panics
    /// If a run fails, or if the check's parameters are invalid.
    #[track_caller]
    pub fn check(&self) {
        match self.until_a_failure() {
            Ok(summary) if summary.failing > 0 => eprintln!("{}", known_flaws(&summary)),
            Ok(_) => {}
            Err(failed) => panic!("{failed}"),
        }
    }

    /// Runs trials until one fails. If none fails, returns the summary, which also counts the runs that hit known Kafka
    /// bugs.
    ///
    /// # Errors
    /// Returns the first failing run, after its scenario was shrunk and written to a file. Also returns an error if a
    /// parameter that was set on this builder is invalid.
    pub fn try_check(&self) -> Result<results::Summary, Failed> {
        self.until_a_failure().map(|summary| results::Summary::of(&summary))
    }

    fn until_a_failure(&self) -> Result<Summary, Failed> {
        let (question, seeds) = self.asked().map_err(Failed::bad_input)?;
        let mut summary = Summary::default();
        let judge = |seed| match self.known_flaws_fail {
            true => question.trial(seed),
            false => question.judged_trial(seed),
        };
        let mut failed = None;
        self.each(&question, seeds, &judge, &mut |outcome| {
            summary.take(&outcome);
            if !outcome.is_only_known() {
                failed = self.finding(&question, &summary, &outcome);
            }
            failed.is_none()
        });
        failed.map_or(Ok(summary), |finding| Err(Failed::Run(Box::new(finding))))
    }

    /// Runs all trials, even after a failure. No failing scenario is shrunk or written to a file.
    ///
    /// # Errors
    /// If a parameter that was set on this builder is invalid.
    pub fn run(&self) -> Result<Report, problem::Problem> {
        let (question, seeds) = self.asked().map_err(problem::Problem::of)?;
        let (mut summary, mut failing) = (Summary::default(), Vec::new());
        self.each(&question, seeds, &|seed| question.trial(seed), &mut |outcome| {
            summary.take(&outcome);
            failing.extend(FailedTrial::of(outcome));
            true
        });
        Ok(Report { summary: results::Summary::of(&summary), failing })
    }

    /// Validates the parameters that the user set on this builder. Returns the parameters for generating the trials,
    /// and their range of seeds.
    fn asked(&self) -> Result<(Question, RangeInclusive<u64>), Problem> {
        let era = self.era.clone().unwrap_or_else(super::newest_era);
        let question = self.question(&era).map_err(|problem| self.aftermath.bad_input(problem))?;
        if let Some(seeds) = seeds::asked()? {
            return Ok((question, seeds));
        }
        let last = self.trials.checked_sub(1).and_then(|others| self.from_seed.checked_add(others));
        let problem = || {
            Problem::new(format!(
                "{run_count} runs starting at seed {first_seed} is not a valid range of seeds",
                run_count = self.trials,
                first_seed = self.from_seed
            ))
        };
        let last = last.ok_or_else(|| self.aftermath.bad_input(problem()))?;
        Ok((question, self.from_seed..=last))
    }

    fn question(&self, era: &str) -> Result<Question, Problem> {
        let question = Question::read(era, &self.rules, &self.profile, &self.properties)?;
        let file = self.cluster.as_ref().map(|file| file.display().to_string());
        let cluster = file.map(|file| read_own(&file, &eras::read(era)?, question.profile)).transpose()?;
        question.on(BaseCluster { cluster, set: self.settings.clone() })
    }

    /// Runs one trial for each seed, in parallel. Passes the outcomes to the callback `take` in seed order, and stops
    /// when `take` returns false.
    fn each(
        &self,
        question: &Question,
        seeds: RangeInclusive<u64>,
        trial: &(dyn Fn(u64) -> Outcome + Sync),
        take: &mut dyn FnMut(Outcome) -> bool,
    ) {
        let (mut next, last) = (*seeds.start(), *seeds.end());
        loop {
            let count = (last - next).min(AT_ONCE - 1) + 1;
            let outcomes = Threads::PER_PROCESSOR.all(count as usize, &|index| {
                let seed = next + index as u64;
                let _panic_guard = PanicGuard(question.line_in_short(seed));
                trial(seed)
            });
            if !outcomes.into_iter().all(&mut *take) || last - next < AT_ONCE {
                return;
            }
            next += count;
        }
    }

    fn finding(&self, question: &Question, summary: &Summary, outcome: &Outcome) -> Option<Finding> {
        let failure = outcome.failure.as_ref()?;
        let fails_by: Vec<String> = outcome.fails_by.iter().map(|name| (*name).to_owned()).collect();
        let named: Vec<Failure> = fails_by.iter().filter_map(|name| Failure::named(name).ok()).collect();
        // Choose the failure that the scenario must still reproduce after shrinking. If the user's test checks only
        // selected properties, choose the first in the list of failed checks (`fails_by`). Otherwise use `None`, which
        // stands for the run's most severe failure.
        let asked = named.first().filter(|_| !question.properties.is_empty()).cloned();
        let (era, profile) = (&question.era, question.profile);
        // Keep the words "fails by" in the heading of the failure report. Users' tests and the example crate search the
        // report for them.
        let mut heading = format!(
            "trial {} (profile {profile}, Kafka {era}) fails by {}",
            summary.trials,
            fails_by.join(", ")
        );
        let why = match &failure.attribution {
            Some(attribution) if attribution.is_complete() => attribution.to_string(),
            Some(_) => simulator::causes::fixing_changes::NO_CAUSE.to_owned(),
            None if self.known_flaws_fail => "the cause of the failure was not analysed".to_owned(),
            None => "this run does not fail when it is repeated with the behaviour of the newest Kafka \
                 release; use `trial why` to find the cause of the failure"
                .to_owned(),
        };
        if let Some(first) = failure.violations.first() {
            first.report.iter().for_each(|line| heading += &format!("\n  {line}"));
        }
        let scenario = titled(outcome, failure);
        Some(self.aftermath.of(FailedRun {
            heading,
            why: Some(why),
            fails_by,
            seed: outcome.seed,
            hash: outcome.hash,
            line: replay_line(outcome, failure),
            name: name(failure),
            to_shrink: (!named.is_empty()).then(|| (Case::of(&scenario, era, outcome.seed), asked)),
            scenario,
            era: era.clone(),
        }))
    }
}

/// Returns a one-line message that says how many trials failed only because of known Kafka bugs, and names those bugs.
/// The message is printed when the user's test passes.
fn known_flaws(summary: &Summary) -> String {
    let all = summary.causes.iter().map(|(kafka_bug, kind)| {
        format!("{kafka_bug} (first seen in the run with seed {seed})", seed = kind.first)
    });
    let all: Vec<String> = all.collect();
    format!(
        "trial: {failed} of {total} trials fail only because of known Kafka bugs: {bugs}",
        failed = summary.failing,
        total = summary.trials,
        bugs = all.join("; ")
    )
}
