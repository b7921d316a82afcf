//! What a group coordinator knows about the cluster's topics (`CoordinatorMetadataImage`).

use super::Name;
use crate::collections::{Collect, SharedSort, SortedMap};
use crate::ids::{Topic, TopicId, TopicPartition};

/// A topic that exists.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TopicInfo {
    /// The topic.
    pub topic: Topic,
    /// The id of the topic.
    pub id: TopicId,
    /// The number of partitions.
    pub partitions: i32,
    /// The racks of each partition's replicas, sorted. Empty if no broker has a rack.
    pub racks: Vec<Vec<Name>>,
}

/// The topics of a cluster at one offset of its metadata log.
#[derive(Clone, Default, Debug)]
pub struct Topics {
    by_name: SortedMap<&'static str, TopicInfo>,
    names: SortedMap<TopicId, Topic>,
    /// The offset at which the topics have last changed, and at which one was last created.
    pub(super) changed_at: i64,
    pub(super) created_at: i64,
}

impl Topics {
    /// Replaces the topics with those at a later offset of the metadata log.
    pub(super) fn update(&mut self, all: Vec<TopicInfo>, offset: i64) {
        let is_known = |info: &TopicInfo| self.get(info.topic.name()) == Some(info);
        if all.len() == self.by_name.len() && all.iter().all(is_known) {
            return;
        }
        if all.iter().any(|info| !self.names.contains_key(&info.id)) {
            self.created_at = offset;
        }
        self.changed_at = offset;
        self.names = all.iter().map(|info| (info.id, info.topic)).collect_map();
        self.by_name = all.into_iter().map(|info| (info.topic.name(), info)).collect_map();
    }

    /// Returns the offset of the metadata log at which the topics have last changed.
    pub fn version(&self) -> i64 {
        self.changed_at
    }

    /// Returns the topic with this name.
    pub fn get(&self, name: &str) -> Option<&TopicInfo> {
        self.by_name.get(name)
    }

    /// Returns all topics, sorted by name.
    pub fn iter(&self) -> impl Iterator<Item = &TopicInfo> {
        self.by_name.values()
    }

    /// Returns the topic with this id.
    pub fn with_id(&self, id: TopicId) -> Option<Topic> {
        self.names.get(&id).copied()
    }

    /// Returns those of the partitions whose topic exists.
    pub fn named<'a>(&self, partitions: impl IntoIterator<Item = &'a (TopicId, i32)>) -> Vec<TopicPartition> {
        let named = |(id, number): &(TopicId, i32)| {
            Some(TopicPartition { topic: self.with_id(*id)?, partition: *number })
        };
        let mut all: Vec<TopicPartition> = partitions.into_iter().filter_map(named).collect();
        all.shared_sort();
        all
    }
}

/// Returns the hash of some topics, which must be sorted by name (`Utils.computeGroupHash`). It is 0 for no topics.
pub(super) fn hash<'a>(topics: impl Iterator<Item = &'a TopicInfo>) -> i64 {
    let hashes: Vec<u8> = topics.flat_map(|info| hash_of_topic(info).to_le_bytes()).collect();
    if hashes.is_empty() { 0 } else { twox_hash::XxHash3_64::oneshot(&hashes) as i64 }
}

/// Returns the hash of one topic (`Utils.computeTopicHash`). Kafka hashes numbers in little-endian order, and a string
/// as its UTF-16 units followed by their number.
fn hash_of_topic(info: &TopicInfo) -> u64 {
    let length = |text: &str| (text.encode_utf16().count() as i32).to_le_bytes();
    let string =
        |text: &str| text.encode_utf16().flat_map(u16::to_le_bytes).chain(length(text)).collect::<Vec<u8>>();
    let mut bytes = vec![0];
    bytes.extend([(info.id.0 >> 64) as u64, info.id.0 as u64].into_iter().flat_map(u64::to_le_bytes));
    bytes.extend(string(info.topic.name()).into_iter().chain(info.partitions.to_le_bytes()));
    for partition in 0..info.partitions {
        bytes.extend(partition.to_le_bytes());
        for rack in info.racks.get(partition as usize).into_iter().flatten() {
            bytes.extend(length(rack).into_iter().chain(string(rack)));
        }
    }
    twox_hash::XxHash3_64::oneshot(&bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hash_is_that_of_a_real_broker() {
        let id = TopicId::parse("hJIwe3xwSeSwCgCCLesk_g").unwrap();
        let info = TopicInfo { topic: Topic::new("a"), id, partitions: 6, racks: Vec::new() };
        assert_eq!(hash([&info].into_iter()) as u64, 0xbdca_5981_9cee_a3d7);
    }
}
