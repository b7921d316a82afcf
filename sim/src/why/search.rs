//! The search for what mends a failing case.
//!
//! 1. Tried are, in this order: one rule of a later release; several of them; one known flaw ([`super::known`]) kept away;
//!    known flaws and rules together, if two flaws break one property in one run; a later release as a whole, whose
//!    messages have fields that a rule may need.
//! 2. Of several rules of one release that mend it, each alone, it is the one with which the run stays the same for longest:
//!    the others change more than what is wrong. Without ZooKeeper this is asked of the rules of all releases, and of known flaws:
//!    there many a rule changes the moments of a whole run.
//! 3. A change of one rule also changes moments, and a failure that hangs on one may go by accident. So the case is run
//!    from other seeds, too, until some fail alike ([`ALIKE`]): what mends the case must mend them. Where none of so many
//!    ([`NEIGHBOURS`]) fails alike, the cure rests on the case alone.
//! 4. What is broken on the way, and not judged at the end, is broken soon after the faults or not by them: a run that has
//!    held for so much longer (`AFTERMATH`) is not waited for. Most of a run is the quiet at its end.

use super::case::Case;
use super::change::{Change, has_quorum, later, rungs, up_to_date};
use super::cure::Cure;
use super::failure::NEVER_ENDS;
use super::known::{KNOWN, Known};
use crate::scenario::run::{Budget, RunResult};
use crate::world::World;
use kafka::rules::offsets_of_members::OffsetsOfMembers;
use kafka::rules::{Rule, Rules};
use kafka::time::{Micros, Time};

/// So many other seeds that fail alike are enough.
pub const ALIKE: usize = 3;
/// So many other seeds are tried for it.
pub const NEIGHBOURS: u64 = 16;
/// Where none of the first so many fails alike, the failure hangs on its seed, and the rest are not tried: most of the time
/// that attribution takes would go there.
const FIRST_NEIGHBOURS: u64 = 5;

/// What a fault breaks it breaks within this time after the case was broken: sessions have ended then, who lags is out of the
/// ISR, and groups have rebalanced.
const AFTERMATH: Micros = Micros::from_millis(45_000);

/// The properties that a message breaks which comes too late for its transaction.
const OF_TRANSACTIONS: [&str; 4] =
    ["committed-read", "whole-transaction", "exactly-one-result", "stable-offset-arrives"];

/// What a run fails by.
pub type Judge<'a> = &'a dyn Fn(&RunResult) -> Vec<&'static str>;

/// The search for what mends the strongest failure of a case.
pub struct Search<'a> {
    base: &'a Case,
    left: &'a [&'static str],
    judge: Judge<'a>,
    budget: Budget,
    alike: Vec<u64>,
    /// A run that has not failed by then does not.
    until: Time,
}

/// What was seen of a run.
struct Seen {
    /// When it failed by the strongest, if that was seen on the way: no more was looked at then.
    failed: Option<Time>,
    /// What it fails by, as far as it went.
    names: Vec<&'static str>,
}

impl<'a> Search<'a> {
    /// For a case that fails by these, the strongest first; each run may spend so much.
    pub fn new(base: &'a Case, left: &'a [&'static str], judge: Judge<'a>, budget: Budget) -> Search<'a> {
        let mut search = Search { base, left, judge, budget, alike: Vec::new(), until: Time::NEVER };
        let failed = search.look(base).and_then(|seen| seen.failed);
        search.until = failed.map_or(Time::NEVER, |failed| failed + AFTERMATH);
        for more in 1..=NEIGHBOURS {
            if search.alike.len() == ALIKE || search.alike.is_empty() && more > FIRST_NEIGHBOURS {
                break;
            }
            let seed = base.seed.wrapping_add(more);
            let Some(seen) = search.look(&base.from_seed(seed)) else { continue };
            if seen.names.contains(&left[0]) {
                search.alike.push(seed);
                search.until = search.until.max(seen.failed.map_or(Time::NEVER, |failed| failed + AFTERMATH));
            }
        }
        search
    }

