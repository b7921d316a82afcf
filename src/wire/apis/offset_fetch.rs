//! OffsetFetch. From version 8 on, a request has several groups, and each becomes one request to the broker.
//!
//! The coordinator stores offsets by topic name. If a request of version 10 asks for all of a group's offsets, a
//! Metadata request therefore gets the topic ids from the same broker.
//!
//! Left out: version 0, which reads offsets from ZooKeeper.

use super::partitions::{Layout, Requested, TOPICS, TopicKey, accepted, accepted_ids};
use super::{Translation, limit_repeats};
use crate::collections::{Collect, SortedMap};
use crate::error::ErrorCode;
use crate::ids::{Offset, Topic, TopicId};
use crate::messages::metadata::MetadataRequest;
use crate::messages::offset_fetch::{
    CommittedOffset, FetchingMember, OffsetFetchRequest, OffsetFetchResponse,
};
use crate::messages::{Request, Response};
use crate::wire::Refusal;
use crate::wire::context::Context;
use crate::wire::value::Struct;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The first version with an error code for the whole group. Earlier versions repeat the error for each partition.
const HAS_GROUP_ERROR: i16 = 2;
/// The first version with a list of groups (KIP-709).
const HAS_GROUP_LIST: i16 = 8;
/// The first version that names the member of a consumer group.
const HAS_MEMBER: i16 = 9;
/// The first version that has topic ids instead of names.
const HAS_IDS: i16 = 10;

const RESPONSE: Layout = Layout { has_ids: Some(HAS_IDS), ..TOPICS };
const REQUEST: Layout = Layout { partitions: "PartitionIndexes", ..RESPONSE };

/// A group in a request.
struct RequestedGroup {
    group: Arc<str>,
    member: Option<FetchingMember>,
    /// The requested partitions. `None` means all partitions for which the group has offsets.
    partitions: Option<Vec<Requested>>,
    /// The response's entries for the requested topics that have no partitions.
    empty_topics: Vec<Struct>,
}

pub(super) fn translate(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let has_ids = context.version >= HAS_IDS;
    let entries = if context.version >= HAS_GROUP_LIST {
        request.structs("Groups")
    } else {
        std::slice::from_ref(request)
    };
    let mut groups = Vec::new();
    for entry in limit_repeats(entries, |entry| entry.str("GroupId")) {
        let mut partitions = REQUEST.read_numbers(entry, context)?;
        partitions.iter_mut().for_each(|one| one.refuse_replaced_id(context));
        let partitions = (!entry.is_null("Topics")).then_some(partitions);
        let is_empty = |topic: &&Struct| {
            topic.i32s(REQUEST.partitions).is_empty()
                && context.era.rules.repeated_offsets.answers_each_entry()
        };
        let keys = entry
            .structs("Topics")
            .iter()
            .filter(is_empty)
            .map(|topic| REQUEST.topic_key(topic, context.version));
        let empty_topics = keys.map(|key| match key {
            TopicKey::Name(name) => fields! { Name: name },
            TopicKey::Id(id) => fields! { TopicId: id },
        });
        let sender = (context.version >= HAS_MEMBER)
            .then(|| (entry.nullable_str("MemberId"), entry.i32("MemberEpoch")));
        let sender = sender.filter(|(id, epoch)| id.is_some() || *epoch >= 0);
        groups.push(RequestedGroup {
            member: sender.map(|(id, epoch)| FetchingMember { id: id.unwrap_or_default(), epoch }),
            group: entry.str("GroupId"),
            partitions,
            empty_topics: empty_topics.collect(),
        });
    }
    let fetch = |requested: &RequestedGroup| OffsetFetchRequest {
        group: requested.group.clone(),
        partitions: requested.partitions.as_deref().map(accepted),
        member: requested.member.clone(),
        require_stable: request.bool("RequireStable"),
        topic_ids: requested.partitions.as_deref().map(accepted_ids).unwrap_or_default(),
    };
    let mut requests: Vec<Request> = groups.iter().map(|requested| fetch(requested).into()).collect();
    if has_ids && groups.iter().any(|requested| requested.partitions.is_none()) {
        requests.push(MetadataRequest::of(None).into());
    }
    Ok(Translation::many(requests, move |responses, context| respond(groups, responses, context)))
}

fn respond(groups: Vec<RequestedGroup>, responses: Vec<Response>, context: &mut Context<'_>) -> Struct {
    let (mut fetched, mut ids) = (Vec::new(), BTreeMap::new());
    for response in responses {
        match response {
            Response::OffsetFetch(response) => {
                fetched.push((response.error, response));
            }
            Response::Metadata(metadata) => {
                ids.extend(metadata.topics.iter().filter_map(|topic| Some((topic.topic, topic.topic_id?))));
            }
            other => unreachable!("OffsetFetch or Metadata got a {:?} response", other.api()),
        }
    }
    ids.iter().for_each(|(topic, id)| context.learn_topic_id(*topic, *id));
    let version = context.version;
    let mut results = groups.into_iter().zip(fetched).map(|(requested, (error, response))| {
        let topics = match requested.partitions {
            _ if error.is_some() && version >= HAS_GROUP_ERROR => Struct::default(),
            Some(partitions) => {
                let mut topics = requested_offsets(partitions, response).structs(RESPONSE.topics).to_vec();
                topics.extend(requested.empty_topics);
                fields! { Topics: topics }
            }
            None => all_offsets(response, &ids, version),
        };
        (requested.group, topics.and(fields! { ErrorCode: error }))
    });
    if version < HAS_GROUP_LIST {
        return results.next().expect("the request has one group").1;
    }
    let groups = results.map(|(group, result)| result.and(fields! { GroupId: group }));
    fields! { Groups: groups.collect::<Vec<_>>() }
}

fn requested_offsets(requested: Vec<Requested>, response: OffsetFetchResponse) -> Struct {
    let fetched: SortedMap<_, _> = response.partitions.into_iter().collect_map();
    RESPONSE.write(requested.into_iter().map(|one| {
        let result = match (response.error, one.partition) {
            (Some(error), _) => Err(error),
            (None, Ok(partition)) => fetched[&partition].as_ref().map(Some).map_err(|error| *error),
            (None, Err(error)) if error == ErrorCode::UNKNOWN_TOPIC_ID => Err(error),
            // Kafka does not check topic names and partition numbers. An invalid one has no committed offset.
            (None, Err(_)) => Ok(None),
        };
        (one.topic, one.number, offset(result))
    }))
}

/// Lists all offsets in a response. In the versions with topic ids, a topic that has no id is left out, as in Kafka.
fn all_offsets(response: OffsetFetchResponse, ids: &BTreeMap<Topic, TopicId>, version: i16) -> Struct {
    RESPONSE.write(response.partitions.iter().filter_map(|(partition, fetched)| {
        let topic = match version >= HAS_IDS {
            true => TopicKey::Id(*ids.get(&partition.topic)?),
            false => TopicKey::Name(partition.topic.name().into()),
        };
        Some((topic, partition.partition, offset(fetched.as_ref().map(Some).map_err(|error| *error))))
    }))
}

/// Builds the fields of a partition in the response.
fn offset(fetched: Result<Option<&CommittedOffset>, ErrorCode>) -> Struct {
    let committed = fetched.ok().flatten();
    fields! {
        CommittedOffset: committed.map_or(Offset::NONE, |committed| committed.offset),
        CommittedLeaderEpoch: committed.and_then(|committed| committed.leader_epoch),
        Metadata: committed.map(|committed| committed.metadata.clone()).unwrap_or_default(),
        ErrorCode: fetched.err(),
    }
}
