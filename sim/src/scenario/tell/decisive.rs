//! Which rule makes the difference between two eras: found by running one of them with a rule of the other.
//!
//! 1. A difference that hangs on the seed is chance, and no rule is to blame: both eras are run from other seeds first
//!    (`steady`). Where one of them comes to several verdicts, the difference counts only if it is there from several
//!    seeds, and the other way round from none.
//! 2. Candidates are the rules in which the two differ. Each with which one era comes to what the other came to decides,
//!    and it alone, if it does so from other seeds, too (`blamed`).
//! 3. If no rule alone decides, several together may: of all candidates those are left out, one after the other, that
//!    are not needed for the same end.
//!
//! A verdict is the same if the same is violated and lost, however many batches; only if no candidate comes to that, it is
//! enough if the same is violated. Such a run is not held to what the file expects on its way, since that speaks of the
//! release.
//!
//! All this is many runs. A table of eras takes as many as it needs ([`differences`]). A story, which nobody asked for it,
//! spends no more events on it than its own run and those of the other verdicts have ([`neighbours`]); what it cannot find
//! out for that it leaves open, and says who does.
//!
//! What a rule *did* in a run is told by its notes ([`kafka::note::Decided`]); it need not be what makes the difference.

mod runs;

use crate::scenario::eras;
use crate::scenario::file::{Batches, Verdict};
use crate::scenario::find::what_is_read;
use crate::scenario::run::RunResult;
use crate::scenario::validate::Ready;
use kafka::era::Era;
use kafka::rules::{Rules, quorum};
use runs::{Runs, Spent};
use std::collections::BTreeSet;

/// An era and what came out there.
pub type Came<'a> = (&'a Era, &'a Verdict);

/// What makes the difference between two eras.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Deciding {
    /// The rules, in their order; none if the difference is in no rule.
    pub rules: Vec<&'static str>,
    /// Whether it takes all of them; else each is enough.
    pub together: bool,
    /// What is known of the difference.
    pub known: Known,
}

/// What is known of a difference.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub enum Known {
    /// It is there from several seeds.
    #[default]
    Steady,
    /// It hangs on the seed: either era may come to either.
    Chance,
    /// To find out would take longer than the run did.
    Open,
}

impl Deciding {
    fn only(known: Known) -> Deciding {
        Deciding { known, ..Deciding::default() }
    }

    /// `truncation`, `one or other`, `one and other together`.
    pub fn in_words(&self, of: impl Fn(&'static str) -> String) -> String {
        let words: Vec<String> = self.rules.iter().map(|rule| of(rule)).collect();
        match self.together {
            true => format!("{} together", words.join(" and ")),
            false => words.join(" or "),
        }
    }

    /// Why an era comes out otherwise than the one that a story is about.
    pub fn of_neighbour(&self, ready: &Ready, era: &Era) -> String {
        let file = &ready.parsed.source.name;
        let of = |rule: &'static str| {
            let values = era.rules.values();
            let value = values.iter().find(|(name, _)| *name == rule).map_or("", |(_, value)| *value);
            format!("{rule}: {value}")
        };
        match self.known {
            Known::Steady => format!("{era} ends differently because of {}", self.in_words(of)),
            Known::Chance => {
                format!("{era} ends differently by chance: see `trial run {file} --seeds 0..{SEEDS_TO_SEE}`")
            }
            Known::Open => format!("{era} is written otherwise: `trial eras {file}` finds out why"),
        }
    }

    /// The same as a sentence below a table of eras.
    pub fn between_eras(&self, ready: &Ready, earlier: &Era, later: &Era) -> String {
        let file = &ready.parsed.source.name;
        let what = match self.known {
            Known::Chance => format!(
                "the difference is chance, and no rule makes it: see `trial run {file} --seeds 0..{SEEDS_TO_SEE}`."
            ),
            _ if self.rules.is_empty() => {
                "it takes more than rules; messages or settings changed, too.".to_owned()
            }
            _ => format!("{} makes the difference.", self.in_words(str::to_owned)),
        };
        format!("{earlier} → {later}: {what}")
    }
}

/// From so many seeds a reader sees what hangs on them.
const SEEDS_TO_SEE: u64 = 50;

/// From so many other seeds a difference must be the same.
const SEVERAL: u64 = 3;
/// From so many seeds two eras are run if one of them does not come to the same from all.
const MANY: u64 = 32;
/// From so many of those the difference must be there, and the other way round from none: where both are as likely, that is
/// so once in 32 times.
const ENOUGH: usize = 6;

/// What is looked for first: the rules that the file names as what to read.
fn read_of(ready: &Ready) -> BTreeSet<String> {
    ready.scenario().read.iter().map(|read| what_is_read(read)).collect()
}

