//! Metadata, DescribeCluster and DescribeTopicPartitions.

use super::{Translation, topic_id};
use crate::collections::{Collect, SortedSet};
use crate::coordinator::is_internal;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, TopicId, TopicPartition};
use crate::log::meta_properties::CLUSTER_ID;
use crate::messages::describe_cluster::{DescribeClusterRequest, DescribeClusterResponse};
use crate::messages::describe_topic_partitions::{
    DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse, DescribedPartition, DescribedTopic,
};
use crate::messages::metadata::{
    MetadataDetails, MetadataRequest, MetadataResponse, PartitionMetadata, TopicMetadata,
};
use crate::wire::Refusal;
use crate::wire::context::Context;
use crate::wire::value::Struct;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The operations on a topic, with one bit for each `AclOperation`: READ, WRITE, CREATE, DELETE, ALTER, DESCRIBE,
/// DESCRIBE_CONFIGS and ALTER_CONFIGS.
const TOPIC_OPERATIONS: i32 = 0b1101_1111_1000;

/// The operations on the cluster, with one bit for each `AclOperation`: CREATE, ALTER, DESCRIBE, CLUSTER_ACTION,
/// DESCRIBE_CONFIGS, ALTER_CONFIGS and IDEMPOTENT_WRITE.
const CLUSTER_OPERATIONS: i32 = 0b1_1111_1010_0000;

/// The first Metadata version in which a request can name a topic by id. Versions 10 and 11 have the field, but brokers
/// reject it.
const HAS_TOPIC_IDS: i16 = 12;

pub(super) fn metadata(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let listed = request.structs("Topics");
    if context.version < HAS_TOPIC_IDS
        && listed.iter().any(|topic| topic.is_null("Name") || topic_id(topic).is_some())
    {
        let refused = |topic: &Struct| {
            fields! { ErrorCode: ErrorCode::INVALID_REQUEST, Name: topic.str("Name"), TopicId: topic_id(topic) }
        };
        return Ok(Translation::immediate(
            fields! { Topics: listed.iter().map(refused).collect::<Vec<_>>() },
        ));
    }
    let ids: SortedSet<TopicId> = listed.iter().filter_map(topic_id).collect_set();
    let names: BTreeSet<Arc<str>> =
        listed.iter().filter(|_| ids.is_empty()).map(|it| it.str("Name")).collect_btree_set();
    let (mut topics, mut refused) = (Vec::new(), Vec::new());
    for name in names {
        match context.topic(&name) {
            Ok(topic) => topics.push(topic),
            Err(error) => refused.push((name, error)),
        }
    }
    // Metadata v0 does not allow a null topic list, so an empty list requests all topics.
    let wants_all = request.is_null("Topics") || (context.version == 0 && listed.is_empty());
    let topic_operations = request.bool("IncludeTopicAuthorizedOperations").then_some(TOPIC_OPERATIONS);
    let cluster_operations = request.bool("IncludeClusterAuthorizedOperations").then_some(CLUSTER_OPERATIONS);

    let request = MetadataRequest {
        topics: (!wants_all).then_some(topics),
        by_id: ids.into_iter().collect(),
        allow_auto_topic_creation: request.bool("AllowAutoTopicCreation") && !context.is_memory_full(),
        wants_details: true,
        wants_operations: topic_operations.or(cluster_operations).is_some(),
    };
    Ok(Translation::one(request, move |metadata: MetadataResponse, context| {
        let details = metadata.details.as_deref().expect("the request has asked for the details");
        let mut topics = Vec::new();
        for id in &details.unknown_ids {
            topics.push(fields! { ErrorCode: ErrorCode::UNKNOWN_TOPIC_ID, Name: None::<&str>, TopicId: *id });
        }
        for topic in &metadata.topics {
            let fields = topic_metadata(topic, details, context);
            let denied = details.denied_on_topics.get(&topic.topic).copied().unwrap_or(0);
            let is_denied = matches!(topic.partitions, Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED));
            let operations = topic_operations.filter(|_| !is_denied).map(|all| all & !denied);
            topics.push(fields.and(fields! { TopicAuthorizedOperations: operations }));
        }
        for id in &details.denied_ids {
            topics.push(fields! { ErrorCode: ErrorCode::TOPIC_AUTHORIZATION_FAILED, Name: None::<&str>, TopicId: *id });
        }
        for (name, error) in refused {
            let is_illegal = error == ErrorCode::INVALID_TOPIC_EXCEPTION;
            let error = if is_illegal { details.illegal_name_error } else { error };
            topics
                .push(fields! { ErrorCode: error, Name: name, TopicAuthorizedOperations: topic_operations });
        }
        let brokers = metadata.brokers.iter().map(|(id, _)| {
            let rack = metadata.racks.iter().find(|(known, _)| known == id).map(|(_, rack)| rack.clone());
            fields! { NodeId: *id }.and(endpoint(*id, rack, context))
        });
        fields! {
            Brokers: brokers.collect::<Vec<_>>(),
            ClusterId: CLUSTER_ID,
            ControllerId: metadata.controller,
            Topics: topics,
            ClusterAuthorizedOperations: cluster_operations.map(|all| all & !details.denied_operations),
        }
    }))
}

fn endpoint(broker: BrokerId, rack: Option<Arc<str>>, context: &mut Context<'_>) -> Struct {
    context.learn_rack(broker, rack.clone());
    let (host, port) = context.address(broker);
    fields! { Host: host, Port: port, Rack: rack }
}

