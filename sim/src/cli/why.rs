//! `trial why`: explains what led to a failure, what would have prevented it, and when it became likely.

use super::Outcome;
use super::args::{Format, Why as Arguments};
use super::out::Out;
use super::session::Session;
use super::shrink::subject;
use simulator::scenarios::problem::Problem;
use simulator::search::processors::Processors;
use simulator::search::shrink::{Diagnosis, diagnosis};
use simulator::search::why::Support;
use simulator::search::why::case::Case;
use simulator::search::why::chances::chances;
use simulator::search::why::failure::Failure;
use simulator::search::why::report::{Why, supported_data, supported_text};
use simulator::search::why::slice::slice;
use simulator::search::why::variations::{fields, rules, steps, sufficient};

/// Runs `trial why`.
pub fn why(arguments: &Arguments, out: &mut Out) -> Result<Outcome, Problem> {
    if let Some(session) = Session::of_failing(&arguments.failing)? {
        return session.why(arguments, out);
    }
    let (case, failure, _) = subject(&arguments.failing, out)?;
    let (why, support) = analyse(case, failure, arguments)?;
    match arguments.format {
        Format::Text => out.text(&supported_text(&why, support.as_ref())),
        Format::Json => out.line(&supported_data(&why, support.as_ref()).to_string()),
    }
    Ok(Outcome::AsExpected)
}

/// Analyses the failure of a test case. Also returns the results of the reruns that confirmed its cause.
pub fn analyse(
    case: Case,
    failure: Option<Failure>,
    arguments: &Arguments,
) -> Result<(Why, Option<Support>), Problem> {
    let diagnosed = diagnosis(&case, failure.as_ref());
    let Diagnosis { failure, reason, support, events } =
        diagnosed.map_err(|problem| problem.help(arguments.failing.place()))?;
    let budget = Case::budget(events);
    let steps = steps(&case, &failure, budget, &Processors);
    let slice = slice(&case, &failure, &sufficient(&case, &failure, budget, &steps))?;
    let rules = rules(&case, &failure, budget, &Processors);
    let fields = fields(&case, &failure, budget);
    let chances = match arguments.futures {
        0 => Vec::new(),
        futures => chances(&case, &failure, budget, (arguments.moments, futures), &Processors)?,
    };
    Ok((Why { case, failure, reason, slice, rules, steps, fields, chances }, support))
}
