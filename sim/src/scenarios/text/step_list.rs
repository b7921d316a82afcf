//! Parses a list of steps that is sent to a running cluster of `trial serve`.

use super::parse::{not_json, parse};
use simulator::scenarios::problem::Problem;
use simulator::scenarios::run::live::{BEFORE, in_list};
use simulator::scenarios::source::Source;
use simulator::scenarios::syntax::parsed::Parsed;

/// Parses a list of steps as the steps of a scenario file that begins with [`BEFORE`].
pub fn parse_list(json: &str) -> Result<Parsed, Problem> {
    serde_json::from_str::<serde::de::IgnoredAny>(json)
        .map_err(|error| not_json(&Source::of("steps", json), &error))?;
    if !json.trim_start().starts_with('[') {
        return Err(Problem::new("expected a list of steps").help(r#"for example: [{"kill": "broker-1"}]"#));
    }
    parse(Source::of("steps", &format!("{BEFORE}{json}}}"))).map_err(|problem| in_list(problem, json))
}