/// What makes the difference between two eras that came to different verdicts, the earlier first.
fn deciding_rules(runs: &Runs<'_>, earlier: Came<'_>, later: Came<'_>) -> Result<Deciding, Spent> {
    let seeds = match steady(runs, earlier)? && steady(runs, later)? {
        // Where nothing hangs on moments, a few more seeds tell whether a rule does more than move them.
        true => (1..=SEVERAL).collect(),
        false => match from_many_seeds(runs, earlier, later)? {
            Some(seeds) => seeds,
            None => return Ok(Deciding::only(Known::Chance)),
        },
    };
    let candidates = differing(runs.ready, earlier.0, later.0);
    for (from, to) in [(earlier, later), (later, earlier)] {
        let rules = alone(runs, from, to, &candidates, &seeds)?;
        if !rules.is_empty() {
            return Ok(Deciding { rules, ..Deciding::default() });
        }
    }
    for same in measures(earlier.1, later.1) {
        let is_later = |taken: &[usize]| {
            let came = runs.with(earlier.0, later.0, taken, 0)?;
            Ok(came.is_some_and(|is| same(&is, later.1)))
        };
        if is_later(&candidates)? {
            let needed = smallest_subset(candidates.clone(), is_later)?;
            let rules: Vec<_> = needed.iter().map(|index| earlier.0.rules.values()[*index].0).collect();
            return Ok(Deciding { together: rules.len() > 1, rules, known: Known::Steady });
        }
    }
    Ok(Deciding::default())
}

/// The rules in which two eras differ, by their places; those of a quorum only where both have one.
fn differing(ready: &Ready, one: &Era, other: &Era) -> Vec<usize> {
    let has_quorum = [one, other].into_iter().all(|era| eras::has_quorum(ready.scenario(), era));
    let (one, other) = (one.rules.values(), other.rules.values());
    let of_quorum = quorum::names();
    let is_asked = |index: &usize| has_quorum || !of_quorum.contains(&one[*index].0);
    (0..one.len()).filter(|index| one[*index] != other[*index]).filter(is_asked).collect()
}

