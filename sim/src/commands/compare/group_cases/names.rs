//! The names that a group case has for topic ids and member ids.

use super::file::{PartitionSet, RecordedGroupCase};
use kafka::ids::{Topic, TopicId, TopicPartition};
use kafka::messages::consumer_group_heartbeat::TopicPartitions;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use std::sync::Arc;

pub(super) struct Names {
    ids: BTreeMap<String, TopicId>,
    /// The topic of each entry in `ids` that is not named after it.
    topics: BTreeMap<String, String>,
    /// The ids that the coordinator has generated, by the name of the member.
    pub members: BTreeMap<String, Arc<str>>,
}

/// Returns the topic with a name from a case.
pub(super) fn topic(name: &str) -> Result<Topic, String> {
    Topic::is_legal_name(name)
        .then(|| Topic::new(name))
        .ok_or_else(|| format!("`{name}` is not a valid topic name"))
}

/// Returns the partitions of a set that names its topics by name.
pub(super) fn partitions(set: &PartitionSet) -> Result<Vec<TopicPartition>, String> {
    let mut all = Vec::new();
    for (name, numbers) in set {
        let topic = topic(name)?;
        all.extend(numbers.iter().map(|number| TopicPartition { topic, partition: *number }));
    }
    Ok(all)
}

/// Returns a set of partitions in the form of a case.
pub(super) fn set_of<'a>(partitions: impl IntoIterator<Item = (&'a str, i32)>) -> Value {
    let mut set = BTreeMap::<&str, Vec<i32>>::new();
    partitions.into_iter().for_each(|(topic, number)| set.entry(topic).or_default().push(number));
    set.values_mut().for_each(|numbers| numbers.sort_unstable());
    json!(set)
}

impl Names {
    pub fn of(case: &RecordedGroupCase) -> Result<Names, String> {
        let parse = |(name, id): (&String, &String)| {
            let id = TopicId::parse(id)
                .ok_or_else(|| format!("the id of topic {name} is not a UUID in base64"))?;
            Ok((name.clone(), id))
        };
        let ids = case.topic_ids.iter().map(parse).collect::<Result<_, String>>()?;
        Ok(Names { ids, topics: BTreeMap::new(), members: BTreeMap::new() })
    }

    /// Returns the topic id with this name.
    pub fn id(&self, name: &str) -> Result<TopicId, String> {
        self.ids.get(name).copied().ok_or_else(|| format!("`topicIds` has no entry {name}"))
    }

    /// Stores that the id with this name belongs to a topic.
    pub fn assign(&mut self, id: &str, topic: &str) {
        self.topics.insert(id.to_owned(), topic.to_owned());
    }

    /// Returns the name of a topic id.
    pub fn of_id(&self, id: TopicId) -> &str {
        self.ids.iter().find(|(_, known)| **known == id).map_or("?", |(name, _)| name)
    }

    /// Returns the partitions of a set that names its topics by id.
    pub fn by_id(&self, set: &PartitionSet) -> Result<TopicPartitions, String> {
        set.iter().map(|(name, numbers)| Ok((self.id(name)?, numbers.clone()))).collect()
    }

    /// Returns partitions in the form of a case.
    pub fn set<'a>(&self, partitions: impl IntoIterator<Item = &'a (TopicId, i32)>) -> Value {
        set_of(partitions.into_iter().map(|(id, number)| (self.of_id(*id), *number)))
    }

    /// Like [`Names::set`], for partitions that are grouped by topic.
    pub fn grouped<'a>(&self, topics: impl IntoIterator<Item = (TopicId, &'a Vec<i32>)>) -> Value {
        set_of(
            topics
                .into_iter()
                .flat_map(|(id, numbers)| numbers.iter().map(move |number| (self.of_id(id), *number))),
        )
    }

    /// Returns the member id of the member with this name.
    pub fn member_id(&self, name: &str) -> Arc<str> {
        self.members.get(name).cloned().unwrap_or_else(|| name.into())
    }

    /// Returns the name of the member with this id.
    pub fn member<'a>(&'a self, id: &'a str) -> &'a str {
        self.members.iter().find(|(_, known)| ***known == *id).map_or(id, |(name, _)| name)
    }

    /// Returns a recorded record. The one that has both the name and the id of topics gets their names.
    pub fn with_topic_names(&self, record: &Value) -> Value {
        let Some(sizes) = record[1].as_object().filter(|_| record[0] == "topics") else {
            return record.clone();
        };
        let named =
            sizes.iter().map(|(name, size)| (self.topics.get(name).unwrap_or(name).clone(), size.clone()));
        json!(["topics", Map::from_iter(named)])
    }
}
