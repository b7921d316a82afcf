//! Lets the scenario format gain new kinds of steps and conditions without new variants in the public enums `Step` and
//! `Condition`. A new variant would break the public API.
//!
//! A new kind of step is serialized to JSON and stored in the existing variant `Step::Resend`, in the field that
//! normally holds a node name (a [`Role`]). A new kind of condition is stored in `Condition::Fenced` in the same way. A
//! leading zero byte distinguishes the JSON from a real node name. `Role::parse` never returns a name that starts with
//! this byte, so a scenario file cannot contain the stored form.
//!
//! Before treating a value as a real `Step::Resend` or `Condition::Fenced`, call its `added()` method to check whether
//! it holds such JSON.

use super::words::Role;
use crate::scenarios::condition::{AddedCondition, Condition};
use crate::scenarios::step::{AddedStep, Step};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The first character of a scenario step or condition that is stored as JSON in place of a node name. It distinguishes
/// the JSON from a real name. See the module documentation.
const MARK: char = '\0';

/// The maximum number of scenario conditions that each thread caches after parsing them from JSON.
const MOST_CACHED: usize = 256;

thread_local! {
    /// A cache of parsed scenario conditions, keyed by their JSON text. A condition may be evaluated after every
    /// simulated event, and parsing it each time would take longer than simulating the event.
    static DECODED: RefCell<BTreeMap<String, Arc<AddedCondition>>> = const { RefCell::new(BTreeMap::new()) };
}

fn encode(added: &impl Serialize) -> Role {
    Role::Node(format!(
        "{MARK}{}",
        serde_json::to_string(added).expect("steps and conditions serialize to JSON")
    ))
}

fn json_in(role: &Role) -> Option<&str> {
    match role {
        Role::Node(name) => name.strip_prefix(MARK),
        _ => None,
    }
}

/// Parses a scenario step or condition that is stored as JSON in place of a node name. See the module documentation.
///
/// Returns `None` only if the JSON has a value that scenario files do not allow, such as too long a duration. Only Rust
/// code can build such a step or condition. Scenario validation then treats the JSON as a node name and reports an
/// unknown node.
fn decode<T: DeserializeOwned>(json: &str) -> Option<T> {
    serde_json::from_str(json).ok()
}

impl From<AddedStep> for Step {
    fn from(added: AddedStep) -> Step {
        Step::Resend(encode(&added))
    }
}

impl From<AddedCondition> for Condition {
    fn from(added: AddedCondition) -> Condition {
        Condition::Fenced(encode(&added))
    }
}

impl Step {
    /// Parses and returns the scenario step that is stored as JSON inside `self`, or `None` if `self` is an ordinary
    /// step. Newer kinds of steps are stored as JSON, because adding a variant to [`Step`] would break the public API.
    /// The result is the same whether or not the step is marked as allowed to have no effect (`MayMiss`).
    pub fn added(&self) -> Option<AddedStep> {
        let Step::Resend(role) = self.bare() else { return None };
        decode(json_in(role)?)
    }
}

impl Condition {
    /// Parses and returns the scenario condition that is stored as JSON inside `self`, or `None` if `self` is an
    /// ordinary condition. Newer kinds of conditions are stored as JSON, because adding a variant to [`Condition`]
    /// would break the public API.
    #[inline]
    pub fn added(&self) -> Option<Arc<AddedCondition>> {
        let Condition::Fenced(role) = self else { return None };
        cached(json_in(role)?)
    }
}

fn cached(json: &str) -> Option<Arc<AddedCondition>> {
    DECODED.with_borrow_mut(|decoded| {
        if let Some(known) = decoded.get(json) {
            return Some(Arc::clone(known));
        }
        if decoded.len() >= MOST_CACHED {
            decoded.clear();
        }
        let added = Arc::new(decode(json)?);
        decoded.insert(json.to_owned(), Arc::clone(&added));
        Some(added)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn added_steps_and_conditions_are_written_as_they_are_read() {
        for text in [
            r#"{"age":"7d"}"#,
            r#"{"age":"1h","may_miss":true}"#,
            r#"{"when":{"not":{"segments":{"of":"t-0","count":2}},"do":[{"age":"1s"}]}}"#,
        ] {
            let step: Step = serde_json::from_str(text).expect("a step");
            assert_eq!(serde_json::to_string(&step).expect("JSON"), text);
            assert_eq!(step.added().is_some(), step.verb() == "age");
        }
    }

    #[test]
    fn a_file_cannot_contain_the_stored_form() {
        assert!(serde_json::from_str::<Step>(r#"{"resend":"\u0000{\"age\":\"7d\"}"}"#).is_err());
        let resend: Step = serde_json::from_str(r#"{"resend":"producer-1"}"#).expect("a step");
        assert_eq!((resend.verb(), resend.added()), ("resend", None));
    }
}
