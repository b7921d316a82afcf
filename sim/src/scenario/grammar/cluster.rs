//! The cluster of a scenario: brokers, topics, clients, network, disks, and who runs which release.
//!
//! Settings stand by Kafka's own names, beside the few words of ours (`assignment`, `assign`, `from`); those have no
//! dots, and where Kafka has a setting of the same kind they are its names (`partitions`, `replication-factor`).

use crate::limits::CONTROLLERS as MOST_CONTROLLERS;
use crate::scenario::groups::CommitsWord;
use crate::scenario::own_assignor::OwnAssignor;
use crate::scenario::step::StartWord;
use crate::scenario::strict::{is_default, objects, words};
use crate::scenario::text::tagged;
use crate::scenario::words::{Many, Partition, Setting, Span, Table, WrittenBack};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{self, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::fmt;

pub use crate::limits::{
    BROKER_ID as LARGEST_BROKER_ID, BROKERS as MOST_BROKERS, PARTITIONS as MOST_PARTITIONS,
};

/// The cluster.
#[derive(Clone, PartialEq, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Cluster {
    /// What kind of controller it has.
    #[serde(default, skip_serializing_if = "is_default")]
    pub controller: ControllerKind,
    /// The broker that is the controller when the story begins. It starts first, and so wins `/controller`, or the election of
    /// a quorum of `combined` nodes. The first broker if left out. Where controllers are nodes of their own it says nothing.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub controller_at: Option<String>,
    /// The controllers of a quorum: a number (`3`: `controller-101` to `controller-103`), a list of names, or `combined`: each
    /// broker is a controller, too, in the same process. Three if left out. A number skips the ids of brokers. Without
    /// a quorum they do not exist.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub controllers: Option<Controllers>,
    /// With `kraft.version` 1 the controllers that vote from the beginning; the others only read until they are added. All if left
    /// out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub initial_controllers: Option<Vec<String>>,
    /// Levels of features with which a quorum's disks were formatted, where not with those of the release: a cluster whose
    /// binaries were upgraded keeps its `metadata.version` (`3.7` or `3.7-IV4`), and with `kraft.version` 1 controllers can come
    /// and go. Without a quorum they say nothing.
    #[serde(default, skip_serializing_if = "Table::is_empty")]
    pub features: Table<Setting>,
    /// A number (`3`: `broker-0` to `broker-2`), a list of names, or an object of names and their settings.
    pub brokers: Brokers,
    /// Settings of every broker.
    #[serde(default, skip_serializing_if = "Table::is_empty")]
    pub settings: Table<Setting>,
    /// Topics that exist when the story begins.
    #[serde(default, skip_serializing_if = "Table::is_empty")]
    pub topics: Table<TopicSpec>,
    /// The network.
    #[serde(default, skip_serializing_if = "is_default")]
    pub network: Network,
    /// The disks of all nodes.
    #[serde(default, skip_serializing_if = "is_default")]
    pub disks: Disks,
    /// What all consumers have, unless their own entry says otherwise.
    #[serde(default, skip_serializing_if = "is_default")]
    pub consumers: ClientSpec,
    /// Producers (`producer-1`) and consumers (`consumer-1`).
    #[serde(default, skip_serializing_if = "Table::is_empty")]
    pub clients: Table<ClientSpec>,
    /// Releases of single nodes, or of all `brokers`, `clients` or `controllers`, that differ from the era of the run.
    #[serde(default, skip_serializing_if = "Table::is_empty")]
    pub eras: Table<String>,
}

/// What keeps the cluster's metadata.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase", remote = "Self")]
pub enum ControllerKind {
    /// ZooKeeper, and a controller elected through it. From 4.0 on, where there is none, a quorum of controllers.
    #[default]
    ZooKeeper,
    /// A quorum of controllers and its metadata log, from 3.3.1 on.
    KRaft,
}

/// The controllers of a quorum.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Controllers {
    /// Nodes of their own, by name: `controller-101`.
    Apart(Vec<String>),
    /// The brokers (`process.roles=broker,controller`).
    Combined,
}

/// The word for combined nodes.
const COMBINED: &str = "combined";

/// The id of the first controller that a number stands for.
const FIRST_CONTROLLER: u64 = 101;

