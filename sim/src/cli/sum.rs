//! `trial sum`: what the parts of a search have found between them.

use super::Outcome;
use super::args::Format;
use super::out::Out;
use crate::explore::{parts, report};
use crate::scenario::problem::Problem;
use clap::Args;
use serde_json::json;
use std::path::PathBuf;

/// Add up the parts of a search.
#[derive(Args, Debug)]
#[command(after_help = "Examples:
  trial explore --part 1/2 --found night
  trial explore --part 2/2 --found night
  trial sum night

It prints the summary that the uncut search would have printed: each kind of failure once, with its shortest plan. Parts that \
have not finished are named, and the others are added up. Parts of another search, or of another version of Trial, are refused.
Exit codes: 0 no trial fails, 1 some do, 2 a part is missing, or bad input.")]
pub struct Sum {
    /// Where the parts have written: their --found.
    #[arg(value_name = "DIRECTORY", default_value = "found")]
    pub found: PathBuf,
    /// Also print what the trials have covered, and what never occurred.
    #[arg(long)]
    pub coverage: bool,
    /// Text for people, or one object for programs.
    #[arg(long, default_value = "text")]
    pub format: Format,
}

/// Runs `trial sum`.
pub fn sum(arguments: &Sum, out: &mut Out) -> Result<Outcome, Problem> {
    let sum = parts::Sum::of(&arguments.found)?;
    let parts::Sum { search, summary, millis, longest_millis, missing } = &sum;
    let (question, parts) = (search.question()?, search.parts);
    match arguments.format {
        Format::Json => {
            let mut all = report::summary_json(&question, summary, *millis);
            all["parts"] = json!(parts);
            all["missing_parts"] = json!(missing);
            all["longest_part_millis"] = json!(longest_millis);
            out.line(&all.to_string());
        }
        Format::Text => {
            out.text(&report::head(&question, search.seed, ""));
            let seconds = |millis: &u64| format!("{}.{} s", millis / 1000, millis % 1000 / 100);
            out.line(&format!(
                "{}{} of {parts} parts: {} in all, {} the longest; rates are those of one part\n",
                if missing.is_empty() { "" } else { "ONLY " },
                parts - missing.len() as u64,
                seconds(millis),
                seconds(longest_millis),
            ));
            out.text(&report::summary(summary, *millis));
            if arguments.coverage {
                out.text(&report::coverage(&question, &summary.coverage));
            }
            if summary.failing > 0 {
                out.line(&format!("\nscenario files are in {}", arguments.found.display()));
            }
        }
    }
    if let Some(first) = missing.first() {
        let (which, are) = if missing.len() == 1 { ("part", "is") } else { ("parts", "are") };
        return Err(Problem::new(format!("{which} {} of {parts} {are} missing", sum.missing_in_words())).help(format!(
            "run the same search with `--part {first}/{parts}`, or start all parts again: those that have finished do nothing"
        )));
    }
    Ok(if summary.failing > 0 { Outcome::Differs } else { Outcome::AsExpected })
}
