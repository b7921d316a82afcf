//! `trial run --summary`: prints what producers and consumers experienced and the verdict, without the story.

use super::arguments::RunArguments;
use super::verdicts::{demanded, difference_lines, eras_of, outcome, why_not};
use crate::cli::disks::Disks;
use crate::cli::identity::identity;
use crate::cli::out::Out;
use crate::cli::outcome::CommandOutcome;
use crate::output::run_report;
use simulator::base::layout::{page, wrapped};
use simulator::language::check::validate::ValidScenario;
use simulator::language::syntax::problem::Problem;
use simulator::runner::compare::possible_cause;
use simulator::runner::{first_era, run as run_trial, seed_of};

/// Prints the summary of each scenario in each of its releases.
pub fn run(
    arguments: &RunArguments,
    all: &[ValidScenario],
    disks: Option<&Disks>,
    out: &mut Out,
) -> Result<CommandOutcome, Problem> {
    let mut total = CommandOutcome::AsExpected;
    let runs =
        all.iter().flat_map(|ready| eras_of(arguments, ready).into_iter().map(move |era| (ready, era)));
    for (index, (ready, era)) in runs.enumerate() {
        let seed = seed_of(ready, arguments.which.seed);
        let result = run_trial(ready, era, seed, !ready.scenario().expect_notes.is_empty())?;
        if let Some(disks) = disks.filter(|_| all.len() > 1 || era == first_era(ready)) {
            disks.write(ready, era, seed, &result.world)?;
        }
        out.warnings(&result.warnings());
        out.not_judged(result.unmodelled.as_ref());
        out.possible_cause(ready, possible_cause(ready, &result));
        out.line(&format!("{}{}", if index > 0 { "\n" } else { "" }, identity(ready, era, seed)));
        let wanted = demanded(arguments, ready, era);
        let mut lines = run_report::summary(&result);
        match why_not(ready, wanted, &result) {
            Some(why) => lines.push(format!("This scenario cannot happen in Kafka {era}. {why}")),
            None => total = total.max(outcome(wanted, &result)),
        }
        // The verdict already names a condition that ended the run, or the reason why it is not judged.
        let is_named = result.unmet.is_some() || result.unmodelled.is_some();
        let differences = if is_named { Vec::new() } else { difference_lines(wanted, &result) };
        if !differences.is_empty() {
            lines.push("not as the scenario file expects:".to_owned());
        }
        for line in &lines {
            out.line(&wrapped(line, page() - 2).join("\n  "));
        }
        for line in &differences {
            out.line(&format!("  {}", wrapped(line, page() - 4).join("\n    ")));
        }
    }
    Ok(total)
}
