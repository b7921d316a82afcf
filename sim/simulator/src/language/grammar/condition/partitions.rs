//! The arguments of the conditions on a partition's metadata: its leader, ISR and eligible leader replicas.

use crate::language::grammar::short_forms::{As, List, ManyOrNone};
use crate::language::grammar::words::{Many, Partition, Role};
use crate::language::syntax::strict::objects;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The expected leader of a partition.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct LeaderIs {
    /// The partition to check.
    pub of: Partition,
    /// The broker that must be the leader. If `null` or omitted, any leader matches.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub is: Option<Role>,
    /// The leader epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub epoch: Option<i32>,
}

/// The expected ISR of a partition.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct IsrIs {
    /// The partition to check.
    pub of: Partition,
    /// The exact set of brokers in the ISR, in any order. The list may be empty.
    #[serde(with = "As::<ManyOrNone<Role>>")]
    pub is: Many<Role>,
}

/// The expected eligible leader replicas of a partition: replicas outside the ISR that may become leader (KIP-966).
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct ElrIs {
    /// The partition to check.
    pub of: Partition,
    /// The exact set of eligible leader replicas, in any order. The list may be empty.
    #[serde(with = "As::<List<Role>>")]
    pub is: Vec<Role>,
}

/// The expected state of a partition in the cluster metadata. Omitted keys are not checked.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct StateIs {
    /// The partition to check.
    pub of: Partition,
    /// The leader's broker id, or -1 for no leader.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leader: Option<i32>,
    /// The leader epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leader_epoch: Option<i32>,
    /// The broker ids of the ISR, in the order in which Kafka stores them.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(default, with = "As::<Option<List<i32>>>")]
    pub isr: Option<Vec<i32>>,
    /// The epoch of the controller that last wrote the partition state.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub controller_epoch: Option<i32>,
    /// The version of the partition state znode. With KRaft, the partition epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<i32>,
}

objects!(LeaderIs, IsrIs, ElrIs, StateIs);