/// Whether an era comes to this from other seeds, too.
fn steady(runs: &Runs<'_>, came: Came<'_>) -> Result<bool, Spent> {
    for more in 1..=SEVERAL {
        if runs.plain(came.0, more)?.is_none_or(|is| !alike(&is, came.1)) {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Two eras of which one comes to several verdicts: some of the seeds from which they differ as from the first. None if that is
/// chance: too few of them, or each era may come to what the other came to.
fn from_many_seeds(runs: &Runs<'_>, earlier: Came<'_>, later: Came<'_>) -> Result<Option<Vec<u64>>, Spent> {
    let (mut seeds, mut earlier_may, mut later_may) = (Vec::new(), false, false);
    for more in 1..MANY {
        let (Some(one), Some(other)) = (runs.plain(earlier.0, more)?, runs.plain(later.0, more)?) else {
            continue;
        };
        earlier_may |= alike(&one, later.1);
        later_may |= alike(&other, earlier.1);
        if earlier_may && later_may {
            return Ok(None);
        }
        if alike(&one, earlier.1) && alike(&other, later.1) {
            seeds.push(more);
        }
    }
    let is_there = seeds.len() + 1 >= ENOUGH;
    seeds.truncate(SEVERAL as usize);
    Ok(is_there.then_some(seeds))
}

/// The rules of `to` with which `from`, each alone, comes to what `to` came to, from these seeds, too.
fn alone(
    runs: &Runs<'_>,
    from: Came<'_>,
    to: Came<'_>,
    candidates: &[usize],
    seeds: &[u64],
) -> Result<Vec<&'static str>, Spent> {
    let mut came = Vec::new();
    changing(runs, from, to.0, candidates, &mut came)?;
    for same in measures(from.1, to.1) {
        let mut rules = Vec::new();
        for (index, is) in &came {
            if same(is, to.1) && blamed(runs, from.0, to, *index, seeds, same)? {
                rules.push(from.0.rules.values()[*index].0);
            }
        }
        if !rules.is_empty() {
            return Ok(rules);
        }
    }
    Ok(Vec::new())
}

/// Whether an era with this rule of another comes to what that came to from these seeds, too. Else it was the moments that the
/// rule moved.
fn blamed(
    runs: &Runs<'_>,
    from: &Era,
    to: Came<'_>,
    rule: usize,
    seeds: &[u64],
    same: Same,
) -> Result<bool, Spent> {
    for more in seeds {
        if runs.with(from, to.0, &[rule], *more)?.is_none_or(|is| !same(&is, to.1)) {
            return Ok(false);
        }
    }
    Ok(true)
}

/// The candidates that change anything alone, and what comes out then. Many are tried at once: where all of them change
/// nothing, none does.
fn changing(
    runs: &Runs<'_>,
    from: Came<'_>,
    of: &Era,
    candidates: &[usize],
    found: &mut Vec<(usize, Verdict)>,
) -> Result<(), Spent> {
    if candidates.is_empty() {
        return Ok(());
    }
    let came = runs.with(from.0, of, candidates, 0)?;
    match (candidates, came) {
        (_, Some(is)) if alike(&is, from.1) => {}
        ([one], Some(is)) => found.push((*one, is)),
        ([_], None) => {}
        _ => {
            let (some, others) = candidates.split_at(candidates.len() / 2);
            changing(runs, from, of, some, found)?;
            changing(runs, from, of, others, found)?;
        }
    }
    Ok(())
}

/// Of several that do something together those that are needed for it: the others are left out, the last first.
fn smallest_subset<T: Clone, E>(
    mut all: Vec<T>,
    do_it: impl Fn(&[T]) -> Result<bool, E>,
) -> Result<Vec<T>, E> {
    for index in (0..all.len()).rev() {
        let mut fewer = all.clone();
        fewer.remove(index);
        if do_it(&fewer)? {
            all = fewer;
        }
    }
    Ok(all)
}

type Same = fn(&Verdict, &Verdict) -> bool;

/// Ways to tell that two verdicts are the same, the strictest first; each can tell these two apart.
fn measures(one: &Verdict, other: &Verdict) -> impl Iterator<Item = Same> + use<> {
    let differ: Vec<Same> =
        [alike as Same, violations as Same].into_iter().filter(|same| !same(one, other)).collect();
    differ.into_iter()
}

/// The same is violated, and the same lost: of batches without a name any number.
fn alike(one: &Verdict, other: &Verdict) -> bool {
    fn lost(verdict: &Verdict) -> BTreeSet<&str> {
        let name = |loss: &'_ String| Batches::parse(loss).is_some();
        verdict.loses.iter().map(|loss| if name(loss) { "" } else { loss }).collect()
    }
    violations(one, other) && lost(one) == lost(other) && one.by == other.by
}

fn violations(one: &Verdict, other: &Verdict) -> bool {
    let sorted = |verdict: &'_ Verdict| verdict.violates.iter().cloned().collect::<BTreeSet<String>>();
    sorted(one) == sorted(other)
}

/// Of neighbours among these eras, in order of releases, that came to different verdicts: which two, by their places, and
/// what makes the difference. A run that was not reached is no neighbour of anybody.
pub fn differences(ready: &Ready, results: &[RunResult]) -> Vec<(usize, usize, Deciding)> {
    let mut order: Vec<usize> = (0..results.len()).filter(|index| results[*index].unmet.is_none()).collect();
    order.sort_by_key(|index| results[*index].era.release);
    let Some(seed) = results.first().map(|result| result.seed) else { return Vec::new() };
    let runs = Runs::new(ready, seed, None, results);
    let mut found = Vec::new();
    for pair in order.windows(2) {
        let [earlier, later] = [&results[pair[0]], &results[pair[1]]];
        if !alike(&earlier.verdict, &later.verdict) {
            let came = |result: &'_ RunResult| (result.era.clone(), result.verdict.clone());
            let ((one, first), (other, second)) = (came(earlier), came(later));
            let deciding = deciding_rules(&runs, (&one, &first), (&other, &second));
            found.push((pair[0], pair[1], deciding.unwrap_or_else(|Spent| Deciding::only(Known::Open))));
        }
    }
    found
}

/// The rules that make two releases end differently from this seed. `earlier` is the older release.
#[deprecated(since = "0.1.1", note = "use `differences`")]
pub fn between(ready: &Ready, seed: u64, earlier: Came<'_>, later: Came<'_>) -> Deciding {
    let runs = Runs::new(ready, seed, None, &[]);
    deciding_rules(&runs, earlier, later).unwrap_or_else(|Spent| Deciding::only(Known::Open))
}

/// Removes each element, from the last to the first, that `do_it` does not need in order to return true.
#[deprecated(since = "0.1.1", note = "`differences` already returns only the rules that are needed")]
pub fn needed<T: Clone>(all: Vec<T>, do_it: impl Fn(&[T]) -> bool) -> Vec<T> {
    let Ok(needed) = smallest_subset(all, |some| Ok::<_, std::convert::Infallible>(do_it(some)));
    needed
}

/// What is always spent for a story, in events, however short its run: a fraction of a second.
const PETTY: u64 = 50_000;

/// An era beside another, as the file has their verdicts: its neighbour, and what makes the difference.
pub fn neighbours(ready: &Ready, result: &RunResult) -> Vec<(Era, Deciding)> {
    let mut own = Era { release: result.era.release, rules: Rules::of(result.era.release) };
    let as_written = eras::apply(&mut own, &ready.scenario().rules).is_ok() && own == result.era;
    if !as_written || !ready.set.is_empty() || result.unmet.is_some() {
        return Vec::new();
    }
    let others = ready.eras.iter().filter(|era| era.release != result.era.release);
    let mut all: Vec<&Era> = others.chain([&result.era]).collect();
    all.sort_by_key(|era| era.release);
    let place = all.iter().position(|era| era.release == result.era.release).expect("it is among them");
    let beside = place.checked_sub(1).into_iter().chain([place + 1]).filter_map(|place| all.get(place));
    // So many runs the same call makes to check the verdicts.
    let calls = if ready.asked.is_some() { 1 } else { ready.eras.len() as u64 };
    let runs =
        Runs::new(ready, result.seed, Some(PETTY.max(calls * result.events)), std::slice::from_ref(result));
    let is: Came<'_> = (&result.era, &result.verdict);
    let mut found = Vec::new();
    for era in beside {
        let written = ready.verdict(era).expect("it is an era of the verdicts");
        if alike(written, is.1) {
            continue;
        }
        let deciding = beside_it(&runs, is, (era, written)).unwrap_or(Some(Deciding::only(Known::Open)));
        found.extend(deciding.map(|deciding| ((*era).clone(), deciding)));
    }
    found
}

/// What makes the difference between what a story is about and another era that is written otherwise; nothing if there is no
/// difference, or none by rules. What costs least comes first.
fn beside_it(runs: &Runs<'_>, is: Came<'_>, written: Came<'_>) -> Result<Option<Deciding>, Spent> {
    if runs.plain(is.0, 1)?.is_none_or(|other| !alike(&other, is.1)) {
        return Ok(Some(Deciding::only(Known::Chance)));
    }
    // What the file is about, by its own words, need not be looked for.
    let (read, values) = (read_of(runs.ready), is.0.rules.values());
    for index in
        differing(runs.ready, is.0, written.0).into_iter().filter(|index| read.contains(values[*index].0))
    {
        if blamed(runs, is.0, written, index, &[0, 1], alike)? {
            return Ok(Some(Deciding { rules: vec![values[index].0], ..Deciding::default() }));
        }
    }
    let Some(came) = runs.plain(written.0, 0)?.filter(|came| !alike(came, is.1)) else { return Ok(None) };
    let came = (written.0, &came);
    let mut both = [is, came];
    both.sort_by_key(|(era, _)| era.release);
    let deciding = deciding_rules(runs, both[0], both[1])?;
    Ok((!deciding.rules.is_empty() || deciding.known != Known::Steady).then_some(deciding))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::parse::parse;
    use crate::scenario::run::run;
    use crate::scenario::source::Source;
    use crate::scenario::validate::validate;

    /// The leader dies three milliseconds after a send: whether a follower has the record by then hangs on the seed.
    const RACE: &str = r#"{
      "title": "A race",
      "cluster": {
        "brokers": 3, "controller_at": "broker-2", "topics": { "t": { "assignment": [[0, 1, 2]] } },
        "clients": { "producer-1": { "acks": 1 } }
      },
      "steps": [
        { "workload": { "to": "t-0", "every": "3ms", "for": "200ms", "by": "producer-1" } },
        { "run_for": "103ms" }, { "kill": "broker-0" }, { "run_for": "12s" }, { "restart": "broker-0" },
        { "run_for": "8s" }
      ],
      "verdicts": { "2.8": "holds", "3.9": { "loses": ["batches"], "by": "acks=1" } }
    }"#;

    #[test]
    fn no_rule_is_blamed_for_chance() {
        let ready = validate(parse(Source::of("race.json", RACE)).unwrap(), None, &[]).unwrap();
        let mut by_chance = 0;
        for seed in 1..12 {
            let results = ready.eras.iter().map(|era| run(&ready, era, seed, false).unwrap());
            let results: Vec<RunResult> = results.collect();
            let table = differences(&ready, &results).into_iter().map(|(.., deciding)| deciding);
            let beside = results.iter().flat_map(|result| neighbours(&ready, result));
            for deciding in table.chain(beside.map(|(_, deciding)| deciding)) {
                assert!(deciding.rules.is_empty(), "seed {seed}: {deciding:?}");
                by_chance += u32::from(deciding.known == Known::Chance);
            }
        }
        assert!(by_chance > 0);
    }
}
