//! Runs one random test, called a trial: generates a scenario, runs it and checks the result.
//!
//! A trial fails in any of these cases:
//!
//! - A correctness property is violated.
//! - The run never ends.
//! - An acknowledged record is lost, although neither the settings nor the faults allow that.
//!
//! Two outcomes are counted, but do not fail the trial:
//!
//! - A record is lost, and Kafka's guarantees allow the loss. The code calls this a declared loss. The possible causes
//!   are `acks=1`, an unclean election, and too many brokers losing their page cache.
//! - A partition has not recovered, but has a valid reason. For example, its whole ISR is down.

pub use crate::search::why::failure::{BUDGET, NEVER_ENDS, UNDECLARED_LOSS};

use super::any_profile::overrides_in;
use super::base_cluster::BaseCluster;
use super::coverage::{Coverage, Moves};
use super::figures::SearchFigures;
use super::line::{self, Line};
use super::plan::{self, Drawn, Generation};
use super::profile::{AnyProfile, FaultKind, Profile};
use super::quorum;
use crate::observers::checkers::excuse::{Excuse, excuses};
use crate::observers::checkers::memory::transactions::Count;
use crate::observers::checkers::{PROPERTIES, Violation};
use crate::scenarios::eras::{self, Override};
use crate::scenarios::file::{Phases, Scenario};
use crate::scenarios::problem::Problem;
use crate::scenarios::run::{Budget, Onlooker, RunResult, realise};
use crate::scenarios::validate::ValidScenario;
use crate::search::why::case::Case;
use crate::search::why::causes::{Attribution, causes};
use crate::search::why::only_known::unless_fixed;
use crate::search::why::search::Judge;
use crate::simulation::World;
use kafka::era::Era;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

/// The event limit for the second attempt at a run. A run that reaches the normal event limit may just be busy, so it
/// is repeated with a higher limit. The second attempt decides whether the run is reported as never ending.
pub(super) const PATIENCE: Budget = Budget { events: 4_000_000, ..BUDGET };

/// The parameters of a series of random test runs (`trial explore`): what the scenarios are generated from, and which
/// properties are checked.
#[derive(Clone, Debug)]
pub struct Question {
    /// The Kafka release to simulate, including the user's overrides of behaviours that differ between releases.
    pub era: Era,
    /// The Kafka behaviours for which the user has overridden the simulated release's default, as pairs of name and
    /// value.
    ///
    /// This list also stores the selected fault profile, as `profile=NAME`, if the enum `Profile` has no variant for it
    /// (as for `log`). [`Question::overrides`] returns the list without that entry.
    pub rules: Vec<Override>,
    /// The fault profile, which selects the kinds of fault to inject. Some profiles, such as `log`, have no variant in
    /// the enum [`Profile`]. For those, this field holds the variant that the profile is based on. Use
    /// [`Question::any_profile`] to get the profile that the user selected.
    pub profile: Profile,
    /// The properties whose violation fails a test run. Empty means all properties.
    pub properties: Vec<String>,
    /// The cluster and settings that the user gave as the basis of every generated scenario, if any.
    pub ground: BaseCluster,
    /// Whether the periodic timers of nodes start at random times that depend on the seed, or at fixed times. Fixed
    /// times are needed to reproduce `trial replay` commands from older versions of Trial, which had no random start
    /// times.
    ///
    /// With fixed times, `--profile everything` generates no retention and no compaction.
    pub phases: Phases,
}

