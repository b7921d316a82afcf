//! The functions that run a whole scenario. They differ in what they record, and in what ends the run.

use super::elsewhere::check_other_eras;
use super::{Aborted, Budget, Going, Gone, Onlooker, RunResult, Runner, Stop, go};
use crate::engine::kernel::host::host;
use crate::engine::kernel::probe::{Category, Probe};
use crate::language::check::validate::ValidScenario;
use crate::language::grammar::file::{Phases, Scenario};
use crate::metrics::history::default_charts;
use crate::simulation::World;
use kafka::era::Era;
use std::sync::Arc;

/// Runs a scenario. If `record` is true, a history of the events is kept for printing, which does not affect the run.
///
/// # Errors
/// If a scenario step cannot be executed when the run reaches it.
pub fn run(ready: &ValidScenario, era: &Era, seed: u64, record: bool) -> Result<RunResult, Box<Aborted>> {
    let mut result = run_within(ready, era, seed, record, Budget::default())?;
    check_other_eras(ready, era, seed, &mut result);
    link_stalls(ready, &mut result)?;
    Ok(result)
}

/// Gives a run its links if a reader is stuck, because its summary says why. That is rare, so the run is repeated.
fn link_stalls(ready: &ValidScenario, result: &mut RunResult) -> Result<(), Box<Aborted>> {
    if !result.world.recorder.is_on() && result.experience().readers.iter().any(|it| !it.stalls.is_empty()) {
        let recorded = run_within(ready, &result.era, result.seed, true, Budget::default())?;
        // The story counts towards the limit on memory, so the recorded run can end earlier.
        if recorded.hash == result.hash {
            result.world.take_links(recorded.world);
        }
    }
    Ok(())
}

/// Runs a scenario, and collects the metrics of its clients and brokers.
///
/// # Errors
/// If a scenario step cannot be executed when the run reaches it.
pub fn run_measured(
    ready: &ValidScenario,
    era: &Era,
    seed: u64,
    record: bool,
) -> Result<RunResult, Box<Aborted>> {
    run_charted(ready, era, seed, record, &[])
}

/// Runs a scenario as [`run_measured`] does, and also records the metrics `charts` over time.
pub fn run_charted(
    ready: &ValidScenario,
    era: &Era,
    seed: u64,
    record: bool,
    charts: &[&'static str],
) -> Result<RunResult, Box<Aborted>> {
    let mut result = run_strict(ready, era, seed, record, |runner| {
        runner.world.measure();
        runner.world.metrics.chart(charts);
    })?;
    check_other_eras(ready, era, seed, &mut result);
    link_stalls(ready, &mut result)?;
    Ok(result)
}

/// Runs a scenario under the simulator's sampling profiler (`probe`), which measures where the simulation spends its
/// time. The events of the run are recorded for printing.
///
/// # Errors
/// If a scenario step cannot be executed when the run reaches it.
pub fn run_probed(
    ready: &ValidScenario,
    era: &Era,
    seed: u64,
    probe: &Arc<Probe>,
) -> Result<RunResult, Box<Aborted>> {
    let mut result =
        run_strict(ready, era, seed, true, |runner| runner.world.kernel.probe = Some(Arc::clone(probe)))?;
    check_other_eras(ready, era, seed, &mut result);
    probe.turns_to(Category::World);
    Ok(result)
}

/// Runs a scenario, and keeps both a history of its events for printing and a timeline of the cluster state. An
/// optional callback observes every event.
///
/// # Errors
/// If a scenario step cannot be executed when the run reaches it.
pub fn run_kept<'a>(
    ready: &'a ValidScenario,
    era: &'a Era,
    seed: u64,
    onlooker: Option<Onlooker<'a>>,
) -> Result<RunResult, Box<Aborted>> {
    let mut result = run_strict(ready, era, seed, true, |runner| {
        runner.world.keep_moments();
        runner.world.metrics.chart(default_charts(ready.names.has_machines()));
        runner.onlooker = onlooker;
    })?;
    check_other_eras(ready, era, seed, &mut result);
    Ok(result)
}

/// Runs a scenario with the given resource limits.
///
/// # Errors
/// If a scenario step cannot be executed when the run reaches it.
pub fn run_within(
    ready: &ValidScenario,
    era: &Era,
    seed: u64,
    record: bool,
    budget: Budget,
) -> Result<RunResult, Box<Aborted>> {
    run_prepared(ready, era, seed, record, budget, &|_| ())
}

