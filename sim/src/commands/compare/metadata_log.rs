//! Formats KRaft metadata records, so that the real and the simulated cluster can be compared. Each comparison covers
//! the records that were appended during one step of a recording.
//!
//! Records are grouped by the partition, broker or topic that they are about. Each group is compared separately. The
//! order within a group is deterministic, but the batching and timing of records are not.
//!
//! The comparison ignores random ids, producer id blocks and broker epochs. A broker epoch is an offset in the metadata
//! log, and the real cluster's log is older than the recording.

use super::facts::{About, Facts};
use kafka::collections::SortedMap;
use kafka::ids::{BrokerId, Offset, Topic, TopicId, TopicPartition};
use kafka::log::batch::RecordBatch;
use kafka::metadata::image::MetadataImage;
use kafka::metadata::records::MetadataRecord;
use kafka::quorum::decode;
use kafka::raft::control_record::ControlRecord;
use serde_json::{Map, Value, json};

/// The fields of metadata records that are ignored when the simulated cluster is compared with a real cluster. These
/// fields either vary between runs, or only identify the broker or controller that the record is about.
const IGNORED_FIELDS: &[&str] = &["brokerId", "brokerEpoch", "controllerId", "voters", "grantingVoters"];

/// The fields of KRaft metadata records that are always 0 in a cluster that has never used ZooKeeper. They are ignored
/// when the simulated cluster is compared with a real cluster.
const ALWAYS_ZERO: &[&str] = &["zkMigrationState"];

/// Formatted metadata records, grouped by the partition, broker or topic that they are about.
#[derive(Default)]
pub(super) struct Appended(SortedMap<String, Vec<String>>);

impl Appended {
    /// Adds one KRaft metadata record to the records that will be compared. `record` has the same format as in a
    /// recording: a JSON object with the `type` and the fields that are set.
    pub fn add(&mut self, record: &Value) {
        let Some(fields) = record.as_object() else { return };
        let kind = record["type"].as_str().unwrap_or_default();
        if matches!(kind, "ProducerIds" | "NoOp" | "RegisterController" | "KRAFT_VERSION" | "KRAFT_VOTERS") {
            return;
        }
        let text = |name: &str| fields.get(name).and_then(Value::as_str);
        let number = |name: &str| fields.get(name).and_then(Value::as_i64);
        let subject = if let Some(partition) = text("partition") {
            partition.to_owned()
        } else if let Some(broker) = number("brokerId") {
            // Compare a broker's log directory changes separately from its other metadata records. The broker reports
            // its log directories at an unpredictable time.
            match fields.contains_key("cordonedLogDirs") && kind == "BrokerRegistrationChange" {
                true => format!("the log directories of broker-{broker}"),
                false => format!("broker-{broker}"),
            }
        } else if let Some(controller) = number("controllerId") {
            format!("controller-{controller}")
        } else {
            match (kind, number("resourceType")) {
                ("Topic", _) => text("name").unwrap_or_default().to_owned(),
                ("RemoveTopic", _) => text("topic").unwrap_or_default().to_owned(),
                ("ClearElr", _) => text("topicName").unwrap_or("all topics").to_owned(),
                ("Config", Some(2)) => text("resourceName").unwrap_or_default().to_owned(),
                ("LEADER_CHANGE" | "LeaderChange", _) => "the quorum".to_owned(),
                _ => "the cluster".to_owned(),
            }
        };
        let mut said: Vec<String> = fields
            .iter()
            .filter(|(name, _)| {
                *name != "type"
                    && *name != "partition"
                    && !IGNORED_FIELDS.iter().chain(ALWAYS_ZERO).any(|left| left == name)
            })
            .map(|(name, value)| format!("{name}={value}"))
            .collect();
        said.sort_unstable();
        let lines = self.0.entry(subject).or_default();
        lines.push(format!("{kind}({})", said.join(", ")));
        // Sort consecutive `ConfigRecord`s before they are compared, because settings that are changed together can
        // appear in the metadata log in any order.
        let is_setting = |line: &String| line.starts_with("Config(");
        let run = lines.iter().rev().take_while(|line| is_setting(line)).count();
        let first = lines.len() - run;
        lines[first..].sort_unstable();
    }

    /// Returns the appended metadata records as text, for comparison between the real and the simulated cluster. The
    /// records about the same partition, broker or topic are joined into one string.
    pub fn facts(self) -> impl Iterator<Item = (About, String)> {
        self.0.into_iter().map(|(subject, lines)| (About::Appended(subject), lines.join(" ")))
    }
}

/// Replays the committed part of a metadata log. Returns the metadata image, and the records from offset `since` on,
/// formatted for comparison.
pub(super) fn read(batches: &[RecordBatch], committed_to: Offset, since: Offset) -> (MetadataImage, Facts) {
    let mut image = MetadataImage::default();
    let mut names = SortedMap::new();
    let mut appended = Appended::default();
    for batch in batches.iter().take_while(|batch| batch.header.last_offset() <= committed_to) {
        let is_new = batch.header.base_offset >= since;
        if is_new && let Some(leader) = new_leader(batch) {
            appended.add(&json!({"type": "LEADER_CHANGE", "leaderId": leader.0}));
        }
        for record in decode(batch) {
            if let MetadataRecord::Topic(topic) = &record {
                names.insert(topic.topic_id, topic.name);
            }
            image.replay(&record);
            if is_new {
                appended.add(&as_recorded(&record, &names));
            }
        }
    }
    (image, appended.facts().collect())
}

