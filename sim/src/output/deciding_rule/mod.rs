//! Explains why a scenario has different results in two Kafka releases.
//!
//! A Kafka behaviour that differs between releases, such as how a follower truncates its log, is called a rule. To
//! switch a rule means to run the scenario in one release, but with that one behaviour taken from the other release.
//! The search for the cause has three steps:
//!
//! 1. Exclude chance by running both releases with other seeds (`is_stable`). If a release's result varies with the
//!    seed, several seeds must show the difference. If each release sometimes has the other's result, the difference is
//!    due to chance, and no rule is reported.
//! 2. Switch each rule that differs between the two releases, one at a time. A rule is the cause if switching it gives
//!    the other release's result with several seeds (`decides_with_seeds`).
//! 3. If no single rule is the cause, switch all of them together. Then switch them back one at a time, to find which
//!    are needed for the other release's result.
//!
//! Minor rules ([`is_minor`]) are switched only if these steps find no cause, and only in a search without a limit.
//!
//! Two results match if they have the same property violations and lost records. For records whose values the simulator
//! generated, the number of lost batches is ignored. If no rule gives a matching result, only the violations are
//! compared. A run with switched rules ignores failed `expect` steps, because those steps describe the unmodified
//! release.
//!
//! The search takes many runs, so its limit depends on the caller:
//!
//! - [`differences`] explains the table that compares releases. It does not limit the search.
//! - [`neighbours`] explains the differences in the heading of a single run's output. It limits the search to about the
//!   cost of running the scenario once in each release. If the search reaches that limit, the heading shows the command
//!   for the full search.
//!
//! Each run also reports which rules applied during the run ([`kafka::note::Decided`]). Those rules do not necessarily
//! cause the difference.

mod runs;

use crate::output::find::what_is_read;
use kafka::collections::{Collect, SharedSort, SortedSet};
use kafka::era::Era;
use kafka::rules::{Rules, is_minor, quorum};
use runs::{Runs, Spent};
use simulator::language::check::eras;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::file::{Batches, Verdict};
use simulator::runner::RunResult;

/// A Kafka release, and the result of the scenario in that release.
pub type Came<'a> = (&'a Era, &'a Verdict);

/// The reason why a scenario has different results in two Kafka releases.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Deciding {
    /// The changed Kafka behaviours that cause the different results in the two releases. They are listed in the order
    /// in which Trial defines them. Empty if no behaviour change causes the difference.
    pub rules: Vec<&'static str>,
    /// True if the different results in the two Kafka releases occur only with all the behaviour changes in `rules`
    /// together. False if any one of those changes is enough.
    pub together: bool,
    /// Whether the difference between the two Kafka releases' results is confirmed, due to chance, or unexplained.
    pub known: Known,
}

/// What is known about the difference between a scenario's results in two Kafka releases.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub enum Known {
    /// The scenario has different results in the two Kafka releases, and runs with several seeds confirm the
    /// difference.
    #[default]
    Steady,
    /// The scenario's results in the two Kafka releases differ only by chance. Depending on the seed, either release
    /// can have either result.
    Chance,
    /// It is not known why the scenario has different results in the two Kafka releases. The search for the cause
    /// reached its limit of simulated events.
    Open,
}

impl Deciding {
    fn only(known: Known) -> Deciding {
        Deciding { known, ..Deciding::default() }
    }

