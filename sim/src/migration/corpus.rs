//! Brings the content of a corpus file to the current format.
//!
//! | format | change |
//! |---|---|
//! | 2 | steps have only the current keywords, and the applications of `--cluster` always have a key of their own |
//! | 3 | TCP retransmits across a `cut`, which held the data like a proxy before |

use super::scenario::{StoredScenario, put_proxies};
use serde_json::{Value, json};
use simulator::language::grammar::step::Step;
use simulator::language::syntax::json::{from_value, value_of};
use simulator::language::syntax::source::Source;

/// The key in the cluster's `eras` under which Trial 0.1.1 stored the applications, as JSON text.
const APPLICATIONS_KEY: &str = "\0applications";

/// Converts the content of a file that has the format `number`. Returns `None` if it is damaged.
pub fn to_current(mut content: Value, number: u64) -> Option<Value> {
    if number < 2 {
        move_applications(content.get_mut("search")?)?;
        change_steps(&mut content, replace_keywords)?;
    }
    if number < 3 {
        change_steps(&mut content, put_proxy)?;
    }
    Some(content)
}

fn change_steps(content: &mut Value, change: fn(&mut Value) -> Option<()>) -> Option<()> {
    for plan in content.get_mut("plans")?.as_array_mut()? {
        for timed_step in plan.get_mut("steps")?.as_array_mut()? {
            change(timed_step.get_mut(2)?)?;
        }
    }
    Some(())
}

fn put_proxy(step: &mut Value) -> Option<()> {
    let mut steps: [Step; 1] = [from_value(&*step).ok()?];
    if put_proxies(&mut steps) {
        *step = json!(steps[0]);
    }
    Some(())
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

    #[test]
    fn a_cut_gets_a_proxy_up_to_format_2() {
        let cut = json!({ "cut": { "from": "broker-0", "to": "broker-1" } });
        let content = json!({ "search": {}, "plans": [{ "steps": [[0, null, cut]] }] });
        for (number, proxy) in [(1, json!(true)), (2, json!(true)), (3, Value::Null)] {
            let current = to_current(content.clone(), number).expect("the content is valid");
            assert_eq!(current["plans"][0]["steps"][0][2]["cut"]["proxy"], proxy, "format {number}");
        }
    }
}
