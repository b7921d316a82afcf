//! The state of the search for the cause of one failure, and the reruns from which it learns. [`super::candidates`]
//! chooses the fixes to try, and [`super::confirm`] tests them under different timing.
//!
//! A property that is checked throughout the run is violated either soon after the injected faults or not at all. A
//! rerun is therefore stopped if it has no violation by the time of the original failure plus `AFTERMATH`. This skips
//! the idle time at the end, which is most of a run. The analysis of a trial takes two more shortcuts
//! ([`CauseSearch::of_trial`]). A test case that is run again continues from a copy of its earlier run.

use super::case::Case;
use super::cleanup::cleans_up;
use super::evidence::Shown;
use super::failure::{BUDGET, NEVER_ENDS};
use super::fixing_changes::FixingChanges;
use super::known::Known;
use super::limit::Limit;
use super::path::RulesOnPath;
use super::replay::Run;
use super::support::{Schedule, Support, Variation};
use super::triggers::WrongTriggers;
use crate::checkers::findings::Finding;
use crate::checkers::{PROPERTIES, Violation};
use crate::runner::{Budget, Continuing, Copies, Fork, Going, Gone, Keep, Onlooker, RunResult};
use crate::simulation::World;
use kafka::collections::SortedMap;
use kafka::ids::TopicPartition;
use kafka::time::{Micros, Time};
use std::cell::{Cell, OnceCell, RefCell};

/// How many other seeds to find that reproduce a scenario's failure.
///
/// The seeds are used to remove unneeded changes from a candidate fix. A change is unneeded if the scenario still
/// passes without it, with the original seed and all of these seeds.
pub const ALIKE: usize = 3;
/// The maximum number of other seeds with which a failing test case is rerun, to find seeds that reproduce its failure.
pub const NEIGHBOURS: u64 = 16;
/// When looking for other seeds that reproduce a failure, give up after this many seeds if none has reproduced it.
const FIRST_NEIGHBOURS: u64 = 5;

/// How long a rerun with a candidate fix must continue past the time of the original failure before it counts as
/// passing. This is long enough for the effects of a fault to appear: sessions expire, lagging replicas leave the ISR,
/// and groups rebalance.
const AFTERMATH: Micros = Micros::from_millis(45_000);

/// A rerun still reproduces the original failure if it fails at most this much later, in simulated time.
const RECURS_WITHIN: Micros = Micros::from_millis(15_000);

/// A function that examines a finished run and names each way in which the run failed, such as each violated
/// correctness property.
pub type Judge<'a> = &'a dyn Fn(&RunResult) -> Vec<&'static str>;

/// The state of the search for the reason why a scenario run fails. If the run fails in several ways, the search is for
/// the most severe failure.
pub struct CauseSearch<'a> {
    pub(super) base: &'a Case,
    pub(super) left: &'a [&'static str],
    judge: Judge<'a>,
    pub(super) budget: Budget,
    /// The simulated time of the failure whose cause is being searched for, in the original run. `None` if the failure
    /// is only detected at the end of the run.
    failed_at: Option<Time>,
    /// The failure whose cause is being searched for, as the first violation of its correctness property in the run.
    /// `None` if the failure is of another kind than a property violation.
    violation: Option<Finding>,
    /// The state of the original run at its failure. `None` if the test case is invalid.
    world: Option<World>,
    /// The failures in `left`, and the properties that the run has violated before the first of them.
    pub(super) violated: Vec<&'static str>,
    /// If set, a violation in another partition does not count as a recurrence of the failure.
    only_partition: Option<TopicPartition>,
    /// The progress of the failing run up to its failure. Each entry is a simulated time and the number of events
    /// handled by then. The list is used to find where a rerun with a candidate fix starts to differ.
    pub(super) schedule: Schedule,
    /// Other random seeds with which the failing scenario fails in the same way. They are searched for on first use,
    /// and then cached.
    alike: OnceCell<Vec<u64>>,
    /// The failing scenario is rerun unchanged, but with different timing, to see how reliably it fails. For each
    /// timing that has been tried, this cache stores whether the failure occurred again.
    pub(super) recurrences: RefCell<SortedMap<Variation, bool>>,
    /// The candidate fixes with which the failing run has been repeated, and whether each has prevented the failure.
    tried: RefCell<Vec<(FixingChanges, bool)>>,
    /// A cache of test results for candidate fixes. Each fix was tested by rerunning the failing scenario with
    /// different timing. The result is `None` if the reruns did not confirm the fix.
    pub(super) tested: RefCell<Vec<(FixingChanges, Option<Support>)>>,
    /// The number of events that reruns may still simulate. At 0 all further reruns are skipped, so the result of the
    /// search must be discarded.
    pub(super) events_left: Cell<u64>,
    /// The processor time for reruns. Once it is used up, the result of the search must be discarded too.
    limit: Limit<'a>,
    /// The evidence that the failing run has for each known flaw that has been looked for.
    evidence: RefCell<SortedMap<&'static str, Option<Option<Shown>>>>,
    /// The events before the failure that can start a known flaw, and that had no reason.
    pub(super) wrong_triggers: WrongTriggers<'a>,
    /// Whether a cause that the failing run itself shows is accepted without reruns under other timing.
    pub(super) trusts_recognition: bool,
    /// Whether a rerun that passes may end as soon as its cluster has recovered.
    ends_early: bool,
    /// The rules that have decided something on the way to the failure. Finding them takes a recorded rerun.
    rules_on_path: OnceCell<RulesOnPath>,
    /// Copies of the failing run, and of its reruns with the likely fixes.
    pub(super) copies: Copies,
    /// The results of [`CauseSearch::common_schedule`] for the fixes that have been compared with the failing run.
    pub(super) common_schedules: RefCell<Vec<(FixingChanges, Schedule)>>,
}

