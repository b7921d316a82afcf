//! The arguments of the conditions on the controller, the KRaft quorum, and which nodes are alive.

use crate::language::grammar::words::{Many, Role};
use crate::language::syntax::strict::{objects, words};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The expected active controller.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct ControllerIs {
    /// The node that must be the active controller: a broker in a ZooKeeper cluster, or a member of the controller
    /// quorum in a KRaft cluster. Default: any node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub is: Option<Role>,
    /// The controller epoch. With KRaft, the leader epoch of the quorum.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub epoch: Option<i32>,
}

/// The expected state of a broker's ZooKeeper or KRaft session.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct SessionIs {
    /// The broker whose session is checked.
    pub node: Role,
    /// Whether the broker's session exists.
    pub is: Presence,
}

/// The expected state of the KRaft quorum, according to its leader. Omitted keys are not checked.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct QuorumIs {
    /// The controller that leads the quorum.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leader: Option<Role>,
    /// The leader epoch of the KRaft quorum.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub epoch: Option<i32>,
    /// The exact set of voters, in any order.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub voters: Option<Many<Role>>,
}

/// Whether a broker's ZooKeeper or KRaft session exists.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case", remote = "Self")]
pub enum Presence {
    /// The broker has a ZooKeeper session. With KRaft, the broker is unfenced.
    There,
    /// The broker has no ZooKeeper session. With KRaft, the broker is fenced.
    Gone,
}

objects!(ControllerIs, SessionIs, QuorumIs);
words!(Presence);
