//! The `cluster` section of a scenario file: brokers, topics, clients, network, disks, and the Kafka release of each
//! node.
//!
//! The JSON object of a topic or a client mixes two kinds of keys. Kafka settings have their usual names, such as
//! `min.insync.replicas`. Keys that Trial defines have no dots, such as `assignment` or `from`, and use Kafka's term
//! where one exists (`partitions`, `replication-factor`).

pub use super::network::{Listeners, Network};

use super::acls::AclStep;
use super::application_options::Application;
use super::capacity::Machines;
use super::controller_settings::ControllerSettings;
use super::forms::StartWord;
use super::groups::CommitsWord;
use super::own_assignor::OwnAssignor;
use super::short_forms::{As, List};
use super::words::{Many, Partition, Setting, Span, Table, WrittenBack};
use crate::language::limits::{BROKER_ID, BROKERS, CONTROLLERS, PARTITIONS};
use crate::language::syntax::strict::{is_default, objects, words};
use crate::language::syntax::{json, tagged};
use kafka::collections::SharedSort;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{self, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::fmt;

/// The simulated cluster: its nodes, topics, clients and settings.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Cluster {
    /// Whether the cluster uses ZooKeeper or KRaft.
    #[serde(default, skip_serializing_if = "is_default")]
    pub controller: ControllerKind,
    /// The broker that is the controller at the start of the scenario. Trial starts this broker first. It then creates
    /// the `/controller` znode, or wins the first election in KRaft combined mode. Default: the first broker. Ignored
    /// if the KRaft controllers are separate nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub controller_at: Option<String>,
    /// The KRaft controllers: a number, a list of names, or `combined`. `3` means `controller-101` to `controller-103`;
    /// ids that brokers use are skipped. With `combined`, each broker process is also a controller. Default: 3. Ignored
    /// with ZooKeeper.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub controllers: Option<Controllers>,
    /// With `"controllers": "combined"`, the brokers that are also controllers. Default: all brokers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[serde(with = "As::<List<String>>")]
    pub combined_brokers: Vec<String>,
    /// The controllers that are voters from the start; requires `kraft.version` 1. The other controllers are observers
    /// until `add_voter` adds them. Default: all controllers.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[serde(default, with = "As::<Option<List<String>>>")]
    pub initial_controllers: Option<Vec<String>>,
    /// Overrides the feature levels that the KRaft storage is formatted with. An older `metadata.version`, such as
    /// `3.7` or `3.7-IV4`, simulates an upgrade of only the binaries. `kraft.version` 1 allows voters to be added and
    /// removed. Default: the levels of the Kafka release. Ignored with ZooKeeper.
    #[serde(default, skip_serializing_if = "Table::is_empty")]
    pub features: Table<Setting>,
    /// The brokers: a number, a list of names, or an object that maps each name to that broker's settings. `3` means
    /// `broker-0` to `broker-2`.
    pub brokers: Brokers,
    /// Settings that apply to every broker. Separate KRaft controllers also have them, unless `controller_settings` is
    /// given.
    #[serde(default, skip_serializing_if = "Table::is_empty")]
    pub settings: Table<Setting>,
    /// The settings of the separate KRaft controllers, which then take nothing from `settings`. A list describes
    /// different controllers differently: an entry with the key `of` applies only to that controller.
    #[serde(default, skip_serializing_if = "is_default")]
    pub controller_settings: Many<ControllerSettings>,
    /// The topics that exist at the start of the scenario. Internal topics, and topics that a client creates by
    /// asking for them, need no entry.
    #[serde(default, skip_serializing_if = "Table::is_empty")]
    pub topics: Table<TopicSpec>,
    /// If false, no simulated client creates a missing topic, as in formats 1 and 2. Real clients still do.
    /// Default: true.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub clients_create_topics: Option<bool>,
    /// The latency, jitter and bandwidth of the network, its DNS, and its vacant addresses.
    #[serde(default, skip_serializing_if = "is_default")]
    pub network: Network,
    /// The host that servers advertise on each listener. Default: their names.
    #[serde(default, skip_serializing_if = "is_default")]
    pub advertise: Listeners,
    /// The behaviour of the disks of all nodes.
    #[serde(default, skip_serializing_if = "is_default")]
    pub disks: Disks,
    /// Defaults for all consumers. A consumer's entry in `clients` overrides them.
    #[serde(default, skip_serializing_if = "is_default")]
    pub consumers: ClientSpec,
    /// The producers (`producer-1`) and consumers (`consumer-1`), each with its settings. A client can have its own
    /// name, such as `billing-app`, if it has a key that only producers or only consumers have.
    #[serde(default, skip_serializing_if = "Table::is_empty")]
    pub clients: Table<ClientSpec>,
    /// Lets some nodes run a different Kafka release from the rest of the cluster. Maps a node name, `brokers`,
    /// `clients` or `controllers` to a release.
    #[serde(default, skip_serializing_if = "Table::is_empty")]
    pub eras: Table<String>,
    /// The hardware of the brokers from the end of start-up, with the keys of a `machines` step. A list describes
    /// different brokers differently. Without it, brokers have unlimited capacity.
    #[serde(default, skip_serializing_if = "is_default")]
    pub machines: Many<Machines>,
    /// How the applications of group members behave from the start, with the keys of an `application` step. A list
    /// describes different members differently.
    #[serde(default, skip_serializing_if = "is_default")]
    pub application: Many<Application>,
    /// The ACLs that exist before the clients with a user start, with the keys of a `grant_acl` step.
    #[serde(default, skip_serializing_if = "is_default")]
    pub acls: Many<AclStep>,
}

