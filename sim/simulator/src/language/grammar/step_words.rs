//! Names a step of a scenario in a sentence.

use super::step::Step;
use crate::language::syntax::ordered::Ordered;
use serde_json::Value;

/// Formats a scenario step briefly: its kind and its arguments, as named in the scenario file.
pub fn in_words(step: &Step) -> String {
    let Ordered::Object(entries) = Ordered::of(step) else { unreachable!("a step is an object") };
    match entries.first() {
        Some((verb, Ordered::Scalar(Value::String(of)))) => format!("`{verb} {of}`"),
        Some((verb, argument)) => format!(
            "`{verb} {}`",
            argument.to_string().replace('"', "").replace(',', ", ").replace(':', ": ")
        ),
        None => "a step".to_owned(),
    }
}
