//! How a scenario file refers to nodes: by name, by role, by rack, or with a list of these.

use super::{Many, Partition};
use crate::base::nodes::{CLIENT_PREFIX, client_node_name};
use crate::language::syntax::problem::near;
use crate::language::syntax::strict::any_case;
use kafka::ids::TopicPartition;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{Deserialize, Deserializer, Error, SeqAccess, Visitor, value};
use serde::{Serialize, Serializer};
use std::borrow::Cow;
use std::fmt;

/// The beginning of a reference to all brokers with one `broker.rack`.
const RACK: &str = "rack ";
/// The separator of the entries of a printed list. No node, topic or rack has it in its name.
const SEPARATOR: &str = ", ";
/// The word for all brokers.
pub(crate) const ALL_BROKERS: &str = "brokers";
/// The word for all KRaft controllers, whether they are separate nodes or also brokers.
pub(crate) const ALL_CONTROLLERS: &str = "controllers";
/// The word for all simulated producers.
pub(crate) const ALL_PRODUCERS: &str = "producers";
/// The word for all simulated consumers.
pub(crate) const ALL_CONSUMERS: &str = "consumers";
/// The most characters of a node's name.
const LONGEST_NAME: usize = 40;

/// A reference to a node: its name, or a role such as `leader of orders-0` that is resolved to a node when it is used.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Role {
    /// A node by name: `broker-1`, `zookeeper`, `producer-1`.
    Node(String),
    /// Refers to the broker that currently leads the given partition, according to the cluster metadata.
    Leader(TopicPartition),
    /// Refers to a running follower of the given partition. The number is an index into the partition's running
    /// followers, which are in replica assignment order.
    Follower(TopicPartition, usize),
    /// Refers to the node that is currently the active controller.
    Controller,
    /// Refers to the broker that currently coordinates this group.
    GroupCoordinator(String),
    /// Refers to the broker that currently coordinates the transactions of this transactional id.
    TransactionCoordinator(String),
    /// Refers to all brokers with this `broker.rack`.
    Rack(String),
    /// Refers to the nodes of two or more references, none of which is a list.
    List(Vec<Role>),
}

/// Returns whether a text has the form of a node's name: lower-case letters, digits, `-` and `_`.
pub(crate) fn is_node_name(name: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, '-' | '_');
    name.len() <= LONGEST_NAME
        && name.starts_with(|c: char| c.is_ascii_lowercase())
        && name.chars().all(is_allowed)
        && !name.ends_with('-')
        && !matches!(name, "broker" | "leader" | "follower" | "rack")
}

impl Role {
    /// Parses a node name, a role such as `leader of orders-0`, or a rack such as `rack a`.
    pub fn parse(text: &str) -> Result<Role, String> {
        let lower = text.to_ascii_lowercase();
        if lower.starts_with(CLIENT_PREFIX) {
            return Ok(Role::Node(client_node_name(&text[CLIENT_PREFIX.len()..])));
        }
        // Racks and topics are taken from the original text, because their names are case-sensitive.
        if lower.starts_with(RACK) && lower.len() > RACK.len() && !lower.contains(SEPARATOR) {
            return Ok(Role::Rack(text[RACK.len()..].to_owned()));
        }
        if let Some((part, of)) = lower.split_once(" of ").filter(|_| !lower.contains(SEPARATOR)) {
            let of = &text[text.len() - of.len()..];
            match part {
                _ if part.ends_with("coordinator") && of.is_empty() => {
                    return Err(format!("`{text}` lacks the name of a group or a transactional id"));
                }
                // Stories say "the coordinator of group billing".
                "coordinator" | "group coordinator" => {
                    return Ok(Role::GroupCoordinator(of.strip_prefix("group ").unwrap_or(of).to_owned()));
                }
                "transaction coordinator" => return Ok(Role::TransactionCoordinator(of.to_owned())),
                _ => {}
            }
            let partition = Partition::parse(of)?.0;
            return match part {
                "leader" => Ok(Role::Leader(partition)),
                "follower" => Ok(Role::Follower(partition, 0)),
                "other follower" => Ok(Role::Follower(partition, 1)),
                _ => {
                    let near = near(part, ["leader", "follower", "other follower"]);
                    let suggestion =
                        near.map_or(String::new(), |role| format!("did you mean `{role} of {partition}`? "));
                    Err(format!(
                        "`{text}` is not a replica role; {suggestion}expected `leader of`, `follower of` or \
                         `other follower of`"
                    ))
                }
            };
        }
        match lower.as_str() {
            "controller" => Ok(Role::Controller),
            name if is_node_name(name) => Ok(Role::Node(lower)),
            _ => Err(format!(
                "`{text}` is neither a node nor a role; expected one such as `broker-1`, `controller`, `rack a` or \
                 `leader of orders-0`"
            )),
        }
    }

