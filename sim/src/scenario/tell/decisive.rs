//! Finds the release-dependent rules that make a scenario end differently in two Kafka releases, by running one release
//! with rule values of the other.
//!
//! 1. A difference that depends on the seed is chance, and is not attributed to a rule. Both releases are therefore
//!    first run with other seeds (`is_stable`). If a release's result varies, the difference counts only if several
//!    seeds show it, and no seeds show both releases with each other's result.
//! 2. The candidates are the rules whose values differ between the releases. A rule is deciding if swapping it alone
//!    gives one release the other's result, also with other seeds (`decides_with_seeds`).
//! 3. If no single rule decides, a combination may. Candidates are removed one at a time as long as the result stays
//!    the same.
//!
//! Two results match if they have the same violations and losses, whatever the number of lost batches of generated
//! records. If no candidate matches, equal violations are enough. These runs ignore failed `expect` steps, which
//! describe the unmodified release.
//!
//! The search takes many runs. For the table that compares releases, it may use as many as it needs ([`differences`]).
//! For the heading of a single printed run, it may simulate only as many events as it takes to check the file's
//! expected results ([`neighbours`]). If that is not enough, the heading names the command that finds the answer.
//!
//! A run reports which rules were applied ([`kafka::note::Decided`]). Those need not be the rules that cause the
//! difference.

mod runs;

use crate::scenario::eras;
use crate::scenario::file::{Batches, Verdict};
use crate::scenario::find::what_is_read;
use crate::scenario::run::RunResult;
use crate::scenario::validate::ValidScenario;
use kafka::era::Era;
use kafka::rules::{Rules, quorum};
use runs::{Runs, Spent};
use std::collections::BTreeSet;

/// A Kafka release, and the result of the scenario in that release.
pub type Came<'a> = (&'a Era, &'a Verdict);

/// The reason why a scenario has different results in two Kafka releases.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Deciding {
    /// The release-dependent rules that cause the different results, in the order in which Trial defines its rules.
    /// Empty if no rule causes the difference.
    pub rules: Vec<&'static str>,
    /// If true, the scenario's result changes only when all the `rules` take their values from the other release. If
    /// false, changing any one of them is enough.
    pub together: bool,
    /// Whether the difference between the two releases is stable across seeds, is chance, or was not investigated.
    pub known: Known,
}

/// What is known about the difference between a scenario's results in two Kafka releases.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub enum Known {
    /// The two releases have different results with several seeds.
    #[default]
    Steady,
    /// The difference depends on the seed: either release can end with either result.
    Chance,
    /// The reason why the two releases have different results is unknown, because finding it would take longer than the
    /// run itself.
    Open,
}

impl Deciding {
    fn only(known: Known) -> Deciding {
        Deciding { known, ..Deciding::default() }
    }

    /// Formats the names of the rules that cause the difference with `of`, and joins them: `a`, `a or b`, or `a and b
    /// together`.
    pub fn in_words(&self, of: impl Fn(&'static str) -> String) -> String {
        let words: Vec<String> = self.rules.iter().map(|rule| of(rule)).collect();
        match self.together {
            true => format!("{} together", words.join(" and ")),
            false => words.join(" or "),
        }
    }

    /// Returns the line, for the heading of a printed run, that explains why the scenario ends differently in the
    /// release `era`.
    pub fn of_neighbour(&self, ready: &ValidScenario, era: &Era) -> String {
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
            Known::Open => {
                format!("{era} has a different expected result: `trial eras {file}` finds out why")
            }
        }
    }

    /// Returns the sentence, printed below the table that compares releases, that explains why two releases have
    /// different results.
    pub fn between_eras(&self, ready: &ValidScenario, earlier: &Era, later: &Era) -> String {
        let file = &ready.parsed.source.name;
        let what = match self.known {
            Known::Chance => format!(
                "the result depends on the seed, not on the release: see `trial run {file} --seeds 0..{SEEDS_TO_SEE}`."
            ),
            _ if self.rules.is_empty() => {
                "release-dependent rules do not explain the different result; messages or settings also changed."
                    .to_owned()
            }
            _ => format!("{} makes the difference.", self.in_words(str::to_owned)),
        };
        format!("{earlier} → {later}: {what}")
    }
}

/// The number of seeds suggested to the user for seeing that a result depends on the seed.
const SEEDS_TO_SEE: u64 = 50;

/// The number of extra seeds that are run to confirm that a scenario ends differently in two Kafka releases.
const CONFIRMING_SEEDS: u64 = 3;
/// The number of seeds with which two releases are run if the result of one release varies with the seed.
const SAMPLED_SEEDS: u64 = 32;
/// If a scenario's result varies with the seed, at least this many seeds must show the same difference between two
/// Kafka releases, and no seed may show the opposite difference. By chance alone, that happens once in 32 times.
const MIN_DIFFERING_SEEDS: usize = 6;

