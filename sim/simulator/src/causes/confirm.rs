//! Checks that a candidate fix really prevents a failure. The Kafka behaviour or bug that the fix removes is reported
//! as the cause only after this check.
//!
//! Any change of Kafka's behaviour also changes the timing of a run, so a failure can disappear by accident. The check
//! rules that out as follows:
//!
//! 1. The runs without and with the fix are compared event by event, to find where the fix first has an effect. A fix
//!    can only prevent a violation that comes after that point.
//! 2. The two runs are repeated as a pair, several times. Both runs of a pair get the same new [`Timing`].
//! 3. The failure must recur in at least [`RECURRENCES`] runs without the fix. If the fix only changed the timing, runs
//!    with and without it would fail equally often. The chance of passing this test would then be 1 in 256.
//! 4. The failure should not recur with the fix. A few recurrences are accepted, because a second bug may violate the
//!    same property. Each one raises the number of failures that step 3 requires. A failing rerun that started from the
//!    beginning must pass once all other known fixes are applied too.
//! 5. With KRaft, a fix may hide the failure just by making metadata arrive sooner. A fix that has an effect during
//!    cluster startup is therefore also tested with delayed metadata, for one broker at a time. The failure must not
//!    recur.
//! 6. A failure cannot have disappeared by accident if the failing run shows a known flaw that violates the property
//!    directly, or if the flaw's rule changes the time of no event before the violation. Such a failure is exempt from
//!    step 3, and in a trial from steps 2 to 5.

use super::case::Case;
use super::change::{has_quorum, later, up_to_date};
use super::fixing_changes::FixingChanges;
use super::flaws::KNOWN;
use super::scope::Scope;
use super::search::CauseSearch;
use super::support::{Schedule, Support, Timing, Variation};
use crate::base::spec::NetworkSpec;
use crate::language::grammar::step::Step;
use crate::language::grammar::step::each_step;
use crate::language::grammar::words::Span;
use crate::runner::{Continuing, Fork, Going, Keep};
use crate::simulation::World;
use kafka::ids::NodeId;
use kafka::time::{Micros, Time};

/// To confirm a candidate fix, at least this many reruns must reproduce the failure when the fix is not applied.
const RECURRENCES: usize = 8;
/// Each rerun that fails despite a candidate fix raises the required number of failures ([`RECURRENCES`]) by this much.
const PENALTY: usize = 4;
/// A candidate fix is rejected if more than this number of reruns still fail although the fix is applied.
const MOST_WITH_FIX: usize = 6;
/// The minimum number of rounds in the test of a candidate fix. Each of these first rounds tries every kind of
/// [`Timing`], both with and without the fix.
const LEAST_ROUNDS: u64 = 3;
/// A candidate fix that acts during cluster startup can shift all later events, and so hide a failure without fixing
/// it. Such a fix is tested in at least this many pairs of reruns with random delays ([`Timing::Delays`]): one rerun
/// with the fix, and one without it.
const LEAST_DELAYS: u64 = 8;
/// The number of rounds of reruns after which the test of a candidate fix may give up. The test gives up if the reruns
/// reproduce the failure too rarely to confirm the fix.
const PATIENT_ROUNDS: u64 = 8;
/// The maximum number of rounds in the test of a candidate fix. A round tries each kind of [`Timing`] at most once,
/// both with and without the fix.
const MOST_ROUNDS: u64 = 48;
/// The amounts of jitter that reruns with [`Timing::Delays`] add to every network link. Each pair of reruns uses one
/// amount. Randomly generated scenarios use the same amounts of jitter.
const JITTERS: [Micros; 3] = [Micros::from_millis(50), Micros::from_millis(100), Micros::from_millis(20)];
/// The extra network jitter of [`Timing::Delays`] starts this long before the candidate fix first has an effect.
const LEAD: Micros = Micros::from_millis(1_000);