fn topic_metadata(listed: &TopicMetadata, details: &MetadataDetails, context: &mut Context<'_>) -> Struct {
    let topic = listed.topic;
    if let Some(id) = listed.topic_id {
        context.learn_topic_id(topic, id);
        context.learn_partition_count(id, listed.partitions.as_ref().map_or(0, Vec::len));
    }
    let partition = |state: &PartitionMetadata| {
        let offline = details.offline_replicas.get(&TopicPartition { topic, partition: state.partition });
        fields! {
            ErrorCode: state.error,
            PartitionIndex: state.partition,
            LeaderId: state.leader.unwrap_or(BrokerId::NONE),
            LeaderEpoch: state.leader_epoch,
            ReplicaNodes: state.replicas.clone(),
            IsrNodes: state.isr.clone(),
            OfflineReplicas: offline.cloned().unwrap_or_default(),
        }
    };
    fields! {
        ErrorCode: listed.partitions.as_ref().err().copied(),
        Name: topic,
        TopicId: listed.topic_id,
        IsInternal: is_internal(topic.name()),
        Partitions: listed.partitions.iter().flatten().map(partition).collect::<Vec<_>>(),
    }
}

pub(super) fn describe_cluster(request: &Struct, _: &mut Context<'_>) -> Result<Translation, Refusal> {
    const BROKERS: i8 = 1;
    const CONTROLLERS: i8 = 2;
    match request.i8("EndpointType") {
        BROKERS => {}
        CONTROLLERS => {
            return Ok(Translation::immediate(fields! {
                ErrorCode: ErrorCode::MISMATCHED_ENDPOINT_TYPE,
                ErrorMessage: "The request was sent to an endpoint of type BROKER, but we wanted an endpoint of type \
                               CONTROLLER",
            }));
        }
        other => {
            return Ok(Translation::immediate(fields! {
                ErrorCode: ErrorCode::UNSUPPORTED_ENDPOINT_TYPE,
                ErrorMessage: format!("Unsupported endpoint type {other}"),
            }));
        }
    }
    let describe = DescribeClusterRequest { include_fenced_brokers: request.bool("IncludeFencedBrokers") };
    let operations = request.bool("IncludeClusterAuthorizedOperations").then_some(CLUSTER_OPERATIONS);
    Ok(Translation::one(describe, move |response: DescribeClusterResponse, context| {
        let brokers = response.brokers.into_iter().map(|broker| {
            let own = fields! { BrokerId: broker.id, IsFenced: broker.is_fenced };
            own.and(endpoint(broker.id, broker.rack, context))
        });
        fields! {
            ClusterId: response.cluster_id,
            ControllerId: response.controller,
            Brokers: brokers.collect::<Vec<_>>(),
            ClusterAuthorizedOperations: operations.map(|all| all & !response.denied_operations),
        }
    }))
}

pub(super) fn describe_topic_partitions(
    request: &Struct,
    _: &mut Context<'_>,
) -> Result<Translation, Refusal> {
    let names: Vec<Arc<str>> = request.structs("Topics").iter().map(|topic| topic.str("Name")).collect();
    let describe = DescribeTopicPartitionsRequest {
        topics: names.iter().map(ToString::to_string).collect_btree_set(),
        partition_limit: request.i32("ResponsePartitionLimit"),
        cursor: request.child("Cursor").map(|at| (at.str("TopicName").to_string(), at.i32("PartitionIndex"))),
    };
    Ok(Translation::one(describe, |response: DescribeTopicPartitionsResponse, context| {
        if let Some(error) = response.error {
            let refused = names.into_iter().map(|name| fields! { ErrorCode: error, Name: name });
            return fields! { Topics: refused.collect::<Vec<_>>() };
        }
        let topics = response.topics.into_iter().map(|topic| described_topic(topic, context));
        let cursor =
            |(name, partition): (String, i32)| fields! { TopicName: name, PartitionIndex: partition };
        fields! { Topics: topics.collect::<Vec<_>>(), NextCursor: response.next_cursor.map(cursor) }
    }))
}

fn described_topic(topic: DescribedTopic, context: &mut Context<'_>) -> Struct {
    let common = fields! {
        Name: &*topic.name,
        IsInternal: is_internal(&topic.name),
        TopicAuthorizedOperations: (!matches!(topic.result, Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED))).then_some(TOPIC_OPERATIONS & !topic.denied_operations),
    };
    let (id, partitions) = match topic.result {
        Ok(found) => found,
        Err(error) => return common.and(fields! { ErrorCode: error }),
    };
    if let Ok(topic) = context.topic(&topic.name) {
        context.learn_topic_id(topic, id);
    }
    let partition = |state: DescribedPartition| {
        fields! {
            PartitionIndex: state.partition,
            LeaderId: state.leader.unwrap_or(BrokerId::NONE),
            LeaderEpoch: state.leader_epoch,
            ReplicaNodes: state.replicas,
            IsrNodes: state.isr,
            EligibleLeaderReplicas: state.elr,
            LastKnownElr: state.last_known_elr,
            OfflineReplicas: state.offline_replicas,
        }
    };
    common.and(fields! { TopicId: id, Partitions: partitions.into_iter().map(partition).collect::<Vec<_>>() })
}
