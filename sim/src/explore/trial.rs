//! One trial: a plan is drawn, run, and judged.
//!
//! It fails if a property is violated, if an acknowledged record is lost and nothing that the operator declared allows
//! it, or if it never ends. A loss that was declared (`acks=1`, an unclean election, page caches lost beyond the contract) is
//! counted, and so is every excuse for a partition that has not come to rest.

pub use crate::why::failure::{BUDGET, NEVER_ENDS, UNDECLARED_LOSS};

use super::coverage::{Coverage, Moves};
use super::ground::Ground;
use super::line::{self, Line, read_profile};
use super::plan::{self, Drawn, Generation};
use super::profile::{FaultKind, Profile};
use super::quorum;
use crate::checkers::excuse::{Excuse, excuses};
use crate::checkers::transactions::Count;
use crate::checkers::{PROPERTIES, Violation};
use crate::scenario::eras::{self, Override};
use crate::scenario::file::{Phases, Scenario, Verdict};
use crate::scenario::problem::Problem;
use crate::scenario::run::{Budget, Onlooker, RunResult, realise};
use crate::scenario::validate::Ready;
use crate::why::case::Case;
use crate::why::causes::{Attribution, causes};
use crate::why::only_known::unless_mended;
use crate::why::search::Judge;
use crate::world::World;
use kafka::era::Era;
use std::cell::RefCell;
use std::collections::BTreeMap;

/// A trial that has spent its events may only be busy: it is run once more with so many before it counts as one that never ends,
/// and is judged by how it ended.
const PATIENCE: Budget = Budget { events: 4_000_000, ..BUDGET };

/// What is explored.
#[derive(Clone, Debug)]
pub struct Question {
    /// The release, with the rules that are decided otherwise.
    pub era: Era,
    /// Those rules.
    pub rules: Vec<Override>,
    /// Which faults there are.
    pub profile: Profile,
    /// Only these properties count; all, if empty.
    pub properties: Vec<String>,
    /// What plans stand on: nothing, if all is drawn.
    pub ground: Ground,
    /// Whether seeds shift phases, too: plans of before they did are drawn alike but for that.
    pub phases: Phases,
}

/// What one trial came to.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// Its seed.
    pub seed: u64,
    /// The hash over every event.
    pub hash: u64,
    /// How many events.
    pub events: u64,
    /// What it fails by, in the order of the first violations; empty if it does not.
    pub fails_by: Vec<&'static str>,
    /// Declared losses: by what, how many records.
    pub declared: BTreeMap<&'static str, u64>,
    /// How many records applications wanted to send, and how many were written.
    pub records: (u64, u64),
    /// Partitions that have not come to rest, with good reason.
    pub excuses: Vec<Excuse>,
    /// How often controllers of the quorum have died, and how many elections it has had; nothing where ZooKeeper is.
    pub quorum: (u64, u64),
    /// How many transactions it had.
    pub transactions: Count,
    /// What it has seen.
    pub coverage: Coverage,
    /// Of a failing trial: all there is to know.
    pub failure: Option<Box<Failure>>,
}

/// A failing trial.
#[derive(Clone, Debug)]
pub struct Failure {
    /// The line by which it is drawn again.
    pub line: Line,
    /// The realised plan, with its verdict: a scenario that runs to the same hash.
    pub scenario: Scenario,
    /// Every violation.
    pub violations: Vec<Violation>,
    /// What makes it fail, once somebody has asked.
    pub attribution: Option<Attribution>,
}

/// Runs a plan to its end, if it has one. `begins` is called before each run: there is a second one if the first was cut short.
pub fn realise_to_its_end(
    ready: &Ready,
    seed: u64,
    begins: &mut dyn FnMut(),
    onlooker: &mut dyn FnMut(&World) -> bool,
) -> (RunResult, Scenario) {
    realise_patiently(ready, seed, [BUDGET, PATIENCE], begins, onlooker)
}