fn new_leader(batch: &RecordBatch) -> Option<BrokerId> {
    let control = ControlRecord::of(batch).ok()?;
    control.into_iter().find_map(|record| match record {
        ControlRecord::LeaderChange(message) => Some(message.leader_id),
        _ => None,
    })
}

/// Converts a simulated metadata record to the JSON form that recordings of real clusters use.
fn as_recorded(record: &MetadataRecord, names: &SortedMap<TopicId, Topic>) -> Value {
    let ids = |ids: &[BrokerId]| json!(ids.iter().map(|id| id.0).collect::<Vec<_>>());
    let name = |id: &TopicId| names.get(id).map_or_else(|| "?".to_owned(), |topic| topic.name().to_owned());
    let of = |id: &TopicId, partition: i32| match names.get(id) {
        Some(topic) => TopicPartition { topic: *topic, partition }.to_string(),
        None => format!("?-{partition}"),
    };
    let mut fields = Map::new();
    let mut set = |name: &str, value: Value| {
        fields.insert(name.to_owned(), value);
    };
    set("type", json!(record.name()));
    match record {
        MetadataRecord::Topic(it) => set("name", json!(it.name.name())),
        MetadataRecord::RemoveTopic(it) => set("topic", json!(name(&it.topic_id))),
        MetadataRecord::ClearElr(it) => {
            if let Some(topic) = it.topic_name {
                set("topicName", json!(topic.name()));
            }
        }
        MetadataRecord::Config(it) => {
            set("resourceType", json!(it.resource_type.code()));
            set("resourceName", json!(&*it.resource_name));
            set("name", json!(&*it.name));
            if let Some(value) = &it.value {
                set("value", json!(&**value));
            }
        }
        MetadataRecord::FeatureLevel(it) => {
            set("name", json!(&*it.name));
            set("featureLevel", json!(it.feature_level));
        }
        MetadataRecord::Partition(it) => {
            set("partition", json!(of(&it.topic_id, it.partition_id)));
            set("replicas", ids(&it.replicas));
            set("isr", ids(&it.isr));
            set("leader", json!(it.leader.0));
            set("leaderEpoch", json!(it.leader_epoch.0));
            set("partitionEpoch", json!(it.partition_epoch.0));
        }
        MetadataRecord::PartitionChange(it) => {
            set("partition", json!(of(&it.topic_id, it.partition_id)));
            for (name, list) in [
                ("isr", &it.isr),
                ("replicas", &it.replicas),
                ("removingReplicas", &it.removing_replicas),
                ("addingReplicas", &it.adding_replicas),
                ("eligibleLeaderReplicas", &it.eligible_leader_replicas),
                ("lastKnownElr", &it.last_known_elr),
            ] {
                if let Some(list) = list {
                    set(name, ids(list));
                }
            }
            if let Some(leader) = it.leader {
                set("leader", json!(leader.0));
            }
            if let Some(state) = it.leader_recovery_state {
                set("leaderRecoveryState", json!(state.code()));
            }
        }
        MetadataRecord::RegisterBroker(it) => {
            set("brokerId", json!(it.broker_id.0));
            set("fenced", json!(it.fenced));
            set("inControlledShutdown", json!(it.in_controlled_shutdown));
            if !it.log_dirs.is_empty() {
                set("logDirs", json!(it.log_dirs.len()));
            }
            if let Some(cordoned) = &it.cordoned_log_dirs {
                set("cordonedLogDirs", json!(vec![0; cordoned.len()]));
            }
        }
        MetadataRecord::BrokerRegistrationChange(it) => {
            set("brokerId", json!(it.broker_id.0));
            if let Some(fenced) = it.fenced {
                set("fenced", json!(if fenced { 1 } else { -1 }));
            }
            if it.in_controlled_shutdown {
                set("inControlledShutdown", json!(1));
            }
            if !it.log_dirs.is_empty() {
                set("logDirs", json!(it.log_dirs.len()));
            }
            if let Some(cordoned) = &it.cordoned_log_dirs {
                set("cordonedLogDirs", json!(vec![0; cordoned.len()]));
            }
        }
        MetadataRecord::UnregisterBroker(it) => set("brokerId", json!(it.broker_id.0)),
        MetadataRecord::RegisterController(it) => set("controllerId", json!(it.controller_id.0)),
        MetadataRecord::UnregisterController(it) => set("controllerId", json!(it.controller_id.0)),
        MetadataRecord::BeginTransaction(it) => {
            if let Some(name) = &it.name {
                set("name", json!(&**name));
            }
        }
        _ => {}
    }
    Value::Object(fields)
}
