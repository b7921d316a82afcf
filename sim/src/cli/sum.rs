//! `trial sum`: combines the results of a `trial explore` run that was split into parts.

use super::options::Format;
use super::out::Out;
use super::outcome::CommandOutcome;
use crate::commands::search::{parts, report};
use clap::Args;
use serde_json::json;
use simulator::language::syntax::problem::Problem;
use std::path::PathBuf;

/// Combine the results of a `trial explore` run that was split into parts.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial explore --part 1/2 --found night
  trial explore --part 2/2 --found night
  trial sum night

`trial explore --part` splits a search for failures into parts. `trial sum` combines the results of the finished \
parts, and lists the unfinished parts. It prints each kind of failure once, with its shortest failing scenario. It \
rejects parts of another search, or of another version of Trial.
Exit codes: 0 no trial fails, 1 a trial fails, 2 a part is missing, or bad input.")]
pub struct SumArguments {
    /// The directory with the partial results, as given to `trial explore --part … --found DIRECTORY`.
    #[arg(value_name = "DIRECTORY", default_value = "found")]
    pub found: PathBuf,
    /// Also print a coverage report: what occurred in the trials, and what never did.
    #[arg(long)]
    pub coverage: bool,
    /// The output format: text, or one JSON object.
    #[arg(long, default_value = "text")]
    pub format: Format,
}

/// Runs `trial sum`.
pub fn sum(arguments: &SumArguments, out: &mut Out) -> Result<CommandOutcome, Problem> {
    let sum = parts::Sum::of(&arguments.found)?;
    let parts::Sum { search, summary, millis, longest_millis, missing } = &sum;
    let (question, parts) = (search.to_question()?, search.parts);
    match arguments.format {
        Format::Json => {
            let mut all = report::summary_json(&question, summary, *millis);
            all["parts"] = json!(parts);
            all["missing_parts"] = json!(missing);
            all["longest_part_millis"] = json!(longest_millis);
            out.line(&all.to_string());
        }
        Format::Text => {
            out.text(&match summary.figures.progress {
                Some(_) => report::head(&question, "guided"),
                None => report::head(&question, &format!("seeds from {}", search.seed)),
            });
            let seconds = |millis: &u64| format!("{}.{} s", millis / 1000, millis % 1000 / 100);
            out.line(&format!(
                "{warning_prefix}{finished} of {parts} parts of the search finished. Total time: {total_time}; \
                 longest part: {longest_time}. The speeds below are per part.\n",
                warning_prefix = if missing.is_empty() { "" } else { "ONLY " },
                finished = parts - missing.len() as u64,
                total_time = seconds(millis),
                longest_time = seconds(longest_millis),
            ));
            out.text(&report::summary(summary, *millis));
            if arguments.coverage {
                out.text(&report::coverage(&question.kinds(), &summary.coverage));
            }
            if summary.failing > 0 {
                out.line(&format!(
                    "\nscenario files are in {directory}",
                    directory = arguments.found.display()
                ));
            }
        }
    }
    if let Some(first) = missing.first() {
        let numbers = parts::as_ranges(missing);
        let message = if missing.len() == 1 {
            format!("the `trial explore` search is incomplete: part {numbers} of {parts} is missing")
        } else {
            format!("the `trial explore` search is incomplete: parts {numbers} of {parts} are missing")
        };
        return Err(Problem::new(message).help(format!(
            "repeat the `trial explore` command with `--part {first}/{parts}`, or repeat it for every \
                 part: it skips the parts that have finished"
        )));
    }
    Ok(if summary.failing > 0 { CommandOutcome::Differs } else { CommandOutcome::AsExpected })
}
