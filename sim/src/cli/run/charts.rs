//! Runs a scenario with the metrics that `--metrics` and `--chart` ask for.

use super::arguments::RunArguments;
use kafka::era::Era;
use simulator::language::check::claims::measured::needs_machines;
use simulator::language::check::validate::ValidScenario;
use simulator::language::syntax::problem::Problem;
use simulator::metrics::history::{chart_names, default_charts};
use simulator::runner::{Aborted, RunResult, run as run_trial, run_charted};

/// Checks that a scenario can have each metric that `--chart` names.
pub fn check_charts(charts: &[String], ready: &ValidScenario) -> Result<(), Problem> {
    let known = chart_names(ready.names.has_machines());
    match charts.iter().find(|name| !known.contains(name.as_str())) {
        None => Ok(()),
        Some(name) if chart_names(true).contains(name.as_str()) => Err(needs_machines(name)),
        Some(name) => {
            let problem = Problem::new(format!("`--chart` names the unknown metric `{name}`"));
            Err(problem.near_or_list(name, known.iter().copied()))
        }
    }
}

/// Runs a scenario, and collects the metrics that `--metrics` and `--chart` ask for.
pub fn run_as_asked(
    arguments: &RunArguments,
    ready: &ValidScenario,
    era: &Era,
    seed: u64,
    record: bool,
) -> Result<RunResult, Box<Aborted>> {
    if arguments.chart.is_empty() {
        return match arguments.metrics {
            true => run_charted(ready, era, seed, record, default_charts(ready.names.has_machines())),
            false => run_trial(ready, era, seed, record),
        };
    }
    let mut known = chart_names(true);
    let charts: Vec<&str> = arguments.chart.iter().filter_map(|name| known.take(name.as_str())).collect();
    run_charted(ready, era, seed, record, &charts)
}
