//! Runs one trial: generates a scenario, runs it and checks the result.
//!
//! A trial fails in any of these cases:
//!
//! - A property is violated.
//! - The run never ends.
//! - An acknowledged record is lost, although neither the settings nor the faults allow that.
//!
//! Two outcomes are counted, but do not fail the trial:
//!
//! - A record is lost, and Kafka's guarantees allow the loss. The code calls this a declared loss. The possible causes
//!   are `acks=1`, an unclean election, and too many brokers losing their page cache.
//! - A partition has not recovered, but has a valid reason. For example, its whole ISR is down.

pub use super::question::Question;
pub use crate::causes::failure::{BUDGET, NEVER_ENDS, UNDECLARED_LOSS};

use super::coverage::{Coverage, Moves};
use super::figures::SearchFigures;
use super::line::{self, Line};
use super::plan::{self, GeneratedPlan};
use super::profile::Profile;
use super::random_faults::table::FaultKind;
use crate::causes::attribution::{Attribution, causes};
use crate::causes::case::Case;
use crate::causes::cleanup::cleans_up;
use crate::causes::only_known::unless_fixed;
use crate::causes::search::Judge;
use crate::checkers::properties::excuse::{Excuse, excuses};
use crate::checkers::{PROPERTIES, Violation};
use crate::history::accounts::transactions::Count;
use crate::language::check::eras::{self, Override};
use crate::language::check::validate::ValidScenario;
use crate::language::grammar::file::Scenario;
use crate::language::syntax::problem::Problem;
use crate::runner::{Budget, Going, Onlooker, RunResult, go, in_progress, realise};
use crate::simulation::World;
use std::collections::{BTreeMap, BTreeSet};

/// The event limit for the second attempt at a run. A run that reaches the normal event limit may just be busy, so it
/// is repeated with a higher limit. The second attempt decides whether the run is reported as never ending.
pub(super) const PATIENCE: Budget = Budget { events: 4_000_000, ..BUDGET };

/// One in this many trials of a search runs to its end, to find violations that occur after the cluster has recovered.
pub const WHOLE_TRIALS: u64 = 16;

/// The result of one trial.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// The seed of the trial.
    pub seed: u64,
    /// A hash of all simulation events of the trial.
    pub hash: u64,
    /// The number of simulation events.
    pub events: u64,
    /// The violated properties, in the order of their first violation. Empty if the trial passed.
    pub fails_by: Vec<&'static str>,
    /// The number of records whose loss is allowed, grouped by the reason that allows it, such as `acks=1`.
    pub declared: BTreeMap<&'static str, u64>,
    /// The number of records that applications tried to send, and the number that were written.
    pub records: (u64, u64),
    /// The valid reasons why partitions had not recovered by the end of the run, such as the whole ISR being down.
    pub excuses: Vec<Excuse>,
    /// How often KRaft controllers went down, and the number of quorum elections. Both are zero with ZooKeeper.
    pub quorum: (u64, u64),
    /// The numbers of started, committed and aborted transactions in the trial.
    pub transactions: Count,
    /// The coverage of the trial: which protocol events, rules, kinds of fault, and changes of leader or ISR occurred
    /// in it.
    pub coverage: Coverage,
    /// The client figures. Only [`Question::searched_trial`] measures them.
    pub figures: Option<SearchFigures>,
    /// The details of the failure, if the trial failed.
    pub failure: Option<Box<Failure>>,
}

/// The details of a failing trial.
#[derive(Clone, Debug)]
pub struct Failure {
    /// The replay line that reproduces the failing trial.
    pub line: Line,
    /// A scenario that reproduces the failing run exactly. It has the steps that were executed, and the failure as its
    /// expected result.
    pub scenario: Scenario,
    /// All property violations of the run.
    pub violations: Vec<Violation>,
    /// The causes of the trial's failure. `None` if the failure has not been analysed.
    pub attribution: Option<Attribution>,
}

/// Runs a generated scenario. If the run reaches the limit on the number of simulation events, runs it once more with a
/// higher limit. The callback `begins` is called before each attempt.
pub fn realise_to_its_end(
    validated: &ValidScenario,
    seed: u64,
    begins: &mut dyn FnMut(),
    onlooker: &mut dyn FnMut(&World) -> bool,
) -> (RunResult, Scenario) {
    run_with_retry([BUDGET, PATIENCE], &mut |budget| {
        begins();
        realise(validated, &validated.eras[0], seed, false, budget, Some(&mut *onlooker))
    })
}

pub fn run_with_retry(
    [first, last]: [Budget; 2],
    run: &mut dyn FnMut(Budget) -> (RunResult, Scenario),
) -> (RunResult, Scenario) {
    let came = run(first);
    if came.0.unmet.is_none() || came.0.events < first.events { came } else { run(last) }
}

