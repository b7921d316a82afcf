//! Parses steps outside a scenario file: those that are sent to `trial serve`, and those of a Rust test.

use super::parse::{not_json, parse};
use super::secrets::without_secrets;
use simulator::language::grammar::condition::Condition;
use simulator::language::grammar::parsed::Parsed;
use simulator::language::grammar::step::Step;
use simulator::language::syntax::problem::Problem;
use simulator::language::syntax::source::Source;
use simulator::runner::live::{BEFORE, in_list};
use std::sync::Arc;

/// Parses a list of steps as the steps of a scenario file that begins with [`BEFORE`].
pub fn parse_list(json: &str) -> Result<Parsed, Problem> {
    let json: &str = &without_secrets(json);
    serde_json::from_str::<serde::de::IgnoredAny>(json)
        .map_err(|error| not_json(&Source::of("steps", json), &error))?;
    if !json.trim_start().starts_with('[') {
        return Err(Problem::new("expected a list of steps").help(r#"for example: [{"kill": "broker-1"}]"#));
    }
    parse(Source::of("steps", &format!("{BEFORE}{json}}}"))).map_err(|problem| in_list(problem, json))
}

/// Parses one step, or a list of steps. An error has no position, because the text is a short part of a program.
pub fn parse_steps(json: &str) -> Result<Vec<Step>, Problem> {
    let list = if json.trim_start().starts_with('[') { json.to_owned() } else { format!("[{json}]") };
    let parsed = parse_list(&list).map_err(|mut problem| {
        problem.help.retain(|help| !help.starts_with("in `steps["));
        Problem { place: None, ..problem }
    })?;
    let steps = Arc::unwrap_or_clone(parsed.scenario).steps;
    if steps.is_empty() {
        return Err(Problem::new("there is no step").help(r#"for example: {"kill": "broker-1"}"#));
    }
    Ok(steps)
}

/// Parses one condition, or a list of conditions that must all hold.
pub fn parse_condition(json: &str) -> Result<Condition, Problem> {
    match parse_steps(&format!(r#"{{"expect": {json}}}"#))?.as_slice() {
        [Step::Expect(conditions)] => Ok(Condition::All(conditions.0.clone())),
        _ => Err(Problem::new("expected a condition").help(r#"for example: {"fenced": "broker-1"}"#)),
    }
}
