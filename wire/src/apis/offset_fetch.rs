//! OffsetFetch. From version 8 on, a request has several groups, and each becomes one request to the broker.
//!
//! The coordinator stores offsets by topic name. If a request of version 10 asks for all of a group's offsets, a
//! Metadata request therefore gets the topic ids from the same broker.
//!
//! Left out: version 0, which reads offsets from ZooKeeper, and is not offered. The member id and epoch of version 9
//! are ignored, as Kafka does for classic groups.

use super::Translation;
use super::requested_topics::{RequestedTopic, by_topic, partitions_of};
use crate::Refusal;
use crate::context::Context;
use crate::value::Struct;
use kafka::error::ErrorCode;
use kafka::ids::{Offset, Topic, TopicId, TopicPartition};
use kafka::messages::metadata::MetadataRequest;
use kafka::messages::offset_fetch::{CommittedOffset, OffsetFetchRequest, OffsetFetchResponse};
use kafka::messages::{Request, Response};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The first version with an error code for the whole group. Earlier versions repeat the error for each partition.
const HAS_GROUP_ERROR: i16 = 2;
/// The first version with a list of groups (KIP-709).
const HAS_GROUP_LIST: i16 = 8;
/// The first version that has topic ids instead of names.
const HAS_IDS: i16 = 10;

/// A group in a request.
struct RequestedGroup {
    group: Arc<str>,
    /// The requested topics. `None` means all topics for which the group has offsets.
    topics: Option<Vec<RequestedTopic>>,
}

pub(super) fn translate(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let has_ids = context.version >= HAS_IDS;
    let entries = if context.version >= HAS_GROUP_LIST {
        request.structs("Groups")
    } else {
        std::slice::from_ref(request)
    };
    let mut seen = BTreeSet::new();
    let read = |entry: &Struct| {
        let indexes = |topic: &Struct| topic.i32s("PartitionIndexes");
        let topics = RequestedTopic::read_all(entry.structs("Topics"), has_ids, indexes, context);
        RequestedGroup { group: entry.str("GroupId"), topics: (!entry.is_null("Topics")).then_some(topics) }
    };
    let groups: Vec<RequestedGroup> =
        entries.iter().filter(|entry| seen.insert(entry.str("GroupId"))).map(read).collect();
    let fetch = |requested: &RequestedGroup| OffsetFetchRequest {
        group: requested.group.clone(),
        partitions: requested.topics.as_deref().map(partitions_of),
        require_stable: request.bool("RequireStable"),
    };
    let mut requests: Vec<Request> = groups.iter().map(|requested| fetch(requested).into()).collect();
    if has_ids && groups.iter().any(|requested| requested.topics.is_none()) {
        requests.push(MetadataRequest { topics: None }.into());
    }
    Ok(Translation::many(requests, move |responses, context| respond(&groups, responses, context)))
}

fn respond(groups: &[RequestedGroup], responses: Vec<Response>, context: &mut Context<'_>) -> Struct {
    let (mut fetched, mut ids) = (Vec::new(), BTreeMap::new());
    for response in responses {
        match response {
            Response::OffsetFetch(response) => fetched.push(response),
            Response::Metadata(metadata) => {
                ids.extend(metadata.topics.iter().filter_map(|topic| Some((topic.topic, topic.topic_id?))));
            }
            other => unreachable!("OffsetFetch or Metadata got a {:?} response", other.api()),
        }
    }
    ids.iter().for_each(|(topic, id)| context.learn_topic_id(*topic, *id));
    let version = context.version;
    let mut results = groups.iter().zip(fetched).map(|(requested, response)| {
        let error = response.error;
        let topics = match &requested.topics {
            _ if error.is_some() && version >= HAS_GROUP_ERROR => Vec::new(),
            Some(topics) => requested_offsets(topics, response, version),
            None => all_offsets(response, &ids, version),
        };
        (requested.group.clone(), fields! { Topics: topics, ErrorCode: error })
    });
    if version < HAS_GROUP_LIST {
        return results.next().expect("the request has one group").1;
    }
    let groups = results.map(|(group, result)| result.and(fields! { GroupId: group }));
    fields! { Groups: groups.collect::<Vec<_>>() }
}

fn requested_offsets(topics: &[RequestedTopic], response: OffsetFetchResponse, version: i16) -> Vec<Struct> {
    let fetched: BTreeMap<_, _> = response.partitions.into_iter().collect();
    let result = |partition: Result<TopicPartition, ErrorCode>| match (response.error, partition) {
        (Some(error), _) => Err(error.into()),
        (None, Ok(partition)) => fetched[&partition].as_ref().map(Some).map_err(|error| (*error).into()),
        (None, Err(error)) if version >= HAS_IDS => Err(error),
        // Kafka does not check topic names. A name that no topic can have has no committed offset.
        (None, Err(_)) => Ok(None),
    };
    let topic = |topic: &RequestedTopic| {
        let partitions = topic.partitions().map(|(number, partition)| offset(number, result(partition)));
        fields! { Name: topic.name.clone(), TopicId: topic.id, Partitions: partitions.collect::<Vec<_>>() }
    };
    topics.iter().map(topic).collect()
}

/// Lists all offsets in a response. In the versions with topic ids, a topic that has no id is left out, as in Kafka.
fn all_offsets(response: OffsetFetchResponse, ids: &BTreeMap<Topic, TopicId>, version: i16) -> Vec<Struct> {
    let offsets = response.partitions.iter().map(|(partition, fetched)| {
        (*partition, offset(partition.partition, fetched.as_ref().map(Some).map_err(|error| (*error).into())))
    });
    let topics =
        by_topic(offsets).into_iter().filter(|(topic, _)| version < HAS_IDS || ids.contains_key(topic));
    topics.map(|(topic, offsets)| fields! { Name: topic, TopicId: ids.get(&topic).copied(), Partitions: offsets }).collect()
}

/// Builds a partition's entry in the response.
fn offset(partition: i32, fetched: Result<Option<&CommittedOffset>, ErrorCode>) -> Struct {
    let committed = fetched.ok().flatten();
    fields! {
        PartitionIndex: partition,
        CommittedOffset: committed.map_or(Offset::NONE, |committed| committed.offset),
        CommittedLeaderEpoch: committed.and_then(|committed| committed.leader_epoch),
        Metadata: committed.map(|committed| committed.metadata.clone()).unwrap_or_default(),
        ErrorCode: fetched.err(),
    }
}