/// Checks the property names that the user gave to `trial explore`.
///
/// # Errors
/// If a name is unknown. The error reports the first one.
pub fn check_properties(names: &[String]) -> Result<(), Problem> {
    let known = || PROPERTIES.iter().map(|info| info.name).chain([NEVER_ENDS, UNDECLARED_LOSS]);
    match names.iter().find(|name| !known().any(|known| known == name.as_str())) {
        Some(name) => Err(Problem::new(format!("there is no property `{name}`")).near_or_list(name, known())),
        None => Ok(()),
    }
}

impl Outcome {
    /// Returns whether the trial failed, for example by violating a property.
    pub fn fails(&self) -> bool {
        !self.fails_by.is_empty()
    }

    /// Returns whether every failure of this trial is caused by a bug on Trial's list of known, unfixed Kafka bugs.
    /// Returns false if the causes have not been analysed.
    pub fn is_only_known(&self) -> bool {
        let attribution = self.failure.as_ref().and_then(|failure| failure.attribution.as_ref());
        attribution.is_some_and(Attribution::is_only_known)
    }
}

impl Question {
    /// Parses the parameters of a search.
    ///
    /// # Errors
    /// If a release, rule, profile or property is unknown, or the release does not support the profile.
    pub fn read(
        era: &str,
        rules: &[Override],
        profile: &str,
        properties: &[String],
    ) -> Result<Question, Problem> {
        let mut era = eras::read(era)?;
        eras::override_rules(&mut era, rules).map_err(|(_, problem)| problem)?;
        check_properties(properties)?;
        let profile = Profile::read(profile)?;
        profile.check(&era)?;
        let original =
            |(rule, value): &(String, String)| (kafka::rules::original_name(rule).to_owned(), value.clone());
        let (rules, properties) = (rules.iter().map(original).collect(), properties.to_vec());
        Ok(Question { rules, properties, ..Question::new(era, profile) })
    }

    /// Generates the plan of a seed, and validates it.
    pub fn plan(&self, seed: u64) -> (GeneratedPlan, ValidScenario) {
        let (generated, _) = plan::generate(self, seed);
        let name = format!("{} {} {seed}", self.era, self.profile);
        let validated = ValidScenario::of(generated.scenario.clone(), &name);
        (
            generated,
            validated.unwrap_or_else(|problem| panic!("a generated scenario must be valid: {problem}")),
        )
    }

