//! The arguments of the steps that restart nodes: as they were, or with another address, release or settings.

use super::addresses::NewAddress;
use crate::language::grammar::words::{Role, Setting, Span, Table};
use crate::language::syntax::strict::objects;
use kafka::time::Micros;
use schemars::JsonSchema;
use serde::de::{self, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde::ser::Serializer;
use serde::{Deserialize, Serialize};
use std::fmt;

/// How long a node is down by default, which stands for the start of its JVM.
pub const DOWN_FOR: Micros = Micros(5_000_000);
/// How long a rolling restart waits by default for one node to stop or to catch up.
pub const WITHIN: Micros = Micros(600_000_000);

/// The argument of the scenario step `restart`.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
#[schemars(description = "")]
pub struct Restart {
    /// The broker, controller or client. With `address`, it can also be `zookeeper`, which moves without stopping.
    pub node: Role,
    /// The address at which the node returns: `new`, or one such as `former of broker-1`. Default: its own.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub address: Option<NewAddress>,
    /// How long after its start clients cannot reach a broker, while brokers and controllers can. Default: 0 s.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ready_after: Option<Span>,
}

impl From<Role> for Restart {
    fn from(node: Role) -> Restart {
        Restart { node, address: None, ready_after: None }
    }
}

impl<'de> de::Deserialize<'de> for Restart {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct ShortOrFull;
        impl<'de> Visitor<'de> for ShortOrFull {
            type Value = Restart;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a node name, or an object such as {\"node\": ..., \"address\": \"new\"}")
            }
            fn visit_str<E: Error>(self, text: &str) -> Result<Restart, E> {
                Role::parse(text).map(Restart::from).map_err(E::custom)
            }
            fn visit_seq<A: SeqAccess<'de>>(self, list: A) -> Result<Restart, A::Error> {
                Role::read_list(list).map(Restart::from)
            }
            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Restart, A::Error> {
                Restart::deserialize(de::value::MapAccessDeserializer::new(map))
            }
        }
        deserializer.deserialize_any(ShortOrFull)
    }
}

impl serde::Serialize for Restart {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match (&self.address, self.ready_after) {
            (None, None) => self.node.serialize(serializer),
            _ => Restart::serialize(self, serializer),
        }
    }
}

/// The argument of the scenario step `restart_with`, which starts a node with another release or other settings.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct RestartWith {
    /// The broker, controller or client, or a rack or a list of them.
    pub node: Role,
    /// The Kafka release that the node runs from now on. With ZooKeeper, a broker keeps its
    /// `inter.broker.protocol.version` until `settings` raises it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub release: Option<String>,
    /// The settings that change. `null` restores the default.
    #[serde(default, skip_serializing_if = "Table::is_empty")]
    pub settings: Table<Option<Setting>>,
}

/// The argument of the scenario step `rolling_restart`, which restarts nodes one at a time.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct RollingRestart {
    /// `brokers`, `controllers`, `consumers` (all group members), a rack, or a list of nodes.
    pub of: Role,
    /// How long each node is down. Default: 5 s.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub down_for: Option<Span>,
    /// A fixed time from one node's start until the next node is stopped. By default the step waits until a broker is
    /// in all its ISRs, a controller has caught up, or a consumer's group is stable.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wait: Option<Span>,
    /// How long one node may take to stop or to catch up. After that, the step fails. Default: 10 minutes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub within: Option<Span>,
    /// The time after which a node that has not exited is killed, like `terminationGracePeriodSeconds` in Kubernetes.
    /// Default: no limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub grace_period: Option<Span>,
    /// With `new`, each node returns at a new address, as a pod does in Kubernetes. Default: its own.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub address: Option<NewAddress>,
    /// How long after its start clients cannot reach a broker. The roll does not wait for that. Default: 0 s.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ready_after: Option<Span>,
    /// The Kafka release that the nodes run from now on. With ZooKeeper, a broker keeps its
    /// `inter.broker.protocol.version` until `settings` raises it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub release: Option<String>,
    /// The settings that change. `null` restores the default.
    #[serde(default, skip_serializing_if = "Table::is_empty")]
    pub settings: Table<Option<Setting>>,
}

objects!(RestartWith, RollingRestart);

impl RollingRestart {
    /// Returns the step with all its defaults.
    pub fn of(of: Role) -> RollingRestart {
        RollingRestart {
            of,
            down_for: None,
            wait: None,
            within: None,
            grace_period: None,
            address: None,
            ready_after: None,
            release: None,
            settings: Table::default(),
        }
    }
}