/// How the cluster stores its metadata: in ZooKeeper or with KRaft.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase", remote = "Self")]
pub enum ControllerKind {
    /// ZooKeeper, with a broker elected as the controller. Releases from 4.0 on have no ZooKeeper and use KRaft
    /// instead.
    #[default]
    ZooKeeper,
    /// KRaft: a quorum of controllers with a metadata log. Requires 3.3.1 or later.
    KRaft,
}

/// The controllers of a KRaft quorum.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Controllers {
    /// Controllers that are separate nodes, by name: `controller-101`.
    Apart(Vec<String>),
    /// Each broker is also a controller (`process.roles=broker,controller`).
    Combined,
}

/// The value of a scenario's `controllers` key that makes each broker also a KRaft controller.
const COMBINED: &str = "combined";

/// The node id of the first KRaft controller, if the scenario file gives only the number of controllers and not their
/// names.
const FIRST_CONTROLLER: u64 = 101;

impl Cluster {
    /// Returns whether simulated clients ask the brokers to create missing topics.
    pub(crate) fn lets_clients_create_topics(&self) -> bool {
        self.clients_create_topics.unwrap_or(true)
    }

    /// Returns the names of the dedicated KRaft controllers (those that are not also brokers). If the scenario file
    /// gives only a count, the controllers are numbered from 101, skipping ids that brokers use.
    pub fn controller_names(&self) -> Vec<String> {
        let controllers = self.controllers.clone().unwrap_or_default();
        let count = controllers.apart().len();
        if controllers != Controllers::numbered(count as u64) {
            return controllers.apart().to_vec();
        }
        let free = (FIRST_CONTROLLER..).filter(|id| self.brokers.0.get(&format!("broker-{id}")).is_none());
        free.take(count).map(|id| format!("controller-{id}")).collect()
    }
}

impl Default for Controllers {
    fn default() -> Controllers {
        Controllers::numbered(3)
    }
}

impl Controllers {
    pub(crate) fn numbered(count: u64) -> Controllers {
        Controllers::Apart(
            (FIRST_CONTROLLER..FIRST_CONTROLLER + count).map(|id| format!("controller-{id}")).collect(),
        )
    }

    /// Returns the names of the dedicated KRaft controllers. The list is empty if the brokers are also the controllers.
    pub fn apart(&self) -> &[String] {
        match self {
            Controllers::Apart(names) => names,
            Controllers::Combined => &[],
        }
    }

    /// Returns the node id in a controller name: 101 for `controller-101`.
    pub fn id(name: &str) -> Option<i32> {
        let digits = name.strip_prefix("controller-")?;
        let id: i32 = digits.parse().ok()?;
        (id.to_string() == digits && id <= BROKER_ID).then_some(id)
    }

    fn checked(names: Vec<String>) -> Result<Controllers, String> {
        if names.is_empty() || names.len() as u64 > CONTROLLERS {
            return Err(format!("a KRaft quorum must have 1 to {CONTROLLERS} controllers"));
        }
        for (index, name) in names.iter().enumerate() {
            if Controllers::id(name).is_none() {
                return Err(format!(
                    "`{name}` is not a valid controller name; expected `controller-` and an id: `controller-101`"
                ));
            }
            if names[..index].contains(name) {
                return Err(format!("the controller `{name}` is listed twice"));
            }
        }
        Ok(Controllers::Apart(names))
    }
}