/// Returns the entries of the scenario file's further reading (`read`). Release-dependent rules named there are tried
/// first as the reason for different results.
fn read_of(ready: &ValidScenario) -> BTreeSet<String> {
    ready.scenario().read.iter().map(|read| what_is_read(read)).collect()
}

/// Finds the release-dependent rules that give a scenario different results in two releases.
fn deciding_rules(runs: &Runs<'_>, earlier: Came<'_>, later: Came<'_>) -> Result<Deciding, Spent> {
    let seeds = match is_stable(runs, earlier)? && is_stable(runs, later)? {
        // Changing a release-dependent rule may alter the result merely by shifting the timing. If both releases give
        // the same result with every seed, a few more seeds are enough to exclude that.
        true => (1..=CONFIRMING_SEEDS).collect(),
        false => match from_many_seeds(runs, earlier, later)? {
            Some(seeds) => seeds,
            None => return Ok(Deciding::only(Known::Chance)),
        },
    };
    let candidates = differing(runs.ready, earlier.0, later.0);
    for (from, to) in [(earlier, later), (later, earlier)] {
        let rules = rules_deciding_alone(runs, from, to, &candidates, &seeds)?;
        if !rules.is_empty() {
            return Ok(Deciding { rules, ..Deciding::default() });
        }
    }
    for same in comparisons(earlier.1, later.1) {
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

/// Returns the indexes of the release-dependent rules whose values differ between two releases. KRaft rules count only
/// if both releases use KRaft.
fn differing(ready: &ValidScenario, one: &Era, other: &Era) -> Vec<usize> {
    let has_quorum = [one, other].into_iter().all(|era| eras::has_quorum(ready.scenario(), era));
    let (one, other) = (one.rules.values(), other.rules.values());
    let of_quorum = quorum::names();
    let is_asked = |index: &usize| has_quorum || !of_quorum.contains(&one[*index].0);
    (0..one.len()).filter(|index| one[*index] != other[*index]).filter(is_asked).collect()
}

/// Returns whether the scenario has the same result in a release when it is run with other seeds.
fn is_stable(runs: &Runs<'_>, came: Came<'_>) -> Result<bool, Spent> {
    for more in 1..=CONFIRMING_SEEDS {
        if runs.plain(came.0, more)?.is_none_or(|is| !alike(&is, came.1)) {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Compares two Kafka releases when the scenario's result in one of them varies with the seed. Returns some seeds that
/// show the same difference as the first seed. Returns `None` if the difference is chance: too few seeds show it, or
/// each release can end with the other's result.
fn from_many_seeds(runs: &Runs<'_>, earlier: Came<'_>, later: Came<'_>) -> Result<Option<Vec<u64>>, Spent> {
    let (mut seeds, mut earlier_may, mut later_may) = (Vec::new(), false, false);
    for more in 1..SAMPLED_SEEDS {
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
    let is_there = seeds.len() + 1 >= MIN_DIFFERING_SEEDS;
    seeds.truncate(CONFIRMING_SEEDS as usize);
    Ok(is_there.then_some(seeds))
}

/// Returns the release-dependent rules that each explain, alone, why two Kafka releases end differently. For such a
/// rule, running the release `from` with the rule's value from the release `to` gives the result of `to`, also with the
/// given seeds.
fn rules_deciding_alone(
    runs: &Runs<'_>,
    from: Came<'_>,
    to: Came<'_>,
    candidates: &[usize],
    seeds: &[u64],
) -> Result<Vec<&'static str>, Spent> {
    let mut came = Vec::new();
    collect_effective_rules(runs, from, to.0, candidates, &mut came)?;
    for same in comparisons(from.1, to.1) {
        let mut rules = Vec::new();
        for (index, is) in &came {
            if same(is, to.1) && decides_with_seeds(runs, from.0, to, *index, seeds, same)? {
                rules.push(from.0.rules.values()[*index].0);
            }
        }
        if !rules.is_empty() {
            return Ok(rules);
        }
    }
    Ok(Vec::new())
}

/// Runs the Kafka release `from` with one release-dependent rule set as in the release `to`. Returns whether this gives
/// the result of `to` for all the given seeds. If it does not, the rule only shifted the timing.
fn decides_with_seeds(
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

/// Collects the release-dependent rules among `candidates` that alone change the result of the run, each with the new
/// result. Bisects: if a set of candidates changes nothing, none of them is tried alone.
fn collect_effective_rules(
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
            collect_effective_rules(runs, from, of, some, found)?;
            collect_effective_rules(runs, from, of, others, found)?;
        }
    }
    Ok(())
}

/// Returns a minimal subset of the elements for which the predicate `do_it` returns true. Tries to remove each element
/// in turn, starting with the last.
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

/// Returns the comparison functions under which these two run results differ, strictest first.
fn comparisons(one: &Verdict, other: &Verdict) -> impl Iterator<Item = Same> + use<> {
    let differ: Vec<Same> =
        [alike as Same, violations as Same].into_iter().filter(|same| !same(one, other)).collect();
    differ.into_iter()
}

/// Returns whether two run results have the same violations and losses, ignoring the number of lost batches of
/// generated records.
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

/// Finds adjacent releases in which the scenario has different results. Returns their indexes in `results` and the
/// reason for each difference. Runs that did not do what the scenario file describes are skipped.
pub fn differences(ready: &ValidScenario, results: &[RunResult]) -> Vec<(usize, usize, Deciding)> {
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

/// Returns the release-dependent rules that make two releases end differently with this seed. `earlier` is the older
/// release.
#[deprecated(since = "0.1.1", note = "use `differences`")]
pub fn between(ready: &ValidScenario, seed: u64, earlier: Came<'_>, later: Came<'_>) -> Deciding {
    let runs = Runs::new(ready, seed, None, &[]);
    deciding_rules(&runs, earlier, later).unwrap_or_else(|Spent| Deciding::only(Known::Open))
}

/// Removes each element, from the last to the first, that `do_it` does not need in order to return true.
#[deprecated(
    since = "0.1.1",
    note = "`differences` already returns only the release-dependent rules that are needed to change the result"
)]
pub fn needed<T: Clone>(all: Vec<T>, do_it: impl Fn(&[T]) -> bool) -> Vec<T> {
    let Ok(needed) = smallest_subset(all, |some| Ok::<_, std::convert::Infallible>(do_it(some)));
    needed
}

/// The search for why another Kafka release ends differently may always simulate this many events, even if the printed
/// run has fewer. That takes a fraction of a second.
const MIN_SEARCH_EVENTS: u64 = 50_000;

/// Returns the releases in the file's `verdicts` that are adjacent to this run's release and have a different result,
/// each with the reason for the difference.
pub fn neighbours(ready: &ValidScenario, result: &RunResult) -> Vec<(Era, Deciding)> {
    let mut own = Era { release: result.era.release, rules: Rules::of(result.era.release) };
    let as_written = eras::apply(&mut own, &ready.scenario().rules).is_ok() && own == result.era;
    if !as_written || !ready.set.is_empty() || result.unmet.is_some() {
        return Vec::new();
    }
    let others = ready.eras.iter().filter(|era| era.release != result.era.release);
    let mut all: Vec<&Era> = others.chain([&result.era]).collect();
    all.sort_by_key(|era| era.release);
    let place = all
        .iter()
        .position(|era| era.release == result.era.release)
        .expect("the release of the run is in the list of releases");
    let beside = place.checked_sub(1).into_iter().chain([place + 1]).filter_map(|place| all.get(place));
    // The number of runs that `trial run` makes anyway to check the file's expected results. The search for the cause
    // of a difference may cost as much.
    let calls = if ready.asked.is_some() { 1 } else { ready.eras.len() as u64 };
    let runs = Runs::new(
        ready,
        result.seed,
        Some(MIN_SEARCH_EVENTS.max(calls * result.events)),
        std::slice::from_ref(result),
    );
    let is: Came<'_> = (&result.era, &result.verdict);
    let mut found = Vec::new();
    for era in beside {
        let written = ready.verdict(era).expect("the file has an expected result for this release");
        if alike(written, is.1) {
            continue;
        }
        let deciding =
            explain_neighbour(&runs, is, (era, written)).unwrap_or(Some(Deciding::only(Known::Open)));
        found.extend(deciding.map(|deciding| ((*era).clone(), deciding)));
    }
    found
}

/// Finds out why the release of the printed run and another release with a different expected result end differently.
/// Returns `None` if there is no difference, or no release-dependent rule causes it. The cheapest checks come first.
fn explain_neighbour(runs: &Runs<'_>, is: Came<'_>, written: Came<'_>) -> Result<Option<Deciding>, Spent> {
    if runs.plain(is.0, 1)?.is_none_or(|other| !alike(&other, is.1)) {
        return Ok(Some(Deciding::only(Known::Chance)));
    }
    // Before searching all release-dependent rules, try those that the file names as further reading (`read`).
    let (read, values) = (read_of(runs.ready), is.0.rules.values());
    for index in
        differing(runs.ready, is.0, written.0).into_iter().filter(|index| read.contains(values[*index].0))
    {
        if decides_with_seeds(runs, is.0, written, index, &[0, 1], alike)? {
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

    /// A scenario in which the leader dies three milliseconds after a record is sent. Whether a follower has the record
    /// by then depends on the seed.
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
