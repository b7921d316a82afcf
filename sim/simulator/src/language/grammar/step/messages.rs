//! The arguments of the steps that hold, delay or drop network messages, and `release`, which ends them.

use super::Step;
use crate::language::grammar::words::{Role, Span};
use crate::language::syntax::strict::objects;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A filter that selects the network messages that a scenario step holds, delays or drops.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Messages {
    /// The Kafka API name, such as `Fetch`. Default: any API.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub api: Option<String>,
    /// The node that sends the request. Default: any node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<Role>,
    /// The node that receives the request. Default: any node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub to: Option<Role>,
    /// If true, the step affects the responses to the matching requests instead of the requests.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub response: bool,
    /// The number of matching messages to affect. Default: all.
    #[schemars(range(min = 1))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub count: Option<u32>,
    /// A name for this step. A later `release` step can use the name to end this step's effect.
    #[serde(rename = "as", skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
}

/// A filter that selects messages, and the delay to add to them.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Delay {
    /// The Kafka API name, such as `Fetch`. Default: any API.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub api: Option<String>,
    /// The node that sends the request. Default: any node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<Role>,
    /// The node that receives the request. Default: any node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub to: Option<Role>,
    /// If true, the step affects the responses to the matching requests instead of the requests.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub response: bool,
    /// The number of matching messages to affect. Default: all.
    #[schemars(range(min = 1))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub count: Option<u32>,
    /// A name for this step. A later `release` step can use the name to end this step's effect.
    #[serde(rename = "as", skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The delay that is added to each matching message.
    pub by: Span,
}

objects!(Messages, Delay);

impl Delay {
    /// Creates a `delay` step, which delays the network messages that match the filter `messages` by the duration `by`.
    pub fn of(messages: Messages, by: Span) -> Delay {
        let Messages { api, from, to, response, count, name } = messages;
        Delay { api, from, to, response, count, name, by }
    }

    /// Returns the filter that selects which network messages this `delay` step delays.
    pub fn messages(&self) -> Messages {
        let Delay { api, from, to, response, count, name, by: _ } = self.clone();
        Messages { api, from, to, response, count, name }
    }
}

impl Step {
    /// If a `release` step can end this step, returns the step's `as` key.
    pub fn rule_name(&self) -> Option<&Option<String>> {
        match self {
            Step::Hold(messages) | Step::Drop(messages) => Some(&messages.name),
            Step::Delay(delay) => Some(&delay.name),
            Step::Respond(respond) => Some(&respond.name),
            Step::Evict(victim) | Step::FenceProducer(victim) | Step::TimeOutTransaction(victim) => {
                Some(&victim.name)
            }
            Step::KillInstance(step)
            | Step::PowerOffInstance(step)
            | Step::StopInstance(step)
            | Step::PauseInstance(step)
            | Step::AddInstance(step) => Some(&step.name),
            _ => self.at_server().map(|step| &step.name),
        }
    }
}
