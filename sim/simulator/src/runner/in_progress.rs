//! Remembers which generated run each thread is executing, so that a panic can be reported with its scenario.

use super::{rest_of, without};
use crate::language::check::validate::ValidScenario;
use crate::language::grammar::file::{Scenario, Verdict};
use crate::language::grammar::step::Step;
use crate::language::grammar::words::{Span, Table};
use crate::language::syntax::source::Path;
use kafka::era::Era;
use kafka::rules::Rules;
use kafka::time::Micros;
use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::sync::Arc;

thread_local! {
    static TRIAL: Cell<Option<u64>> = const { Cell::new(None) };
    static RUN: RefCell<Option<Run>> = const { RefCell::new(None) };
}

struct Run {
    scenario: Arc<Scenario>,
    era: Era,
    seed: u64,
    steps: Steps,
    /// The paths of the steps that could not be executed so far.
    skipped: BTreeSet<String>,
}

/// Where the steps of a run come from.
pub enum Steps {
    OfScenario,
    /// The run continues a snapshot with other timing, which no scenario can express.
    AfterSnapshot,
    /// The steps that a search has chosen so far, and the wait after the last one.
    Chosen(Executed, Micros),
}

/// The run that a thread is executing.
pub struct InProgress {
    /// The number of the search's trial to which the run belongs. In a blind search, that is its seed.
    pub trial: Option<u64>,
    /// A scenario with the run's release, rules, seed and steps.
    pub scenario: Scenario,
    /// Whether the scenario has the same events as the run.
    pub is_exact: bool,
}

/// Notes that the next runs of this thread belong to a trial, or to the analysis of its failure.
pub(crate) fn begin_trial(number: u64) {
    TRIAL.set(Some(number));
    RUN.set(None);
}

pub(super) fn begin_run(ready: &ValidScenario, era: &Era, seed: u64, steps: Steps) {
    let scenario = Arc::clone(&ready.parsed.scenario);
    RUN.set(Some(Run { scenario, era: era.clone(), seed, steps, skipped: BTreeSet::new() }));
}

/// Notes steps that the run has skipped. Its scenario must lack them, because `trial run` stops at such a step.
pub(super) fn skip(paths: impl IntoIterator<Item = String>) {
    RUN.with_borrow_mut(|run| run.as_mut().map(|run| run.skipped.extend(paths)));
}

/// Returns the number of the trial that this thread has begun last.
pub fn trial() -> Option<u64> {
    TRIAL.get()
}

/// Returns the generated run that this thread has begun last.
pub fn run() -> Option<InProgress> {
    RUN.with_borrow(|run| {
        let Run { scenario, era, seed, steps, skipped } = run.as_ref()?;
        let mut scenario = Scenario { seed: Some(*seed), allow_no_effect: true, ..(**scenario).clone() };
        let of_release = Rules::of(era.release).values();
        let rules = era.rules.values().into_iter().filter(|rule| !of_release.contains(rule));
        scenario.rules = Table(rules.map(|(rule, value)| (rule.to_owned(), value.to_owned())).collect());
        scenario.verdicts = Table(vec![(era.release.to_string(), Verdict::default())]);
        let list = Path::default().key("steps");
        scenario.steps = match steps {
            Steps::Chosen(executed, wait) => {
                with_waits(executed, *wait, &|index, step| rest_of(step, &list.index(index), skipped))
            }
            _ => without(&scenario.steps, &list, skipped),
        };
        Some(InProgress { trial: trial(), scenario, is_exact: !matches!(steps, Steps::AfterSnapshot) })
    })
}

/// The steps that a run has executed, each with the wait before it.
pub(super) type Executed = Arc<Vec<(Micros, Arc<Step>)>>;

/// Returns what `keep` leaves of each executed step, with `run_for` steps between them, and one for `last_wait` at the
/// end.
pub(super) fn with_waits(
    executed: &Executed,
    last_wait: Micros,
    keep: &dyn Fn(usize, &Step) -> Option<Step>,
) -> Vec<Step> {
    let run_for = |wait: Micros| (wait > Micros::ZERO).then_some(Step::RunFor(Span(wait)));
    let steps =
        executed.iter().enumerate().flat_map(|(index, (wait, step))| [run_for(*wait), keep(index, step)]);
    steps.chain([run_for(last_wait)]).flatten().collect()
}