/// Calls `prepare` on the new simulated cluster, then runs the scenario. Used in tests of the property checkers.
///
/// # Errors
/// If a scenario step cannot be executed when the run reaches it.
pub fn run_prepared(
    ready: &ValidScenario,
    era: &Era,
    seed: u64,
    record: bool,
    budget: Budget,
    prepare: &dyn Fn(&mut World),
) -> Result<RunResult, Box<Aborted>> {
    run_strict(ready, era, seed, record, |runner| {
        runner.budget = budget;
        prepare(&mut runner.world);
    })
}

/// Runs a randomly generated scenario as [`realise`] does, after `prepare` was called on the new simulated cluster.
pub fn realise_prepared(
    ready: &ValidScenario,
    seed: u64,
    record: bool,
    budget: Budget,
    prepare: &dyn Fn(&mut World),
) -> Result<RunResult, Box<Aborted>> {
    run_strict(ready, &ready.eras[0], seed, record, |runner| {
        runner.budget = budget;
        runner.tracker = None;
        runner.skipped = Some(Default::default());
        prepare(&mut runner.world);
    })
}

/// Runs a scenario with a callback that observes every event. If the callback stops the run, the end-of-run checks are
/// skipped.
///
/// # Errors
/// If a scenario step cannot be executed when the run reaches it.
pub fn run_watched<'a>(
    ready: &'a ValidScenario,
    era: &'a Era,
    seed: u64,
    record: bool,
    onlooker: Onlooker<'a>,
) -> Result<RunResult, Box<Aborted>> {
    run_strict(ready, era, seed, record, |runner| runner.onlooker = Some(onlooker))
}

/// Runs a scenario as [`run_watched`] does, and records its story without the links. Those take most of the time of
/// recording, and only the explanations of waits and failures need them.
///
/// # Errors
/// If a scenario step cannot be executed when the run reaches it.
pub fn run_without_links<'a>(
    ready: &'a ValidScenario,
    era: &'a Era,
    seed: u64,
    onlooker: Onlooker<'a>,
) -> Result<RunResult, Box<Aborted>> {
    run_strict(ready, era, seed, true, |runner| {
        runner.world.omit_links();
        runner.onlooker = Some(onlooker);
    })
}

/// Runs a scenario, and continues when an `expect` step fails or a `run_until` step times out. Returns `None` if a step
/// cannot be executed.
pub fn run_regardless(ready: &ValidScenario, era: &Era, seed: u64) -> Option<RunResult> {
    run_regardless_within(ready, era, seed, Budget::default())
}

/// Runs a scenario with the given resource limits, and continues after an unmet condition, like [`run_regardless`]. A
/// run that reaches a limit ends early.
pub fn run_regardless_within(
    ready: &ValidScenario,
    era: &Era,
    seed: u64,
    budget: Budget,
) -> Option<RunResult> {
    let regardless = |runner: &mut Runner<'_>| {
        (runner.regardless, runner.budget) = (true, budget);
        runner.tracker = None;
    };
    run_strict(ready, era, seed, false, regardless).ok()
}

/// Runs a scenario from the start, after the callback `set` has configured the runner. A step that cannot be executed
/// aborts the run.
fn run_strict<'a>(
    ready: &'a ValidScenario,
    era: &'a Era,
    seed: u64,
    record: bool,
    set: impl FnOnce(&mut Runner<'a>),
) -> Result<RunResult, Box<Aborted>> {
    host(seed, || {
        let mut runner = Runner::new(ready, era, seed, record);
        if ready.scenario().phases_from(seed) == Phases::Drawn {
            runner.world.draw_phases();
        }
        set(&mut runner);
        match runner.whole() {
            Some(Stop::Bad(found)) => Err(runner.abort(found, seed)),
            stopped => Ok(runner.finish(seed, stopped)),
        }
    })
}

/// Runs a randomly generated scenario, and skips each step that cannot be executed. For example, a step cannot restart
/// a running node or refer to the leader of a leaderless partition.
///
/// Returns the result of the run, and a copy of the scenario with only the executed steps. Running that copy gives the
/// same events, and so the same run hash.
pub fn realise<'a>(
    ready: &'a ValidScenario,
    era: &'a Era,
    seed: u64,
    record: bool,
    budget: Budget,
    onlooker: Option<Onlooker<'a>>,
) -> (RunResult, Scenario) {
    let going = Going { record, count_notes: true, budget, onlooker, ..Going::default() };
    let Gone { result, realised, .. } = go(ready, era, seed, going);
    (result, realised)
}
