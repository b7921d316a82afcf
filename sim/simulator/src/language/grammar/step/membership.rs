//! The argument of the step `add_broker`, and the timeout of `drain_broker`.

use crate::language::grammar::words::{Setting, Table};
use crate::language::syntax::strict::objects;
use kafka::time::Micros;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How long `drain_broker` waits for the replicas to move.
pub const DRAIN_TIMEOUT: Micros = Micros(3_600_000_000);

/// The argument of the scenario step `add_broker`, which starts a new broker.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct AddBroker {
    /// The name of the new broker, such as `broker-3`.
    pub name: String,
    /// The Kafka release of the broker. Default: the release in which the other brokers started.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub release: Option<String>,
    /// The settings that the broker has in addition to `cluster.settings`.
    #[serde(default, skip_serializing_if = "Table::is_empty")]
    pub settings: Table<Option<Setting>>,
    /// Whether the broker's storage was formatted with the id of another cluster. KRaft only.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub wrong_cluster_id: bool,
}

objects!(AddBroker);
