//! Decides when a node generates a snapshot of the KRaft metadata, and builds the snapshot's contents (KIP-630). This
//! corresponds to Kafka's `SnapshotGenerator` and `MetadataImage.write`.
//!
//! Every node, including each broker, generates its own snapshots. A snapshot contains the records that rebuild the
//! current metadata image from an empty one. [`crate::raft::snapshot`] stores and replicates the snapshot files.

use super::fields::ConfigResourceType;
use super::image::{BrokerRegistration, Change, ControllerRegistration, MetadataImage, end_points};
use super::records::{
    ConfigRecord, FeatureLevelRecord, MetadataRecord, ProducerIdsRecord, RegisterBrokerRecord,
    RegisterControllerRecord, TopicRecord,
};
use super::version::MetadataVersion;
use crate::collections::SharedSort;
use crate::config::BrokerConfig;
use crate::ids::{BrokerEpoch, BrokerId, Topic, TopicPartition};
use crate::time::{Micros, Time};
use bytes::Bytes;
use std::sync::Arc;

/// Decides when the next metadata snapshot is due, from the bytes committed and the time elapsed since the last one.
#[derive(Clone, Debug)]
pub struct SnapshotGenerator {
    most_bytes: u64,
    /// The maximum time between snapshots. Zero disables time-based snapshots.
    interval: Micros,
    bytes: u64,
    /// The time at which the timer for the next metadata snapshot was last reset. `None` during startup, while the node
    /// replays its existing metadata log.
    since: Option<Time>,
}

impl SnapshotGenerator {
    /// Creates a metadata snapshot generator. Its timer starts only when the node has loaded its metadata.
    pub fn new(config: &BrokerConfig) -> SnapshotGenerator {
        let (most_bytes, interval) = (config.metadata_snapshot_bytes, config.metadata_snapshot_interval);
        SnapshotGenerator { most_bytes, interval, bytes: 0, since: None }
    }

    /// Resets the byte count and the timer that trigger the next metadata snapshot. Called after a snapshot was loaded.
    pub fn on_loaded(&mut self, now: Time) {
        (self.bytes, self.since) = (0, Some(now));
    }

    /// Adds the size of newly committed and applied metadata records to the byte count since the last snapshot. Returns
    /// whether it is time to generate a new metadata snapshot.
    pub fn on_committed(&mut self, bytes: u64, now: Time) -> bool {
        let Some(since) = self.since else {
            self.on_loaded(now);
            return false;
        };
        self.bytes += bytes;
        let is_old = self.interval > Micros::ZERO && now.since(since) >= self.interval;
        let is_due = self.bytes >= self.most_bytes || is_old;
        if is_due {
            self.on_loaded(now);
        }
        is_due
    }
}

impl MetadataImage {
    /// Returns the contents of a metadata snapshot: the records that rebuild this metadata image. Feature levels come
    /// first, because they determine the schema versions of the other records.
    pub fn to_records(&self) -> Vec<MetadataRecord> {
        let version = self.metadata_version();
        let mut features: Vec<_> = self.features.iter().collect();
        features.shared_sort_by_key(|(name, _)| &***name != MetadataVersion::FEATURE_NAME);
        let feature = |(name, level): (&Arc<str>, &i16)| {
            FeatureLevelRecord { name: Arc::clone(name), feature_level: *level }.into()
        };
        let mut records: Vec<MetadataRecord> = features.into_iter().map(feature).collect();
        records.extend(self.brokers.iter().map(|(id, broker)| broker.to_record(*id, version).into()));
        records.extend(self.controllers.iter().map(|(id, controller)| controller.to_record(*id).into()));
        for (topic_id, topic) in &self.topics {
            records.push(TopicRecord { name: topic.name, topic_id: *topic_id }.into());
            let partitions = topic.partitions.iter();
            records.extend(partitions.map(|(id, state)| state.to_record(*topic_id, *id, version).into()));
        }
        for (entity, settings) in &self.entities {
            records.extend(
                settings.iter().map(|(name, value)| MetadataRecord::of_setting(entity, name, Some(value))),
            );
        }
        for ((resource_type, resource), settings) in &self.configs {
            records.extend(settings.iter().map(|(name, value)| {
                let (resource_type, resource_name) = (*resource_type, Arc::clone(resource));
                let (name, value) = (Arc::clone(name), Some(Arc::clone(value)));
                ConfigRecord { resource_type, resource_name, name, value }.into()
            }));
        }
        if self.next_producer_id > 0 {
            let (broker_id, broker_epoch) = (BrokerId::NONE, BrokerEpoch(-1));
            let next_producer_id = self.next_producer_id;
            records.push(ProducerIdsRecord { broker_id, broker_epoch, next_producer_id }.into());
        }
        records
    }

