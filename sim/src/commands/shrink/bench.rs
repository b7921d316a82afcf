//! Decides whether the shrinker accepts a candidate, which is a simplified copy of a failing scenario.
//!
//! A candidate is accepted if all of these are true:
//!
//! 1. It is valid, and every condition that it waits for is met.
//! 2. It fails in the same way as the current scenario.
//! 3. Its failure has the same cause, as defined below.
//! 4. For a liveness failure, it ends with no fault active. It also gives the cluster as much time to recover as the
//!    original scenario did, and keeps no quota, throttle or hardware limit that the original scenario removed.
//! 5. It fails for every seed in [`Bench::seeds`], so the failure stays as reproducible as before. Near the end of
//!    shrinking, all those runs must also violate the same properties and lose the same records.
//!
//! The cause is identified by the fix for the failure. A fix enables a behaviour of a later Kafka release, or prevents
//! a known Kafka bug.
//!
//! - The candidate must pass with the fix. In that run, it must not have more timed-out waits than the current scenario
//!   has.
//! - The candidate must still fail with each behaviour change that Kafka made before the fix (`earlier_changes.rs`).
//! - If the cause is a known flaw, the candidate's run must have the evidence of that flaw.
//! - If no fix is known, the candidate must fail with every behaviour change. The last copy of the lost record must
//!   also be removed in the same way.
//! - Damage and unmet steps must be the same in the sense of `sameness.rs`.
//!
//! To save time, the shrinker keeps copies of the current scenario's run between its steps, both without and with the
//! fix. A candidate continues from the last copy before its first changed step.

use super::earlier_changes::preventing;
use super::limits;
use super::order::{CountUnwanted, Progress};
use super::sameness::Sameness;
use kafka::era::Release;
use kafka::time::Micros;
use simulator::causes::arrivals::{MessageKind, arrivals_by_step};
use simulator::causes::case::{Case, era_of};
use simulator::causes::change::{Change, later};
use simulator::causes::executor::Executor;
use simulator::causes::failure::Failure;
use simulator::causes::fixing_changes::Reason;
use simulator::causes::replay;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::file::{Scenario, Verdict, executed_steps};
use simulator::language::grammar::step::Step;
use simulator::language::grammar::words::Span;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Path;
use simulator::runner::{Budget, Continuing, Copies, Fork, Going, Gone, Keep, go};
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// A simplified scenario that the shrinker accepted, because it still fails for the same reason.
#[derive(Clone, Debug)]
pub struct Tried {
    /// The simplified scenario, without the steps that were skipped or never reached in its run.
    pub realised: Scenario,
    /// The result of running the simplified scenario: the violated properties and the lost records.
    pub verdict: Verdict,
}

/// The state of the shrinker: the current failing scenario, and the requirements that a simpler scenario (a candidate)
/// must meet to replace it.
pub struct Bench<'a, C> {
    /// The failure of the original scenario. The shrinker accepts a simplified scenario only if it has this failure
    /// too.
    pub failure: Failure,
    /// The cause of the original scenario's failure. The shrinker accepts a simplified scenario only if it fails for
    /// the same cause.
    pub reason: Reason,
    /// The shrinker accepts a simplified scenario only if it still fails with each of these seeds.
    pub seeds: Vec<u64>,
    /// If true, the shrinker accepts a simplified scenario only if its result is the same for every seed in `seeds`:
    /// the same violated properties and the same lost records.
    pub same_verdict: bool,
    /// The executor on which the shrinker runs simplified scenarios to test whether they still fail.
    pub executor: &'a C,
    /// The number of candidate scenarios that the shrinker has tried so far.
    pub tries: u64,
    /// Whether the shrinker must stop, because it has tried the maximum number of scenarios or has reached its time
    /// limit.
    pub stopped: bool,
    /// The shrinker accepts no scenario that has more unwanted parts than the current one.
    pub(super) unwanted: Option<CountUnwanted>,
    release: Release,
    held: Current,
    /// Only [`Bench::hold`] adds to these, so what a candidate finds does not depend on the order of threads.
    copies: Copies,
    budget: Budget,
    last_copy: Option<Arc<str>>,
    sameness: Option<Sameness>,
    /// Whether the original scenario fails although it has ended all its faults, so that a candidate must too.
    ends_undisturbed: bool,
    /// How long the cluster runs without faults at the end of the scenario, so that it can recover. Zero unless the
    /// shrinker is reducing a liveness failure.
    rest: Micros,
    /// The limits on capacity, such as quotas, that are in force at the end of the original scenario.
    limits: BTreeSet<String>,
    /// Kafka behaviour changes that do not fix the original failure: those made after the failing release and before
    /// the release with the fix. If one of them makes a simplified scenario pass, that scenario fails for a different
    /// reason, and the shrinker rejects it.
    before: Vec<Change>,
    most_tries: u64,
    go_on: &'a mut (dyn FnMut(&Progress) -> bool + Send + Sync),
    skipped: AtomicU64,
    run: AtomicU64,
}

