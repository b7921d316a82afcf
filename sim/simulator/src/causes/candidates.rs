//! Finds out why a simulated run fails, by searching for a fix: a change to Kafka's behaviour that makes the run pass.
//! The fix must also prevent the failure in reruns with different timing (`confirm`).
//!
//! 1. A fix applies behaviour changes of later Kafka releases, or prevents known Kafka bugs. Only the parts of Kafka
//!    that can cause the failure are considered (`scope`).
//! 2. After KIP-447, fixes are tried in this order:
//!    - the prevention of a known bug that the run has marked, or that the run shows and other fixes can hide;
//!    - one behaviour change of a later release, first of a rule on the failure's path (`path`), or the prevention of
//!      one known bug ([`super::known`]);
//!    - several behaviour changes together;
//!    - the prevention of known bugs together with behaviour changes, because two bugs may violate the same correctness
//!      property in one run;
//!    - an upgrade to a later release, because a behaviour change may need message fields that only that release has;
//!    - each other behaviour change alone, if the run also fails with all of them together;
//!    - one behaviour change with the message fields of that release, but without its other changes.
//! 3. If several fixes each prevent the failure, the fix that leaves the run unchanged for the longest time is tested
//!    first. The other fixes also change behaviour that is not at fault.

use super::change::{
    Change, has_quorum, in_groups, later, later_minor, later_releases, up_to_date, with_requests_of,
};
use super::evidence::Changes;
use super::fixing_changes::FixingChanges;
use super::flaws::KNOWN;
use super::known::Known;
use super::replay::Run;
use super::scope::Scope;
use super::search::CauseSearch;
use crate::runner::Going;
use kafka::collections::SharedSort;
use kafka::era::Release;
use kafka::rules::transaction::offsets_of_members::OffsetsOfMembers;
use kafka::rules::{Rule, Rules};
use std::cmp::Reverse;

/// The maximum number of candidate fixes that are tested for a failing run in each of two categories: upgrades to a
/// later Kafka release, and combinations of several changes. The limit is low because confirming one fix takes many
/// reruns.
const MOST_TESTED: usize = 3;

/// The number of a release's changes that are first undone together. If the failure does not come back then, none of
/// them is undone alone.
const UNDONE_TOGETHER: usize = 6;

