//! Brings the content of a corpus file to the current format.
//!
//! | format | change |
//! |---|---|
//! | 2 | steps have only the current keywords, and the applications of `--cluster` always have a key of their own |

use super::scenario::StoredScenario;
use serde_json::{Value, json};
use simulator::language::syntax::json::value_of;
use simulator::language::syntax::source::Source;

/// The key in the cluster's `eras` under which Trial 0.1.1 stored the applications, as JSON text.
const APPLICATIONS_KEY: &str = "\0applications";

/// Converts the content of a file that has the format `number`. Returns `None` if it is damaged.
pub fn to_current(mut content: Value, number: u64) -> Option<Value> {
    if number < 2 {
        move_applications(content.get_mut("search")?)?;
        for plan in content.get_mut("plans")?.as_array_mut()? {
            for timed_step in plan.get_mut("steps")?.as_array_mut()? {
                replace_keywords(timed_step.get_mut(2)?)?;
            }
        }
    }
    Some(content)
}

fn move_applications(search: &mut Value) -> Option<()> {
    let eras = search.pointer_mut("/cluster/1/eras").and_then(Value::as_object_mut);
    if let Some(text) = eras.and_then(|eras| eras.remove(APPLICATIONS_KEY)) {
        search["applications"] = value_of(text.as_str()?).ok()?;
    }
    Some(())
}

fn replace_keywords(step: &mut Value) -> Option<()> {
    let text = json!({ "steps": [&step] }).to_string();
    let stored = StoredScenario::new(Source::of("corpus", &text), &text).ok()?;
    *step = value_of(&stored.current().text).ok()?.pointer_mut("/steps/0")?.take();
    Some(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_gets_the_current_keywords_and_a_key_for_its_applications() {
        let content = |eras: Value, step: Value| {
            json!({
                "search": { "cluster": ["x.json", { "brokers": 3, "eras": eras }] },
                "plans": [{ "steps": [[0, null, step]] }],
            })
        };
        let old = content(
            json!({ APPLICATIONS_KEY: r#"{ "steps": [] }"#, "broker-0": "3.9" }),
            json!({ "disk": { "at": "broker-0", "fault": "mended" }, "may_miss": true }),
        );
        let mut current = content(
            json!({ "broker-0": "3.9" }),
            json!({ "disk": { "at": "broker-0", "fault": "repaired" }, "allow_no_effect": true }),
        );
        current["search"]["applications"] = json!({ "steps": [] });
        assert_eq!(to_current(old, 1), Some(current));
    }
}