/// The smallest failing scenario that the shrinker has found so far.
struct Current {
    plan: Scenario,
    ready: ValidScenario,
    /// The state of the failing run before each step, and after the last.
    forks: Vec<Fork>,
    /// The properties that the shrinker's smallest failing scenario violates, and the records that it loses.
    verdict: Verdict,
    /// The JSON paths of the wait steps that time out when the scenario runs with the fix for its failure.
    unmet: BTreeSet<String>,
}

/// The number of candidate scenarios that the shrinker tries between two calls of the progress callback.
const AT_ONCE: usize = 16;

impl<'a, C: Executor> Bench<'a, C> {
    /// Prepares to shrink a failing test case.
    ///
    /// # Errors
    /// If the case is invalid.
    pub fn new(
        case: Case,
        failure: Failure,
        reason: Reason,
        events: u64,
        executor: &'a C,
        most_tries: u64,
        go_on: &'a mut (dyn FnMut(&Progress) -> bool + Send + Sync),
    ) -> Result<Bench<'a, C>, Problem> {
        let mut before =
            if failure.is_of_verdict() || reason.fix().is_some() { later(&case) } else { Vec::new() };
        // Select the later Kafka behaviour changes that must not fix a simplified scenario. If the fix for the original
        // failure is a single change, select only the changes from releases older than that fix. A simplified scenario
        // that passes with one of them fails for a different reason than the original.
        if let Some(fix) = reason.one_rule() {
            let first = before.iter().position(|change| change.since == fix.since);
            before.truncate(first.unwrap_or(0));
        }
        // A simplified scenario must still fail with every Kafka behaviour change in `before`. Remove the changes that
        // make even the original scenario pass, or the shrinker would reject every simplification. These changes have
        // already been ruled out as the cause.
        // Each is tried alone, because a group that still fails could hide one that a candidate's groups then show.
        before.retain(|change| {
            case.with(&[change.as_override()]).fails(&failure, Case::budget(events)) != Some(false)
        });
        let mut plan = case.plan.clone();
        // A test case is a scenario plus a release, a seed and overrides of release-dependent Kafka behaviours
        // (`case.rules`). Copy the overrides into the scenario, so that the shrunk scenario also fails when it is run
        // on its own.
        for (rule, value) in &case.rules {
            plan.rules.put(rule, value.clone());
        }
        plan.seed = (case.seed != 0).then_some(case.seed);
        let bare = Case { plan: plan.clone(), rules: Vec::new(), ..case.clone() };
        let ready = bare.ready()?;
        let mut bench = Bench {
            failure,
            reason,
            seeds: Vec::new(),
            same_verdict: false,
            executor,
            tries: 0,
            stopped: false,
            release: case.release,
            held: Current {
                plan,
                ready,
                forks: Vec::new(),
                verdict: Verdict::default(),
                unmet: BTreeSet::new(),
            },
            copies: Copies::default(),
            budget: Case::budget(events),
            last_copy: None,
            sameness: None,
            ends_undisturbed: false,
            rest: Micros::ZERO,
            limits: BTreeSet::new(),
            before,
            unwanted: None,
            most_tries,
            go_on,
            skipped: AtomicU64::new(0),
            run: AtomicU64::new(0),
        };
        let gone = bench.go(&bare).expect("the test case has just been validated");
        bench.last_copy = bench.failure.last_copy(&gone.result);
        bench.sameness = Sameness::of(&bare, &gone.result, &bench.failure, bench.budget);
        let is_unmet = bench.failure.unmet_step(&gone.result).is_some();
        bench.ends_undisturbed = !bench.failure.is_of_verdict()
            && (is_unmet || bench.failure.is_of_liveness())
            && gone.result.world.is_undisturbed();
        if bench.failure.is_of_liveness() && gone.result.world.is_undisturbed() {
            bench.rest = final_idle_time(&bench.held.plan);
            bench.limits = limits::in_force(&bench.held.plan, &gone.result.world);
        }
        // A `run_until` step waits for a condition, and may have timed out in the failing run. Before shrinking starts,
        // replace each such step with a `run_for` step, which simply waits for the same duration.
        let mut plan = gone.realised.clone();
        give_up_on(&mut plan, &bench.held.plan, &bench.other_unmet(&gone));
        bench.hold(plan);
        Ok(bench)
    }

    /// Returns the smallest failing scenario that the shrinker has found so far.
    pub fn plan(&self) -> &Scenario {
        &self.held.plan
    }

    /// Returns the smallest failing scenario found so far, with its Kafka release and seed.
    pub fn case(&self) -> Case {
        self.case_of(self.held.plan.clone())
    }

    /// Returns the snapshot of the simulation before the step at `index`, from the run of the smallest failing scenario
    /// found so far. The index after the last step has one too.
    pub fn fork_before(&self, index: usize) -> Option<&Fork> {
        self.held.forks.iter().find(|fork| fork.step == index)
    }

    /// Returns the violated properties and the lost records of the smallest failing scenario that the shrinker has
    /// found so far.
    pub fn verdict(&self) -> &Verdict {
        &self.held.verdict
    }

    /// Returns the JSON paths of the wait steps that time out when the current scenario runs with the fix.
    pub fn unmet_when_fixed(&self) -> &BTreeSet<String> {
        &self.held.unmet
    }

    /// Returns the validated form of the smallest failing scenario that the shrinker has found so far.
    pub fn ready(&self) -> &ValidScenario {
        &self.held.ready
    }

    /// Returns the number of events that were skipped by starting from saved simulation states, and the number that
    /// were simulated.
    pub fn saved(&self) -> (u64, u64) {
        (self.skipped.load(Ordering::Relaxed), self.run.load(Ordering::Relaxed))
    }

    /// Returns the number of unwanted parts, unless all parts are welcome or the scenario is invalid.
    pub(super) fn unwanted_in(&self, plan: &Scenario) -> Option<usize> {
        let count = self.unwanted?;
        let ready = self.case_of(plan.clone()).ready().ok()?;
        Some(count(&ready, era_of(&ready)))
    }

    /// Returns the paths of the steps that a run has not met, apart from the step that is the failure.
    fn other_unmet(&self, gone: &Gone) -> BTreeSet<String> {
        let mut paths = gone.unmet.clone();
        if let Some(own) = self.failure.unmet_step(&gone.result) {
            let outermost = Path::default().key("steps").index(own.index).to_string();
            paths.retain(|path| !path.starts_with(&outermost));
        }
        paths
    }

    pub(super) fn case_of(&self, plan: Scenario) -> Case {
        let seed = plan.seed.unwrap_or(0);
        Case { plan, release: self.release, rules: Vec::new(), seed }
    }

    fn fixed(&self, case: &Case) -> Option<Case> {
        self.reason.fix()?.applied_to(case)
    }

    /// Runs a test case, from the latest copy that fits it.
    fn go(&self, case: &Case) -> Option<Gone> {
        self.go_with(case, Continuing::anywhere(&self.copies), Keep::Nothing)
    }

    /// Runs a test case from its start, and copies it before each step.
    fn go_copying(&self, case: &Case) -> Option<Gone> {
        self.go_with(case, Continuing::nowhere(&self.copies), Keep::Steps)
    }

    fn go_with(&self, case: &Case, continuing: Continuing<'_>, keep: Keep) -> Option<Gone> {
        let ready = case.ready().ok()?;

        let continuing = Some(continuing);
        let going = Going { budget: self.budget, forgiving: true, continuing, keep, ..Going::default() };
        let gone = go(&ready, era_of(&ready), case.seed, going);
        self.skipped.fetch_add(gone.reused_events, Ordering::Relaxed);
        self.run.fetch_add(gone.result.events - gone.reused_events, Ordering::Relaxed);
        Some(gone)
    }

    /// Tests whether one simplified scenario still fails for the same reason. Returns `None` if the scenario is
    /// rejected.
    pub fn try_one(&self, plan: &Scenario) -> Option<Tried> {
        let tried = self.try_with_own_seed(plan)?;
        let realised = self.case_of(tried.realised.clone());
        self.seeds.iter().all(|seed| self.fails_from(&realised, *seed, &tried.verdict)).then_some(tried)
    }

    /// Like [`Bench::try_one`], but the scenario need not fail with [`Bench::seeds`].
    pub(super) fn try_with_own_seed(&self, plan: &Scenario) -> Option<Tried> {
        if *plan == self.held.plan || self.unwanted_in(plan) > self.unwanted_in(&self.held.plan) {
            return None;
        }
        let case = self.case_of(plan.clone());
        let gone = self.go(&case)?;
        if gone.result.unmet.is_some()
            || !self.other_unmet(&gone).is_empty()
            || !self.failure.is_in(&gone.result)
        {
            return None;
        }
        let is_other = |it: &Sameness| !it.accepts(&case, &gone.result, &self.failure, self.budget);
        if self.ends_undisturbed && !gone.result.world.is_undisturbed()
            || self.sameness.as_ref().is_some_and(is_other)
        {
            return None;
        }
        if self.rest > Micros::ZERO
            && !(final_idle_time(plan) >= self.rest
                && gone.result.world.is_undisturbed()
                && limits::in_force(plan, &gone.result.world).is_subset(&self.limits))
        {
            return None;
        }
        match &self.reason {
            Reason::Unattributed(_) if self.failure.last_copy(&gone.result) != self.last_copy => return None,
            Reason::Unattributed(_) => {}
            _ => {
                let fixed = self.fixed(&case)?;
                let fixed = self.go(&fixed)?;
                if fixed.result.unmet.is_some()
                    || fixed.unmet.len() > self.held.unmet.len()
                    || self.failure.is_in(&fixed.result)
                {
                    return None;
                }
            }
        }
        let world = &gone.result.world;
        let violation =
            world.checks.findings().iter().find(|violation| violation.property == self.failure.name());
        let run = replay::Run { case: &case, world, violation, budget: self.budget };
        let mut known = self.reason.fix().into_iter().flat_map(|fix| &fix.known);
        if !known.all(|flaw| flaw.evidence_in(&run).is_some()) {
            return None;
        }
        if preventing(&self.before, &case, &self.failure, self.budget).next().is_some() {
            return None;
        }
        Some(Tried { realised: gone.realised, verdict: gone.result.verdict })
    }

    /// Returns whether a run has the failure, whatever its cause is.
    pub(super) fn has_failure(&self, plan: &Scenario, seed: u64) -> bool {
        with_timing_of(&self.case_of(plan.clone()), seed).fails(&self.failure, self.budget) == Some(true)
    }

    /// Returns the kinds of messages that arrive during each step of a run.
    pub(super) fn arrivals(&self, plan: &Scenario, seed: u64) -> Option<Vec<BTreeSet<MessageKind>>> {
        arrivals_by_step(&with_timing_of(&self.case_of(plan.clone()), seed), self.budget)
    }

    /// Returns how long the step at `index` takes with the scenario's own seed, unless a step is not met.
    pub(super) fn duration_of(&self, plan: &Scenario, index: usize) -> Option<Micros> {
        let prefix = Scenario { steps: plan.steps[..=index].to_vec(), ..plan.clone() };
        let gone = self.go(&self.case_of(prefix))?;
        let start = self.fork_before(index)?;
        let is_met = gone.unmet.is_empty() && gone.result.unmet.is_none();
        is_met.then(|| gone.result.ended.since(start.world.now()))
    }

    /// Returns whether the scenario in `case`, run with `seed`, still has the failure that is being shrunk. All of
    /// these must be true:
    ///
    /// - The run has that failure, and no step times out while waiting for a condition.
    /// - If a fix for the failure is known, a second run with that fix does not have the failure.
    /// - If `same_verdict` is set, the first run has exactly the violations and lost records in `verdict`.
    pub fn fails_from(&self, case: &Case, seed: u64, verdict: &Verdict) -> bool {
        let case = with_timing_of(case, seed);
        let Some(gone) = self.go(&case) else { return false };
        gone.result.unmet.is_none()
            && self.other_unmet(&gone).is_empty()
            && self.failure.is_in(&gone.result)
            && (!self.same_verdict || gone.result.verdict == *verdict)
            && self.fixed(&case).is_none_or(|fixed| fixed.fails(&self.failure, self.budget) == Some(false))
    }

    /// Runs a simplified scenario with each seed from 0 to `seeds - 1`, and returns how many of those runs fail.
    pub fn score(&self, tried: &Tried, seeds: u64) -> u64 {
        let case = self.case_of(tried.realised.clone());
        (0..seeds).filter(|seed| self.fails_from(&case, *seed, &tried.verdict)).count() as u64
    }

    /// Runs the simplified scenarios in `candidates` in order, until one still fails for the same reason as the
    /// original. The shrinker continues from that scenario. Returns its index in `candidates`.
    pub fn first(&mut self, pass: &'static str, candidates: &[Scenario]) -> Option<usize> {
        for (number, some) in candidates.chunks(AT_ONCE).enumerate() {
            if self.stopped {
                return None;
            }
            let left = usize::try_from(self.most_tries - self.tries).unwrap_or(usize::MAX);
            let some = &some[..some.len().min(left)];
            let found = self.executor.first(some.len(), &|index| self.try_one(&some[index]));
            let tried = found.as_ref().map_or(some.len(), |(index, _)| index + 1);
            self.count(pass, tried as u64);
            if let Some((index, tried)) = found {
                return self.hold(tried.realised).then_some(number * AT_ONCE + index);
            }
        }
        None
    }

    /// Adds `tries` to the number of candidate scenarios tried, reports progress, and checks whether shrinking must
    /// stop.
    pub fn count(&mut self, pass: &'static str, tries: u64) {
        self.tries = self.most_tries.min(self.tries + tries);
        let progress = self.progress(pass);
        self.stopped |= self.tries >= self.most_tries || !(self.go_on)(&progress);
    }

    /// Reports to the shrinker's progress callback that the work named `pass` is running. That work cannot be
    /// interrupted, so the callback's return value, which can ask to stop, is ignored.
    pub fn say(&mut self, pass: &'static str) {
        let progress = self.progress(pass);
        (self.go_on)(&progress);
    }

    fn progress(&self, pass: &'static str) -> Progress {
        Progress { pass, tries: self.tries, steps: executed_steps(&self.held.plan) }
    }

    /// Runs the simplified scenario `plan`. If it still fails, it becomes the scenario that the shrinker simplifies
    /// further, and this function returns true.
    ///
    /// The run is needed even if `plan` differs from an already tested scenario only in lacking steps that never ran.
    /// Such a step may be the only one that names a client. Without the step, that client does not exist, which changes
    /// the run.
    pub fn hold(&mut self, plan: Scenario) -> bool {
        let case = self.case_of(plan.clone());
        let Some(gone) = self.go_copying(&case) else { return false };
        if !self.failure.is_in(&gone.result) {
            return false;
        }
        let Ok(ready) = case.ready() else { return false };
        let with_fix = self.fixed(&case).and_then(|fixed| self.go_copying(&fixed));
        let unmet = with_fix.map(|gone| gone.unmet).unwrap_or_default();
        self.held = Current { plan, ready, forks: gone.forks, verdict: gone.result.verdict, unmet };
        true
    }
}