    /// From how many other seeds it fails alike.
    pub fn alike(&self) -> usize {
        self.alike.len()
    }

    /// All that a case fails by, at its end.
    pub fn fails_by(&self, case: &Case) -> Option<Vec<&'static str>> {
        let gone = case.watched(self.budget, &mut |_| true)?;
        Some((self.judge)(&gone.result))
    }

    /// Runs a case until it fails by the strongest, or will not any more.
    fn look(&self, case: &Case) -> Option<Seen> {
        let wanted = self.left[0];
        let (mut known, mut failed, mut holds) = (0, None, false);
        let mut onlooker = |world: &World| {
            let violations = world.checks.violations();
            let found = violations[known..].iter().find(|violation| violation.property == wanted);
            failed = found.map(|violation| violation.at);
            known = violations.len();
            holds = world.now() > self.until;
            failed.is_none() && !holds
        };
        let gone = case.watched(self.budget, &mut onlooker)?;
        let names = match (failed, holds) {
            (Some(_), _) => vec![wanted],
            (None, true) => Vec::new(),
            (None, false) => (self.judge)(&gone.result),
        };
        Some(Seen { failed, names })
    }

    /// Whether the failure is gone. A run that never ends does not say.
    fn is_gone(&self, case: &Case) -> bool {
        self.look(case).is_some_and(|Seen { names, .. }| {
            let ends = !names.contains(&NEVER_ENDS) || self.left.contains(&NEVER_ENDS);
            ends && !names.contains(&self.left[0])
        })
    }

    fn holds(&self, cure: &Cure) -> bool {
        cure.given_to(self.base).is_some_and(|case| self.is_gone(&case))
    }

    /// Whether the failure is gone, here and where it fails alike: of those a quarter may have another cause.
    fn mends(&self, cure: &Cure) -> bool {
        let Some(case) = cure.given_to(self.base) else { return false };
        if !self.is_gone(&case) {
            return false;
        }
        let mut spare = self.alike.len() / 4;
        self.alike.iter().all(|seed| {
            let is_gone = self.is_gone(&case.from_seed(*seed));
            is_gone || spare.checked_sub(1).map(|left| spare = left).is_some()
        })
    }

    /// What mends it; `None` if nothing does that is known.
    pub fn cure(&self) -> Option<Cure> {
        let changes = later(self.base);
        let newest = Cure::rules(&up_to_date(self.base, &changes));
        let known: Vec<&'static Known> =
            KNOWN.iter().filter(|known| known.without(self.base).is_some()).collect();
        let alone = || changes.iter().map(Cure::rule);
        let mends = |cure: &Cure| self.mends(cure);
        let one_known = known.iter().map(|known| Cure { known: vec![*known], ..Cure::default() });
        if let Some(cure) = self.by_members(&changes) {
            return Some(cure);
        }
        let are_rules = self.holds(&newest);
        // Whatever makes a client quicker or slower lets a late message miss its transaction: that is no cause.
        if OF_TRANSACTIONS.contains(&self.left[0]) && !has_quorum(self.base) {
            let own: Vec<Change> =
                changes.iter().filter(|change| change.is_about_writing()).cloned().collect();
            let rule = self.alone(&own, 1, &|cure| cure).pop().map(Cure::rule);
            if let Some(cure) = rule.or_else(|| one_known.clone().find(mends)) {
                return Some(cure);
            }
        }
        if has_quorum(self.base) {
            let rules = if are_rules { self.alone(&changes, usize::MAX, &|cure| cure) } else { Vec::new() };
            let rules = rules.into_iter().map(Cure::rule);
            let all: Vec<Cure> = rules.chain(one_known.clone().filter(mends)).collect();
            if !all.is_empty() {
                return Some(self.most_alike(all));
            }
        }
        if are_rules {
            let turned = self.turning_point(&changes).filter(|change| mends(&Cure::rule(change)));
            if let Some(first) = turned.or_else(|| self.alone(&changes, 1, &|cure| cure).pop()) {
                return Some(self.of_one_release(first, &changes));
            }
        }
        if are_rules && self.mends(&newest) {
            let several = self.needed(newest);
            return Some(self.of_an_earlier_release(&several, &changes).unwrap_or(several));
        }
        if let Some(cure) = one_known.clone().find(mends) {
            return Some(cure);
        }
        // Two flaws at once.
        let with_known = |cure: Cure| Cure { known: known.clone(), ..cure };
        if !known.is_empty() && self.holds(&with_known(newest.clone())) {
            let one_rule = self.alone(&changes, 1, &with_known).pop();
            let cure = one_rule.map(|change| with_known(Cure::rule(change))).or_else(|| {
                let all = with_known(newest.clone());
                self.mends(&all).then_some(all)
            });
            if let Some(cure) = cure {
                return Some(self.needed(cure));
            }
        }
        if !are_rules && let Some(cure) = alone().find(mends) {
            return Some(cure);
        }
        // Messages of a later release may have what a rule needs.
        let releases =
            rungs(self.base).skip(1).map(|release| Cure { release: Some(release), ..Cure::default() });
        let cure = releases.clone().find(mends).or_else(|| {
            let mut with_known = releases.map(with_known);
            (!known.is_empty()).then(|| with_known.find(mends)).flatten()
        });
        match cure {
            Some(cure) => Some(self.decided(self.needed(cure), &changes)),
            None => {
                let all = with_known(newest);
                self.of_several(&alone().chain(one_known).collect::<Vec<_>>(), &all)
            }
        }
    }

    /// KIP-447, if a result is committed twice until the release that brought it. No rule mends that by itself, since it takes new
    /// messages: all others would be tried first, and one of them may mend it by chance.
    fn by_members(&self, changes: &[Change]) -> Option<Cure> {
        let change = changes.iter().find(|change| change.rule == OffsetsOfMembers::NAME);
        let change = change.filter(|_| self.left[0] == "exactly-one-result")?;
        let cure = |release| Cure { release: Some(release), ..Cure::default() };
        let before = rungs(self.base).take_while(|release| *release != change.since).last()?;
        (!self.holds(&cure(before)) && self.mends(&cure(change.since)))
            .then(|| self.decided(cure(change.since), std::slice::from_ref(change)))
    }

    /// Seeds that fail alike may do so for another reason. Then what mends the trial is enough, if what it leaves broken is
    /// mended by all that is known: of several, what mends most of them.
    fn of_several(&self, cures: &[Cure], all: &Cure) -> Option<Cure> {
        let from_seed = |cure: &Cure, seed: u64| {
            cure.given_to(self.base).is_some_and(|case| self.is_gone(&case.from_seed(seed)))
        };
        let left = |cure: &Cure| -> Vec<u64> {
            self.alike.iter().copied().filter(|seed| !from_seed(cure, *seed)).collect()
        };
        let own = cures.iter().filter(|cure| self.holds(cure)).map(|cure| (left(cure), cure));
        let (left, cure) = own.min_by_key(|(left, _)| left.len())?;
        left.iter().all(|seed| from_seed(all, *seed)).then(|| cure.clone())
    }

    /// The change, in the ladder's order, with which and all before it the case holds, and without which it does not: if one
    /// mends it alone, it is this one, unless a later one breaks it again. Found by bisection.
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

    /// The first so many changes that mend it alone, in the ladder's order; `with` says what is done besides. Many are tried at
    /// once: what one mends all of them do, unless another breaks it again.
    fn alone<'c>(&self, changes: &'c [Change], most: usize, with: &dyn Fn(Cure) -> Cure) -> Vec<&'c Change> {
        match changes {
            [] => Vec::new(),
            _ if most == 0 => Vec::new(),
            [change] => Vec::from_iter(self.mends(&with(Cure::rule(change))).then_some(change)),
            [_, _, _, ..] if !self.holds(&with(together(changes))) => Vec::new(),
            _ => {
                let (earlier, later) = changes.split_at(changes.len() / 2);
                let mut found = self.alone(earlier, most, with);
                found.extend(self.alone(later, most - found.len(), with));
                found
            }
        }
    }

    /// A release that mends it before the last of these rules has come: one of its rules needs the messages of that release.
    fn of_an_earlier_release(&self, several: &Cure, changes: &[Change]) -> Option<Cure> {
        let last = several.rules.iter().map(|change| change.since).max()?;
        let earlier = rungs(self.base).skip(1).take_while(|release| *release != last);
        let mut earlier = earlier.map(|release| Cure { release: Some(release), ..Cure::default() });
        let cure = self.decided(earlier.find(|cure| self.mends(cure))?, changes);
        (!cure.rules.is_empty() && cure.rules.len() < several.rules.len()).then_some(cure)
    }

    /// Of the rules of one release that mend it, each alone, the one with which the run stays the same for longest.
    fn of_one_release(&self, first: &Change, changes: &[Change]) -> Cure {
        let others = changes.iter().skip_while(|change| *change != first).skip(1);
        let others: Vec<Change> = others.take_while(|change| change.since == first.since).cloned().collect();
        let others = self.alone(&others, usize::MAX, &|cure| cure);
        self.most_alike(std::iter::once(first).chain(others).map(Cure::rule).collect())
    }

    /// Of several that mend it, the one with which the run stays the same for longest.
    fn most_alike(&self, mut all: Vec<Cure>) -> Cure {
        if all.len() == 1 {
            return all.remove(0);
        }
        let mut trail = Vec::new();
        self.base.watched(self.budget, &mut |world: &World| {
            trail.push(world.hash());
            true
        });
        let alike = |cure: &Cure| {
            let (mut events, mut same) = (0, 0);
            let case = cure.given_to(self.base).expect("it mends");
            case.watched(self.budget, &mut |world: &World| {
                same += usize::from(same == events && trail.get(events) == Some(&world.hash()));
                events += 1;
                same == events
            });
            same
        };
        // Of those that are alike for as long the first.
        let all = all.into_iter().enumerate();
        all.max_by_key(|(index, cure)| (alike(cure), usize::MAX - index)).expect("there is one").1
    }

    /// What of a cure is needed: pieces are left out as long as the rest mends.
    fn needed(&self, mut cure: Cure) -> Cure {
        let mut size = cure.rules.len().div_ceil(2).max(1);
        loop {
            let mut from = 0;
            while from < cure.rules.len() {
                let mut fewer = cure.clone();
                fewer.rules.drain(from..(from + size).min(cure.rules.len()));
                match self.mends(&fewer) {
                    true => cure = fewer,
                    false => from += size,
                }
            }
            if size == 1 {
                break;
            }
            size = size.div_ceil(2);
        }
        for index in (0..cure.known.len()).rev() {
            let mut fewer = cure.clone();
            fewer.known.remove(index);
            if self.mends(&fewer) {
                cure = fewer;
            }
        }
        cure
    }

    /// A release that mends, with the rules that decide: those with whose old value it fails there, too.
    fn decided(&self, mut cure: Cure, changes: &[Change]) -> Cure {
        let release = cure.release.expect("it is one");
        let values = Rules::of(release).values();
        let of_release = changes.iter().filter(|change| values.contains(&(change.rule, change.to)));
        let decides = |change: &&Change| {
            let case = cure.given_to(self.base).expect("it mends");
            !self.is_gone(&case.with(&[(change.rule.to_owned(), change.from.to_owned())]))
        };
        let rules = of_release.filter(decides).cloned().collect();
        cure.rules = rules;
        cure
    }
}

/// These changes in the ladder's order: of one rule the last counts.
fn together(changes: &[Change]) -> Cure {
    let mut rules: Vec<Change> = Vec::new();
    for change in changes {
        rules.retain(|known| known.rule != change.rule);
        rules.push(change.clone());
    }
    Cure::rules(&rules)
}