/// The extra latency between the controllers and one broker, in reruns that test a candidate fix with late metadata. It
/// equals the maximum wait time of a metadata fetch.
const METADATA_DELAY: Micros = Micros::from_millis(500);
/// A candidate fix for a failure is also tested with reruns that each delay the metadata updates of one broker. This is
/// the maximum number of brokers for which that is done.
const LATE_BROKERS: usize = 5;

/// Two saved simulation states: one of the run without a candidate fix, and one of the run with it. Both are saved
/// before the fix makes the runs differ.
type Forks = Option<[Fork; 2]>;

/// The test cases without and with a fix, and the saved simulation states from which they are rerun with different
/// timing.
struct Pair<'a> {
    cases: [&'a Case; 2],
    at_decision: Forks,
    before_decision: Forks,
}

/// A candidate fix is tested with pairs of runs, which are stored in two-element arrays ([`Pair::cases`] and
/// [`Forks`]). Index 0 is the run without the fix, and index 1 is the run with the fix.
const WITHOUT_FIX: usize = 0;
const WITH_FIX: usize = 1;

impl CauseSearch<'_> {
    /// Reruns the test case under different timing to confirm that a candidate fix prevents the failure. Returns the
    /// results of the reruns, or `None` if the fix is not confirmed.
    pub(crate) fn support(&self, fix: &FixingChanges) -> Option<Support> {
        if let Some((_, support)) = self.tested.borrow().iter().find(|(tested, _)| tested == fix) {
            return support.clone();
        }
        let all_fixes = || {
            let fixed = fix.applied_to(self.base)?;
            let mut rules = up_to_date(&fixed, &later(&fixed));
            rules.retain(|change| Scope::Everything.depends_on(change.subject()));
            let fixed = FixingChanges::rules(&rules).applied_to(&fixed)?;
            Some(KNOWN.iter().fold(fixed, |fixed, known| known.prevented_in(&fixed).unwrap_or(fixed)))
        };
        let support = self.test(fix, &all_fixes);
        tracing::debug!(is_confirmed = support.is_some(), "{} under other timing with {fix}", self.left[0]);
        self.tested.borrow_mut().push((fix.clone(), support.clone()));
        support
    }

    pub(super) fn is_confirmed(&self, fix: &FixingChanges) -> bool {
        self.support(fix).is_some()
    }

    /// Confirms a fix for a bug that the failing run shows in the partition of its violation. Under other timing, a
    /// second bug may violate the same property in another partition, which is no reason to reject the fix.
    pub(super) fn is_confirmed_in_partition(&self, fix: &FixingChanges) -> bool {
        let search = self.in_partition();
        let is_confirmed = search.is_confirmed(fix);
        self.events_left.set(search.events_left.get());
        self.tested.borrow_mut().extend(search.tested.take());
        is_confirmed
    }

    /// Returns the times of the events that the failing run and the run with a candidate fix have in common. Runs
    /// `fixed`, the test case with the fix, until an event occurs at a different time than in the failing run.
    fn common_schedule(&self, fixed: &Case) -> Schedule {
        let mut common = Schedule::new();
        let continuing = Some(Continuing::nowhere(&self.copies));
        self.rerun(
            fixed,
            Going { continuing, keep: Keep::Spaced, ..Going::default() },
            &mut |world: &World| {
                let is_same = self.schedule.get(common.len()).is_some_and(|(at, _)| *at == world.now());
                if is_same {
                    common.push((world.now(), world.events()));
                }
                is_same
            },
        );
        common
    }

    /// Returns the [`CauseSearch::common_schedule`] of a fix, or `None` if the fix does not apply.
    pub(super) fn common_schedule_of(&self, fix: &FixingChanges) -> Option<Schedule> {
        if let Some((_, common)) = self.common_schedules.borrow().iter().find(|(known, _)| known == fix) {
            return Some(common.clone());
        }
        let common = self.common_schedule(&fix.applied_to(self.base)?);
        self.common_schedules.borrow_mut().push((fix.clone(), common.clone()));
        Some(common)
    }

    /// Checks with reruns under different timing that a candidate fix really prevents the failure. `all_fixes` returns
    /// the test case with every known fix applied.
    fn test(&self, fix: &FixingChanges, all_fixes: &dyn Fn() -> Option<Case>) -> Option<Support> {
        let evidence: Vec<_> = fix.known.iter().map(|known| self.evidence(known)).collect::<Option<_>>()?;
        let evidence: Vec<String> = evidence.into_iter().flatten().map(|shown| shown.sentence).collect();
        let only_flaw = match fix.known[..] {
            [known] if fix.rules.is_empty() && fix.release.is_none() => Some(known.evidence),
            _ => None,
        };
        let is_shown =
            !evidence.is_empty() && only_flaw.is_some_and(|flaw| flaw.explains.contains(&self.left[0]));
        if is_shown && self.trusts_recognition {
            return Some(Support { evidence, ..Support::default() });
        }
        let fixed = fix.applied_to(self.base)?;
        let common = self.common_schedule_of(fix)?;
        let keeps_timing =
            common.len() == self.schedule.len() && only_flaw.is_some_and(|flaw| !flaw.is_required);
        if keeps_timing && self.trusts_recognition {
            return Some(Support { evidence, ..Support::default() });
        }
        Some(Support { evidence, ..self.compare(&fixed, &common, is_shown || keeps_timing, all_fixes)? })
    }

    /// Returns whether reruns under different timing confirm that a changed scenario does not have the failure.
    pub(super) fn confirms(&self, changed: &Case) -> bool {
        self.compare(changed, &self.common_schedule(changed), false, &|| None).is_some()
    }

    /// Reruns the failing test case and `fixed` in pairs, until the counts of their failures confirm or refute the fix.
    /// `common` is the result of [`CauseSearch::common_schedule`].
    fn compare(
        &self,
        fixed: &Case,
        common: &Schedule,
        is_direct_effect: bool,
        all_fixes: &dyn Fn() -> Option<Case>,
    ) -> Option<Support> {
        let same_until = common.last().map_or(Time::ZERO, |(at, _)| *at);
        let earlier = common.partition_point(|(at, _)| *at + LEAD <= same_until);
        let pair = Pair {
            cases: [self.base, fixed],
            at_decision: self.forks(fixed, common),
            before_decision: self.forks(fixed, &common[..earlier]),
        };
        let (mut without_fix, mut with_fix): (Vec<Timing>, Vec<Timing>) = (Vec::new(), Vec::new());
        let count = |failures: &[Timing], timing| failures.iter().filter(|own| **own == timing).count();
        let mut pairs: Vec<Timing> = Vec::new();
        let mut untried = Vec::new();
        for round in 0..MOST_ROUNDS {
            for timing in [Timing::Latencies, Timing::Delays, Timing::Seed] {
                // A candidate fix is tested in rounds of reruns with changed timing. The first rounds try every kind of
                // timing change. Later rounds use only the kinds that have reproduced the failure, or all kinds if none
                // has.
                let recurs = without_fix.contains(&timing) || with_fix.contains(&timing);
                if round < LEAST_ROUNDS || recurs || without_fix.is_empty() {
                    let after = pair.forks(timing).as_ref().map(|forks| forks[WITHOUT_FIX].world.events());
                    let variation = Variation { timing, round, after };
                    without_fix.extend(self.recurs_without_fix(&pair, variation).then_some(timing));
                    untried.push(variation);
                }
            }
            let rounds = round + 1;
            let least = if is_direct_effect && rounds >= PATIENT_ROUNDS { 0 } else { RECURRENCES };
            let needed = |with_fix: &[Timing]| least + PENALTY * with_fix.len();
            let expected = (without_fix.len() as u64 + 1) * MOST_ROUNDS / rounds;
            if rounds >= PATIENT_ROUNDS && expected < needed(&with_fix) as u64 {
                break;
            }
            if rounds < LEAST_ROUNDS || without_fix.len() < needed(&with_fix) {
                continue;
            }
            if pairs.is_empty() && pair.at_decision.is_none() && without_fix.contains(&Timing::Delays) {
                for round in rounds..LEAST_DELAYS {
                    let variation =
                        Variation { timing: Timing::Delays, round: MOST_ROUNDS + round, after: None };
                    without_fix.extend(self.recurs_without_fix(&pair, variation).then_some(Timing::Delays));
                    untried.push(variation);
                }
            }
            for variation in untried.drain(..) {
                pairs.push(variation.timing);
                if !self.recurs(&pair, WITH_FIX, variation) {
                    continue;
                }
                with_fix.push(variation.timing);
                let remains = || all_fixes().is_none_or(|all| self.fails(&varied(&all, variation), None));
                if with_fix.len() > MOST_WITH_FIX || variation.after.is_none() && remains() {
                    return None;
                }
            }
            let is_rare_with_fix =
                |timing: &Timing| 2 * count(&with_fix, *timing) <= count(&without_fix, *timing);
            if without_fix.len() >= needed(&with_fix) && with_fix.iter().all(is_rare_with_fix) {
                if pair.at_decision.is_none() && self.recurs_with_late_metadata(fixed, all_fixes) {
                    return None;
                }
                return Some(Support {
                    same_until,
                    pairs: pairs.len(),
                    without_fix: without_fix.len(),
                    jittered_pairs: count(&pairs, Timing::Delays),
                    jittered_without_fix: count(&without_fix, Timing::Delays),
                    with_fix: with_fix.len(),
                    evidence: Vec::new(),
                });
            }
        }
        None
    }

    /// Returns whether the failure recurs despite the candidate fix if a broker receives its metadata late. Each rerun
    /// delays the metadata of one broker. A failure counts only if it also occurs with all other known fixes applied.
    /// Otherwise a different bug may be the cause.
    fn recurs_with_late_metadata(&self, fixed: &Case, all_fixes: &dyn Fn() -> Option<Case>) -> bool {
        let end = self.schedule.last().map_or(Time::ZERO, |(at, _)| *at);
        let before_first_step = |case: &Case| {
            let going = Going { keep: Keep::BeforeStep(0), ..Going::default() };
            self.rerun(case, going, &mut |world: &World| world.now() <= end)?.forks.into_iter().next()
        };
        let fails = |case: &Case, start: &Fork, broker: NodeId| {
            let mut fork = start.clone();
            delay_metadata(&mut fork.world, broker);
            self.fails(case, Some((&fork, case.seed.max(1))))
        };
        let remains = |broker: NodeId| {
            let Some(all) = all_fixes() else { return true };
            before_first_step(&all).is_none_or(|start| fails(&all, &start, broker))
        };
        let Some(start) = has_quorum(fixed).then(|| before_first_step(fixed)).flatten() else { return false };
        let brokers: Vec<NodeId> = start.world.nodes.broker_nodes().map(|(_, node)| node).collect();
        brokers.into_iter().take(LATE_BROKERS).any(|broker| fails(fixed, &start, broker) && remains(broker))
    }

    /// Returns two simulation states from which reruns can start: one without the candidate fix, and one with it. The
    /// states are saved just after the last event that the two runs have in common. If that is not possible, they are
    /// saved at the start of that event's scenario step. Returns `None` if the runs already differ during cluster
    /// startup.
    fn forks(&self, fixed: &Case, common: &[(Time, u64)]) -> Forks {
        let events = [self.schedule[common.len().checked_sub(1)?].1, common.last()?.1];
        let fork = |case: &Case, events: u64, keep: Keep| {
            let is_early = |copy: &Fork| copy.world.events() < events;
            let continuing = Some(Continuing { copies: &self.copies, is_early: &is_early });
            let going = Going { continuing, keep, ..Going::default() };
            self.rerun(case, going, &mut |world: &World| world.events() <= events)?.forks.pop()
        };
        let both = |keep: fn(u64) -> Keep| {
            let without_fix = fork(self.base, events[WITHOUT_FIX], keep(events[WITHOUT_FIX]))?;
            let with_fix = fork(fixed, events[WITH_FIX], keep(events[WITH_FIX]))?;
            (without_fix.world.now() == with_fix.world.now()).then_some([without_fix, with_fix])
        };
        both(Keep::Events).or_else(|| both(|_| Keep::LastStep))
    }

    /// Returns whether the failure occurs in a rerun with changed timing and without any fix. The result is cached,
    /// because the same rerun is needed for each candidate fix.
    fn recurs_without_fix(&self, pair: &Pair<'_>, variation: Variation) -> bool {
        let mut known = self.recurrences.borrow_mut();
        *known.entry(variation).or_insert_with(|| self.recurs(pair, WITHOUT_FIX, variation))
    }

    fn recurs(&self, pair: &Pair<'_>, side: usize, variation: Variation) -> bool {
        let case = pair.cases[side];
        let Some(forks) = pair.forks(variation.timing) else {
            return self.fails(&varied(case, variation), None);
        };
        let mut fork = forks[side].clone();
        let seed = variation.seed(case);
        if variation.timing != Timing::Delays {
            return self.fails(case, Some((&fork, seed)));
        }
        add_jitter(&mut fork.world, variation.jitter());
        let mut case = case.clone();
        add_jitter_to_steps(&mut case.plan.steps, variation.jitter());
        self.fails(&case, Some((&fork, seed)))
    }
}