fn realise_patiently(
    ready: &Ready,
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

/// Checks the names of what trials are asked to fail by.
///
/// # Errors
/// The first that is unknown.
pub fn check_properties(names: &[String]) -> Result<(), Problem> {
    let known = || PROPERTIES.iter().map(|info| info.name).chain([NEVER_ENDS, UNDECLARED_LOSS]);
    match names.iter().find(|name| !known().any(|known| known == name.as_str())) {
        Some(name) => Err(Problem::new(format!("there is no property `{name}`")).near_or_list(name, known())),
        None => Ok(()),
    }
}

impl Outcome {
    /// Whether it fails.
    pub fn fails(&self) -> bool {
        !self.fails_by.is_empty()
    }

    /// Whether it fails by nothing but known flaws that no release with ZooKeeper mends, if somebody has asked.
    pub fn is_only_known(&self) -> bool {
        let attribution = self.failure.as_ref().and_then(|failure| failure.attribution.as_ref());
        attribution.is_some_and(Attribution::is_only_known)
    }
}

impl Question {
    /// Reads what is asked for.
    ///
    /// # Errors
    /// The first name that is unknown.
    pub fn read(
        era: &str,
        rules: &[Override],
        profile: &str,
        properties: &[String],
    ) -> Result<Question, Problem> {
        let mut era = eras::read(era)?;
        eras::override_rules(&mut era, rules).map_err(|(_, problem)| problem)?;
        check_properties(properties)?;
        let profile = read_profile(profile)?;
        profile.check(&era)?;
        let (rules, properties) = (rules.to_vec(), properties.to_vec());
        Ok(Question { era, rules, profile, properties, ground: Ground::default(), phases: Phases::Drawn })
    }

    /// The same on a cluster or with settings that are given.
    ///
    /// # Errors
    /// If no plan can stand on that.
    pub fn on(self, ground: Ground) -> Result<Question, Problem> {
        ground.check(&self.era, self.profile)?;
        Ok(Question { ground, ..self })
    }

    /// The kinds of fault that plans may have.
    pub fn kinds(&self) -> Vec<FaultKind> {
        let own = self.ground.cluster.as_ref().map(|own| quorum::has_quorum(&own.cluster, &self.era));
        let has_quorum = own.unwrap_or(!self.era.has_zookeeper() || self.profile == Profile::Quorum);
        let of_controllers = self.profile.controller_kinds().into_iter().filter(|_| has_quorum);
        self.profile.kinds().into_iter().chain(of_controllers).map(|(kind, _)| kind).collect()
    }

    /// Draws the plan of a seed, ready to run.
    pub fn plan(&self, seed: u64) -> (Drawn, Ready) {
        self.plan_as(Generation::NEWEST, seed)
    }

    pub(super) fn plan_as(&self, generation: Generation, seed: u64) -> (Drawn, Ready) {
        let mut drawn = plan::draw_as(&self.ground, &self.era, &self.rules, self.profile, generation, seed);
        drawn.scenario.phases = self.phases;
        let name = format!("{} {} {seed}", self.era, self.profile);
        let ready = Ready::of(drawn.scenario.clone(), &name);
        (drawn, ready.unwrap_or_else(|problem| panic!("a plan is a valid scenario: {problem}")))
    }

    /// The line of a seed.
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

    /// The words by which a seed is asked for, before its plan is drawn.
    pub fn line_in_short(&self, seed: u64) -> String {
        let mut line = format!("trial replay era={} profile={} seed={seed}", self.era.release, self.profile);
        self.rules.iter().for_each(|(rule, value)| line += &format!(" rule={rule}={value}"));
        line + &line::given(self.ground.cluster.as_ref().map(|own| &*own.file), &self.ground.set)
    }

    /// Runs the trial of a seed.
    pub fn trial(&self, seed: u64) -> Outcome {
        self.trial_watched(seed, None)
    }

    /// Runs the trial of a seed, and if it fails finds out what makes it fail.
    pub fn attributed_trial(&self, seed: u64) -> Outcome {
        self.explained(seed, |case, fails_by, judge| Some(causes(case, fails_by, judge)))
    }

    /// The same, but only as far as it takes to say whether there is more to it than known flaws that no release mends.
    pub fn judged_trial(&self, seed: u64) -> Outcome {
        self.explained(seed, unless_mended)
    }

    fn explained(
        &self,
        seed: u64,
        why: impl FnOnce(&Case, &[&'static str], Judge<'_>) -> Option<Attribution>,
    ) -> Outcome {
        let mut outcome = self.trial(seed);
        if let Some(failure) = &mut outcome.failure {
            // The plan as it was drawn: otherwise decided it may need the steps that were passed over here.
            let case = Case::of(&self.plan(seed).0.scenario, &self.era, seed);
            failure.attribution = why(&case, &outcome.fails_by, &|result| self.fails_by(result));
        }
        outcome
    }

    /// Runs the trial of a seed while somebody looks on, who must not end it.
    pub fn trial_watched(&self, seed: u64, mut other: Option<Onlooker<'_>>) -> Outcome {
        let (drawn, ready) = self.plan(seed);
        let moves = RefCell::new(Moves::default());
        let mut onlooker = |world: &World| {
            moves.borrow_mut().look(world);
            other.as_mut().is_none_or(|other| other(world))
        };
        let mut begins = || *moves.borrow_mut() = Moves::default();
        let (result, realised) = realise_to_its_end(&ready, seed, &mut begins, &mut onlooker);
        let coverage = Coverage::of(&result.world, &moves.borrow(), &drawn.kinds);
        let (checks, nodes) = (&result.world.checks, &result.world.nodes);
        let excuses = excuses(&checks.history, nodes);
        let mut declared = BTreeMap::new();
        for (by, count) in result.audit.lost().filter_map(|(lost, declared)| Some((declared?, lost.count))) {
            *declared.entry(by).or_default() += count;
        }
        let fails_by = self.fails_by(&result);
        let failure = (!fails_by.is_empty()).then(|| {
            let verdict = |verdict: &Verdict| vec![(self.era.to_string(), verdict.clone())];
            let mut scenario = realised;
            scenario.verdicts.0 = verdict(&result.verdict);
            Box::new(Failure {
                line: self.line(seed, &drawn),
                scenario,
                violations: result.violations.clone(),
                attribution: None,
            })
        });
        let (hash, events) = (result.hash, result.events);
        let records = (result.figures.wanted(), result.figures.really_written());
        let quorum = result.world.checks.quorum_figures();
        let transactions = result.world.checks.ledger.transactions.count();
        Outcome {
            seed,
            hash,
            events,
            fails_by,
            declared,
            records,
            excuses,
            quorum,
            transactions,
            coverage,
            failure,
        }
    }

    /// What a run fails by, as far as anybody asks.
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
    fn a_trial_that_is_only_busy_comes_to_its_end() {
        let question = Question::read("3.9", &[], "elections", &[]).unwrap();
        let (_, ready) = question.plan(1);
        let run = |events: [u64; 2]| {
            let budgets = events.map(|events| Budget { events, ..BUDGET });
            let mut runs = 0;
            let (result, _) = realise_patiently(&ready, 1, budgets, &mut || runs += 1, &mut |_: &World| true);
            (result.hash, result.unmet.is_some(), runs)
        };
        let whole = run([BUDGET.events; 2]);
        assert!(!whole.1 && whole.2 == 1);
        assert_eq!(
            run([1000, BUDGET.events]),
            (whole.0, false, 2),
            "the same as if it had never been cut short"
        );
        let (_, is_endless, runs) = run([1000, 2000]);
        assert!(is_endless && runs == 2);
    }

    #[test]
    fn a_search_in_which_nothing_is_written_says_so() {
        let question = Question::read("3.9", &[], "elections", &[]).unwrap();
        let set = vec![("max.message.bytes".to_owned(), "5".to_owned())];
        let question = question.on(Ground { cluster: None, set }).unwrap();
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
