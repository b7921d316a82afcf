//! Finds out why a simulated run fails, by searching for a fix: a change to Kafka's behaviour that makes the run pass.
//! The fix must also prevent the failure in reruns with different timing (`confirm`).
//!
//! 1. A fix applies behaviour changes of later Kafka releases, or prevents known Kafka bugs. Only the parts of Kafka
//!    that can cause the failure are considered (`scope`).
//! 2. After the special cases (KIP-447, and known bugs that other fixes hide), fixes are tried in this order:
//!    - one behaviour change of a later release, or the prevention of one known bug ([`super::known`]);
//!    - several behaviour changes together;
//!    - the prevention of known bugs together with behaviour changes, because two bugs may violate the same correctness
//!      property in one run;
//!    - an upgrade to a later release, because a behaviour change may need message fields that only that release has.
//! 3. If several fixes each prevent the failure, the fix that leaves the run unchanged for the longest time is tested
//!    first. The other fixes also change behaviour that is not at fault.
//! 4. A property that is checked throughout the run is violated either soon after the injected faults or not at all. A
//!    rerun is therefore stopped if it has no violation by the time of the original failure plus `AFTERMATH`. This
//!    skips the idle time at the end, which is most of a run.
//! 5. The analysis of a trial takes two more shortcuts ([`CauseSearch::of_trial`]).

use super::case::{Case, cleans_up};
use super::change::{Change, has_quorum, later, later_minor, later_releases, up_to_date};
use super::confirm::{Schedule, Support, Variation};
use super::evidence::Evidence;
use super::failure::{BUDGET, NEVER_ENDS};
use super::fixing_changes::FixingChanges;
use super::known::{KNOWN, Known};
use super::limit::Limit;
use super::scope::Scope;
use super::triggers::WrongTriggers;
use crate::observers::checkers::{PROPERTIES, Violation};
use crate::scenarios::run::{Budget, Fork, Going, Gone, Onlooker, RunResult};
use crate::simulation::World;
use kafka::collections::SortedMap;
use kafka::ids::TopicPartition;
use kafka::rules::offsets_of_members::OffsetsOfMembers;
use kafka::rules::{Rule, Rules, Subject};
use kafka::time::{Micros, Time};
use std::cell::{Cell, OnceCell, RefCell};
use std::cmp::Reverse;

/// How many other seeds to find that reproduce a scenario's failure.
///
/// The seeds are used to remove unneeded changes from a candidate fix. A change is unneeded if the scenario still
/// passes without it, with the original seed and all of these seeds.
pub const ALIKE: usize = 3;
/// The maximum number of other seeds with which a failing test case is rerun, to find seeds that reproduce its failure.
pub const NEIGHBOURS: u64 = 16;
/// When looking for other seeds that reproduce a failure, give up after this many seeds if none has reproduced it.
const FIRST_NEIGHBOURS: u64 = 5;