/// The result of one test run.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// The seed of the test run.
    pub seed: u64,
    /// A hash of all simulation events of the test run.
    pub hash: u64,
    /// The number of simulation events.
    pub events: u64,
    /// The violated properties, in the order of their first violation. Empty if the test run passed.
    pub fails_by: Vec<&'static str>,
    /// The number of records whose loss is allowed, grouped by the reason that allows it, such as `acks=1`.
    pub declared: BTreeMap<&'static str, u64>,
    /// The number of records that applications tried to send, and the number that were written.
    pub records: (u64, u64),
    /// The valid reasons why partitions had not recovered by the end of the run, such as the whole ISR being down.
    pub excuses: Vec<Excuse>,
    /// How often KRaft controllers went down, and the number of quorum elections. Both are zero with ZooKeeper.
    pub quorum: (u64, u64),
    /// The numbers of started, committed and aborted transactions in the test run.
    pub transactions: Count,
    /// The coverage of the test run: which protocol events, release-dependent Kafka behaviours, kinds of fault, and
    /// changes of leader or ISR occurred in it.
    pub coverage: Coverage,
    /// The details of the failure, if the test run failed.
    pub failure: Option<Box<Failure>>,
}

/// The details of a failing test run.
#[derive(Clone, Debug)]
pub struct Failure {
    /// The `trial replay` command line that reproduces the failing test run.
    pub line: Line,
    /// A scenario that reproduces the failing run exactly. It has the steps that were executed, and the failure as its
    /// expected result.
    pub scenario: Scenario,
    /// All property violations of the run.
    pub violations: Vec<Violation>,
    /// The causes of the test run's failure. `None` if the failure has not been analysed.
    pub attribution: Option<Attribution>,
}

/// Runs a generated scenario. If the run reaches the limit on the number of simulation events, runs it once more with a
/// higher limit. The callback `begins` is called before each attempt.
pub fn realise_to_its_end(
    ready: &ValidScenario,
    seed: u64,
    begins: &mut dyn FnMut(),
    onlooker: &mut dyn FnMut(&World) -> bool,
) -> (RunResult, Scenario) {
    run_with_retry(ready, seed, [BUDGET, PATIENCE], begins, onlooker)
}

fn run_with_retry(
    ready: &ValidScenario,
    seed: u64,
    [first, last]: [Budget; 2],
    begins: &mut dyn FnMut(),
    onlooker: &mut dyn FnMut(&World) -> bool,
) -> (RunResult, Scenario) {
    begins();
    let came = realise(ready, &ready.eras[0], seed, false, first, Some(&mut *onlooker));
    if came.0.unmet.is_none() || came.0.events < first.events {
        return came;
    }
    begins();
    realise(ready, &ready.eras[0], seed, false, last, Some(onlooker))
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
    /// Returns whether the random test run failed, for example by violating a correctness property.
    pub fn fails(&self) -> bool {
        !self.fails_by.is_empty()
    }

    /// Returns whether every failure of this test run is caused by a bug on Trial's list of known, unfixed Kafka bugs.
    /// Returns false if the causes have not been analysed.
    pub fn is_only_known(&self) -> bool {
        let attribution = self.failure.as_ref().and_then(|failure| failure.attribution.as_ref());
        attribution.is_some_and(Attribution::is_only_known)
    }
}