impl CauseSearch<'_> {
    /// Returns whether the failure is gone with the rules of the newest release, or without one of the known flaws that
    /// usually cause it. This takes a few reruns, whereas [`CauseSearch::fix`] may take hundreds to find nothing.
    pub fn has_likely_fix(&self) -> bool {
        let newest = up_to_date(self.base, &later(self.base));
        let usual = KNOWN.iter().filter(|known| known.violates.contains(&self.left[0]));
        let mut fixes = usual.map(FixingChanges::flaw);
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

    /// Finds out why `release` does not have the failure, although the release before it does. Only the rules that
    /// differ between the two are tried. One that helps in the failing run itself has decided something in it.
    pub(super) fn fix_of_release(&self, release: Release) -> Option<FixingChanges> {
        let mut changes = [later(self.base), later_minor(self.base)].concat();
        changes
            .retain(|change| change.since == release && Scope::of(self.left[0]).depends_on(change.subject()));
        self.best(self.alone(&changes, &|fix| fix)).or_else(|| {
            let upgrade = FixingChanges::upgrade(release);
            self.is_confirmed(&upgrade).then(|| self.with_deciding_rules(upgrade, &changes))
        })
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
            .or_else(|| self.by_shown_flaw(&changes, &known))
            .or_else(|| self.by_one_or_by_rules(scope, &changes, &newest, &known))
            .or_else(|| self.by_several_flaws(&changes, newest.clone(), known.clone()))
            .or_else(|| self.by_rule_off_path(&changes, &newest))
            .or_else(|| self.by_first_of_two_flaws(&known))
            .or_else(|| self.by_rule_with_later_requests(&changes))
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
            // A flaw that lacks its mark cannot be named, so it needs no rerun.
            let possible =
                known.filter(|known| known.evidence.is_replayed() || self.evidence(known).is_some());
            let fixes = possible.copied().map(FixingChanges::flaw);
            fixes.filter(|fix| self.holds(fix)).collect::<Vec<_>>()
        };
        let one_known = || holding(&mut known.iter());
        let one_rule = |changes: &[Change]| self.alone(changes, &|fix| fix);
        if changes.is_empty() || !self.holds(newest) {
            let (usual, others): (Vec<&Known>, Vec<&Known>) =
                known.iter().copied().partition(|it| it.violates.contains(&self.left[0]));
            let mut shown = usual.iter().filter(|known| self.evidence(known).is_some());
            return self
                .best(holding(&mut shown))
                .or_else(|| self.best(holding(&mut others.iter())))
                .or_else(|| self.by_each_rule(changes, &|rule| self.rules_on_path().contains(rule)));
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
        if let Some(fix) = self.by_deciding_rule(changes) {
            return Some(fix);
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

    /// Tries each change of the chosen rules alone, although the run fails with all changes together. One release may
    /// have fixed the failure, and a later release may have brought it back.
    fn by_each_rule(
        &self,
        changes: &[Change],
        is_chosen: &dyn Fn(&'static str) -> bool,
    ) -> Option<FixingChanges> {
        let fixes = changes.iter().filter(|change| is_chosen(change.rule)).map(FixingChanges::rule);
        self.best(fixes.filter(|fix| self.holds(fix)).collect())
    }

    /// Tries the rules that [`CauseSearch::by_one_or_by_rules`] has left out. That takes a rerun for each, and rarely
    /// finds anything.
    fn by_rule_off_path(&self, changes: &[Change], newest: &FixingChanges) -> Option<FixingChanges> {
        if changes.is_empty() || self.holds(newest) {
            return None;
        }
        self.by_each_rule(changes, &|rule| !self.rules_on_path().contains(rule))
    }

    /// Tries the next change of the rule that has decided the failure, which saves the search among all changes. The
    /// changes of the releases before it must not help.
    fn by_deciding_rule(&self, changes: &[Change]) -> Option<FixingChanges> {
        let change = changes.iter().find(|change| Some(change.rule) == self.rules_on_path().deciding)?;
        let earlier = Vec::from_iter(changes.iter().take_while(|other| other.since != change.since).cloned());
        let is_first = || earlier.is_empty() || !self.holds(&together(&earlier));
        Some(FixingChanges::rule(change))
            .filter(|fix| self.holds(fix) && is_first() && self.is_confirmed(fix))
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
        let releases = later_releases(self.base).skip(1).map(FixingChanges::upgrade);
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

    /// Tries the known bugs that the failing run shows, before changes that may only hide them. First come the bugs
    /// whose marks match the violation, because finding those takes no rerun.
    fn by_shown_flaw(&self, changes: &[Change], known: &[&'static Known]) -> Option<FixingChanges> {
        let is_marked = |flaw: &Known| flaw.evidence.is_mark() && flaw.violates.contains(&self.left[0]);
        let mut flaws = known.to_vec();
        flaws.retain(|flaw| is_marked(flaw) || flaw.evidence.hidden_by.is_some());
        flaws.shared_sort_by_key(|flaw| {
            (matches!(flaw.evidence.hidden_by, Some(Changes::Of(_))), !is_marked(flaw))
        });
        for flaw in flaws {
            let fix = FixingChanges::flaw(flaw);
            if self.evidence(flaw).flatten().is_none() || !self.holds(&fix) {
                continue;
            }
            if let Some(Changes::Of(subjects)) = flaw.evidence.hidden_by {
                if self.is_confirmed_in_partition(&fix) {
                    // A change to another component cannot merely hide the bug, so it is the better explanation.
                    let mut others = changes.to_vec();
                    others.retain(|change| !subjects.contains(&change.subject()));
                    return self.best(self.alone(&others, &|fix| fix)).or(Some(fix));
                }
            } else if self.is_confirmed(&fix) {
                return Some(fix);
            }
        }
        None
    }

    /// Returns a flaw that the run shows at the very record of its violation, if a second flaw violates the same
    /// property. Without the first flaw, the run must show another at the record of the property's first violation.
    fn by_first_of_two_flaws(&self, known: &[&'static Known]) -> Option<FixingChanges> {
        let property = self.left[0];
        let mut direct = known.to_vec();
        direct.retain(|flaw| flaw.evidence.explains.contains(&property));
        let first = direct.iter().copied().find(|flaw| self.evidence(flaw).flatten().is_some())?;
        let fixed = first.prevented_in(self.base)?;
        let world = &self.rerun(&fixed, Going::default(), &mut |_| true)?.result.world;
        let remaining = world.checks.findings().iter().find(|violation| violation.property == property)?;
        let run = Run { case: &fixed, world, violation: Some(remaining), budget: self.budget };
        let shows_other =
            direct.iter().any(|flaw| *flaw != first && flaw.evidence_in(&run).flatten().is_some());
        shows_other.then(|| FixingChanges::flaw(first))
    }

    /// Looks for a behaviour change that needs the request versions of a later release, if the failure depends on
    /// timing too much to confirm an upgrade. An upgrade changes a run from its start. The change is therefore tested
    /// in the later release with all other rules as in the failing one, where the runs are equal until it decides.
    fn by_rule_with_later_requests(&self, changes: &[Change]) -> Option<FixingChanges> {
        let releases =
            later_releases(self.base).skip(1).filter(|release| self.holds(&FixingChanges::upgrade(*release)));
        for release in releases.take(MOST_TESTED) {
            let case = with_requests_of(self.base, release)?;
            let Some(search) = self.of_same_violation_in(&case) else { continue };
            let values = Rules::of(release).values();
            let mut released = changes.to_vec();
            released.retain(|change| values.contains(&(change.rule, change.to)));
            let found = search.best(search.alone(&released, &|fix| fix));
            self.events_left.set(search.events_left.get());
            if let Some(found) = found {
                let support = search.support(&found);
                let fix = FixingChanges { rules: found.rules, ..FixingChanges::upgrade(release) };
                self.tested.borrow_mut().push((fix.clone(), support));
                return Some(fix);
            }
        }
        None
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
        let before = later_releases(self.base).take_while(|release| *release != change.since).last()?;
        let fixed = FixingChanges::upgrade(change.since);
        (!self.holds(&FixingChanges::upgrade(before)) && self.holds(&fixed) && self.is_confirmed(&fixed))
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
        let unchanged = |fix: &FixingChanges| self.common_schedule_of(fix).map(|common| common.len());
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
        let mut earlier = earlier.map(FixingChanges::upgrade);
        let fix =
            self.with_deciding_rules(earlier.find(|fix| self.holds(fix) && self.is_confirmed(fix))?, changes);
        (!fix.rules.is_empty() && fix.rules.len() < several.rules.len()).then_some(fix)
    }

    /// Minimizes a candidate fix that consists of several changes, by removing the changes without which the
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

    /// Finds out why an upgrade to a later Kafka release makes the failing run pass. Reruns the test case on
    /// that release several times, with some of the release's behaviour changes undone. Returns the upgrade,
    /// with a list of the changes without which the failure comes back.
    fn with_deciding_rules(&self, fix: FixingChanges, changes: &[Change]) -> FixingChanges {
        let values = Rules::of(fix.release.expect("this fix consists of a later Kafka release")).values();
        let fixed = fix.applied_to(self.base).expect("the fix has already been applied to this test case");
        let mut of_release = changes.to_vec();
        of_release.retain(|change| values.contains(&(change.rule, change.to)));
        let without = |changes: &[Change]| {
            let undone = changes.iter().map(|change| (change.rule.to_owned(), change.from.to_owned()));
            fixed.with(&Vec::from_iter(undone))
        };
        let may_decide = |group: &&[Change]| {
            let case = without(group);
            group.len() == 1 || case.ready().is_err() || self.fails(&case, None)
        };
        let decides = |change: &&Change| self.fails(&without(std::slice::from_ref(change)), None);
        let rules = in_groups(&of_release, UNDONE_TOGETHER)
            .into_iter()
            .filter(may_decide)
            .flatten()
            .filter(decides)
            .cloned()
            .collect();
        let with_rules = FixingChanges { rules, ..fix.clone() };
        // Cache the test results of `fix` for `with_rules` too, because their reruns would be identical. Both fixes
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
