//! The topics and partitions that a request to a coordinator names. The response lists them in the same order.
//!
//! A partition that a request names several times is listed once, so that a short request cannot cause a huge response.

use crate::context::Context;
use crate::value::Struct;
use kafka::error::{ErrorCode, KafkaError};
use kafka::ids::{Topic, TopicId, TopicPartition};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// A topic in a request.
pub(super) struct RequestedTopic {
    /// The name in the request. It is empty if the request has topic ids.
    pub name: Arc<str>,
    /// The id in the request. It is zero if the request has topic names.
    pub id: TopicId,
    /// The topic, or the error of its partitions if no topic can have the name or the id.
    pub topic: Result<Topic, ErrorCode>,
    pub partitions: Vec<i32>,
}

impl RequestedTopic {
    /// Reads the entries of a request's list of topics. `partitions` returns the partition numbers of an entry.
    pub fn read_all(
        entries: &[Struct],
        has_ids: bool,
        partitions: impl Fn(&Struct) -> Vec<i32>,
        context: &mut Context<'_>,
    ) -> Vec<RequestedTopic> {
        let mut seen = BTreeSet::new();
        let read = |entry: &Struct| {
            let (name, id) = (entry.str("Name"), TopicId(if has_ids { entry.uuid("TopicId") } else { 0 }));
            let topic = match has_ids {
                true => context.topic_by_latest_id(id),
                false => context.topic(&name).map_err(|_| KafkaError::UnknownTopicOrPartition.into()),
            };
            let mut partitions = partitions(entry);
            if let Ok(topic) = topic {
                partitions.retain(|partition| seen.insert((topic, *partition)));
            }
            RequestedTopic { name, id, topic, partitions }
        };
        entries.iter().map(read).collect()
    }

    /// Returns each partition's number, with the partition or with the error of its topic.
    pub fn partitions(&self) -> impl Iterator<Item = (i32, Result<TopicPartition, ErrorCode>)> {
        let resolve = |partition| self.topic.map(|topic| TopicPartition { topic, partition });
        self.partitions.iter().map(move |partition| (*partition, resolve(*partition)))
    }

    /// Returns each partition's number, with the error of its topic or else with its error in `errors`.
    pub fn errors(&self, errors: &Errors) -> impl Iterator<Item = (i32, Option<ErrorCode>)> {
        self.partitions().map(|(number, partition)| {
            (number, partition.map_or_else(Some, |partition| errors.get(&partition).copied()))
        })
    }
}

/// The partitions that failed, each with its error.
pub(super) type Errors = BTreeMap<TopicPartition, ErrorCode>;

/// Returns the failed partitions in a broker's list of results.
pub(super) fn errors_of(results: Vec<(TopicPartition, Option<impl Into<ErrorCode>>)>) -> Errors {
    results.into_iter().filter_map(|(partition, error)| Some((partition, error?.into()))).collect()
}

/// Returns the partitions that can be passed to the broker.
pub(super) fn partitions_of(topics: &[RequestedTopic]) -> Vec<TopicPartition> {
    topics.iter().flat_map(RequestedTopic::partitions).filter_map(|(_, partition)| partition.ok()).collect()
}

/// Groups values by the topic of their partition.
pub(super) fn by_topic<T>(values: impl IntoIterator<Item = (TopicPartition, T)>) -> BTreeMap<Topic, Vec<T>> {
    let mut topics: BTreeMap<Topic, Vec<T>> = BTreeMap::new();
    for (partition, value) in values {
        topics.entry(partition.topic).or_default().push(value);
    }
    topics
}
