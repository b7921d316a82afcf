//! The released types of `why` and `shrink` that hold a scenario or a step.

use super::convert::{Convert, mirror, same};
use super::grammar::{Scenario, Step, ValidScenario};
use crate::scenarios::eras::Override;
use crate::scenarios::file::Verdict;
use crate::scenarios::problem::Problem;
use crate::scenarios::run::{self, Budget, Fork, Going, Onlooker, RunResult};
use crate::search::shrink::{self, Progress, bench};
use crate::search::why::chances::Chance;
use crate::search::why::failure::Failure;
use crate::search::why::finding::Finding;
use crate::search::why::fixing_changes::{FixingChanges, Reason};
use crate::search::why::known::Known;
use crate::search::why::search::{self, Judge};
use crate::search::why::slice::Slice;
use crate::search::why::variations::{self, Ruled};
use crate::search::why::{analysis, case};
use kafka::era::{Era, Release};
use std::collections::BTreeSet;

same!(BTreeSet<String>, Failure, Fork, Reason, Release, RunResult);

mirror! {
    pub struct Gone = run::Gone { result: RunResult, realised: Scenario, unmet: BTreeSet<String>, forks: Vec<Fork> }

    #[derive(Clone, PartialEq, Debug)]
    pub struct Case = case::Case { plan: Scenario, release: Release, rules: Vec<Override>, seed: u64 }

    #[derive(Clone, PartialEq, Debug)]
    pub struct Spared = variations::Spared { index: usize, step: Step, breaks: Option<bool> } + { remaining }

    #[derive(Clone, Debug)]
    pub struct Tried = bench::Tried { realised: Scenario, verdict: Verdict }

    #[derive(Clone, Debug)]
    pub struct Shrunk = shrink::Shrunk {
        scenario: Scenario,
        case: Case,
        failure: Failure,
        reason: Reason,
        tries: u64,
        seeds: u64,
        of_seeds: u64,
        cut_short: bool,
        saved: (u64, u64),
    } + { scenario_causes }
}

impl Case {
    pub fn of(scenario: &Scenario, era: &Era, seed: u64) -> Case {
        Case::from_working(case::Case::of(&scenario.to_working(), era, seed))
    }

    pub fn with(&self, rules: &[Override]) -> Case {
        Case::from_working(self.to_working().with(rules))
    }

    pub fn in_release(&self, release: Release) -> Case {
        Case::from_working(self.to_working().in_release(release))
    }

    pub fn from_seed(&self, seed: u64) -> Case {
        Case::from_working(self.to_working().with_seed(seed))
    }

    pub fn ready(&self) -> Result<ValidScenario, Problem> {
        Convert::from_working(self.to_working().ready())
    }

    pub fn run(&self, going: Going<'_>) -> Option<Gone> {
        Convert::from_working(self.to_working().run(going))
    }

    pub fn watched(&self, budget: Budget, onlooker: Onlooker<'_>) -> Option<Gone> {
        Convert::from_working(self.to_working().watched(budget, onlooker))
    }

    pub fn fails(&self, failure: &Failure, budget: Budget) -> Option<bool> {
        self.to_working().fails(failure, budget)
    }

    pub fn budget(events: u64) -> Budget {
        case::Case::budget(events)
    }

    pub fn first(&self, record: bool) -> Result<Gone, Problem> {
        Convert::from_working(self.to_working().first(record))
    }
}

impl Shrunk {
    pub fn in_words(&self, before: usize) -> Vec<String> {
        self.to_working().in_words(before)
    }
}

impl FixingChanges {
    pub fn given_to(&self, case: &Case) -> Option<Case> {
        Convert::from_working(self.applied_to(&case.to_working()))
    }
}

impl Reason {
    pub fn cure(&self) -> Option<&FixingChanges> {
        self.fix()
    }
}

impl Known {
    pub fn without(&self, case: &Case) -> Option<Case> {
        Convert::from_working(self.prevented_in(&case.to_working()))
    }
}

pub struct Order<'a> {
    pub case: Case,
    pub failure: Option<Failure>,
    pub most_tries: u64,
    pub go_on: &'a mut (dyn FnMut(&Progress) -> bool + Send + Sync),
}

impl<'a> Order<'a> {
    pub(super) fn into_working(self) -> shrink::Order<'a> {
        let Order { case, failure, most_tries, go_on } = self;
        shrink::Order { case: case.into_working(), failure, most_tries, go_on }
    }
}

pub struct Why {
    pub case: Case,
    pub failure: Failure,
    pub reason: Reason,
    pub slice: Slice,
    pub rules: Vec<Ruled>,
    pub steps: Vec<Spared>,
    pub chances: Vec<Chance>,
}

impl Why {
    pub(super) fn to_working(&self) -> analysis::Why {
        analysis::Why {
            slice: self.slice.clone(),
            findings: vec![Finding::of_reason(self.failure.clone(), &self.reason)],
            rules: self.rules.clone(),
            steps: self.steps.to_working(),
            chances: self.chances.clone(),
            ..analysis::Why::empty(self.case.to_working(), self.failure.clone())
        }
    }
}

/// The working search borrows its case, so each call starts a new one on the converted case.
pub struct Search<'a> {
    base: case::Case,
    left: &'a [&'static str],
    judge: Judge<'a>,
    budget: Budget,
}

impl<'a> Search<'a> {
    pub fn new(base: &'a Case, left: &'a [&'static str], judge: Judge<'a>, budget: Budget) -> Search<'a> {
        Search { base: base.to_working(), left, judge, budget }
    }

    fn working(&self) -> search::Search<'_> {
        search::Search::new(&self.base, self.left, self.judge, self.budget)
    }

    pub fn alike(&self) -> usize {
        self.working().alike()
    }

    pub fn fails_by(&self, case: &Case) -> Option<Vec<&'static str>> {
        self.working().fails_by(&case.to_working())
    }

    pub fn cure(&self) -> Option<FixingChanges> {
        self.working().fix()
    }
}