    /// Returns a phrase that names the rules that make a scenario end differently in two
    /// releases. The phrase is `a or b` if either change is enough, and `a and b together` if both are needed. The
    /// function `of` formats each name.
    pub fn in_words(&self, of: impl Fn(&'static str) -> String) -> String {
        let words: Vec<String> = self.rules.iter().map(|rule| of(rule)).collect();
        match self.together {
            true => format!("{} together", words.join(" and ")),
            false => words.join(" or "),
        }
    }

    /// Returns a line that explains why the scenario has a different result in the Kafka release `era`. The line is
    /// printed in the heading above the output of a run.
    pub(crate) fn explain_neighbour(&self, ready: &ValidScenario, era: &Era) -> String {
        let file = &ready.parsed.source.name;
        let of = |rule: &'static str| {
            let values = era.rules.values();
            let value = values.iter().find(|(name, _)| *name == rule).map_or("", |(_, value)| *value);
            format!("{rule}: {value}")
        };
        match self.known {
            Known::Steady => format!("{era} ends differently because of {}", self.in_words(of)),
            Known::Chance => format!(
                "the result in Kafka {era} may differ only by chance: see `trial run {file} --seeds 0..{SEEDS_TO_SEE}`"
            ),
            Known::Open => format!(
                "Kafka {era} has a different expected result: run `trial eras {file}` to compare the releases"
            ),
        }
    }

    /// Returns the sentence, printed below the table that compares releases, that explains why two releases have
    /// different results.
    pub fn explain_between(&self, ready: &ValidScenario, earlier: &Era, later: &Era) -> String {
        let file = &ready.parsed.source.name;
        let explanation = match self.known {
            Known::Chance => format!(
                "the result depends on the seed, and {SAMPLED_SEEDS} seeds do not show that the release matters: see \
                 `trial run {file} --seeds 0..{SEEDS_TO_SEE}`. For a rare failure, use `trial why`."
            ),
            _ if self.rules.is_empty() => {
                "the results differ, but no change in Kafka's behaviour was found to cause this. \
                 The cause may be a difference in protocol messages or settings."
                    .to_owned()
            }
            _ => format!("the difference is caused by {}.", self.in_words(str::to_owned)),
        };
        format!("{earlier} → {later}: {explanation}")
    }
}

/// The number of seeds in the `trial run --seeds` command that Trial suggests when a result depends on the seed. The
/// user can run that command to see the result vary.
const SEEDS_TO_SEE: u64 = 50;

/// The number of extra seeds that are run to confirm that a scenario ends differently in two Kafka releases.
const CONFIRMING_SEEDS: u64 = 3;
/// The number of seeds with which two releases are run if the result of one release varies with the seed.
const SAMPLED_SEEDS: u64 = 32;
/// The minimum number of seeds that must show the same difference between two Kafka releases. It applies to a scenario
/// whose result varies with the seed. In addition, no seed may show the opposite difference. Otherwise the difference
/// is attributed to chance.
///
/// A purely random difference meets both conditions with a probability of 1 in 32.
const MIN_DIFFERING_SEEDS: usize = 6;

/// Returns the normalised entries of the scenario file's `read` key, which lists further reading: KIPs, Kafka issues,
/// and names of behaviours that differ between Kafka releases. The listed behaviours are the first to be tested when
/// two releases give different results.
fn read_of(ready: &ValidScenario) -> SortedSet<String> {
    ready.scenario().read.iter().map(|read| what_is_read(read)).collect_set()
}

/// Finds the changes in Kafka's behaviour that give a scenario different results in two releases.
fn deciding_rules(runs: &Runs<'_>, earlier: Came<'_>, later: Came<'_>) -> Result<Deciding, Spent> {
    let seeds = match is_stable(runs, earlier)? && is_stable(runs, later)? {
        // Each Kafka release gave the same result with every seed tried. A few extra seeds can therefore confirm which
        // behaviour change causes the difference. One seed is not enough, because a change also shifts the timing of
        // events. That shift can alter the result by coincidence.
        true => (1..=CONFIRMING_SEEDS).collect(),
        false => match from_many_seeds(runs, earlier, later)? {
            Some(seeds) => seeds,
            None => return Ok(Deciding::only(Known::Chance)),
        },
    };
    let values = earlier.0.rules.values();
    let (minor, candidates): (Vec<usize>, Vec<usize>) =
        differing(runs.ready, earlier.0, later.0).into_iter().partition(|index| is_minor(values[*index].0));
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
    if runs.is_limited() {
        return Ok(Deciding::default());
    }
    let rules = rules_deciding_alone(runs, earlier, later, &minor, &seeds)?;
    Ok(Deciding { rules, ..Deciding::default() })
}