impl<'de> de::Deserialize<'de> for Controllers {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Forms;
        impl<'de> Visitor<'de> for Forms {
            type Value = Controllers;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(
                    "the number of KRaft controllers, a list of their names, or `combined` (combined mode)",
                )
            }
            fn visit_u64<E: Error>(self, count: u64) -> Result<Controllers, E> {
                Controllers::checked(Controllers::numbered(count.min(CONTROLLERS + 1)).apart().to_vec())
                    .map_err(E::custom)
            }
            fn visit_str<E: Error>(self, word: &str) -> Result<Controllers, E> {
                if let Ok(count) = word.trim().parse() {
                    return self.visit_u64(count);
                }
                match word {
                    COMBINED => Ok(Controllers::Combined),
                    _ if Controllers::id(word).is_some() => Ok(Controllers::Apart(vec![word.to_owned()])),
                    _ => Err(E::invalid_value(de::Unexpected::Str(word), &self)),
                }
            }
            fn visit_seq<A: SeqAccess<'de>>(self, list: A) -> Result<Controllers, A::Error> {
                let names = Vec::deserialize(de::value::SeqAccessDeserializer::new(list))?;
                Controllers::checked(names).map_err(A::Error::custom)
            }
        }
        deserializer.deserialize_any(Forms)
    }
}

impl Serialize for Controllers {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Controllers::Combined => serializer.serialize_str(COMBINED),
            Controllers::Apart(names) if *self == Controllers::numbered(names.len() as u64) => {
                serializer.serialize_u64(names.len() as u64)
            }
            Controllers::Apart(names) => names.serialize(serializer),
        }
    }
}

impl JsonSchema for Controllers {
    fn schema_name() -> Cow<'static, str> {
        "Controllers".into()
    }
    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let name = json_schema!({ "type": "string", "pattern": "^controller-(0|[1-9][0-9]{0,2}|1000)$" });
        json_schema!({
            "anyOf": [
                { "type": "integer", "minimum": 1, "maximum": CONTROLLERS },
                { "const": COMBINED },
                name,
                {
                    "type": "array", "uniqueItems": true, "minItems": 1, "maxItems": CONTROLLERS, "items": name
                }
            ]
        })
    }
}

/// The brokers by name, each with its own settings.
#[derive(Clone, PartialEq, Debug)]
pub struct Brokers(pub Table<Table<Setting>>);

/// Returns the broker id in a broker name: 2 for `broker-2`.
pub fn broker_id(name: &str) -> Option<i32> {
    let digits = name.strip_prefix("broker-")?;
    let id: i32 = digits.parse().ok()?;
    (id.to_string() == digits && id <= BROKER_ID).then_some(id)
}

fn check_broker(name: &str) -> Result<(), String> {
    match broker_id(name) {
        Some(_) => Ok(()),
        None => Err(format!(
            "`{name}` is not a valid broker name; expected `broker-` and an id from 0 to \
                 {BROKER_ID}: `broker-1`"
        )),
    }
}

impl<'de> de::Deserialize<'de> for Brokers {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Forms;
        fn checked<E: Error>(table: Table<Table<Setting>>) -> Result<Brokers, E> {
            if table.0.is_empty() {
                return Err(E::custom("a cluster must have at least one broker"));
            }
            if table.0.len() as u64 > BROKERS {
                return Err(E::custom(format!("a cluster can have at most {BROKERS} brokers")));
            }
            table.names().try_for_each(check_broker).map_err(E::custom)?;
            Ok(Brokers(table))
        }
        impl<'de> Visitor<'de> for Forms {
            type Value = Brokers;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(
                    "a number of brokers, a list of broker names, or a map from broker name to settings",
                )
            }
            fn visit_u64<E: Error>(self, count: u64) -> Result<Brokers, E> {
                if count > BROKERS {
                    return Err(E::custom(format!("a cluster can have at most {BROKERS} brokers")));
                }
                checked(Table((0..count).map(|id| (format!("broker-{id}"), Table::default())).collect()))
            }
            fn visit_str<E: Error>(self, name: &str) -> Result<Brokers, E> {
                if let Ok(count) = name.trim().parse() {
                    return self.visit_u64(count);
                }
                if broker_id(name).is_none() {
                    return Err(E::invalid_type(de::Unexpected::Str(name), &self));
                }
                checked(Table(vec![(name.to_owned(), Table::default())]))
            }
            fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Brokers, A::Error> {
                let mut table = Table::default();
                while let Some(name) = list.next_element::<String>()? {
                    table.add(name, Table::default()).map_err(A::Error::custom)?;
                }
                checked(table)
            }
            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Brokers, A::Error> {
                let mut table = Table::deserialize(de::value::MapAccessDeserializer::new(map))?;
                table.0.shared_sort_by_key(|(name, _)| broker_id(name));
                checked(table)
            }
        }
        deserializer.deserialize_any(Forms)
    }
}

