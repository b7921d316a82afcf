//! Completes the response to a request that was screened: adds an error for each part that was withheld from the
//! handler, and removes what the user may not see.

use super::Access;
use super::refusal::{message, operator_error};
use crate::collections::Collect;
use crate::common::acl::Operation::{Describe, DescribeConfigs};
use crate::common::acl::{CLUSTER_NAME, ResourceType};
use crate::error::ErrorCode;
use crate::ids::{LeaderEpoch, Topic, TopicId, TopicPartition};
use crate::messages::Response;
use crate::messages::alter_share_group_offsets::ChangedOffset;
use crate::messages::api_error::ApiError;
use crate::messages::consumer_group_describe::NamedPartitions;
use crate::messages::delete_topics::TopicKey;
use crate::messages::describe_share_group_offsets::ShareOffset;
use crate::messages::incremental_alter_configs::ConfigResource;
use crate::messages::metadata::{MetadataResponse, TopicMetadata};
use std::sync::Arc;

const TOPIC_DENIED: ErrorCode = ErrorCode::TOPIC_AUTHORIZATION_FAILED;

/// What the screening of a request has left for its response.
#[derive(Clone, Debug)]
pub(crate) enum Withheld {
    /// The response needs no change.
    Nothing,
    /// The response lists resources, of which the user may see only some.
    Listing,
    /// The denied partitions, each with its position in the request.
    Partitions(Vec<(usize, TopicPartition, ErrorCode)>),
    /// The denied resources of DescribeConfigs, each with its position in the request.
    Resources(Vec<(usize, ConfigResource, ErrorCode)>),
    /// The denied topics of CreateTopics and CreatePartitions.
    Topics(Vec<(Topic, ErrorCode)>),
    /// The denied topics of DeleteTopics, each with its name if the user may know it.
    Deletions(Vec<(TopicKey, Option<Topic>, ErrorCode)>),
    /// The denied topics of Metadata, and whether the client asks for its operations.
    Metadata { by_name: Vec<(Topic, ErrorCode)>, by_id: Vec<TopicId>, operations: bool },
    /// The denied topics of a request for a share group's offsets, each with its partitions.
    ShareOffsets(Vec<(Arc<str>, Vec<i32>)>),
    /// The results for the denied partitions of AlterShareGroupOffsets.
    UnchangedOffsets(Vec<ChangedOffset>),
    /// The response describes this group.
    Group(Arc<str>),
}

impl Withheld {
    /// Returns whether [`Withheld::complete`] may change a response.
    pub fn matters(&self) -> bool {
        match self {
            Withheld::Nothing => false,
            Withheld::Partitions(denied) => !denied.is_empty(),
            _ => true,
        }
    }

    /// Completes the handler's response. A response that rejects the whole request stays as it is.
    pub fn complete(self, response: &mut Response, access: &Access) {
        match (self, response) {
            (Withheld::Listing, response) => hide(response, access),
            (Withheld::Partitions(denied), response) => restore_partitions(denied, response),
            (Withheld::Group(group), response) => describe_group(&group, response, access),
            (Withheld::ShareOffsets(denied), response) => restore_share_offsets(denied, response),
            (Withheld::UnchangedOffsets(denied), Response::AlterShareGroupOffsets(it)) => {
                it.partitions.iter_mut().for_each(|all| all.extend_from_slice(&denied));
            }
            (Withheld::Resources(denied), Response::DescribeConfigs(it)) => {
                restore(&mut it.results, denied, |_, error| Err(operator_error(error)));
            }
            (Withheld::Topics(denied), Response::CreateTopics(it)) => {
                for (topic, created) in
                    it.topics.iter_mut().filter_map(|(topic, it)| Some((topic, it.as_mut().ok()?)))
                {
                    created.hides_configs =
                        !access.allows(DescribeConfigs, ResourceType::Topic, topic.name());
                }
                let failed = |error| Err(ApiError::new(error, "Authorization failed."));
                it.topics.extend(denied.into_iter().map(|(topic, error)| (topic, failed(error))));
            }
            (Withheld::Topics(denied), Response::CreatePartitions(it)) => {
                it.topics.extend(denied.into_iter().map(|(topic, error)| (topic, Err(error.into()))));
            }
            (Withheld::Deletions(denied), Response::DeleteTopics(it)) => {
                for (key, name, error) in denied {
                    it.topics.insert(key, Err(ApiError::new(error, message(error))));
                    it.denied_names.extend(name.map(|name| (key, name)));
                }
            }
            (Withheld::Metadata { by_name, by_id, operations }, Response::Metadata(it)) => {
                if let Some(details) = it.details.as_mut().filter(|_| operations) {
                    let denied =
                        |topic: Topic| (topic, access.denied_operations(ResourceType::Topic, topic.name()));
                    details.denied_on_topics =
                        it.topics.iter().map(|listed| denied(listed.topic)).collect_btree_map();
                    details.denied_operations = denied_on_cluster(access);
                }
                if let Some(details) = &mut it.details {
                    details.denied_ids = by_id;
                }
                restore_topics(by_name, it, access);
            }
            _ => {}
        }
    }
}

/// Puts a result for each denied entry of a request at the position of that entry.
fn restore<K, T>(
    results: &mut Vec<T>,
    denied: Vec<(usize, K, ErrorCode)>,
    result: impl Fn(K, ErrorCode) -> T,
) {
    let mut handled = std::mem::take(results).into_iter();
    for (position, key, error) in denied {
        results.extend(handled.by_ref().take(position.saturating_sub(results.len())));
        results.push(result(key, error));
    }
    results.extend(handled);
}