/// Returns the Kafka behaviours that differ between two releases, as indexes into the list of all release-dependent
/// behaviours. KRaft behaviours are included only if both releases use KRaft.
fn differing(ready: &ValidScenario, one: &Era, other: &Era) -> Vec<usize> {
    let has_quorum = [one, other].into_iter().all(|era| eras::has_quorum(ready.scenario(), era));
    let (one, other) = (one.rules.values(), other.rules.values());
    let of_quorum = quorum::names();
    let is_asked = |index: &usize| has_quorum || !of_quorum.contains(&one[*index].0);
    (0..one.len()).filter(|index| one[*index] != other[*index]).filter(is_asked).collect()
}

/// Returns whether the scenario's result in one Kafka release stays the same when it is run with other seeds.
fn is_stable(runs: &Runs<'_>, came: Came<'_>) -> Result<bool, Spent> {
    for more in 1..=CONFIRMING_SEEDS {
        if runs.plain(came.0, more)?.is_none_or(|is| !alike(&is, came.1)) {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Checks whether two Kafka releases really differ for a scenario whose result varies with the seed. Runs both releases
/// with many seeds, and returns some seeds that reproduce the original difference.
///
/// Returns `None` if the difference is due to chance. This is assumed if too few seeds reproduce it, or if each release
/// sometimes has the other release's result.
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

/// A scenario has different results in the Kafka releases `from` and `to`. Returns each change in Kafka's behaviour
/// that causes this difference by itself.
///
/// To test a change, the scenario is run in `from` with only that change applied. The run must give the result of `to`,
/// with the original seed and with every seed in `seeds`.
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

/// Checks with more seeds that one change in Kafka's behaviour (`rule`) causes a scenario's different results in the
/// releases `from` and `to`.
///
/// Runs the scenario in `from` with only that change applied. Returns true if the run has the result of `to` for every
/// seed in `seeds`. False means that the change affected the original run only by shifting the timing of events.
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

/// Finds the changes in Kafka's behaviour among `candidates` that each alter a scenario's result when applied alone.
/// Adds each of them to `found`, with the altered result.
///
/// The search uses bisection. If applying a whole group of changes leaves the result the same, the changes in that
/// group are not tested individually.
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

/// Shrinks the list `all` to a minimal subset that still satisfies the predicate `do_it`. Tries to remove each element
/// in turn, starting with the last, and keeps the removal if the predicate still returns true.
fn smallest_subset(
    mut all: Vec<usize>,
    do_it: impl Fn(&[usize]) -> Result<bool, Spent>,
) -> Result<Vec<usize>, Spent> {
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

/// Returns the comparison functions under which the run results `one` and `other` differ. Two functions are tried, in
/// this order: the first compares violated properties and lost records, and the second compares only violated
/// properties.
fn comparisons(one: &Verdict, other: &Verdict) -> Vec<Same> {
    [alike as Same, violations as Same].into_iter().filter(|same| !same(one, other)).collect()
}

/// Returns whether two runs violated the same properties and lost the same records. For records with generated values,
/// it only matters whether any were lost, and not how many batches.
fn alike(one: &Verdict, other: &Verdict) -> bool {
    fn lost(verdict: &Verdict) -> SortedSet<&str> {
        let name = |loss: &'_ String| Batches::parse(loss).is_some();
        verdict.loses.iter().map(|loss| if name(loss) { "" } else { loss }).collect_set()
    }
    violations(one, other) && lost(one) == lost(other) && one.by == other.by
}

fn violations(one: &Verdict, other: &Verdict) -> bool {
    let sorted = |verdict: &'_ Verdict| verdict.violates.iter().cloned().collect_set();
    sorted(one) == sorted(other)
}

/// Compares the runs of one scenario in consecutive Kafka releases. For each pair of consecutive releases with
/// different results, returns their indexes in `results` and the cause of the difference.
///
/// A run is ignored if a condition that the scenario requires was not met, or if a scenario step had no effect.
pub fn differences(ready: &ValidScenario, results: &[RunResult]) -> Vec<(usize, usize, Deciding)> {
    let mut order: Vec<usize> = (0..results.len()).filter(|index| results[*index].unmet.is_none()).collect();
    order.shared_sort_by_key(|index| results[*index].era.release);
    let Some(seed) = results.first().map(|result| result.seed) else { return Vec::new() };
    let runs = Runs::new(ready, seed, None, results);
    let mut found = Vec::new();
    for &[earlier, later] in order.array_windows() {
        let [one, other] = [earlier, later].map(|index| (&results[index].era, &results[index].verdict));
        if !alike(one.1, other.1) {
            let deciding = deciding_rules(&runs, one, other);
            found.push((earlier, later, deciding.unwrap_or_else(|Spent| Deciding::only(Known::Open))));
        }
    }
    found
}

/// Trial performs extra runs to explain why a scenario has a different result in another Kafka release. Those runs
/// share a budget of simulated events, which grows with the size of the user's run. This constant is the minimum
/// budget. Simulating this many events takes a fraction of a second.
const MIN_SEARCH_EVENTS: u64 = 50_000;

/// Explains why a run's result differs from the results in the nearest older and the nearest newer Kafka release. Only
/// releases with an expected result in the scenario file (`verdicts`) are considered. Returns each of the two releases
/// whose result differs, with the cause of the difference.
pub fn neighbours(ready: &ValidScenario, result: &RunResult) -> Vec<(Era, Deciding)> {
    let mut own = Era { release: result.era.release, rules: Rules::of(result.era.release) };
    let as_written = eras::apply(&mut own, &ready.scenario().rules).is_ok() && own == result.era;
    if !as_written || !ready.set.is_empty() || result.unmet.is_some() || result.unmodelled.is_some() {
        return Vec::new();
    }
    let others = ready.eras.iter().filter(|era| era.release != result.era.release);
    let mut all: Vec<&Era> = others.chain([&result.era]).collect();
    all.shared_sort_by_key(|era| era.release);
    let place = all
        .iter()
        .position(|era| era.release == result.era.release)
        .expect("the release of the run is in the list of releases");
    let beside = place.checked_sub(1).into_iter().chain([place + 1]).filter_map(|place| all.get(place));
    // Limit the cost of the extra runs that find out why two Kafka releases give different results. Together they may
    // simulate about as many events as the runs that the user asked for: one run if the user chose a release, and
    // otherwise one for each release in the scenario file. The limit is at least `MIN_SEARCH_EVENTS`.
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

/// Finds the change in Kafka's behaviour that gives a scenario different results in two releases. The cheapest checks
/// are done first.
///
/// `is` holds the release that was just run, and its actual result. `written` holds the other release, and the result
/// that the scenario file expects for it. Returns `None` if the results match, or if no release-dependent behaviour
/// explains the difference.
fn explain_neighbour(runs: &Runs<'_>, is: Came<'_>, written: Came<'_>) -> Result<Option<Deciding>, Spent> {
    if runs.plain(is.0, 1)?.is_none_or(|other| !alike(&other, is.1)) {
        return Ok(Some(Deciding::only(Known::Chance)));
    }
    // Find the changed Kafka behaviour that makes the two releases end differently. First try the behaviours that the
    // scenario file lists as further reading (`read`), because they are the likeliest cause. All others are tried
    // afterwards.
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
    both.shared_sort_by_key(|(era, _)| era.release);
    let deciding = deciding_rules(runs, both[0], both[1])?;
    Ok((!deciding.rules.is_empty() || deciding.known != Known::Steady).then_some(deciding))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::input::parse::parse;
    use simulator::language::syntax::source::Source;
    use simulator::runner::run;
    use simulator::runner::validation::validate;

    /// A test scenario in which the leader is killed just after an `acks=1` producer has sent a record. The seed
    /// decides whether a follower has replicated the record by then.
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