impl Cluster {
    /// The names of the controllers that are separate nodes. Controllers that are only counted get the first ids from
    /// 101 on that no broker has.
    pub(crate) fn controller_names(&self) -> Vec<String> {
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

    /// Those that are nodes of their own.
    pub fn apart(&self) -> &[String] {
        match self {
            Controllers::Apart(names) => names,
            Controllers::Combined => &[],
        }
    }

    /// The id of a controller of this name: `controller-101` is 101.
    pub fn id(name: &str) -> Option<i32> {
        let digits = name.strip_prefix("controller-")?;
        let id: i32 = digits.parse().ok()?;
        (id.to_string() == digits && (0..=LARGEST_BROKER_ID).contains(&id)).then_some(id)
    }

    fn checked(names: Vec<String>) -> Result<Controllers, String> {
        if names.is_empty() || names.len() as u64 > MOST_CONTROLLERS {
            return Err(format!("a quorum has 1 to {MOST_CONTROLLERS} controllers"));
        }
        for (index, name) in names.iter().enumerate() {
            if Controllers::id(name).is_none() {
                return Err(format!(
                    "`{name}` is not a name for a controller; expected `controller-` and an id: `controller-101`"
                ));
            }
            if names[..index].contains(name) {
                return Err(format!("`{name}` stands there twice"));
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
                f.write_str("a number of controllers, a list of names, or `combined`")
            }
            fn visit_u64<E: Error>(self, count: u64) -> Result<Controllers, E> {
                Controllers::checked(Controllers::numbered(count.min(MOST_CONTROLLERS + 1)).apart().to_vec())
                    .map_err(E::custom)
            }
            fn visit_str<E: Error>(self, word: &str) -> Result<Controllers, E> {
                match word {
                    COMBINED => Ok(Controllers::Combined),
                    _ => Err(E::invalid_value(de::Unexpected::Str(word), &self)),
                }
            }
            fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Controllers, A::Error> {
                let mut names = Vec::new();
                while let Some(name) = list.next_element::<String>()? {
                    names.push(name);
                }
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
        json_schema!({
            "anyOf": [
                { "type": "integer", "minimum": 1, "maximum": MOST_CONTROLLERS },
                { "const": COMBINED },
                {
                    "type": "array", "uniqueItems": true, "minItems": 1, "maxItems": MOST_CONTROLLERS,
                    "items": { "type": "string", "pattern": "^controller-(0|[1-9][0-9]{0,2}|1000)$" }
                }
            ]
        })
    }
}

/// The brokers, by name, with settings of their own.
#[derive(Clone, PartialEq, Debug)]
pub struct Brokers(pub Table<Table<Setting>>);

/// The id of a broker of this name: `broker-2` is 2.
pub fn broker_id(name: &str) -> Option<i32> {
    let digits = name.strip_prefix("broker-")?;
    let id: i32 = digits.parse().ok()?;
    (id.to_string() == digits && id <= LARGEST_BROKER_ID).then_some(id)
}

fn check_broker(name: &str) -> Result<(), String> {
    match broker_id(name) {
        Some(_) => Ok(()),
        None => Err(format!(
            "`{name}` is not a name for a broker; expected `broker-` and an id from 0 to {LARGEST_BROKER_ID}: `broker-1`"
        )),
    }
}

impl<'de> de::Deserialize<'de> for Brokers {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Forms;
        fn checked<E: Error>(table: Table<Table<Setting>>) -> Result<Brokers, E> {
            if table.0.is_empty() {
                return Err(E::custom("a cluster has at least one broker"));
            }
            if table.0.len() as u64 > MOST_BROKERS {
                return Err(E::custom(format!("a cluster has at most {MOST_BROKERS} brokers")));
            }
            table.names().try_for_each(check_broker).map_err(E::custom)?;
            Ok(Brokers(table))
        }
        impl<'de> Visitor<'de> for Forms {
            type Value = Brokers;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a number of brokers, a list of names, or an object of names and settings")
            }
            fn visit_u64<E: Error>(self, count: u64) -> Result<Brokers, E> {
                if count > MOST_BROKERS {
                    return Err(E::custom(format!("a cluster has at most {MOST_BROKERS} brokers")));
                }
                checked(Table((0..count).map(|id| (format!("broker-{id}"), Table::default())).collect()))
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
                table.0.sort_by_key(|(name, _)| broker_id(name));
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
                { "type": "integer", "minimum": 1, "maximum": MOST_BROKERS },
                {
                    "type": "array", "uniqueItems": true, "minItems": 1, "maxItems": MOST_BROKERS,
                    "items": { "type": "string", "pattern": name }
                },
                {
                    "type": "object", "minProperties": 1, "maxProperties": MOST_BROKERS,
                    "propertyNames": { "pattern": name },
                    "additionalProperties": generator.subschema_for::<Table<Setting>>()
                }
            ]
        })
    }
}

/// A topic: where its replicas are, and its settings.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct TopicSpec {
    /// Broker ids of each partition's replicas, preferred leader first.
    pub assignment: Option<Vec<Vec<i32>>>,
    /// How many partitions, to be placed as Kafka places them; `num.partitions` if left out.
    pub partitions: Option<i32>,
    /// How many replicas of each; `default.replication.factor` if left out.
    pub replication_factor: Option<i16>,
    /// Its settings, by Kafka's names.
    pub settings: Table<Setting>,
}