/// The maximum number of candidate fixes that are tested for a failing run in each of two categories: upgrades to a
/// later Kafka release, and combinations of several changes. The limit is low because confirming one fix takes many
/// reruns.
const MOST_TESTED: usize = 3;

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
    violation: Option<Violation>,
    /// The failures in `left`, and the properties that the run has violated before the first of them.
    violated: Vec<&'static str>,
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
    /// A cache of test results for candidate fixes. Each fix was tested by rerunning the failing scenario with
    /// different timing. The result is `None` if the reruns did not confirm the fix.
    tested: RefCell<Vec<(FixingChanges, Option<Support>)>>,
    /// The number of events that reruns may still simulate. At 0 all further reruns are skipped, so the result of the
    /// search must be discarded.
    pub(super) events_left: Cell<u64>,
    /// The processor time for reruns. Once it is used up, the result of the search must be discarded too.
    limit: Limit<'a>,
    /// The evidence that the failing run has for each known flaw that has been looked for.
    evidence: RefCell<SortedMap<&'static str, Option<Option<String>>>>,
    /// The events before the failure that can start a known flaw, and that had no reason.
    wrong_triggers: WrongTriggers<'a>,
    /// Whether a cause that the failing run itself shows is accepted without reruns under other timing.
    pub(super) trusts_recognition: bool,
    /// Whether a rerun that passes may end as soon as its cluster has recovered.
    ends_early: bool,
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
        let is_late =
            search.ends_early && search.violation.is_none() && PROPERTIES.iter().any(|it| it.name == left[0]);
        let search = if is_late { CauseSearch::new(base, left, judge, BUDGET) } else { search };
        CauseSearch { trusts_recognition: true, ..search }
    }

    /// Returns the search with a limit on its processor time.
    pub(super) fn within(self, limit: Limit<'a>) -> CauseSearch<'a> {
        CauseSearch { limit, ..self }
    }

    fn prepare(
        base: &'a Case,
        left: &'a [&'static str],
        judge: Judge<'a>,
        budget: Budget,
        ends_early: bool,
    ) -> CauseSearch<'a> {
        let is_it = |violation: &&Violation| violation.property == left[0];
        let (mut schedule, mut known, mut failed_at) = (Schedule::new(), 0, None);
        let mut onlooker = |world: &World| {
            let violations = world.checks.violations();
            match violations[known..].iter().find(is_it) {
                Some(violation) => failed_at = Some(violation.at),
                None => schedule.push((world.now(), world.events())),
            }
            known = violations.len();
            failed_at.is_none()
        };
        let passes = |result: &RunResult| !judge(result).contains(&left[0]);
        let gone =
            base.go(Going { budget, ..Going::default() }, &mut onlooker, ends_early.then_some(&passes));
        let violations = gone.map(|gone| gone.result.violations).unwrap_or_default();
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
            only_partition: None,
            schedule,
            alike: OnceCell::new(),
            recurrences: RefCell::default(),
            tested: RefCell::default(),
            events_left: Cell::new(u64::MAX),
            limit: Limit::NONE,
            evidence: RefCell::default(),
            wrong_triggers: WrongTriggers::new(base, until, budget),
            trusts_recognition: false,
            ends_early,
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
        let going = Going { budget: self.budget, ..Going::default() };
        let gone = case.go(going, &mut |_| true, self.ends_early.then_some(&passes))?;
        Some((self.judge)(&gone.result))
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
        let before = going.from.map_or(0, |fork| fork.world.events());
        let passes = |result: &RunResult| self.passes(result, &self.left[..1]);
        let gone =
            case.go(Going { budget: self.budget, ..going }, onlooker, self.ends_early.then_some(&passes))?;
        self.events_left.set(left.saturating_sub(gone.result.world.events() - before));
        (!self.limit.is_reached()).then_some(gone)
    }

    /// Reruns a variant (`case`) of the failing scenario, and returns the names of the rerun's failures. `from`
    /// optionally gives a saved simulation state to start from, and a seed.
    ///
    /// The rerun stops early in two cases:
    ///
    /// - The original failure occurs again.
    /// - The simulated time reaches the time of the original failure plus `longer`. The rerun then counts as passing.
    fn run_until_decided(
        &self,
        case: &Case,
        from: Option<(&Fork, u64)>,
        longer: Micros,
    ) -> Option<Vec<&'static str>> {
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
        let (from, reseed) = from.unzip();
        let gone = self.rerun(case, Going { from, reseed, ..Going::default() }, &mut onlooker)?;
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
    /// again.
    pub(super) fn fails(&self, case: &Case, from: Option<(&Fork, u64)>) -> bool {
        self.run_until_decided(case, from, RECURS_WITHIN).is_some_and(|names| names.contains(&self.left[0]))
    }

    /// Reruns a failing scenario with a candidate fix applied (`case`), and returns true if the original failure no
    /// longer occurs. Returns false if the rerun never ends, because that does not prove that the failure is gone.
    fn is_gone(&self, case: &Case) -> bool {
        self.run_until_decided(case, None, AFTERMATH).is_some_and(|names| {
            let ends = !names.contains(&NEVER_ENDS) || self.left.contains(&NEVER_ENDS);
            ends && !names.contains(&self.left[0])
        })
    }

    /// Reruns the failing scenario with a candidate fix (`cure`), such as a behaviour change of a later Kafka release.
    /// Returns whether the failure is gone.
    fn holds(&self, fix: &FixingChanges) -> bool {
        fix.applied_to(self.base).is_some_and(|case| self.is_gone(&case))
    }

    /// Returns whether the candidate fix `cure` prevents the failure with every seed that is known to fail. That
    /// includes the original seed.
    fn holds_from_other_seeds(&self, fix: &FixingChanges) -> bool {
        let Some(case) = fix.applied_to(self.base) else { return false };
        self.is_gone(&case) && self.seeds_alike().iter().all(|seed| self.is_gone(&case.with_seed(*seed)))
    }

    /// Searches the failing run for evidence that a known Kafka bug was triggered (see [`Known::evidence_in`]). A run
    /// with a wrong trigger is evidence of none.
    pub(super) fn evidence(&self, known: &Known) -> Option<Option<String>> {
        if self.limit.is_reached() {
            return None;
        }
        let find = || known.evidence_in(self.base, self.violation.as_ref(), self.budget);
        let evidence = self.evidence.borrow_mut().entry(known.name).or_insert_with(find).clone()?;
        self.wrong_triggers.before(self.left[0], self.violation.as_ref()).is_none().then_some(evidence)
    }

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
        self.tested.borrow_mut().push((fix.clone(), support.clone()));
        support
    }

    fn is_confirmed(&self, fix: &FixingChanges) -> bool {
        self.support(fix).is_some()
    }

    /// Confirms a fix for a bug that the failing run shows in the partition of its violation. Under other timing, a
    /// second bug may violate the same property in another partition, which is no reason to reject the fix.
    fn is_confirmed_in_partition(&self, fix: &FixingChanges) -> bool {
        let search = CauseSearch {
            only_partition: self.violation.as_ref().map(|violation| violation.partition),
            events_left: self.events_left.clone(),
            trusts_recognition: self.trusts_recognition,
            limit: self.limit,
            ..CauseSearch::prepare(self.base, self.left, self.judge, self.budget, self.ends_early)
        };
        let is_confirmed = search.is_confirmed(fix);
        self.events_left.set(search.events_left.get());
        self.tested.borrow_mut().extend(search.tested.take());
        is_confirmed
    }

    /// Returns whether the failure is gone with the rules of the newest release, or without one of the known flaws that
    /// usually cause it. This takes a few reruns, whereas [`CauseSearch::fix`] may take hundreds to find nothing.
    pub(super) fn has_likely_fix(&self) -> bool {
        let newest = up_to_date(self.base, &later(self.base));
        let usual = KNOWN.iter().filter(|known| known.violates.contains(&self.left[0]));
        let mut fixes = usual.map(|known| FixingChanges { known: vec![known], ..FixingChanges::default() });
        !newest.is_empty() && self.holds(&FixingChanges::rules(&newest)) || fixes.any(|fix| self.holds(&fix))
    }

    /// Finds one change of a later release with which no rerun fails. [`CauseSearch::fix`] may prefer a known flaw to
    /// it.
    pub(super) fn released_fix(&self) -> Option<Change> {
        let mut changes = up_to_date(self.base, &later(self.base));
        changes.retain(|change| Scope::of(self.left[0]).depends_on(change.subject()));
        let never_fails =
            |fix: &FixingChanges| self.support(fix).is_some_and(|support| support.with_fix == 0);
        self.alone(&changes, &|fix| fix).into_iter().take(MOST_TESTED).find(never_fails)?.rules.pop()
    }

    /// Searches for the cause of a run's failure. Returns the changes to Kafka's behaviour with which the run no longer
    /// fails, or `None` if none were found.
    pub fn fix(&self) -> Option<FixingChanges> {
        let scope = Scope::of(self.left[0]);
        let mut changes = later(self.base);
        changes.retain(|change| scope.depends_on(change.subject()));
        let applies = |known: &&Known| {
            scope.depends_on(known.subject)
                && known.can_cause(self.left[0], &self.violated)
                && known.prevented_in(self.base).is_some()
        };
        let known: Vec<&'static Known> = KNOWN.iter().filter(applies).collect();
        let newest = FixingChanges::rules(&up_to_date(self.base, &changes));
        self.by_kip_447(&changes)
            .or_else(|| self.by_easily_hidden_flaw(&known))
            .or_else(|| self.by_deleted_records(&changes, &known))
            .or_else(|| self.by_one_or_by_rules(scope, &changes, &newest, &known))
            .or_else(|| self.by_several_flaws(&changes, newest, known.clone()))
            .or_else(|| self.by_first_of_two_flaws(&known))
    }

    /// Tries to make a failing run pass in one of three ways:
    ///
    /// - By applying one behaviour change of a later Kafka release.
    /// - By preventing one known Kafka bug.
    /// - By applying several behaviour changes together.
    fn by_one_or_by_rules(
        &self,
        scope: Scope,
        changes: &[Change],
        newest: &FixingChanges,
        known: &[&'static Known],
    ) -> Option<FixingChanges> {
        let holding = |known: &mut dyn Iterator<Item = &&'static Known>| {
            let fixes = known.map(|known| FixingChanges { known: vec![*known], ..FixingChanges::default() });
            fixes.filter(|fix| self.holds(fix)).collect::<Vec<_>>()
        };
        let one_known = || holding(&mut known.iter());
        let one_rule = |changes: &[Change]| self.alone(changes, &|fix| fix);
        if changes.is_empty() || !self.holds(newest) {
            // Even if the scenario still fails with all behaviour changes of later Kafka releases applied, try each
            // change alone. One release may have fixed the failure, and a later release may have brought it back.
            let each_rule =
                || changes.iter().map(FixingChanges::rule).filter(|fix| self.holds(fix)).collect();
            let (usual, others): (Vec<&Known>, Vec<&Known>) =
                known.iter().copied().partition(|it| it.violates.contains(&self.left[0]));
            let mut shown = usual.iter().filter(|known| self.evidence(known).is_some());
            return self
                .best(holding(&mut shown))
                .or_else(|| self.best(holding(&mut others.iter())))
                .or_else(|| self.best(each_rule()));
        }
        // With KRaft, try each candidate fix individually. Do not search for the first Kafka release in which the run
        // passes, because it may pass there by accident. Many KRaft changes shift the timing of the whole run.
        if has_quorum(self.base) {
            let one = self.best([one_rule(changes), one_known()].concat());
            return one.or_else(|| self.by_rules(changes, newest));
        }
        // If the run violates a transaction guarantee, first try the candidate fixes that are most likely to be the
        // real fix: later releases' changes to transactions or producing, and the prevention of known Kafka bugs.
        //
        // An unrelated change can hide a transaction bug with every seed, just by making a client faster or slower. For
        // example, a delayed request may then no longer arrive during the client's next transaction.
        if scope == Scope::Transactions {
            let own: Vec<Change> =
                changes.iter().filter(|change| change.is_about_writing()).cloned().collect();
            let rule = one_rule(&own).into_iter().find(|fix| self.is_confirmed(fix));
            if let Some(fix) = rule.or_else(|| self.best(one_known())) {
                return Some(fix);
            }
        }
        let of_first_release = self.turning_point(changes).and_then(|first| {
            let rest = changes.iter().skip_while(|change| *change != first);
            let own: Vec<Change> = rest.take_while(|change| change.since == first.since).cloned().collect();
            let first = Some(FixingChanges::rule(first)).filter(|fix| self.holds(fix))?;
            self.best([vec![first], one_rule(&own[1..])].concat())
        });
        of_first_release
            .or_else(|| self.best([one_rule(changes), one_known()].concat()))
            .or_else(|| self.by_rules(changes, newest))
    }

    /// Tries to make a failing run pass by applying several behaviour changes of later Kafka releases together. This is
    /// for failures that no single change prevents.
    fn by_rules(&self, changes: &[Change], newest: &FixingChanges) -> Option<FixingChanges> {
        let several = self.needed(newest.clone())?;
        Some(self.of_an_earlier_release(&several, changes).unwrap_or(several))
    }

    /// Looks for a fix for a failure that has several causes. First prevents all known Kafka bugs that the failing run
    /// may have triggered, and also applies behaviour changes of later releases. If the run still fails, tries an
    /// upgrade to each later release. Returns only the parts of the fix that are needed.
    fn by_several_flaws(
        &self,
        changes: &[Change],
        newest: FixingChanges,
        mut known: Vec<&'static Known>,
    ) -> Option<FixingChanges> {
        known.retain(|known| self.evidence(known).is_some());
        let with_known = |fix: FixingChanges| FixingChanges { known: known.clone(), ..fix };
        let all = with_known(newest);
        if !known.is_empty() && self.holds(&all) {
            let mut fixes = self.alone(changes, &with_known).into_iter().take(MOST_TESTED).chain([all]);
            if let Some(fix) = fixes.find_map(|fix| self.needed(fix)) {
                return Some(fix);
            }
        }
        // Also rerun the failing scenario on each later Kafka release as a whole. Applying only its behaviour changes
        // may not be enough, because they may need message fields that the older release lacks.
        let releases = later_releases(self.base)
            .skip(1)
            .map(|release| FixingChanges { release: Some(release), ..FixingChanges::default() });
        let with_known = releases.clone().filter(|_| !known.is_empty()).map(with_known);
        let holds = |fix: &FixingChanges| self.holds(fix);
        let mut fixes =
            releases.filter(holds).take(MOST_TESTED).chain(with_known.filter(holds).take(MOST_TESTED));
        let fix = fixes.find_map(|fix| self.needed(fix))?;
        let fix = self.with_deciding_rules(fix, changes);
        if !fix.rules.is_empty() {
            return Some(fix);
        }
        // A minor rule is rarely the cause, so it is tried only if no other rule explains why the upgrade helps.
        let mut minor = later_minor(self.base);
        minor.retain(|change| Scope::of(self.left[0]).depends_on(change.subject()));
        Some(self.with_deciding_rules(fix, &minor))
    }

    /// Checks whether a run fails because of a known Kafka bug that it shows, and that an unrelated fix can hide with
    /// every seed. For example, a change that shifts when tombstones expire hides a missed tombstone, and flushing the
    /// page cache hides an unflushed truncation.
    fn by_easily_hidden_flaw(&self, known: &[&'static Known]) -> Option<FixingChanges> {
        [Evidence::TombstoneMissed, Evidence::TruncationUndone, Evidence::PositionOfDeletedTopic]
            .into_iter()
            .filter_map(|evidence| self.without_shown_flaw(&[evidence], known))
            .find(|fix| self.is_confirmed(fix))
    }

    /// Finds the first known Kafka bug for which the failing run has one of these kinds of evidence. Returns the
    /// prevention of that bug, if the run passes with it.
    fn without_shown_flaw(&self, kinds: &[Evidence], known: &[&'static Known]) -> Option<FixingChanges> {
        let flaw =
            known.iter().find(|flaw| kinds.contains(&flaw.evidence) && self.evidence(flaw).is_some())?;
        Some(FixingChanges { known: vec![*flaw], ..FixingChanges::default() }).filter(|fix| self.holds(fix))
    }

    /// Checks whether a run fails because of a known Kafka bug that needs deleted records.
    ///
    /// A later change of the high watermark, the controller or the log cleaner can hide such a bug, by shifting a
    /// deletion or an election. If the run shows the bug, only other changes are therefore preferred to it.
    fn by_deleted_records(&self, changes: &[Change], known: &[&'static Known]) -> Option<FixingChanges> {
        use Subject::{Committing, Compacting, Controlling};
        let fix = self
            .without_shown_flaw(&[Evidence::RetriedBatchDeleted, Evidence::OffsetsReused], known)
            .filter(|fix| self.is_confirmed_in_partition(fix))?;
        let mut changes = changes.to_vec();
        changes.retain(|change| !matches!(change.subject(), Committing | Compacting | Controlling));
        self.best(self.alone(&changes, &|fix| fix)).or(Some(fix))
    }

    /// Checks whether KIP-447 fixes a run in which a consume-transform-produce application commits the output for one
    /// input record twice. The run must pass on the Kafka release that introduced KIP-447, and fail on the release
    /// before it.
    ///
    /// Most changes to Kafka are tested by switching them on in an older release. KIP-447 needs new request versions,
    /// so it is tested by upgrading the whole cluster.
    fn by_kip_447(&self, changes: &[Change]) -> Option<FixingChanges> {
        let change = changes.iter().find(|change| change.rule == OffsetsOfMembers::NAME);
        let change = change.filter(|_| self.left[0] == "exactly-one-result")?;
        let fix = |release| FixingChanges { release: Some(release), ..FixingChanges::default() };
        let before = later_releases(self.base).take_while(|release| *release != change.since).last()?;
        let fixed = fix(change.since);
        (!self.holds(&fix(before)) && self.holds(&fixed) && self.is_confirmed(&fixed))
            .then(|| self.with_deciding_rules(fixed, std::slice::from_ref(change)))
    }

    /// Finds the earliest behaviour change of a later Kafka release that makes the failing run pass. The changes are in
    /// release order, and each is tried together with all earlier ones. Uses binary search.
    fn turning_point<'c>(&self, changes: &'c [Change]) -> Option<&'c Change> {
        let (mut fails, mut holds) = (0, changes.len());
        while fails + 1 < holds {
            let middle = fails + (holds - fails) / 2;
            match self.holds(&together(&changes[..middle])) {
                true => holds = middle,
                false => fails = middle,
            }
        }
        changes.get(holds.checked_sub(1)?)
    }

    /// Returns the behaviour changes of later Kafka releases that each make the failing run pass on their own, in
    /// release order. The callback `with` can add more to each candidate fix, such as the prevention of a known Kafka
    /// bug.
    ///
    /// To save reruns, three or more changes are first applied together. If the run still fails, none of them is tried
    /// alone.
    fn alone(&self, changes: &[Change], with: &dyn Fn(FixingChanges) -> FixingChanges) -> Vec<FixingChanges> {
        match changes {
            [] => Vec::new(),
            [change] => Vec::from_iter(Some(with(FixingChanges::rule(change))).filter(|fix| self.holds(fix))),
            [_, _, _, ..] if !self.holds(&with(together(changes))) => Vec::new(),
            _ => {
                let (earlier, later) = changes.split_at(changes.len() / 2);
                [self.alone(earlier, with), self.alone(later, with)].concat()
            }
        }
    }

    /// Chooses one of several candidate fixes, each of which makes the failing run pass. A fix is accepted only if it
    /// also prevents the failure in reruns with different timing. Among those, prefers the fix that interferes least:
    /// the one whose run is the last to diverge from the failing run.
    fn best(&self, mut fixes: Vec<FixingChanges>) -> Option<FixingChanges> {
        let unchanged =
            |fix: &FixingChanges| fix.applied_to(self.base).map(|fixed| self.common_schedule(&fixed).len());
        if fixes.len() > 1 {
            fixes.sort_by_cached_key(|fix| Reverse(unchanged(fix)));
        }
        fixes.into_iter().find(|fix| self.is_confirmed(fix))
    }

    /// Tries to replace a fix that needs several behaviour changes of later Kafka releases (`several`) with a simpler
    /// fix: an upgrade of the whole cluster. Only releases older than the newest of those changes are tried.
    ///
    /// An upgrade also brings new request versions, without which some changes have no effect. It may therefore prevent
    /// the failure with fewer behaviour changes.
    fn of_an_earlier_release(&self, several: &FixingChanges, changes: &[Change]) -> Option<FixingChanges> {
        let last = several.rules.iter().map(|change| change.since).max()?;
        let earlier = later_releases(self.base).skip(1).take_while(|release| *release != last);
        let mut earlier =
            earlier.map(|release| FixingChanges { release: Some(release), ..FixingChanges::default() });
        let fix =
            self.with_deciding_rules(earlier.find(|fix| self.holds(fix) && self.is_confirmed(fix))?, changes);
        (!fix.rules.is_empty() && fix.rules.len() < several.rules.len()).then_some(fix)
    }

    /// Minimizes a candidate fix (`cure`) that consists of several changes, by removing the changes without which the
    /// failing run still passes. Returns `None` if the fix does not reliably prevent the failure, which is tested by
    /// reruns with different timing.
    fn needed(&self, fix: FixingChanges) -> Option<FixingChanges> {
        if !self.holds(&fix) {
            return None;
        }
        let few = fewest(fix.clone(), &|fewer| self.holds_from_other_seeds(fewer));
        if few != fix && self.is_confirmed(&few) {
            return Some(few);
        }
        // Dropping unneeded changes from the fix, tested with only a few seeds, either dropped nothing or left an
        // unreliable fix. Start again from the full fix with a slower test: drop a change only if reruns with different
        // timing confirm that the remaining changes prevent the failure.
        self.is_confirmed(&fix).then(|| fewest(fix, &|fewer| self.holds(fewer) && self.is_confirmed(fewer)))
    }

    /// Finds out why an upgrade to a later Kafka release (`cure`) makes the failing run pass. Reruns the test case on
    /// that release several times, each time with one of the release's behaviour changes undone. Returns the upgrade,
    /// with a list of the changes without which the failure comes back.
    fn with_deciding_rules(&self, fix: FixingChanges, changes: &[Change]) -> FixingChanges {
        let values = Rules::of(fix.release.expect("this fix consists of a later Kafka release")).values();
        let fixed = fix.applied_to(self.base).expect("the fix has already been applied to this test case");
        let of_release = changes.iter().filter(|change| values.contains(&(change.rule, change.to)));
        let decides = |change: &&Change| {
            self.fails(&fixed.with(&[(change.rule.to_owned(), change.from.to_owned())]), None)
        };
        let with_rules =
            FixingChanges { rules: of_release.filter(decides).cloned().collect(), ..fix.clone() };
        // Cache the test results of `cure` for `with_rules` too, because their reruns would be identical. Both fixes
        // upgrade to the same Kafka release. `with_rules` only adds the names of the behaviour changes that prevent the
        // failure.
        let support = self.support(&fix);
        self.tested.borrow_mut().push((with_rules.clone(), support));
        with_rules
    }
}