    /// Returns the records that rebuild this image, encoded for its `metadata.version`.
    pub fn to_bytes(&self) -> Vec<Bytes> {
        let version = self.metadata_version();
        let records = self.to_records();
        records.iter().map(|record| record.encode(version.record_version(record))).collect()
    }

    /// Returns the differences between an earlier metadata image and this one. Only the two images are compared, not
    /// the records that were replayed between them.
    pub fn changes_since(&self, before: &MetadataImage) -> Vec<Change> {
        let mut changes = Vec::new();
        if self.brokers != before.brokers {
            let changed = |id: &&BrokerId| self.brokers.get(id) != before.brokers.get(id);
            changes.extend(
                self.brokers.keys().chain(before.brokers.keys()).find(changed).map(|id| Change::Broker(*id)),
            );
        }
        for (_, topic) in before.topics.iter().filter(|(id, _)| !self.topics.contains_key(id)) {
            let of = |partition: &i32| TopicPartition { topic: topic.name, partition: *partition };
            changes.push(Change::TopicRemoved(topic.name, topic.partitions.keys().map(of).collect()));
        }
        for (id, topic) in &self.topics {
            let old = before.topics.get(id);
            for (partition, state) in &topic.partitions {
                if old.and_then(|old| old.partitions.get(partition)) != Some(state) {
                    let partition = TopicPartition { topic: topic.name, partition: *partition };
                    changes.push(Change::Partition(partition));
                }
            }
        }
        if self.entities != before.entities {
            changes.push(Change::Settings(None));
        }
        let resources = self.configs.keys().chain(before.configs.keys());
        for resource in
            resources.filter(|resource| self.configs.get(resource) != before.configs.get(resource))
        {
            let is_topic = resource.0 == ConfigResourceType::Topic;
            changes.push(Change::Settings(is_topic.then(|| Topic::new(&resource.1))));
        }
        changes
    }
}

impl ControllerRegistration {
    pub(crate) fn to_record(&self, controller_id: BrokerId) -> RegisterControllerRecord {
        let (incarnation_id, features) = (self.incarnation, self.features.clone());
        RegisterControllerRecord {
            controller_id,
            incarnation_id,
            features,
            ..RegisterControllerRecord::default()
        }
    }
}