impl Question {
    /// Parses the parameters of a series of random test runs (`trial explore`).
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
        let profile = AnyProfile::read(profile)?;
        profile.base().check(&era)?;
        let original =
            |(rule, value): &(String, String)| (kafka::rules::original_name(rule).to_owned(), value.clone());
        let (profile, rules) = profile.store_with(&rules.iter().map(original).collect::<Vec<_>>());
        let properties = properties.to_vec();
        Ok(Question {
            era,
            rules,
            profile,
            properties,
            ground: BaseCluster::default(),
            phases: Phases::Drawn,
        })
    }

    /// Returns the fault profile (the kind of random test) for which the scenarios are generated.
    pub fn any_profile(&self) -> AnyProfile {
        AnyProfile::stored_in(self.profile, &self.rules)
    }

    /// Returns the user's overrides of Kafka behaviours that differ between releases.
    pub fn overrides(&self) -> Vec<Override> {
        overrides_in(&self.rules)
    }

    /// Returns warnings about the user's cluster and settings, if they make failures unlikely.
    pub fn notes(&self) -> Vec<String> {
        self.ground.notes_for(&self.era, self.any_profile())
    }

    /// Makes `trial explore` generate every scenario from the cluster or settings that the user gave (`ground`).
    /// Returns the updated parameters.
    ///
    /// # Errors
    /// If no valid scenario can be generated from that cluster and those settings.
    pub fn on(self, ground: BaseCluster) -> Result<Question, Problem> {
        ground.check_for(&self.era, self.any_profile())?;
        Ok(Question { ground, ..self })
    }

    /// Returns the fault kinds that scenarios generated with these parameters may contain.
    pub fn kinds(&self) -> Vec<FaultKind> {
        let own = self.ground.cluster.as_ref().map(|own| quorum::has_quorum(&own.cluster, &self.era));
        let has_quorum = own.unwrap_or(!self.era.has_zookeeper() || self.profile == Profile::Quorum);
        let of_controllers = self.profile.controller_kinds().into_iter().filter(|_| has_quorum);
        self.any_profile().kinds().into_iter().chain(of_controllers).map(|(kind, _)| kind).collect()
    }

    /// Generates the random scenario of a seed, ready to run.
    pub fn plan(&self, seed: u64) -> (Drawn, ValidScenario) {
        self.plan_as(Generation::newest_with(self.phases), seed)
    }

    pub(super) fn plan_as(&self, generation: Generation, seed: u64) -> (Drawn, ValidScenario) {
        let profile = self.any_profile();
        let (mut drawn, _) =
            plan::draw_as(&self.ground, &self.era, &self.overrides(), profile, generation, seed);
        drawn.scenario.phases = self.phases;
        let (kafka_release, fault_profile) = (&self.era, profile);
        let name = format!("{kafka_release} {fault_profile} {seed}");
        let ready = ValidScenario::of(drawn.scenario.clone(), &name);
        (drawn, ready.unwrap_or_else(|problem| panic!("a generated scenario must be valid: {problem}")))
    }

    /// Returns the `trial replay` command line that reproduces the test run of a seed.
    pub fn line(&self, seed: u64, drawn: &Drawn) -> Line {
        Line {
            era: self.era.release,
            profile: self.profile,
            seed,
            rules: self.rules.clone(),
            properties: self.properties.clone(),
            cluster: self.ground.cluster.as_ref().map(|own| own.file.clone()),
            set: self.ground.set.clone(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            plan: plan::hash(&drawn.scenario),
        }
    }

    /// Returns the `trial replay` command line for a seed, without the version and the scenario hash. This avoids
    /// generating the scenario.
    pub fn line_in_short(&self, seed: u64) -> String {
        let (kafka_release, fault_profile) = (&self.era.release, self.any_profile());
        let mut line = format!("trial replay era={kafka_release} profile={fault_profile} seed={seed}");
        self.overrides().iter().for_each(|(rule, value)| line += &format!(" rule={rule}={value}"));
        line + &line::given(self.ground.cluster.as_ref().map(|own| &*own.file), &self.ground.set)
    }

    /// Generates and runs the random test for a seed.
    pub fn trial(&self, seed: u64) -> Outcome {
        self.trial_watched(seed, None)
    }

    /// Generates and runs the random test for a seed. If the test fails, looks for the causes.
    pub fn attributed_trial(&self, seed: u64) -> Outcome {
        self.attributed(self.trial(seed))
    }

    /// Looks for the causes of a trial's failure, if it has one.
    pub(crate) fn attributed(&self, outcome: Outcome) -> Outcome {
        self.explained(outcome, |case, fails_by, judge| Some(causes(case, fails_by, judge)))
    }

    /// Generates and runs the random test for a seed. If the test fails, first reruns it with the behaviour of the
    /// newest Kafka release. Looks for the causes, like [`Question::attributed_trial`], only if that rerun does not
    /// pass.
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

    /// Generates and runs the random test for a seed. If the callback `other` is given, it can inspect the simulated
    /// cluster during the run. It must return true, because false stops the run.
    pub fn trial_watched(&self, seed: u64, other: Option<Onlooker<'_>>) -> Outcome {
        self.run_trial(seed, other).0
    }

    /// Generates and runs the random test for a seed, and also returns its client figures.
    pub(crate) fn measured_trial(&self, seed: u64) -> (Outcome, SearchFigures) {
        let (outcome, result) = self.run_trial(seed, None);
        (outcome, SearchFigures::of(&result))
    }

    fn run_trial(&self, seed: u64, other: Option<Onlooker<'_>>) -> (Outcome, RunResult) {
        let (drawn, ready) = self.plan(seed);
        self.run_plan(&drawn, &ready, seed, other)
    }

    /// Runs a generated scenario from the start.
    pub(super) fn run_plan(
        &self,
        drawn: &Drawn,
        ready: &ValidScenario,
        seed: u64,
        mut other: Option<Onlooker<'_>>,
    ) -> (Outcome, RunResult) {
        let moves = RefCell::new(Moves::default());
        let mut onlooker = |world: &World| {
            moves.borrow_mut().look(world);
            other.as_mut().is_none_or(|other| other(world))
        };
        let mut begins = || *moves.borrow_mut() = Moves::default();
        let (result, mut scenario) = realise_to_its_end(ready, seed, &mut begins, &mut onlooker);
        let mut outcome = self.outcome(&result, &moves.borrow(), &drawn.kinds);
        outcome.failure = outcome.fails().then(|| {
            scenario.verdicts.0 = vec![(self.era.to_string(), result.verdict.clone())];
            let (line, violations) = (self.line(seed, drawn), result.violations.clone());
            Box::new(Failure { line, scenario, violations, attribution: None })
        });
        (outcome, result)
    }

    /// Returns the outcome of a run, without the details of a failure.
    pub(super) fn outcome(&self, result: &RunResult, moves: &Moves, faults: &BTreeSet<FaultKind>) -> Outcome {
        let (checks, nodes) = (&result.world.checks, &result.world.nodes);
        let excuses = excuses(&checks.history, nodes);
        let mut declared = BTreeMap::new();
        for (by, count) in result.audit.lost().filter_map(|(lost, declared)| Some((declared?, lost.count))) {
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
        if names.is_empty() && result.audit.lost().any(|(_, declared)| declared.is_none()) {
            names.push(UNDECLARED_LOSS);
        }
        if result.unmet.is_some() {
            names.push(NEVER_ENDS);
        }
        names.retain(|name| self.properties.is_empty() || self.properties.iter().any(|asked| asked == name));
        names
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_busy_trial_is_rerun_with_a_larger_budget() {
        let question = Question::read("3.9", &[], "elections", &[]).unwrap();
        let (_, ready) = question.plan(1);
        let run = |events: [u64; 2]| {
            let budgets = events.map(|events| Budget { events, ..BUDGET });
            let mut runs = 0;
            let (result, _) = run_with_retry(&ready, 1, budgets, &mut || runs += 1, &mut |_: &World| true);
            (result.hash, result.unmet.is_some(), runs)
        };
        let whole = run([BUDGET.events; 2]);
        assert!(!whole.1 && whole.2 == 1);
        assert_eq!(
            run([1000, BUDGET.events]),
            (whole.0, false, 2),
            "the rerun has the same result as an uninterrupted run"
        );
        let (_, is_endless, runs) = run([1000, 2000]);
        assert!(is_endless && runs == 2);
    }

    #[test]
    fn a_search_in_which_nothing_is_written_says_so() {
        let question = Question::read("3.9", &[], "elections", &[]).unwrap();
        let set = vec![("max.message.bytes".to_owned(), "5".to_owned())];
        let question = question.on(BaseCluster { cluster: None, set }).unwrap();
        let mut summary = super::super::search::Summary::default();
        for seed in 1..4 {
            summary.take(&question.trial(seed));
        }
        assert!(summary.records.0 > 0, "there was something to write");
        assert_eq!((summary.records.1, summary.silent), (0, 3));
        let text = super::super::report::summary(&summary, 1);
        assert!(text.contains("NOTHING WAS WRITTEN in any trial"), "{text}");
    }
}