/// Minimizes a set of changes that together make a failing run pass. A change is removed if the callback `is_enough`
/// says that the remaining changes still prevent the failure.
fn fewest(mut fix: FixingChanges, is_enough: &dyn Fn(&FixingChanges) -> bool) -> FixingChanges {
    let mut size = fix.rules.len().div_ceil(2).max(1);
    loop {
        let mut from = 0;
        while from < fix.rules.len() {
            let mut fewer = fix.clone();
            fewer.rules.drain(from..(from + size).min(fix.rules.len()));
            match is_enough(&fewer) {
                true => fix = fewer,
                false => from += size,
            }
        }
        if size == 1 {
            break;
        }
        size = size.div_ceil(2);
    }
    for index in (0..fix.known.len()).rev() {
        let mut fewer = fix.clone();
        fewer.known.remove(index);
        if is_enough(&fewer) {
            fix = fewer;
        }
    }
    fix
}

/// Combines behaviour changes of later Kafka releases, given in release order, into one fix. If a behaviour changes
/// several times, its last version is used.
fn together(changes: &[Change]) -> FixingChanges {
    let mut rules: Vec<Change> = Vec::new();
    for change in changes {
        rules.retain(|known| known.rule != change.rule);
        rules.push(change.clone());
    }
    FixingChanges::rules(&rules)
}