impl TopicSpec {
    /// Reads the entries of an object. `other` reads the value of a key that it knows.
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
                // Where a cluster has its brokers'.
                "settings" => {
                    let how = "a topic has its settings beside `partitions`: \"min.insync.replicas\": 2";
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

    /// How many partitions it has.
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
                f.write_str("a topic: `assignment`, or `partitions` and `replication-factor`, and settings")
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
            "description": "A topic: `assignment`, or `partitions` and `replication-factor`; its settings by Kafka's names.",
            "properties": {
                "assignment": {
                    "type": "array", "minItems": 1, "maxItems": MOST_PARTITIONS,
                    "items": {
                        "type": "array", "minItems": 1, "uniqueItems": true, "items": { "type": "integer" }
                    },
                    "description": "Broker ids of each partition's replicas, preferred leader first."
                },
                "partitions": { "type": "integer", "minimum": 1, "maximum": MOST_PARTITIONS },
                "replication-factor": { "type": "integer", "minimum": 1, "maximum": MOST_BROKERS }
            },
            "additionalProperties": generator.subschema_for::<Setting>(),
            "not": {
                "required": ["assignment"],
                "anyOf": [{ "required": ["partitions"] }, { "required": ["replication-factor"] }]
            }
        })
    }
}

/// A producer or a consumer; its name says which.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct ClientSpec {
    /// A consumer's partitions from the beginning of the story.
    pub assign: Option<Many<Partition>>,
    /// Where it starts on them.
    pub from: Option<StartWord>,
    /// The topics it reads as a member of its group, from the beginning of the story.
    pub subscribe: Option<Many<String>>,
    /// An assignor of its own, in the place of Kafka's.
    pub assignor: Option<OwnAssignor>,
    /// How long its application works on each record, if it is in a group.
    pub processing: Option<Span>,
    /// When its application commits by itself.
    pub commits: Option<CommitsWord>,
    /// How many threads its application has beside the one that polls.
    pub threads: Option<u32>,
    /// Whether its application pauses the partitions that its threads work on.
    pub pauses: Option<bool>,
    /// Whether its application keeps the keys of what it has done.
    pub once_per_key: Option<bool>,
    /// Its settings, by Kafka's names.
    pub settings: Table<Setting>,
}

impl ClientSpec {
    /// Its own entry over what all have. Who is assigned partitions does not subscribe.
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

/// What may be said of the application of a consumer in a group.
pub const OF_APPLICATIONS: [&str; 5] = ["processing", "commits", "threads", "pauses", "once_per_key"];

impl ClientSpec {
    /// Says something else of its application than the file does.
    ///
    /// # Errors
    /// Why the value cannot be.
    pub fn change_application(&mut self, key: &str, value: &str) -> Result<(), String> {
        let bare = serde_json::from_str(value).ok().filter(|json: &serde_json::Value| !json.is_string());
        let value = bare.unwrap_or_else(|| value.into());
        let said = serde_json::from_value::<ClientSpec>(serde_json::json!({ key: value }));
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
                f.write_str("the settings of a client; of a consumer also `assign` and `from`, or `subscribe`, `assignor`, `processing`, `commits`, `threads`, `pauses` and `once_per_key`")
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
        json_schema!({
            "type": "object",
            "description": "Settings of a producer or consumer by Kafka's names; a consumer may have `assign` and `from`, one with a `group.id` instead `subscribe`, `assignor`, `processing`, `commits`, `threads`, `pauses` and `once_per_key`.",
            "properties": {
                "assign": generator.subschema_for::<Many<Partition>>(),
                "from": generator.subschema_for::<StartWord>(),
                "subscribe": generator.subschema_for::<Many<String>>(),
                "assignor": generator.subschema_for::<OwnAssignor>(),
                "processing": generator.subschema_for::<Span>(),
                "commits": generator.subschema_for::<CommitsWord>(),
                "threads": generator.subschema_for::<u32>(),
                "pauses": generator.subschema_for::<bool>(),
                "once_per_key": generator.subschema_for::<bool>()
            },
            "additionalProperties": generator.subschema_for::<Setting>()
        })
    }
}

/// The network between all nodes.
#[derive(Clone, PartialEq, Debug, Default, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Network {
    /// One way; 1 ms if left out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub latency: Option<Span>,
    /// Added to it, drawn between nothing and this by every seed but 0; 1 ms if left out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub jitter: Option<Span>,
    /// Bytes a second in each direction of a connection; unbounded if left out.
    #[schemars(range(min = 1))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bandwidth: Option<u64>,
}

/// The disks of all nodes.
#[derive(Clone, PartialEq, Debug, Default, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
pub struct Disks {
    /// What a flush does for the names of files.
    #[serde(default, skip_serializing_if = "is_default")]
    pub journal: JournalWord,
    /// What a flush of a file or of a directory takes; 500 us if left out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub flush: Option<Span>,
    /// How long something is not flushed before the operating system writes it back by itself; 30 s if left out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub written_back: Option<WrittenBack>,
}

/// Which operations on names, and which truncations, a flush makes durable.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case", remote = "Self")]
pub enum JournalWord {
    /// Every earlier one, whatever was flushed: one journal in order (ext4, XFS).
    #[default]
    InOrder,
    /// Only those of a directory, or of a file, that was flushed itself: all that POSIX promises.
    Strict,
}

objects!(Cluster, Network, Disks);
words!(ControllerKind, JournalWord);
