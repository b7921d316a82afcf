//! The argument of the condition `replica`: the state of a replica on its broker.

use crate::language::grammar::short_forms::{As, List};
use crate::language::grammar::words::{Partition, Role, Table};
use crate::language::syntax::strict::objects;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The expected state of a replica on its broker. Omitted keys are not checked.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct ReplicaIs {
    /// The broker that hosts the replica.
    pub at: Role,
    /// The partition that the replica belongs to.
    pub of: Partition,
    /// Whether the replica is the leader.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leads: Option<bool>,
    /// The leader broker that this replica must be following.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub follows: Option<Role>,
    /// The offset of the first record in the replica's log.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub log_start_offset: Option<i64>,
    /// The offset after the last record in the replica's log.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub log_end_offset: Option<i64>,
    /// The replica's high watermark.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub high_watermark: Option<i64>,
    /// The replica's current leader epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leader_epoch: Option<i32>,
    /// The replica's whole log, each record as its value and leader epoch: `["m1@0", "m2@1"]`. A tombstone
    /// for the key `a` is `tombstone(a)`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(default, with = "As::<Option<List<String>>>")]
    pub log: Option<Vec<String>>,
    /// The replica's leader epoch cache, as in `leader-epoch-checkpoint`. Each entry is an epoch and its start offset:
    /// `["0 0", "2 5"]`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(default, with = "As::<Option<List<String>>>")]
    pub epochs: Option<Vec<String>>,
    /// Whether the replica is in the ISR in the cluster metadata.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub in_isr: Option<bool>,
    /// The log end offsets that this replica has recorded for its followers from their last fetches: a map from broker
    /// to offset. The offset is -1 before the first fetch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub remembers: Option<Table<i64>>,
}

impl ReplicaIs {
    /// Creates a scenario condition on the state of a replica, with all expected values unset.
    pub fn any(at: Role, of: Partition) -> ReplicaIs {
        ReplicaIs {
            at,
            of,
            leads: None,
            follows: None,
            log_start_offset: None,
            log_end_offset: None,
            high_watermark: None,
            leader_epoch: None,
            log: None,
            epochs: None,
            in_isr: None,
            remembers: None,
        }
    }
}

objects!(ReplicaIs);
