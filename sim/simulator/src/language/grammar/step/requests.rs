//! The arguments of the steps that disturb the requests of producers and consumers, such as `respond` and `evict`.

use crate::language::grammar::words::{Role, Span};
use crate::language::syntax::strict::objects;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The requests that get an error, and that error.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Respond {
    /// The Kafka API name, such as `Produce`.
    pub api: String,
    /// The name of the error, such as `NOT_ENOUGH_REPLICAS`.
    pub error: String,
    /// If true, the broker executes the request, and only its response is replaced.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub executed: bool,
    /// If true, only a request to which Kafka could give the error gets it. Its version and its fields decide that.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub if_possible: bool,
    /// The client that sends the request. Default: any client.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<Role>,
    /// A topic that the request must name. Default: any topic.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub topic: Option<String>,
    /// The number of the one partition that gets the error. The broker handles the others of the request as usual.
    /// Default: every partition gets it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub partition: Option<u16>,
    /// How long the error lasts, from the first request that gets it. Default: until `count` or a `release` step.
    #[serde(rename = "for", skip_serializing_if = "Option::is_none")]
    pub span: Option<Span>,
    /// The number of matching requests to affect. Default: all, until a `release` step.
    #[schemars(range(min = 1))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub count: Option<u32>,
    /// A name for this step. A later `release` step can use the name to end this step's effect.
    #[serde(rename = "as", skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
}

/// Selects a group member or a transactional producer, now or by its next request.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Victim {
    /// The member's group, or the producer's `transactional.id`. Default: any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub of: Option<String>,
    /// The client. Default: any client.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<Role>,
    /// The fault happens once, before the next request of this API arrives. Default: at once.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub before: Option<String>,
    /// The fault happens once, just after the next request of this API has succeeded.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub after: Option<String>,
    /// A name for this step. A later `release` step can use the name to cancel the fault.
    #[serde(rename = "as", skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
}

objects!(Respond, Victim);