/// The seeds that also stand for a slower network. Real Kafka needs tens of milliseconds more for many operations, and
/// the usual seeds vary the timing much less than that.
pub(super) const SLOW_SEEDS: Range<u64> = u64::MAX - 8..u64::MAX;

const SLOW_JITTER: Span = Span(Micros::from_millis(20));

/// Returns a test case with another seed, and with more jitter if that is one of [`SLOW_SEEDS`].
fn with_timing_of(case: &Case, seed: u64) -> Case {
    let mut varied = case.with_seed(seed);
    if SLOW_SEEDS.contains(&seed) {
        let jitter = &mut varied.plan.cluster.network.jitter;
        *jitter = Some(SLOW_JITTER).max(*jitter);
    }
    varied
}

/// Returns the duration of the `run_for` step at the end of a scenario, or zero if there is none.
fn final_idle_time(plan: &Scenario) -> Micros {
    match plan.steps.last() {
        Some(Step::RunFor(span)) => span.0,
        _ => Micros::ZERO,
    }
}

/// The default time limit of a `run_until` step.
const DEFAULT_WAIT_LIMIT: Span = Span(Micros(60_000_000));

/// Replaces each `run_until` step that timed out waiting for its condition with a `run_for` step that waits as long as
/// that timeout. `unmet` has the JSON paths, in the scenario `original`, of the steps that timed out.
pub fn give_up_on(plan: &mut Scenario, original: &Scenario, unmet: &BTreeSet<String>) {
    let path = Path::default().key("steps");
    for (index, step) in original.steps.iter().enumerate() {
        if let (true, Step::RunUntil(until)) = (unmet.contains(&path.index(index).to_string()), step) {
            let waited = Step::RunFor(until.within.unwrap_or(DEFAULT_WAIT_LIMIT));
            if let Some(place) = plan.steps.iter().position(|own| own == step) {
                plan.steps[place] = waited;
            }
        }
    }
}

/// The number of seeds used to measure how reliably a scenario fails.
pub const ROBUST: u64 = 20;

/// Runs the scenario that is being shrunk with each seed below [`ROBUST`], and returns the seeds for which it fails.
pub fn failing<C: Executor>(bench: &mut Bench<'_, C>) -> Vec<u64> {
    failing_among(bench, "seeds", &Vec::from_iter(0..ROBUST))
}

/// Returns those of `seeds` with which the current scenario fails as it does with its own. The runs count for `pass`.
pub(super) fn failing_among<C: Executor>(
    bench: &mut Bench<'_, C>,
    pass: &'static str,
    seeds: &[u64],
) -> Vec<u64> {
    let case = bench.case();
    let held = &*bench;
    let results =
        held.executor.all(seeds.len(), &|index| held.fails_from(&case, seeds[index], held.verdict()));
    bench.count(pass, seeds.len() as u64);
    seeds.iter().zip(results).filter_map(|(seed, fails)| fails.then_some(*seed)).collect()
}
