//! Finds the causes of a failing trial, by calling [`super::search`] for every violated property. A failure
//! for which no cause is found is called *unattributed*.
//!
//! The most severe failure is analysed first. Its fix may also prevent other violations. Those count as consequences of
//! that failure if they are in the same partition, and are analysed separately otherwise. Violations that remain
//! despite the fix are analysed next, and so on.
//!
//! If no cause is found for the most severe failure, the earliest failure is analysed instead. The earliest failure may
//! have led to the severe one, and reruns reproduce it more reliably than its late consequences.
//!
//! The result depends only on the test run: no state is kept from one test run to the next.

use super::case::Case;
use super::failure::BUDGET;
use super::failure::strongest_first;
use super::fixing_changes::{Cause, FixingChanges};
use super::limit::Limit;
use super::scope::Scope;
use super::search::{CauseSearch, Judge};
use super::triggers::WrongTriggers;
use crate::checkers::Violation;
use kafka::collections::SharedSort;
use kafka::time::Time;
use std::fmt;

/// The maximum number of searches for a cause in one failing test run. Each search analyses one of the run's failures.
const ROUNDS: usize = 5;

/// One or more failures of a test run, such as violated properties, together with the causes that they share.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Explained {
    /// The names of the violated properties, and of any other ways in which the test run fails.
    pub fails_by: Vec<&'static str>,
    /// The causes that were found for these failures, such as known Kafka bugs. Empty if no cause was found.
    pub causes: Vec<Cause>,
    /// How many times the failure was reproduced when the test case was rerun without the fix, using other seeds or
    /// other timing. It is 0 if the failing run itself shows the cause, because there are no such reruns then.
    pub alike: usize,
}

/// All failures of a test run, with their causes.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Attribution(pub Vec<Explained>);

impl Attribution {
    /// Returns whether a cause was found for every failure of the test run.
    pub fn is_complete(&self) -> bool {
        self.0.iter().all(|explained| !explained.causes.is_empty())
    }

    /// Returns the causes of all failures of the test run, sorted and without duplicates.
    pub fn causes(&self) -> Vec<&Cause> {
        let mut all: Vec<&Cause> = self.0.iter().flat_map(|explained| &explained.causes).collect();
        all.shared_sort();
        all.dedup();
        all
    }
}

impl fmt::Display for Attribution {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, Explained { fails_by, causes, .. }) in self.0.iter().enumerate() {
            let apart = if index > 0 { "; " } else { "" };
            let causes: Vec<String> = causes.iter().map(Cause::to_string).collect();
            let by = if causes.is_empty() { "UNATTRIBUTED".to_owned() } else { causes.join(" and ") };
            write!(f, "{apart}{}: {by}", fails_by.join(", "))?;
        }
        Ok(())
    }
}