impl JsonSchema for Brokers {
    fn schema_name() -> Cow<'static, str> {
        "Brokers".into()
    }
    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let name = "^broker-(0|[1-9][0-9]{0,2}|1000)$";
        json_schema!({
            "anyOf": [
                { "type": "integer", "minimum": 1, "maximum": BROKERS },
                {
                    "type": "array", "uniqueItems": true, "minItems": 1, "maxItems": BROKERS,
                    "items": { "type": "string", "pattern": name }
                },
                {
                    "type": "object", "minProperties": 1, "maxProperties": BROKERS,
                    "propertyNames": { "pattern": name },
                    "additionalProperties": generator.subschema_for::<Table<Setting>>()
                },
                { "type": "string", "pattern": name }
            ]
        })
    }
}

/// A topic: its partitions, replicas and settings.
#[derive(Clone, PartialEq, Debug, Default, Serialize)]
pub struct TopicSpec {
    /// The broker ids of each partition's replicas, preferred leader first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub assignment: Option<Vec<Vec<i32>>>,
    /// The number of partitions. Their replicas are placed by Kafka's assignment algorithm. Default: `num.partitions`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub partitions: Option<i32>,
    /// The number of replicas of each partition. Default: `default.replication.factor`.
    #[serde(rename = "replication-factor", skip_serializing_if = "Option::is_none")]
    pub replication_factor: Option<i16>,
    /// The topic's settings, by their Kafka names.
    #[serde(flatten)]
    pub settings: Table<Setting>,
}

impl TopicSpec {
    /// Deserializes a topic from its JSON object in a scenario file.
    ///
    /// This function reads `assignment`, `partitions` and `replication-factor` itself. It passes unknown keys to the
    /// callback `other`, which returns true if it has read the key's value. If the callback returns false, the key is
    /// stored as a Kafka topic setting.
    pub fn read<'de, A: MapAccess<'de>>(
        map: &mut A,
        mut other: impl FnMut(&str, &mut A) -> Result<bool, A::Error>,
    ) -> Result<TopicSpec, A::Error> {
        let mut spec = TopicSpec::default();
        while let Some(key) = map.next_key::<String>()? {
            let known = match key.as_str() {
                "assignment" => tagged::once(&mut spec.assignment, &key, map)?,
                "partitions" => tagged::once(&mut spec.partitions, &key, map)?,
                "replication-factor" => tagged::once(&mut spec.replication_factor, &key, map)?,
                // Reject a `settings` key inside a topic with a specific error message. The mistake is easy to make,
                // because scenario files do nest broker settings under `settings`.
                "settings" => {
                    let how = "topic settings are not nested; write them next to `partitions`: \"min.insync.replicas\": 2";
                    return Err(A::Error::custom(how));
                }
                _ => other(&key, map)?,
            };
            if !known {
                let value = map.next_value()?;
                spec.settings.add(key, value).map_err(A::Error::custom)?;
            }
        }
        Ok(spec)
    }

    /// Returns the number of partitions of the topic.
    pub fn partition_count(&self) -> i32 {
        match &self.assignment {
            Some(assignment) => assignment.len() as i32,
            None => self.partitions.unwrap_or(1),
        }
    }
}

impl<'de> de::Deserialize<'de> for TopicSpec {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Spec;
        impl<'de> Visitor<'de> for Spec {
            type Value = TopicSpec;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(
                    "a topic object with either `assignment`, or `partitions` and `replication-factor`, \
                     plus any topic settings",
                )
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<TopicSpec, A::Error> {
                TopicSpec::read(&mut map, |_, _| Ok(false))
            }
        }
        deserializer.deserialize_map(Spec)
    }
}