impl Pair<'_> {
    fn forks(&self, timing: Timing) -> &Forks {
        match timing {
            Timing::Latencies => &self.at_decision,
            Timing::Delays => &self.before_decision,
            Timing::Seed => &None,
        }
    }
}

impl Variation {
    /// Returns the seed for rerunning a failing test case with different timing. The result is never 0, because seed 0
    /// disables network jitter.
    fn seed(self, case: &Case) -> u64 {
        case.seed.wrapping_add(1 + self.round).max(1)
    }

    fn jitter(self) -> Micros {
        JITTERS[self.round as usize % JITTERS.len()]
    }
}

/// Returns a copy of the test case with changed timing. The change applies to the whole run, from its start.
fn varied(case: &Case, variation: Variation) -> Case {
    let (seed, more) = match variation.timing {
        // Add a few microseconds of network jitter, to give every message a new random latency. This works because the
        // jitter shifts the send times, and a message's random latency is derived from its send time. The seed is kept,
        // so that all other random values stay the same.
        Timing::Latencies if case.seed != 0 => (case.seed, Micros(10 * (1 + variation.round))),
        Timing::Latencies => (variation.seed(case) + MOST_ROUNDS, Micros::ZERO),
        Timing::Delays => (variation.seed(case), variation.jitter()),
        Timing::Seed => (variation.seed(case), Micros::ZERO),
    };
    let mut case = case.with_seed(seed);
    let jitter = &mut case.plan.cluster.network.jitter;
    *jitter = Some(Span(jitter.map_or(NetworkSpec::default().jitter, |span| span.0) + more));
    if variation.timing == Timing::Delays {
        add_jitter_to_steps(&mut case.plan.steps, more);
    }
    case
}

/// Raises the jitter that steps give to links. A step that ends a fault would otherwise also end the added jitter.
fn add_jitter_to_steps(steps: &mut [Step], more: Micros) {
    each_step(steps, &mut |step| {
        if let Step::SlowLink(link) = step {
            link.jitter = link.jitter.map(|jitter| Span(jitter.0 + more));
        }
    });
}

fn delay_metadata(world: &mut World, broker: NodeId) {
    let controllers: Vec<NodeId> = world.nodes.controllers().map(|(node, _)| node).collect();
    let links = &mut world.kernel.network.links;
    for controller in controllers.into_iter().filter(|controller| *controller != broker) {
        let (latency, _) = links.latency(controller, broker);
        links.shape(controller, broker, Some(latency + METADATA_DELAY), None, None);
    }
}

fn add_jitter(world: &mut World, more: Micros) {
    let nodes = (0..world.nodes.slots.len()).map(|index| NodeId(index as u16));
    let links = &mut world.kernel.network.links;
    for from in nodes.clone() {
        for to in nodes.clone().filter(|to| *to != from) {
            let (_, jitter) = links.latency(from, to);
            links.shape(from, to, None, Some(jitter + more), None);
        }
    }
}
