//! Decides which releases `trial run` runs, and compares each result with the verdict in the file.

use super::arguments::RunArguments;
use crate::cli::outcome::CommandOutcome;
use crate::output::era_table::ELSEWHERE;
use crate::output::run_report;
use kafka::era::Era;
use simulator::language::check::eras;
use simulator::language::check::validate::ValidScenario;
use simulator::language::grammar::file::Verdict;
use simulator::runner::compare::{differences, fits};
use simulator::runner::{RunResult, first_era};

/// The label of a run that matches the verdict in the scenario file.
pub const AS_WRITTEN: &str = "as written";

/// Returns the Kafka releases in which `trial run` checks the scenario. By default these are all releases that the
/// scenario file lists. `--era` selects a single release. With `--rule` and no `--era`, only the scenario's default
/// release is checked.
pub fn eras_of<'a>(arguments: &RunArguments, ready: &'a ValidScenario) -> Vec<&'a Era> {
    match &ready.asked {
        Some(era) => vec![era],
        None if !arguments.overrides.rule.is_empty() => vec![first_era(ready)],
        None => ready.eras.iter().collect(),
    }
}

/// Returns the result that the scenario file expects in a Kafka release. Returns `None` if the user overrode a rule or
/// a setting, because the verdict then does not apply.
pub fn demanded<'a>(arguments: &RunArguments, ready: &'a ValidScenario, era: &Era) -> Option<&'a Verdict> {
    if arguments.overrides.rule.is_empty() && arguments.settings.set.is_empty() {
        ready.verdict(era)
    } else {
        None
    }
}

/// Returns the outcome of a run, which determines the exit code.
pub fn outcome(demanded: Option<&Verdict>, result: &RunResult) -> CommandOutcome {
    let differs = match demanded {
        _ if result.unmodelled.is_some() => false,
        Some(_) => !differences(demanded, result).is_empty(),
        None => run_report::is_broken(result),
    };
    if differs { CommandOutcome::Differs } else { CommandOutcome::AsExpected }
}

/// Returns the reason why a scenario does not work in the Kafka release of this run. The scenario's author gives that
/// reason in the file's `impossible_since` field.
///
/// Returns `None` unless a step of the run failed and the run has no verdict.
pub fn why_not<'a>(
    ready: &'a ValidScenario,
    demanded: Option<&Verdict>,
    result: &RunResult,
) -> Option<&'a str> {
    let why = eras::why_impossible(&ready.scenario().impossible_since, &result.era);
    why.filter(|_| demanded.is_none() && result.unmet.is_some() && result.unmodelled.is_none())
}

/// Returns lines that describe how a run differs from its verdict, or why the run did not complete.
pub fn difference_lines(demanded: Option<&Verdict>, result: &RunResult) -> Vec<String> {
    match demanded.is_some() || result.unmet.is_some() || result.unmodelled.is_some() {
        true => differences(demanded, result),
        false => run_report::left_the_file_in_words(result),
    }
}

/// Says whether a run has the result that its file expects.
pub fn comparison_with_file(ready: &ValidScenario, demanded: Option<&Verdict>, result: &RunResult) -> String {
    if result.unmodelled.is_some() {
        return "not compared with the scenario file".to_owned();
    }
    let as_written = match (demanded, outcome(demanded, result), ready.verdict(&result.era)) {
        (Some(_), CommandOutcome::AsExpected, _) => AS_WRITTEN.to_owned(),
        (Some(_), _, _) => "NOT AS WRITTEN in the scenario file".to_owned(),
        (None, ..) if !result.missed.is_empty() => ELSEWHERE.to_owned(),
        (None, _, None) => "the scenario file has no verdict".to_owned(),
        (None, _, Some(written)) if result.unmet.is_none() && fits(written, &result.verdict) => {
            "same result as the scenario file expects".to_owned()
        }
        (None, _, Some(expected_result)) => format!("the scenario file expects: {expected_result}"),
    };
    as_written + &steps_without_effect(result)
}

/// Returns a ", but …" clause for a run's result, listing the tolerated steps that had no effect. A step is tolerated
/// if, for example, it has an effect in another Kafka release. The clause is empty if there are no such steps.
fn steps_without_effect(result: &RunResult) -> String {
    let what: Vec<&str> = result.only_elsewhere.iter().map(|unmet| unmet.what.as_str()).collect();
    if what.is_empty() { String::new() } else { format!(", but {}", what.join(", ")) }
}