    /// Reads a list of references as one reference to all of them.
    pub(crate) fn read_list<'de, A: SeqAccess<'de>>(list: A) -> Result<Role, A::Error> {
        let Many(roles) = Many::<Role>::deserialize(value::SeqAccessDeserializer::new(list))?;
        let roles: Vec<Role> = roles.iter().flat_map(Role::entries).cloned().collect();
        Ok(<[Role; 1]>::try_from(roles).map_or_else(Role::List, |[only]| only))
    }

    /// Returns the entries of a list. Any other reference is its own only entry.
    pub fn entries(&self) -> &[Role] {
        match self {
            Role::List(entries) => entries,
            one => std::slice::from_ref(one),
        }
    }

    /// Returns whether this is a rack, a list, or a word for all nodes of one kind.
    pub(crate) fn is_several(&self) -> bool {
        match self {
            Role::Node(word) => {
                [ALL_BROKERS, ALL_CONTROLLERS, ALL_PRODUCERS, ALL_CONSUMERS].contains(&word.as_str())
            }
            other => matches!(other, Role::Rack(_) | Role::List(_)),
        }
    }
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Role::Node(name) => f.pad(name),
            Role::Leader(partition) => write!(f, "leader of {partition}"),
            Role::Follower(partition, 0) => write!(f, "follower of {partition}"),
            Role::Follower(partition, _) => write!(f, "other follower of {partition}"),
            Role::Controller => f.pad("controller"),
            Role::GroupCoordinator(group) => write!(f, "coordinator of {group}"),
            Role::TransactionCoordinator(id) => write!(f, "transaction coordinator of {id}"),
            Role::Rack(rack) => f.pad(&format!("{RACK}{rack}")),
            Role::List(entries) => {
                f.pad(&entries.iter().map(Role::to_string).collect::<Vec<_>>().join(SEPARATOR))
            }
        }
    }
}

impl Serialize for Role {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Role::List(entries) => serializer.collect_seq(entries),
            one => serializer.collect_str(one),
        }
    }
}

impl<'de> Deserialize<'de> for Role {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct OneOrList;
        impl<'de> Visitor<'de> for OneOrList {
            type Value = Role;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a node such as \"broker-1\" or a role such as \"leader of orders-0\"")
            }
            fn visit_str<E: Error>(self, text: &str) -> Result<Role, E> {
                Role::parse(text).map_err(E::custom)
            }
            fn visit_seq<A: SeqAccess<'de>>(self, list: A) -> Result<Role, A::Error> {
                Role::read_list(list)
            }
        }
        deserializer.deserialize_any(OneOrList)
    }
}

impl JsonSchema for Role {
    fn schema_name() -> Cow<'static, str> {
        "Role".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "type": ["string", "array"],
            "description": "A node, given by its name (broker-1, zookeeper, producer-1) or by its current role: \
                controller, leader of orders-0, follower of orders-0, other follower of orders-0 (the second \
                running follower), coordinator of GROUP, or transaction coordinator of TRANSACTIONAL_ID. A fault or a \
                list of nodes also takes a rack (rack a), a list, or one of the words brokers, controllers, producers \
                and consumers. In network faults of trial serve, \
                client:ID is the real client with that client.id, and clients is all of them.",
            "pattern": format!(
                "^([a-zA-Z][a-zA-Z0-9_-]*|client:.*|{} .+|({}) .+-[0-9]+|({}) .+)$",
                any_case("rack"),
                any_case("leader of|follower of|other follower of"),
                any_case("coordinator of|group coordinator of|transaction coordinator of")
            ),
            "items": { "$ref": "#/$defs/Role" },
            "minItems": 1
        })
    }
}