impl JsonSchema for TopicSpec {
    fn schema_name() -> Cow<'static, str> {
        "Topic".into()
    }
    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "type": "object",
            "description": "A topic: either `assignment`, or `partitions` and `replication-factor`. Other keys are \
                 Kafka topic settings.",
            "properties": {
                "assignment": {
                    "type": "array", "minItems": 1, "maxItems": PARTITIONS,
                    "items": {
                        "type": "array", "minItems": 1, "uniqueItems": true, "items": { "type": "integer" }
                    },
                    "description": "The broker ids of each partition's replicas, preferred leader first."
                },
                "partitions": {
                    "type": "integer", "minimum": 1, "maximum": PARTITIONS,
                    "description": "The number of partitions, whose replicas are placed as Kafka places them. \
                         Default: `num.partitions`."
                },
                "replication-factor": {
                    "type": "integer", "minimum": 1, "maximum": BROKERS,
                    "description": "The number of replicas of each partition. Default: `default.replication.factor`."
                }
            },
            "additionalProperties": generator.subschema_for::<Setting>(),
            "not": {
                "required": ["assignment"],
                "anyOf": [{ "required": ["partitions"] }, { "required": ["replication-factor"] }]
            }
        })
    }
}

/// The entry of a producer or a consumer in a scenario file. Its name or its keys determine which it is.
#[derive(Clone, PartialEq, Debug, Default, Serialize)]
pub struct ClientSpec {
    /// The partitions that are assigned to the consumer at the start of the scenario.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub assign: Option<Many<Partition>>,
    /// The position at which the consumer starts to read its assigned partitions.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<StartWord>,
    /// The topics that the consumer subscribes to at the start of the scenario.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub subscribe: Option<Many<String>>,
    /// A custom partition assignor that replaces Kafka's built-in assignors.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub assignor: Option<OwnAssignor>,
    /// How long the application of a group member takes to process each record.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub processing: Option<Span>,
    /// When the application commits offsets explicitly.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub commits: Option<CommitsWord>,
    /// The number of worker threads that the application has in addition to the polling thread.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub threads: Option<u32>,
    /// Whether the application pauses the partitions whose records its worker threads are processing.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pauses: Option<bool>,
    /// Whether the consumer application deduplicates records by key, so that each key counts as processed only once.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub once_per_key: Option<bool>,
    /// The client's settings, by their Kafka names.
    #[serde(flatten)]
    pub settings: Table<Setting>,
}

impl ClientSpec {
    /// Returns this client's configuration, with each missing value taken from the defaults in `all`. A consumer with
    /// manually assigned partitions (`assign`) does not inherit the default topic subscription (`subscribe`).
    pub fn over(&self, all: &ClientSpec) -> ClientSpec {
        let mut spec = self.clone();
        if spec.assign.is_none() {
            spec.subscribe = spec.subscribe.or_else(|| all.subscribe.clone());
        }
        if spec.subscribe.is_none() {
            spec.assign = spec.assign.or_else(|| all.assign.clone());
            spec.from = spec.from.or(all.from);
        }
        spec.assignor = spec.assignor.or_else(|| all.assignor.clone());
        spec.processing = spec.processing.or(all.processing);
        spec.commits = spec.commits.or(all.commits);
        spec.threads = spec.threads.or(all.threads);
        spec.pauses = spec.pauses.or(all.pauses);
        spec.once_per_key = spec.once_per_key.or(all.once_per_key);
        let own = &self.settings;
        let others = all.settings.0.iter().filter(|(name, _)| own.get(name).is_none());
        spec.settings.0.extend(others.cloned());
        spec
    }
}

/// The keys in a consumer's entry of a scenario file that configure its application rather than the Kafka client.
pub const OF_APPLICATIONS: [&str; 5] = ["processing", "commits", "threads", "pauses", "once_per_key"];

impl ClientSpec {
    /// Sets one option of the simulated consumer application, such as its number of worker threads. `key` must be one
    /// of the option names in [`OF_APPLICATIONS`].
    ///
    /// # Errors
    /// Returns a message if `value` is not valid for the key.
    pub fn change_application(&mut self, key: &str, value: &str) -> Result<(), String> {
        let bare = serde_json::from_str(value).ok().filter(|json: &serde_json::Value| !json.is_string());
        let value = bare.unwrap_or_else(|| value.into());
        let said = json::from_value::<ClientSpec>(&serde_json::json!({ key: value }));
        let said = said.map_err(|error| error.to_string())?;
        self.processing = said.processing.or(self.processing);
        self.commits = said.commits.or(self.commits);
        self.threads = said.threads.or(self.threads);
        self.pauses = said.pauses.or(self.pauses);
        self.once_per_key = said.once_per_key.or(self.once_per_key);
        Ok(())
    }
}