/// Finds the causes of a test run's failures. `fails_by` lists the failures by name, such as the violated properties.
pub fn causes(case: &Case, fails_by: &[&'static str], judge: Judge<'_>) -> Attribution {
    let mut unlimited = u64::MAX;
    causes_within(case, fails_by, judge, &mut unlimited, Limit::NONE).expect("the reruns have no limit")
}

/// Finds the causes like [`causes`], and subtracts the events of the reruns from `events_left`. Returns `None` if no
/// events are left, or `limit` is reached, before the analysis is complete.
pub fn causes_within(
    case: &Case,
    fails_by: &[&'static str],
    judge: Judge<'_>,
    events_left: &mut u64,
    limit: Limit<'_>,
) -> Option<Attribution> {
    let mut all = Attribution::default();
    let mut pending = vec![(case.clone(), strongest_first(fails_by))];
    let mut searches = 0;
    while let Some((base, left)) = pending.pop() {
        if left.is_empty() {
            continue;
        }
        searches += 1;
        let search = CauseSearch::of_trial(&base, &left, judge).within(limit);
        search.events_left.set(*events_left);
        let fix = (searches <= ROUNDS).then(|| search.fix()).flatten();
        *events_left = search.events_left.replace(u64::MAX);
        if *events_left == 0 || limit.is_reached() {
            return None;
        }
        let Some(fix) = fix else {
            let first = fails_by.iter().copied().find(|name| left.contains(name)).unwrap_or(left[0]);
            if first == left[0] {
                all.0.push(Explained { fails_by: left.clone(), causes: Vec::new(), alike: search.alike() });
            } else {
                let others = left.iter().copied().filter(|name| *name != first);
                pending.push((base.clone(), [first].into_iter().chain(others).collect()));
            }
            continue;
        };
        let fixed = fix.applied_to(&base).expect("the fix has already been applied to this test case");
        let names = search.fails_by(&fixed).expect("the test case has already been run with the fix");
        // Find the failures that still occur with the fix. Even the fixed failure can be among them, because a
        // different bug may violate the same property much later.
        let remaining: Vec<_> = left.iter().copied().filter(|name| names.contains(name)).collect();
        let gone: Vec<_> = left[1..].iter().copied().filter(|name| !names.contains(name)).collect();
        let (consequences, unrelated) = consequences(&search, &fix, gone);
        let alike = search.support(&fix).map_or(0, |support| support.without_fix);
        let fails_by = [left[0]].into_iter().chain(consequences).collect();
        let explained = Explained { fails_by, causes: fix.causes(), alike };
        match all.0.iter_mut().find(|earlier| earlier.causes == explained.causes) {
            Some(earlier) => earlier.fails_by.extend(explained.fails_by),
            None => all.0.push(explained),
        }
        pending.extend([(fixed, remaining), (base.clone(), unrelated)]);
    }
    (!limit.is_reached()).then_some(all)
}

/// Decides which failures of a test run are consequences of the failure that `search` is about. The candidates
/// are in `gone`: the failures that also disappeared with its fix. Returns the consequences and the
/// unrelated failures, as two lists.
fn consequences(
    search: &CauseSearch<'_>,
    fix: &FixingChanges,
    gone: Vec<&'static str>,
) -> (Vec<&'static str>, Vec<&'static str>) {
    let violations = if gone.is_empty() { Vec::new() } else { search.all_violations() };
    let failed_at =
        |name: &&str| violations.iter().find(|it| it.property == *name).map_or(Time::NEVER, |it| it.at);
    let until = gone.iter().map(failed_at).max().unwrap_or(Time::ZERO);
    let later = WrongTriggers::new(search.base, until, BUDGET);
    let wrong = if search.wrong_triggers.reaches(until) { &search.wrong_triggers } else { &later };
    gone.into_iter().partition(|name| can_follow(name, search.left[0], fix, &violations, wrong))
}

/// Returns whether the failure `name` can be a consequence of the failure `first`, which `fix` prevents. `violations`
/// and `wrong` are those of the failing run.
pub(super) fn can_follow(
    name: &str,
    first: &str,
    fix: &FixingChanges,
    violations: &[Violation],
    wrong: &WrongTriggers<'_>,
) -> bool {
    let partitions = |name: &str| -> Vec<_> {
        violations.iter().filter(|own| own.property == name).map(|own| own.partition).collect()
    };
    let affected = partitions(first);
    let rules = fix.rules.iter().map(|change| change.subject());
    let subjects: Vec<_> = rules.chain(fix.known.iter().map(|known| known.subject)).collect();
    let depends_on_fix =
        subjects.is_empty() || subjects.iter().any(|subject| Scope::of(name).depends_on(*subject));
    // One failure can be a consequence of another only if both are in the same partition. The exception is a failure
    // of the metadata quorum, which can affect any partition.
    let is_affected = Scope::of(first) == Scope::Quorum
        || partitions(name).iter().any(|partition| affected.contains(partition));
    // A bug of Trial may act only in the state that a known flaw has left.
    let own = violations.iter().find(|own| own.property == name);
    let is_of_trial = || wrong.before(name, own.map(|own| (own.at, own.partition))).is_some();
    depends_on_fix && is_affected && (fix.known.is_empty() || !is_of_trial())
}