impl<'a> CauseSearch<'a> {
    /// Prepares the search for the cause of one failure of the test case `base`.
    ///
    /// `left` names the failures that have no known cause yet. The search is for the first of them. `budget` holds the
    /// resource limits for each rerun.
    pub fn new(
        base: &'a Case,
        left: &'a [&'static str],
        judge: Judge<'a>,
        budget: Budget,
    ) -> CauseSearch<'a> {
        CauseSearch::prepare(base, left, judge, budget, false)
    }

    /// Prepares the search for the cause of a trial's failure, with as few reruns as possible. A cause that the run
    /// shows is not tested under other timing, and reruns end once they have recovered.
    pub(super) fn of_trial(base: &'a Case, left: &'a [&'static str], judge: Judge<'a>) -> CauseSearch<'a> {
        let search = CauseSearch::prepare(base, left, judge, BUDGET, !cleans_up(&base.plan));
        // A failure that appears only after the cluster has recovered needs whole reruns.
        let needs_end = left[0] == NEVER_ENDS || PROPERTIES.iter().any(|it| it.name == left[0]);
        let is_late = search.ends_early && search.violation.is_none() && needs_end;
        let search = if is_late { CauseSearch::new(base, left, judge, BUDGET) } else { search };
        CauseSearch { trusts_recognition: true, ..search }
    }

    /// Returns the search with a limit on its processor time.
    pub(super) fn within(self, limit: Limit<'a>) -> CauseSearch<'a> {
        CauseSearch { limit, ..self }
    }

    /// Returns the search for a caller that has recorded the failing run already.
    pub(super) fn knowing(self, rules: RulesOnPath) -> CauseSearch<'a> {
        CauseSearch { rules_on_path: OnceCell::from(rules), ..self }
    }

    /// Returns the rules that have decided something on the way to the failure.
    pub(super) fn rules_on_path(&self) -> &RulesOnPath {
        self.rules_on_path.get_or_init(|| {
            let is_before = &mut |world: &World| self.failed_at.is_none_or(|at| world.now() <= at);
            let gone = self.rerun(self.base, Going { record: true, ..Going::default() }, is_before);
            let rules = gone.map(|gone| RulesOnPath::in_run(&gone.result, self.left[0])).unwrap_or_default();
            tracing::debug!("{}: {rules:?}", self.left[0]);
            rules
        })
    }

    /// Returns a new search for the same failure, for which a violation in another partition is no recurrence.
    pub(super) fn in_partition(&self) -> CauseSearch<'_> {
        CauseSearch {
            only_partition: self.violation.as_ref().map(Finding::partition),
            ..self.for_case(self.base)
        }
    }

    /// Returns a search for this violation in another test case, if that violates the property in the same partition.
    pub(super) fn of_same_violation_in<'b>(&'b self, case: &'b Case) -> Option<CauseSearch<'b>> {
        let partition = self.violation.as_ref()?.subject.partition;
        let search = self.for_case(case);
        (search.violation.as_ref()?.subject.partition == partition).then_some(search)
    }

    /// Returns a new search for the same failure in `case`, with the limits of this one.
    fn for_case<'b>(&'b self, case: &'b Case) -> CauseSearch<'b> {
        CauseSearch {
            events_left: self.events_left.clone(),
            trusts_recognition: self.trusts_recognition,
            limit: self.limit,
            ..CauseSearch::prepare(case, self.left, self.judge, self.budget, self.ends_early)
        }
    }

    fn prepare(
        base: &'a Case,
        left: &'a [&'static str],
        judge: Judge<'a>,
        budget: Budget,
        ends_early: bool,
    ) -> CauseSearch<'a> {
        let is_it = |violation: &&Finding| violation.property == left[0];
        let (mut schedule, mut known, mut failed_at) = (Schedule::new(), 0, None);
        let mut onlooker = |world: &World| {
            let violations = world.checks.findings();
            match violations[known..].iter().find(is_it) {
                Some(violation) => failed_at = Some(violation.at),
                None => schedule.push((world.now(), world.events())),
            }
            known = violations.len();
            failed_at.is_none()
        };
        let passes = |result: &RunResult| !judge(result).contains(&left[0]);
        let copies = Copies::default();
        let continuing = Some(Continuing::nowhere(&copies));
        let going = Going { budget, continuing, keep: Keep::Spaced, ..Going::default() };
        let gone = base.go(going, &mut onlooker, ends_early.then_some(&passes));
        let world = gone.map(|gone| gone.result.world);
        let violations = world.as_ref().map_or(&[][..], |world| world.checks.findings());
        let violation = violations.iter().find(is_it).cloned();
        let until = violation.as_ref().map_or(Time::NEVER, |violation| violation.at);
        CauseSearch {
            base,
            left,
            judge,
            budget,
            failed_at,
            violation,
            violated: violations.iter().map(|it| it.property).chain(left.iter().copied()).collect(),
            world,
            only_partition: None,
            schedule,
            alike: OnceCell::new(),
            recurrences: RefCell::default(),
            tried: RefCell::default(),
            tested: RefCell::default(),
            events_left: Cell::new(u64::MAX),
            limit: Limit::NONE,
            evidence: RefCell::default(),
            wrong_triggers: WrongTriggers::new(base, until, budget),
            trusts_recognition: false,
            ends_early,
            rules_on_path: OnceCell::new(),
            copies,
            common_schedules: RefCell::default(),
        }
    }

    /// Returns how many other seeds were found with which the failing scenario fails in the same way. The search stops
    /// after [`ALIKE`] such seeds.
    pub fn alike(&self) -> usize {
        self.seeds_alike().len()
    }

    fn seeds_alike(&self) -> &[u64] {
        self.alike.get_or_init(|| {
            let mut alike = Vec::new();
            for more in 1..=NEIGHBOURS {
                if alike.len() == ALIKE || alike.is_empty() && more > FIRST_NEIGHBOURS {
                    break;
                }
                let seed = self.base.seed.wrapping_add(more);
                alike.extend(self.fails(&self.base.with_seed(seed), None).then_some(seed));
            }
            alike
        })
    }

    /// Runs a test case to its end and returns the names of all its failures, or `None` if the case is invalid.
    pub fn fails_by(&self, case: &Case) -> Option<Vec<&'static str>> {
        let passes = |result: &RunResult| self.passes(result, self.left);
        let gone = case.go(self.continued(), &mut |_| true, self.ends_early.then_some(&passes))?;
        Some((self.judge)(&gone.result))
    }

    /// Returns all violations of the failing run, also those after the failure.
    pub(super) fn all_violations(&self) -> Vec<Violation> {
        self.base
            .go(self.continued(), &mut |_| true, None)
            .map(|gone| gone.result.violations)
            .unwrap_or_default()
    }

    /// Returns the options of a rerun of which only the end matters.
    fn continued(&self) -> Going<'_> {
        Going {
            budget: self.budget,
            continuing: Some(Continuing::anywhere(&self.copies)),
            ..Going::default()
        }
    }

    /// Returns whether a rerun has passed the time of the original failure, and has none of these failures.
    fn passes(&self, result: &RunResult, failures: &[&'static str]) -> bool {
        self.failed_at.is_none_or(|at| result.ended > at)
            && !(self.judge)(result).iter().any(|name| failures.contains(name))
    }

    /// Runs a test case, and counts its events. Returns `None` if the case is invalid or a limit has been reached.
    pub(super) fn rerun(&self, case: &Case, going: Going<'_>, onlooker: Onlooker<'_>) -> Option<Gone> {
        let left = Some(self.events_left.get()).filter(|left| *left > 0 && !self.limit.is_reached())?;
        let onlooker = &mut |world: &World| onlooker(world) && !self.limit.is_reached();
        let passes = |result: &RunResult| self.passes(result, &self.left[..1]);
        let gone =
            case.go(Going { budget: self.budget, ..going }, onlooker, self.ends_early.then_some(&passes))?;
        self.events_left.set(left.saturating_sub(gone.result.world.events() - gone.reused_events));
        (!self.limit.is_reached()).then_some(gone)
    }

    /// Reruns a variant (`case`) of the failing scenario, and returns the names of the rerun's failures.
    ///
    /// The rerun stops early in two cases:
    ///
    /// - The original failure occurs again.
    /// - The simulated time reaches the time of the original failure plus `longer`. The rerun then counts as passing.
    fn run_until_decided(&self, case: &Case, going: Going<'_>, longer: Micros) -> Option<Vec<&'static str>> {
        let until = self.failed_at.map_or(Time::NEVER, |at| at + longer);
        let wanted = self.left[0];
        let is_wanted = |violation: &Violation| {
            violation.property == wanted && self.only_partition.is_none_or(|only| only == violation.partition)
        };
        let (mut known, mut failed, mut holds) = (0, false, false);
        let mut onlooker = |world: &World| {
            let violations = world.checks.violations();
            failed = violations[known..].iter().any(is_wanted);
            known = violations.len();
            holds = world.now() > until;
            !failed && !holds
        };
        let gone = self.rerun(case, going, &mut onlooker)?;
        Some(match (failed, holds) {
            (true, _) => vec![wanted],
            (false, true) => Vec::new(),
            (false, false) => {
                let mut result = gone.result;
                result.violations.retain(|violation| violation.property != wanted || is_wanted(violation));
                (self.judge)(&result)
            }
        })
    }

    /// Runs `case`, a modified copy of the failing scenario. Returns whether the failure of the original run occurs
    /// again. `from` optionally gives a saved simulation state to start from, and a seed.
    pub(super) fn fails(&self, case: &Case, from: Option<(&Fork, u64)>) -> bool {
        let (from, reseed) = from.unzip();
        let going = Going { from, reseed, ..Going::default() };
        self.run_until_decided(case, going, RECURS_WITHIN).is_some_and(|names| names.contains(&self.left[0]))
    }

    /// Reruns a failing scenario with a candidate fix applied (`case`), and returns true if the original failure no
    /// longer occurs. Returns false if the rerun never ends, because that does not prove that the failure is gone.
    fn is_gone(&self, case: &Case, keep: Keep) -> bool {
        let is_early = |fork: &Fork| self.failed_at.is_none_or(|at| fork.world.now() < at);
        let continuing = Some(Continuing { copies: &self.copies, is_early: &is_early });
        self.run_until_decided(case, Going { continuing, keep, ..Going::default() }, AFTERMATH).is_some_and(
            |names| {
                let ends = !names.contains(&NEVER_ENDS) || self.left.contains(&NEVER_ENDS);
                ends && !names.contains(&self.left[0])
            },
        )
    }

    /// Reruns the failing scenario with a candidate fix, such as a behaviour change of a later Kafka release.
    /// Returns whether the failure is gone.
    pub(super) fn holds(&self, fix: &FixingChanges) -> bool {
        if let Some((_, holds)) = self.tried.borrow().iter().find(|(tried, _)| tried == fix) {
            return *holds;
        }
        // Most reruns with a rule only exclude that rule. A flaw is mostly tried because the run shows it.
        let keep = if fix.known.is_empty() { Keep::Nothing } else { Keep::Spaced };
        let holds = fix.applied_to(self.base).is_some_and(|case| self.is_gone(&case, keep));
        tracing::debug!(holds, "{} with {fix}", self.left[0]);
        self.tried.borrow_mut().push((fix.clone(), holds));
        holds
    }

    /// Returns whether the candidate fix prevents the failure with every seed that is known to fail. That
    /// includes the original seed.
    pub(super) fn holds_from_other_seeds(&self, fix: &FixingChanges) -> bool {
        let Some(case) = fix.applied_to(self.base) else { return false };
        self.holds(fix)
            && self.seeds_alike().iter().all(|seed| self.is_gone(&case.with_seed(*seed), Keep::Nothing))
    }

    /// Searches the failing run for evidence that a known Kafka bug was triggered (see [`Known::evidence_in`]). A run
    /// with a wrong trigger is evidence of none.
    pub(super) fn evidence(&self, known: &Known) -> Option<Option<Shown>> {
        if self.limit.is_reached() {
            return None;
        }
        let world = self.world.as_ref()?;
        let run = Run { case: self.base, world, violation: self.violation.as_ref(), budget: self.budget };
        let find = || known.evidence_in(&run);
        let evidence = self.evidence.borrow_mut().entry(known.name).or_insert_with(find).clone()?;
        let first = self.violation.as_ref().map(|violation| (violation.at, violation.partition()));
        self.wrong_triggers.before(self.left[0], first).is_none().then_some(evidence)
    }
}
