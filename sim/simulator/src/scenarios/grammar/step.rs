//! The JSON form of a scenario step: an action and its argument, as in `{"kill": "leader of orders-0"}`. The `verbs`
//! module lists and implements the actions.

pub use super::forms::{AcksWord, Sentence, StartWord};
pub use crate::scenarios::verbs::Kind;
pub use crate::scenarios::verbs::*;

use crate::scenarios::problem::near;
use crate::scenarios::syntax::tagged::{self, Tagged};
use schemars::{Schema, json_schema};
use serde::de::{self, Deserializer, MapAccess, Visitor};
use serde::ser::{Serialize, Serializer};
use std::fmt;

impl Step {
    /// Returns the scenario step without its `AllowNoEffect` wrapper, if it has one. That wrapper marks a step that is
    /// allowed to have no effect.
    pub fn bare(&self) -> &Step {
        match self {
            Step::AllowNoEffect(step) => step.bare(),
            step => step,
        }
    }

    /// Returns a mutable reference to the scenario step without its `AllowNoEffect` wrapper, if it has one. That
    /// wrapper marks a step that is allowed to have no effect.
    pub fn bare_mut(&mut self) -> &mut Step {
        match self {
            Step::AllowNoEffect(step) => step.bare_mut(),
            step => step,
        }
    }
}

/// Calls `visit` on every step, including the steps inside a `when`, but not on the `when` itself. A step that is
/// allowed to have no effect is visited without that wrapper.
pub fn each_step(steps: &mut [Step], visit: &mut dyn FnMut(&mut Step)) {
    for step in steps {
        match step.bare_mut() {
            Step::When(when) => each_step(&mut when.steps, visit),
            step => visit(step),
        }
    }
}

/// Returns whether `is_wanted` holds for one of the steps that [`each_step`] visits.
pub fn has_step(steps: &[Step], is_wanted: fn(&Step) -> bool) -> bool {
    steps.iter().any(|step| match step.bare() {
        Step::When(when) => has_step(&when.steps, is_wanted),
        step => is_wanted(step),
    })
}

impl Tagged for Step {
    const WHAT: &'static str = "a step is one name and its argument, as in {\"kill\": \"broker-1\"}";

    fn from_entry<'de, D: Deserializer<'de>>(entry: D) -> Result<Self, D::Error> {
        Step::deserialize(entry)
    }
}

impl<'de> de::Deserialize<'de> for Step {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Verb;
        impl<'de> Visitor<'de> for Verb {
            type Value = Step;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&Step::WHAT.replacen(" is ", ": ", 1))
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Step, A::Error> {
                let mut allow_no_effect = None;
                let mut refused = None;
                let mut step: Step = tagged::read(&mut map, |key, map| match key {
                    "allow_no_effect" => tagged::once(&mut allow_no_effect, key, map),
                    "refused" => tagged::once(&mut refused, key, map),
                    _ if near(key, ["allow_no_effect"]).is_some() => Err(de::Error::custom(format!(
                        "unknown key `{key}` in this step: did you mean `allow_no_effect`?"
                    ))),
                    _ => Ok(false),
                })?;
                if let Some(error) = refused {
                    step = step.refused_with(error).map_err(de::Error::custom)?;
                }
                Ok(if allow_no_effect == Some(true) { Step::AllowNoEffect(Box::new(step)) } else { step })
            }
        }
        deserializer.deserialize_map(Verb)
    }
}

impl Serialize for Step {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        /// Serializes only the keyword and argument of a scenario step, without the keys next to them.
        struct Bare<'a>(&'a Step);
        impl Serialize for Bare<'_> {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                Step::serialize(self.0, serializer)
            }
        }
        #[derive(serde::Serialize)]
        struct Beside<'a> {
            #[serde(flatten)]
            step: Bare<'a>,
            #[serde(skip_serializing_if = "Option::is_none")]
            refused: Option<&'a Sentence>,
            #[serde(skip_serializing_if = "std::ops::Not::not")]
            allow_no_effect: bool,
        }
        let allow_no_effect = matches!(self, Step::AllowNoEffect(_));
        match self.bare() {
            Step::Refused(refused) => {
                Beside { step: Bare(&refused.step), refused: Some(&refused.error), allow_no_effect }
                    .serialize(serializer)
            }
            step if allow_no_effect => {
                Beside { step: Bare(step), refused: None, allow_no_effect }.serialize(serializer)
            }
            step => Bare(step).serialize(serializer),
        }
    }
}

/// Adds the optional key `allow_no_effect` to the JSON Schema of every scenario step. The key allows the step to have
/// no effect. Admin steps also get the key `refused`.
pub(in crate::scenarios) fn add_keys_beside(steps: &mut Schema) {
    let forms = steps.get_mut("oneOf").and_then(|forms| forms.as_array_mut());
    for form in forms.expect("steps are one of several objects") {
        let about = "If true, this scenario step is allowed to have no effect on the simulation. By default, the run \
             fails if a step has no effect.";
        form["properties"]["allow_no_effect"] =
            json_schema!({ "type": "boolean", "description": about }).to_value();
        if form["required"][0].as_str().is_some_and(Step::can_be_refused) {
            let about = "The name of the Kafka error that the command must fail with, or a map from release to \
                 error name.";
            form["properties"]["refused"] =
                json_schema!({ "$ref": "#/$defs/Sentence", "description": about }).to_value();
        }
    }
}
