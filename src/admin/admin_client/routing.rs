//! Which broker must get each admin request, and how the client finds it (`AdminApiLookupStrategy`).

use super::brokers::metadata_request;
use crate::collections::Collect;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, Topic, TopicPartition};
use crate::messages::find_coordinator::{CoordinatorType, FindCoordinatorRequest};
use crate::messages::incremental_alter_configs::ConfigResource;
use crate::messages::metadata::{MetadataResponse, PartitionMetadata, TopicMetadata};
use crate::messages::{ApiKey, Request};
use std::sync::Arc;

#[derive(Clone, PartialEq)]
pub(super) enum Destination {
    AnyBroker,
    Controller,
    Broker(BrokerId),
    /// The coordinator of a group or of a transactional id.
    Coordinator(CoordinatorType, Arc<str>),
    /// The leader of each partition of the request.
    Leaders,
    AllBrokers,
}

impl Destination {
    pub fn of(request: &Request) -> Destination {
        let of_group = |group: &Arc<str>| Destination::Coordinator(CoordinatorType::Group, group.clone());
        let of_transaction =
            |id: &Arc<str>| Destination::Coordinator(CoordinatorType::Transaction, id.clone());
        let of_resource = |resource: ConfigResource| match resource {
            ConfigResource::Broker(Some(broker)) => Destination::Broker(broker),
            ConfigResource::Broker(None) | ConfigResource::Topic(_) => Destination::AnyBroker,
        };
        match request {
            Request::Metadata(_)
            | Request::DescribeCluster(_)
            | Request::DescribeTopicPartitions(_)
            | Request::DescribeGroupConfigs(_)
            | Request::AlterGroupConfigs(_)
            | Request::CreateAcls(_)
            | Request::DescribeAcls(_)
            | Request::DeleteAcls(_) => Destination::AnyBroker,
            Request::CreateTopics(_)
            | Request::DeleteTopics(_)
            | Request::CreatePartitions(_)
            | Request::ElectLeaders(_)
            | Request::AlterPartitionReassignments(_)
            | Request::ListPartitionReassignments(_) => Destination::Controller,
            Request::DescribeConfigs(it) if let [(resource, _)] = &it.resources[..] => of_resource(*resource),
            Request::IncrementalAlterConfigs(it) => of_resource(it.resource),
            Request::ListOffsets(_)
            | Request::DeleteRecords(_)
            | Request::DescribeProducers(_)
            | Request::WriteTxnMarkers(_) => Destination::Leaders,
            Request::ListGroups(_) | Request::ListTransactions(_) => Destination::AllBrokers,
            Request::ConsumerGroupDescribe(it) => of_group(&it.group),
            Request::DescribeGroups(it) => of_group(&it.group),
            Request::DeleteGroups(it) => of_group(&it.group),
            Request::LeaveGroup(it) => of_group(&it.group),
            Request::OffsetFetch(it) => of_group(&it.group),
            Request::OffsetCommit(it) => of_group(&it.group),
            Request::OffsetDelete(it) => of_group(&it.group),
            Request::DescribeTransactions(it) => of_transaction(&it.transactional_id),
            Request::InitProducerId(it) if let Some(id) = &it.transactional_id => of_transaction(id),
            other => unreachable!("the admin client does not send {other:?}"),
        }
    }

    /// Returns whether the client asks a broker for this destination.
    pub fn is_looked_up(&self) -> bool {
        matches!(self, Destination::Coordinator(..) | Destination::Leaders | Destination::AllBrokers)
    }

    /// Returns the request that finds this destination of `request`.
    pub fn lookup(self, request: &Request) -> Request {
        match self {
            Destination::Coordinator(key_type, key) => FindCoordinatorRequest { key, key_type }.into(),
            Destination::Leaders => {
                let topics =
                    partitions(request).into_iter().map(|partition| partition.topic).collect_btree_set();
                metadata_request(topics.into_iter().collect())
            }
            Destination::AllBrokers => metadata_request(Vec::new()),
            Destination::AnyBroker | Destination::Controller | Destination::Broker(_) => {
                unreachable!("the client's own metadata has the broker for {request:?}")
            }
        }
    }
}

/// Returns the partitions of a request for leaders.
pub(super) fn partitions(request: &Request) -> Vec<TopicPartition> {
    match request {
        Request::ListOffsets(it) => it.partitions.iter().map(|(partition, ..)| *partition).collect(),
        Request::DeleteRecords(it) => it.partitions.iter().map(|(partition, _)| *partition).collect(),
        Request::DescribeProducers(it) => it.partitions.clone(),
        Request::WriteTxnMarkers(it) => {
            it.markers.iter().flat_map(|marker| marker.partitions.clone()).collect()
        }
        other => unreachable!("{other:?} is not for leaders"),
    }
}

/// Returns a request for leaders with only these of its partitions.
pub(super) fn restricted(request: &Request, to: &[TopicPartition]) -> Request {
    let mut request = request.clone();
    match &mut request {
        Request::ListOffsets(it) => it.partitions.retain(|(partition, ..)| to.contains(partition)),
        Request::DeleteRecords(it) => it.partitions.retain(|(partition, _)| to.contains(partition)),
        Request::DescribeProducers(it) => it.partitions.retain(|partition| to.contains(partition)),
        Request::WriteTxnMarkers(it) => {
            it.markers
                .iter_mut()
                .for_each(|marker| marker.partitions.retain(|partition| to.contains(partition)));
        }
        other => unreachable!("{other:?} is not for leaders"),
    }
    request
}

/// Returns the partitions of a topic in a Metadata response. The error for an illegal name is among its details.
pub(super) fn partitions_of<'a>(
    topic: &'a TopicMetadata,
    metadata: &MetadataResponse,
) -> Result<&'a [PartitionMetadata], ErrorCode> {
    match &metadata.details {
        Some(details) if !Topic::is_legal_name(topic.topic.name()) => Err(details.illegal_name_error),
        _ => topic.partitions.as_deref().map_err(|error| *error),
    }
}

/// Returns the leader of a partition for a request of `api`, or `None` if the lookup must be repeated.
pub(super) fn leader(
    partition: TopicPartition,
    metadata: &MetadataResponse,
    api: ApiKey,
) -> Result<Option<BrokerId>, ErrorCode> {
    let Some(topic) = metadata.topics.iter().find(|topic| topic.topic == partition.topic) else {
        return Ok(None);
    };
    let partitions = match partitions_of(topic, metadata) {
        Ok(partitions) => partitions,
        // Only `listOffsets` does not wait for a topic to appear.
        Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) if api != ApiKey::ListOffsets => return Ok(None),
        Err(ErrorCode::LEADER_NOT_AVAILABLE | ErrorCode::BROKER_NOT_AVAILABLE) => return Ok(None),
        Err(error) => return Err(error),
    };
    let Some(state) = partitions.iter().find(|state| state.partition == partition.partition) else {
        return Ok(None);
    };
    match state.error {
        None => Ok(state.leader),
        Some(error) if error.refreshes_metadata() => Ok(None),
        Some(error) => Err(error),
    }
}