fn restore_partitions(denied: Vec<(usize, TopicPartition, ErrorCode)>, response: &mut Response) {
    fn failed<T>(partition: TopicPartition, error: ErrorCode) -> (TopicPartition, Result<T, ErrorCode>) {
        (partition, Err(error))
    }
    let uncommitted = |partition, error: ErrorCode| (partition, Some(error));
    match response {
        Response::ListOffsets(it) => restore(&mut it.partitions, denied, failed),
        Response::SegmentOffsets(it) => restore(&mut it.partitions, denied, failed),
        Response::OffsetsForLeaderEpoch(it) => restore(&mut it.partitions, denied, failed),
        Response::DeleteRecords(it) => restore(&mut it.partitions, denied, failed),
        Response::DescribeProducers(it) => restore(&mut it.partitions, denied, failed),
        Response::OffsetFetch(it) if it.error.is_none() => restore(&mut it.partitions, denied, failed),
        Response::OffsetCommit(it) => restore(&mut it.partitions, denied, uncommitted),
        Response::TxnOffsetCommit(it) => restore(&mut it.partitions, denied, uncommitted),
        Response::OffsetDelete(it) if it.error.is_none() => {
            restore(&mut it.partitions, denied, |partition, error| (partition, Some(error)));
        }
        _ => {}
    }
}

/// Removes the topics that the user may not describe, and adds those that the request has named.
fn restore_topics(denied: Vec<(Topic, ErrorCode)>, response: &mut MetadataResponse, access: &Access) {
    response.topics.retain(|listed| access.may_describe(listed.topic.name()));
    let failed =
        |(topic, error): (Topic, ErrorCode)| TopicMetadata { topic, topic_id: None, partitions: Err(error) };
    response.topics.extend(denied.into_iter().map(failed));
}

fn restore_share_offsets(denied: Vec<(Arc<str>, Vec<i32>)>, response: &mut Response) {
    let error = Some(TOPIC_DENIED);
    let partitions =
        denied.iter().flat_map(|(topic, numbers)| numbers.iter().map(|number| (topic.clone(), *number)));
    match response {
        Response::DescribeShareGroupOffsets(it) => {
            let (start, lag, leader_epoch) = (None, None, LeaderEpoch(0));
            let failed = |(topic, partition)| ShareOffset {
                topic,
                id: None,
                partition,
                start,
                leader_epoch,
                lag,
                error,
            };
            it.partitions.iter_mut().for_each(|all| all.extend(partitions.clone().map(failed)));
        }
        Response::DeleteShareGroupOffsets(it) => {
            let failed = denied.iter().map(|(topic, _)| (topic.clone(), Err(TOPIC_DENIED)));
            it.topics.iter_mut().for_each(|all| all.extend(failed.clone()));
        }
        _ => {}
    }
}

/// Without permission to describe the cluster, a user learns of no operation on it.
fn denied_on_cluster(access: &Access) -> i32 {
    match access.allows_on_cluster(Describe) {
        true => access.denied_operations(ResourceType::Cluster, CLUSTER_NAME),
        false => !0,
    }
}

fn hide(response: &mut Response, access: &Access) {
    match response {
        Response::OffsetFetch(it) => it.partitions.retain(|(of, _)| access.may_describe(of.topic.name())),
        Response::DescribeShareGroupOffsets(it) => {
            it.partitions.iter_mut().for_each(|all| all.retain(|one| access.may_describe(&one.topic)));
        }
        Response::ListGroups(it) if !access.allows_on_cluster(Describe) => {
            it.groups.retain(|listed| access.allows(Describe, ResourceType::Group, &listed.group));
        }
        Response::ListTransactions(it) => {
            it.transactions
                .retain(|it| access.allows(Describe, ResourceType::TransactionalId, &it.transactional_id));
        }
        Response::DescribeTransactions(it) => {
            it.transaction
                .iter_mut()
                .for_each(|it| it.partitions.retain(|of| access.may_describe(of.topic.name())));
        }
        Response::DescribeCluster(it) => it.denied_operations = denied_on_cluster(access),
        _ => {}
    }
}

/// Adds the user's operations to the description of a group. A description that shows an assignment of a topic which
/// the user may not describe is replaced by an error.
fn describe_group(group: &str, response: &mut Response, access: &Access) {
    let denied = access.denied_operations(ResourceType::Group, group);
    let is_visible =
        |assigned: &NamedPartitions| assigned.iter().all(|(_, topic, _)| access.may_describe(topic.name()));
    match response {
        Response::DescribeGroups(it) => it.denied_operations = denied,
        Response::ConsumerGroupDescribe(it) => match &mut it.group {
            Some(group)
                if group.members.iter().all(|one| is_visible(&one.assignment) && is_visible(&one.target)) =>
            {
                group.denied_operations = denied;
            }
            Some(_) => (it.error, it.group) = (TOPIC_DENIED, None),
            None => {}
        },
        Response::ShareGroupDescribe(it) => match &mut it.group {
            Ok(group) if group.members.iter().all(|one| is_visible(&one.assignment)) => {
                group.denied_operations = denied
            }
            Ok(_) => it.group = Err(TOPIC_DENIED),
            Err(_) => {}
        },
        _ => {}
    }
}