    /// Returns the replay line that reproduces the trial of a seed.
    pub fn line(&self, seed: u64, generated: &GeneratedPlan) -> Line {
        Line {
            era: self.era.release,
            profile: self.profile,
            seed,
            rules: self.rules.clone(),
            properties: self.properties.clone(),
            cluster: self.base.cluster.as_ref().map(|own| own.file.clone()),
            set: self.base.set.clone(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            plan: plan::hash(&generated.scenario),
        }
    }

    /// Returns the replay line for a seed, without the version and the scenario hash. This avoids generating the
    /// scenario.
    pub fn line_in_short(&self, seed: u64) -> String {
        let (kafka_release, fault_profile) = (&self.era.release, self.profile);
        let mut line = format!("trial replay era={kafka_release} profile={fault_profile} seed={seed}");
        self.rules.iter().for_each(|(rule, value)| line += &format!(" rule={rule}={value}"));
        line + &line::given(self.base.cluster.as_ref().map(|own| &*own.file), &self.base.set)
    }

    /// Generates and runs the trial for a seed.
    pub fn trial(&self, seed: u64) -> Outcome {
        self.trial_watched(seed, None)
    }

    /// Generates and runs the trial for a seed. If it fails, looks for the causes.
    pub fn attributed_trial(&self, seed: u64) -> Outcome {
        self.attributed(self.trial(seed))
    }

    /// Looks for the causes of a trial's failure, if it has one.
    pub fn attributed(&self, outcome: Outcome) -> Outcome {
        self.explained(outcome, |case, fails_by, judge| Some(causes(case, fails_by, judge)))
    }

    /// Generates and runs the trial for a seed. If it fails, first reruns it with the behaviour of the newest Kafka
    /// release. Looks for the causes, like [`Question::attributed_trial`], only if that rerun does not pass.
    pub fn judged_trial(&self, seed: u64) -> Outcome {
        self.explained(self.trial(seed), unless_fixed)
    }

    fn explained(
        &self,
        mut outcome: Outcome,
        why: impl FnOnce(&Case, &[&'static str], Judge<'_>) -> Option<Attribution>,
    ) -> Outcome {
        let seed = outcome.seed;
        if let Some(failure) = &mut outcome.failure {
            // Give the whole generated scenario to the search for the failure's cause. The search reruns it with the
            // behaviour of other Kafka releases. Such a rerun may need a step that the failing run skipped.
            let case = Case::of(&self.plan(seed).0.scenario, &self.era, seed);
            failure.attribution = why(&case, &outcome.fails_by, &|result| self.fails_by(result));
        }
        outcome
    }

    /// Generates and runs the trial for a seed. If the callback `other` is given, it can inspect the simulated cluster
    /// during the run. It must return true, because false stops the run.
    pub fn trial_watched(&self, seed: u64, other: Option<Onlooker<'_>>) -> Outcome {
        self.run_trial(seed, false, other).0
    }

    /// Generates and runs the trial for a seed as a search does, and measures its client figures. Most trials that pass
    /// end as soon as their cluster has recovered.
    pub fn searched_trial(&self, seed: u64) -> Outcome {
        // A user's applications may have work left in a cluster that is idle.
        let may_end_early = self.base.is_generated() && !seed.is_multiple_of(WHOLE_TRIALS);
        let (outcome, result) = self.run_trial(seed, may_end_early, None);
        Outcome { figures: Some(SearchFigures::of(&result)), ..outcome }
    }

    fn run_trial(&self, seed: u64, may_end_early: bool, other: Option<Onlooker<'_>>) -> (Outcome, RunResult) {
        in_progress::begin_trial(seed);
        let (generated, validated) = self.plan(seed);
        let may_end_early = may_end_early && !cleans_up(&generated.scenario);
        self.run_plan((&generated, &validated), seed, may_end_early, other)
    }

    /// Runs a generated scenario from the start.
    pub(super) fn run_plan(
        &self,
        (generated, validated): (&GeneratedPlan, &ValidScenario),
        seed: u64,
        may_end_early: bool,
        mut other: Option<Onlooker<'_>>,
    ) -> (Outcome, RunResult) {
        let mut moves = Moves::default();
        let (result, mut scenario) = run_with_retry([BUDGET, PATIENCE], &mut |budget| {
            moves = Moves::default();
            let mut onlooker = |world: &World| {
                moves.observe(world);
                other.as_mut().is_none_or(|other| other(world))
            };
            let passes =
                |result: &RunResult| result.violations.is_empty() && self.fails_by(result).is_empty();
            let going = Going {
                count_notes: true,
                budget,
                onlooker: Some(&mut onlooker),
                passes: may_end_early.then_some(&passes),
                ..Going::default()
            };
            let gone = go(validated, &validated.eras[0], seed, going);
            (gone.result, gone.realised)
        });
        let mut outcome = self.outcome(&result, &moves, &generated.kinds);
        outcome.failure = outcome.fails().then(|| {
            scenario.verdicts.0 = vec![(self.era.to_string(), result.verdict.clone())];
            let (line, violations) = (self.line(seed, generated), result.violations.clone());
            Box::new(Failure { line, scenario, violations, attribution: None })
        });
        (outcome, result)
    }

    /// Returns the outcome of a run, without the details of a failure.
    pub(super) fn outcome(&self, result: &RunResult, moves: &Moves, faults: &BTreeSet<FaultKind>) -> Outcome {
        let (checks, nodes) = (&result.world.checks, &result.world.nodes);
        let excuses = excuses(&checks.history, nodes);
        let mut declared = BTreeMap::new();
        for (by, count) in result.audit.losses().filter_map(|(lost, declared)| Some((declared?, lost.count)))
        {
            *declared.entry(by).or_default() += count;
        }
        Outcome {
            seed: result.seed,
            hash: result.hash,
            events: result.events,
            fails_by: self.fails_by(result),
            declared,
            records: (result.figures.wanted(), result.figures.really_written()),
            excuses,
            quorum: checks.quorum_figures(),
            transactions: checks.ledger.transactions.count(),
            coverage: Coverage::of(&result.world, moves, faults),
            figures: None,
            failure: None,
        }
    }

    /// Returns the properties that a run violates. If the user has selected properties to check, only those are
    /// returned.
    pub fn fails_by(&self, result: &RunResult) -> Vec<&'static str> {
        let mut names: Vec<&'static str> = Vec::new();
        for violation in &result.violations {
            if !names.contains(&violation.property) {
                names.push(violation.property);
            }
        }
        if names.is_empty() && result.audit.losses().any(|(_, declared)| declared.is_none()) {
            names.push(UNDECLARED_LOSS);
        }
        if result.unmet.is_some() {
            names.push(NEVER_ENDS);
        }
        names.retain(|name| self.properties.is_empty() || self.properties.iter().any(|asked| asked == name));
        names
    }
}
