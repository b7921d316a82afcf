//! The arguments of the steps that disturb the servers of a system, or the exchanges with them.

use super::Step;
use crate::base::part_name::PartName;
use crate::language::grammar::words::Span;
use crate::language::syntax::strict::objects;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Selects a server of the system, and one of its exchanges.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct ServerStep {
    /// The name of a server, a stub, a registry or a service that has a port.
    pub server: PartName,
    /// With 0, the fault hits the next exchange that carries an id. With 1, it hits the same caller's next exchange
    /// after that, and so on. Default: the next exchange, with or without an id.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub after_id: Option<u8>,
    /// How long the fault lasts. Default for a kill: 1 s.
    #[serde(rename = "for", skip_serializing_if = "Option::is_none")]
    pub span: Option<Span>,
    /// If true, the reply is delayed, and not the request.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub reply: bool,
    /// If true, the sessions and transactions of a paused caller time out at once, as they would in a long pause.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub expire: bool,
    /// A name for this step. A later `release` step can use the name to cancel a fault that is still waiting.
    #[serde(rename = "as", skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
}

objects!(ServerStep);

impl ServerStep {
    pub fn at(server: PartName) -> ServerStep {
        ServerStep { server, after_id: None, span: None, reply: false, expire: false, name: None }
    }
}

impl Step {
    /// Returns the argument of a step that disturbs a server of the system, or an exchange with one.
    pub fn at_server(&self) -> Option<&ServerStep> {
        match self.bare() {
            Step::LoseRequest(step)
            | Step::LoseReply(step)
            | Step::Answer503(step)
            | Step::DelayConnection(step)
            | Step::KillCaller(step)
            | Step::PauseCaller(step)
            | Step::RefuseConnections(step)
            | Step::KillServer(step) => Some(step),
            _ => None,
        }
    }
}
