//! The errors in the responses to admin requests, and what the client does about each (`AdminApiHandler`).

use super::routing::partitions_of;
use crate::command::OperatorError;
use crate::error::ErrorCode;
use crate::ids::TopicPartition;
use crate::messages::describe_topic_partitions::DescribeTopicPartitionsRequest;
use crate::messages::{ApiKey, Request, Response};

/// How a request is sent again after an error.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Remedy {
    /// It goes to the same broker.
    Repeat,
    /// Its coordinator or leader is looked up again.
    LookUp,
    FindController,
    /// The request of an older API replaces it.
    OlderApi,
}

/// Returns what the client does after an error in a response of `api`, or `None` if the call fails with that error.
pub(super) fn remedy(api: ApiKey, error: ErrorCode) -> Option<Remedy> {
    use ApiKey::*;
    Some(match (api, error) {
        (ListOffsets, ErrorCode::NOT_LEADER_OR_FOLLOWER | ErrorCode::LEADER_NOT_AVAILABLE) => Remedy::LookUp,
        (DeleteRecords, _) if error.refreshes_metadata() => Remedy::LookUp,
        (ListOffsets | DeleteRecords, _) if error.is_retriable() => Remedy::Repeat,
        (DescribeProducers, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => Remedy::Repeat,
        (DescribeProducers | WriteTxnMarkers, ErrorCode::NOT_LEADER_OR_FOLLOWER) => Remedy::LookUp,
        (
            WriteTxnMarkers,
            ErrorCode::REPLICA_NOT_AVAILABLE
            | ErrorCode::BROKER_NOT_AVAILABLE
            | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
        ) => Remedy::LookUp,
        (ElectLeaders, ErrorCode::NOT_CONTROLLER)
        | (ListTransactions, ErrorCode::COORDINATOR_NOT_AVAILABLE) => {
            return None;
        }
        (_, ErrorCode::NOT_CONTROLLER) => Remedy::FindController,
        (_, ErrorCode::COORDINATOR_LOAD_IN_PROGRESS)
        | (ListGroups, ErrorCode::COORDINATOR_NOT_AVAILABLE)
        | (OffsetCommit, ErrorCode::REBALANCE_IN_PROGRESS)
        | (InitProducerId, ErrorCode::CONCURRENT_TRANSACTIONS) => Remedy::Repeat,
        (_, ErrorCode::COORDINATOR_NOT_AVAILABLE | ErrorCode::NOT_COORDINATOR) => Remedy::LookUp,
        (ConsumerGroupDescribe, ErrorCode::UNSUPPORTED_VERSION | ErrorCode::GROUP_ID_NOT_FOUND) => {
            Remedy::OlderApi
        }
        _ => return None,
    })
}

/// Returns the errors in the response of a leader.
pub(super) fn partition_errors(response: &Response) -> Vec<(TopicPartition, ErrorCode)> {
    fn failed<T>(results: &[(TopicPartition, Result<T, ErrorCode>)]) -> Vec<(TopicPartition, ErrorCode)> {
        results.iter().filter_map(|(partition, result)| Some((*partition, *result.as_ref().err()?))).collect()
    }
    match response {
        Response::ListOffsets(it) => failed(&it.partitions),
        Response::DeleteRecords(it) => failed(&it.partitions),
        Response::DescribeProducers(it) => failed(&it.partitions),
        Response::WriteTxnMarkers(it) => {
            let results = it.markers.iter().flat_map(|(_, results)| results);
            results.filter_map(|(partition, error)| Some((*partition, (*error)?))).collect()
        }
        other => unreachable!("{other:?} is not from a leader"),
    }
}

/// Returns the errors in any other response. Java's client passes over those of the partitions in OffsetFetch.
pub(super) fn errors(request: &Request, response: &Response) -> Vec<OperatorError> {
    let whole = |error: Option<ErrorCode>| Vec::from_iter(error.map(|error| OperatorError::new(error, "")));
    let of_partitions = |results: &[(TopicPartition, Option<ErrorCode>)]| -> Vec<OperatorError> {
        let errors = results.iter();
        errors
            .filter_map(|(partition, error)| Some(OperatorError::new((*error)?, partition.to_string())))
            .collect()
    };
    match response {
        // The list of all topics has each topic, whatever its error.
        Response::Metadata(_) if matches!(request, Request::Metadata(it) if it.topics.is_none()) => {
            Vec::new()
        }
        Response::Metadata(it) => {
            let topics = it.topics.iter();
            topics
                .filter_map(|topic| {
                    Some(OperatorError::new(partitions_of(topic, it).err()?, topic.topic.name()))
                })
                .collect()
        }
        Response::DescribeTopicPartitions(it) if it.error.is_some() => whole(it.error),
        Response::DescribeTopicPartitions(it) => {
            let topics = it.topics.iter();
            topics
                .filter_map(|topic| Some(OperatorError::new(*topic.result.as_ref().err()?, &topic.name)))
                .collect()
        }
        Response::DescribeConfigs(it) => {
            it.results.iter().filter_map(|one| one.as_ref().err()).cloned().collect()
        }
        Response::CreateAcls(it) if let Ok(errors) = &it.outcome => {
            errors.iter().flatten().cloned().map(OperatorError::from).collect()
        }
        Response::DescribeAcls(it) if it.error != ErrorCode::NONE => {
            vec![OperatorError::new(it.error, it.message)]
        }
        Response::ListGroups(it) => whole(it.error),
        Response::ConsumerGroupDescribe(it) if it.error != ErrorCode::NONE => whole(Some(it.error)),
        Response::DescribeGroups(it) => whole(it.error),
        Response::DeleteGroups(it) => whole(it.error),
        Response::LeaveGroup(it) => whole(it.error.or(it.members.iter().find_map(|member| member.error))),
        Response::OffsetFetch(it) => whole(it.error),
        Response::OffsetCommit(it) => of_partitions(&it.partitions),
        Response::OffsetDelete(it) if it.error.is_some() => whole(it.error),
        Response::OffsetDelete(it) => of_partitions(&it.partitions),
        Response::ListTransactions(it) => whole(it.error),
        Response::DescribeTransactions(it) => whole(it.transaction.as_ref().err().copied()),
        Response::InitProducerId(it) => whole(it.producer.err()),
        other => Vec::from_iter(other.refusal()),
    }
}

/// Returns the request for the rest of a response that has several pages.
pub(super) fn next_page(request: &Request, response: &Response) -> Option<Request> {
    let (Request::DescribeTopicPartitions(request), Response::DescribeTopicPartitions(page)) =
        (request, response)
    else {
        return None;
    };
    let cursor = Some(page.next_cursor.clone()?);
    Some(DescribeTopicPartitionsRequest { cursor, ..request.clone() }.into())
}