impl BrokerRegistration {
    fn to_record(&self, broker_id: BrokerId, version: MetadataVersion) -> RegisterBrokerRecord {
        let has_directories = version.is_directory_assignment_supported();
        RegisterBrokerRecord {
            broker_id,
            incarnation_id: self.incarnation,
            broker_epoch: self.epoch,
            end_points: end_points(self.endpoints),
            features: self.features.clone(),
            rack: self.rack.clone(),
            fenced: self.fenced,
            in_controlled_shutdown: self.in_controlled_shutdown,
            log_dirs: if has_directories { self.directories.clone() } else { Vec::new() },
            cordoned_log_dirs: self
                .cordoned_directories
                .clone()
                .filter(|_| version.is_cordoned_log_dirs_supported()),
            ..RegisterBrokerRecord::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::era::Era;
    use crate::ids::{DirectoryId, IncarnationId, LeaderEpoch, NodeId, PartitionEpoch, TopicId};
    use crate::metadata::records::{BrokerFeature, PartitionRecord, RemoveTopicRecord};

    fn cluster(version: MetadataVersion) -> MetadataImage {
        let mut image = MetadataImage::default();
        let level = |name: &str, feature_level| FeatureLevelRecord { name: name.into(), feature_level };
        image.replay(&level("group.version", 1).into());
        image.replay(&level(MetadataVersion::FEATURE_NAME, version.feature_level()).into());
        let features = vec![BrokerFeature {
            name: MetadataVersion::FEATURE_NAME.into(),
            min_supported_version: 1,
            max_supported_version: version.feature_level(),
        }];
        let directories = vec![DirectoryId(7)];
        let registration = BrokerRegistration {
            epoch: BrokerEpoch(9),
            incarnation: IncarnationId(3),
            endpoints: NodeId(1).into(),
            rack: Some("a".into()),
            fenced: false,
            in_controlled_shutdown: true,
            directories: if version.is_directory_assignment_supported() { directories } else { vec![] },
            cordoned_directories: version.is_cordoned_log_dirs_supported().then(|| vec![DirectoryId(8)]),
            features,
        };
        image.replay(&registration.to_record(BrokerId(1), version).into());
        let (name, topic_id) = (Topic::new("orders"), TopicId(5));
        image.replay(&TopicRecord { name, topic_id }.into());
        let partition = PartitionRecord {
            partition_id: 0,
            topic_id,
            replicas: vec![BrokerId(1), BrokerId(2)],
            isr: vec![BrokerId(1)],
            leader: BrokerId(1),
            leader_epoch: LeaderEpoch(4),
            partition_epoch: PartitionEpoch(11),
            eligible_leader_replicas: version.is_elr_supported().then(|| vec![BrokerId(2)]),
            ..PartitionRecord::default()
        };
        image.replay(&partition.into());
        let setting = ConfigRecord {
            resource_type: ConfigResourceType::Topic,
            resource_name: "orders".into(),
            name: "min.insync.replicas".into(),
            value: Some("2".into()),
        };
        image.replay(&setting.into());
        if version.is_controller_registration_supported() {
            let controller = ControllerRegistration { incarnation: IncarnationId(4), features: vec![] };
            image.replay(&controller.to_record(BrokerId(101)).into());
        }
        image.next_producer_id = 3000;
        image
    }

    #[test]
    fn replaying_a_snapshot_rebuilds_the_image() {
        for version in
            [MetadataVersion::IBP_3_3_IV3, MetadataVersion::IBP_3_9_IV0, MetadataVersion::IBP_4_4_IV2]
        {
            let image = cluster(version);
            let mut again = MetadataImage::default();
            for bytes in image.to_bytes() {
                again.replay(&MetadataRecord::decode(&bytes).expect("a record").0);
            }
            assert_eq!(again, image, "{version}");
            let first = &image.to_records()[0];
            assert!(matches!(first, MetadataRecord::FeatureLevel(it) if &*it.name == "metadata.version"));
        }
    }

    #[test]
    fn changes_since_finds_the_differences_between_images() {
        let (before, mut after) = (MetadataImage::default(), cluster(MetadataVersion::IBP_4_4_IV2));
        let (topic, partition) = (Topic::new("orders"), TopicPartition::new("orders", 0));
        let came = [Change::Broker(BrokerId(1)), Change::Partition(partition), Change::Settings(Some(topic))];
        assert_eq!(after.changes_since(&before), came);
        assert_eq!(after.changes_since(&after), []);
        let full = after.clone();
        after.replay(&RemoveTopicRecord { topic_id: TopicId(5) }.into());
        let gone = [Change::TopicRemoved(topic, vec![partition]), Change::Settings(Some(topic))];
        assert_eq!(after.changes_since(&full), gone);
    }

    #[test]
    fn enough_bytes_or_time_trigger_a_snapshot() {
        let second = |second: u64| Time(second * 1_000_000);
        for (release, by_time) in [("3.3", false), ("3.4", true)] {
            let settings = [("metadata.log.max.record.bytes.between.snapshots", "100")];
            let settings = settings.map(|(name, value)| (name.to_owned(), value.to_owned()));
            let era = Era::parse(release).expect("a release");
            let config = BrokerConfig::new(&era, BrokerId(1), &settings).expect("settings");
            let mut generator = SnapshotGenerator::new(&config);
            assert!(!generator.on_committed(1000, second(1)), "what is read at the start is not new");
            assert!(!generator.on_committed(99, second(2)));
            assert!(generator.on_committed(1, second(3)));
            assert!(!generator.on_committed(99, second(4)), "it is counted from the last one");
            assert_eq!(generator.on_committed(0, second(3603)), by_time, "{release}");
        }
    }
}