impl<'de> de::Deserialize<'de> for ClientSpec {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Spec;
        impl<'de> Visitor<'de> for Spec {
            type Value = ClientSpec;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(
                    "an object with the Kafka settings of a producer or consumer. Extra keys for a consumer: \
                     `assign`, `from`; or, for a group member: `subscribe`, `assignor`, `processing`, \
                     `commits`, `threads`, `pauses`, `once_per_key`",
                )
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<ClientSpec, A::Error> {
                let mut spec = ClientSpec::default();
                while let Some(key) = map.next_key::<String>()? {
                    match key.as_str() {
                        "assign" => drop(tagged::once(&mut spec.assign, &key, &mut map)?),
                        "from" => drop(tagged::once(&mut spec.from, &key, &mut map)?),
                        "subscribe" => drop(tagged::once(&mut spec.subscribe, &key, &mut map)?),
                        "assignor" => drop(tagged::once(&mut spec.assignor, &key, &mut map)?),
                        "processing" => drop(tagged::once(&mut spec.processing, &key, &mut map)?),
                        "commits" => drop(tagged::once(&mut spec.commits, &key, &mut map)?),
                        "threads" => drop(tagged::once(&mut spec.threads, &key, &mut map)?),
                        "pauses" => drop(tagged::once(&mut spec.pauses, &key, &mut map)?),
                        "once_per_key" => drop(tagged::once(&mut spec.once_per_key, &key, &mut map)?),
                        _ => {
                            let value = map.next_value()?;
                            spec.settings.add(key, value).map_err(A::Error::custom)?;
                        }
                    }
                }
                Ok(spec)
            }
        }
        deserializer.deserialize_map(Spec)
    }
}

impl JsonSchema for ClientSpec {
    fn schema_name() -> Cow<'static, str> {
        "Client".into()
    }
    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let described = |mut schema: Schema, description: &str| {
            schema.insert("description".to_owned(), description.into());
            schema
        };
        json_schema!({
            "type": "object",
            "description": "The Kafka settings of a producer or consumer. A consumer may also have `assign` and \
                 `from`. One with a `group.id` may instead have the other keys, which describe its application.",
            "properties": {
                "assign": described(
                    generator.subschema_for::<Many<Partition>>(),
                    "The partitions to read. With a `group.id`, the consumer commits under that id without joining.",
                ),
                "from": described(
                    generator.subschema_for::<StartWord>(),
                    "The start position in those partitions, as `start` in the step `consume`.",
                ),
                "subscribe": described(
                    generator.subschema_for::<Many<String>>(),
                    "The topics that the consumer subscribes to at the start.",
                ),
                "assignor": described(
                    generator.subschema_for::<OwnAssignor>(),
                    "A custom assignor, which all members must have: `everything-to-everyone`, or a map from each \
                     consumer to its partitions.",
                ),
                "processing": described(
                    generator.subschema_for::<Span>(),
                    "The time that the application needs for each record. Default: none.",
                ),
                "commits": described(
                    generator.subschema_for::<CommitsWord>(),
                    "When the application commits explicitly. Default: `never`.",
                ),
                "threads": described(
                    generator.subschema_for::<u32>(),
                    "The number of worker threads, which process records while the application keeps polling. With \
                     0, the default, the polling thread processes them.",
                ),
                "pauses": described(
                    generator.subschema_for::<bool>(),
                    "Whether a partition is paused while worker threads process its records.",
                ),
                "once_per_key": described(
                    generator.subschema_for::<bool>(),
                    "Whether the application stores each key together with its result, in a table that the group \
                     shares, and skips keys that are already there.",
                )
            },
            "additionalProperties": generator.subschema_for::<Setting>()
        })
    }
}

/// The disks of all nodes.
#[derive(Clone, PartialEq, Debug, Default, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Disks {
    /// Which file operations (create, rename, delete, truncate) an fsync makes durable.
    #[serde(default, skip_serializing_if = "is_default")]
    pub journal: JournalWord,
    /// How long a flush of a file or a directory takes. Default: 500 us.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub flush: Option<Span>,
    /// How long data stays unflushed before the operating system writes it to disk. Default: 30 s.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub written_back: Option<WrittenBack>,
}

/// Which file operations (create, rename, delete, truncate) become durable when a file or directory is flushed.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case", remote = "Self")]
pub enum JournalWord {
    /// Any fsync makes all earlier file creations, renames, deletions and truncations durable, as with the single
    /// ordered journal of ext4 and XFS.
    #[default]
    InOrder,
    /// A flush makes only the changes of the flushed file or directory durable. POSIX guarantees no more than this.
    Strict,
}

objects!(Cluster, Disks);
words!(ControllerKind, JournalWord);
