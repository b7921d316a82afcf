//! The operations that each request needs (`KafkaApis`, `ControllerApis`).
//!
//! A request is denied as a whole, or loses the topics that the user may not use. The handler then sees only the rest.
//! The handlers of Produce, Fetch, ShareFetch, ShareAcknowledge and DescribeTopicPartitions check their topics
//! themselves, because a denied topic keeps its place in a session or a page.

use super::Access;
use super::refusal::refusal;
use super::withheld::Withheld;
use crate::common::acl::Operation::{
    self, Alter, AlterConfigs, ClusterAction, Create, Delete, Describe, DescribeConfigs, IdempotentWrite,
    Read, Write,
};
use crate::common::acl::ResourceType::{Group, TransactionalId};
use crate::error::ErrorCode;
use crate::ids::{Topic, TopicId, TopicPartition};
use crate::log::batch::RecordSet;
use crate::log::records::TRANSACTIONAL;
use crate::messages::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, LAST_OF_PRODUCERS,
};
use crate::messages::alter_share_group_offsets::ChangedOffset;
use crate::messages::delete_topics::{DeleteTopicsRequest, TopicKey};
use crate::messages::find_coordinator::CoordinatorType;
use crate::messages::incremental_alter_configs::ConfigResource;
use crate::messages::metadata::MetadataRequest;
use crate::messages::produce::ProduceRequest;
use crate::messages::{Request, Response};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The topics as the node that checks a request knows them.
pub(crate) trait KnownTopics {
    fn exists(&self, topic: Topic) -> bool;

    fn name_of(&self, id: TopicId) -> Option<Topic>;

    fn id_of(&self, _name: &str) -> Option<TopicId> {
        None
    }

    /// Returns whether a Metadata request can create a topic.
    fn are_created_automatically(&self) -> bool {
        false
    }
}

/// Checks a request, and removes the parts that the user may not use.
///
/// # Errors
/// The response to a request that is denied as a whole, or `None` if Kafka closes the connection instead.
pub(crate) fn screen(
    request: &mut Request,
    version: i16,
    access: &Access,
    topics: &dyn KnownTopics,
) -> Result<Withheld, Option<Box<Response>>> {
    if let Err(error) = check_whole(request, version, access) {
        return Err(refusal(request, version, error).map(Box::new));
    }
    if let Request::AddPartitionsToTxn(request) = request
        && version <= LAST_OF_PRODUCERS
        && let Some(response) = check_added_partitions(request, access, topics)
    {
        return Err(Some(Box::new(response.into())));
    }
    Ok(withhold(request, access, topics))
}

/// Checks the operations without which a request fails as a whole.
fn check_whole(request: &Request, version: i16, access: &Access) -> Result<(), ErrorCode> {
    let group = |operation, group: &str| access.check(operation, Group, group);
    let transaction = |operation, id: &str| access.check(operation, TransactionalId, id);
    let rules = &access.era.rules;
    let subscription = |topics: &Option<Vec<Arc<str>>>| {
        topics.iter().flatten().try_for_each(|topic| access.on_topic(Describe, topic))
    };
    match request {
        Request::Produce(it) => check_producer(it, access),
        Request::OffsetsForLeaderEpoch(_) if rules.epoch_query_acl.needs_cluster_action() => {
            access.on_cluster(ClusterAction)
        }
        Request::FindCoordinator(it) => match it.key_type {
            CoordinatorType::Group => group(Describe, &it.key),
            CoordinatorType::Transaction => transaction(Describe, &it.key),
            CoordinatorType::Share => access.on_cluster(ClusterAction),
        },

        Request::JoinGroup(it) => group(Read, &it.group),
        Request::SyncGroup(it) => group(Read, &it.group),
        Request::Heartbeat(it) => group(Read, &it.group),
        Request::LeaveGroup(it) => group(Read, &it.group),
        Request::OffsetCommit(it) => group(Read, &it.group),
        Request::OffsetFetch(it) => {
            group(if rules.offset_fetch_acl.accepts_describe() { Describe } else { Read }, &it.group)
        }
        Request::ConsumerGroupHeartbeat(it) => group(Read, &it.group).and_then(|()| subscription(&it.topics)),
        Request::DescribeGroups(it) => group(Describe, &it.group),
        Request::ConsumerGroupDescribe(it) => group(Describe, &it.group),
        Request::ListGroups(_) if rules.list_groups_acl.needs_cluster_permission() => {
            access.on_cluster(Describe)
        }
        Request::DeleteGroups(it) => group(Delete, &it.group),
        Request::OffsetDelete(it) => group(Delete, &it.group),
        Request::DescribeGroupConfigs(it) => group(DescribeConfigs, &it.group),
        Request::AlterGroupConfigs(it) => group(AlterConfigs, &it.group),

        Request::ShareGroupHeartbeat(it) => group(Read, &it.group).and_then(|()| subscription(&it.topics)),
        Request::ShareFetch(it) => group(Read, &it.session.group),
        Request::ShareAcknowledge(it) => group(Read, &it.group),
        Request::ShareGroupDescribe(it) => group(Describe, &it.group),
        Request::DescribeShareGroupOffsets(it) => group(Describe, &it.group),
        Request::AlterShareGroupOffsets(it) => group(Read, &it.group),
        Request::DeleteShareGroupOffsets(it) => group(Delete, &it.group),

        // TwoPhaseCommit is needed only in version 6, which is unstable in every release, and therefore not offered.
        Request::InitProducerId(it) => match &it.transactional_id {
            Some(id) => transaction(Write, id),
            None if !access.era.rules.idempotent_write.needs_own_acl()
                && access.may_write_to_some_topic() =>
            {
                Ok(())
            }
            None => access.on_cluster(IdempotentWrite),
        },
        Request::AddPartitionsToTxn(it) if version <= LAST_OF_PRODUCERS => {
            transaction(Write, &it.transactional_id)
        }
        Request::AddOffsetsToTxn(it) => {
            transaction(Write, &it.transactional_id).and_then(|()| group(Read, &it.group))
        }
        Request::TxnOffsetCommit(it) => {
            transaction(Write, &it.transactional_id).and_then(|()| group(Read, &it.group.group))
        }
        Request::EndTxn(it) => transaction(Write, &it.transactional_id),
        Request::DescribeTransactions(it) => transaction(Describe, &it.transactional_id),
        Request::WriteTxnMarkers(_)
            if rules.marker_acl.accepts_alter() && access.allows_on_cluster(Alter) =>
        {
            Ok(())
        }

        Request::AlterConfigs(it) => check_configs(AlterConfigs, it.resource, access),
        Request::IncrementalAlterConfigs(it) => check_configs(AlterConfigs, it.resource, access),

        Request::AlterReplicaLogDirs(_)
        | Request::ElectLeaders(_)
        | Request::AlterPartitionReassignments(_)
        | Request::CreateAcls(_)
        | Request::DeleteAcls(_)
        | Request::AlterUserScramCredentials(_)
        | Request::UpdateFeatures(_)
        | Request::AddRaftVoter(_)
        | Request::RemoveRaftVoter(_)
        | Request::UnregisterBroker(_)
        | Request::UnregisterController(_) => access.on_cluster(Alter),
        Request::DescribeLogDirs(_)
        | Request::ListPartitionReassignments(_)
        | Request::DescribeAcls(_)
        | Request::DescribeUserScramCredentials(_)
        | Request::DescribeQuorum(_) => access.on_cluster(Describe),
        Request::AlterClientQuotas(_) => access.on_cluster(AlterConfigs),
        Request::DescribeClientQuotas(_) | Request::ListConfigResources(_) => {
            access.on_cluster(DescribeConfigs)
        }

        // Requests whose parts are checked one by one.
        Request::Fetch(_)
        | Request::ListOffsets(_)
        | Request::SegmentOffsets(_)
        | Request::OffsetsForLeaderEpoch(_)
        | Request::DeleteRecords(_)
        | Request::DescribeProducers(_)
        | Request::Metadata(_)
        | Request::DescribeTopicPartitions(_)
        | Request::DescribeCluster(_)
        | Request::CreateTopics(_)
        | Request::DeleteTopics(_)
        | Request::CreatePartitions(_)
        | Request::DescribeConfigs(_)
        | Request::ListGroups(_)
        | Request::ListTransactions(_) => Ok(()),

        // Requests that need no permission, or that are rejected before it is checked.
        Request::ApiVersions(_)
        | Request::SaslHandshake(_)
        | Request::SaslAuthenticate(_)
        | Request::CreateDelegationToken(_)
        | Request::RenewDelegationToken(_)
        | Request::ExpireDelegationToken(_)
        | Request::DescribeDelegationToken(_)
        | Request::StreamsGroupHeartbeat(_)
        | Request::StreamsGroupDescribe(_)
        | Request::StreamsGroupTopologyDescriptionUpdate(_) => Ok(()),

        // Everything else is meant for brokers.
        _ => access.on_cluster(ClusterAction),
    }
}

fn check_configs(operation: Operation, resource: ConfigResource, access: &Access) -> Result<(), ErrorCode> {
    match resource {
        ConfigResource::Topic(topic) => access.on_topic(operation, topic.name()),
        ConfigResource::Broker(_) => access.on_cluster(operation),
    }
}

fn check_producer(request: &ProduceRequest, access: &Access) -> Result<(), ErrorCode> {
    let mut headers = request.partitions.iter().filter_map(|(_, records)| match records {
        RecordSet::Batch(batch) => Some(batch.header),
        RecordSet::Messages(_) => None,
    });
    if headers.clone().any(|header| header.attributes & TRANSACTIONAL != 0) {
        let id = request.transactional_id.as_ref().ok_or(ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED)?;
        access.check(Write, TransactionalId, id)
    } else if access.era.rules.idempotent_write.needs_own_acl()
        && headers.any(|header| header.producer_id >= 0)
    {
        access.on_cluster(IdempotentWrite)
    } else {
        Ok(())
    }
}

/// Returns the response if the user may not write to one of the partitions. None of them is added then.
fn check_added_partitions(
    request: &AddPartitionsToTxnRequest,
    access: &Access,
    topics: &dyn KnownTopics,
) -> Option<AddPartitionsToTxnResponse> {
    let denied = |partition: &TopicPartition| access.on_topic(Write, partition.topic.name()).err();
    request.partitions.iter().find_map(denied)?;
    let error = |partition: &TopicPartition| match denied(partition) {
        Some(error) => error,
        None if topics.exists(partition.topic) => ErrorCode::OPERATION_NOT_ATTEMPTED,
        None => ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
    };
    let partitions = request.partitions.iter().map(|partition| (*partition, Some(error(partition))));
    Some(AddPartitionsToTxnResponse { partitions: partitions.collect() })
}

/// Removes the entries for which `check` fails. Returns the position, the key and the error of each.
fn take_denied<T, K>(
    entries: &mut Vec<T>,
    key: impl Fn(&T) -> K,
    check: impl Fn(&K) -> Result<(), ErrorCode>,
) -> Vec<(usize, K, ErrorCode)> {
    let (mut denied, mut position) = (Vec::new(), 0);
    entries.retain(|entry| {
        let (key, index) = (key(entry), position);
        position += 1;
        check(&key).map_err(|error| denied.push((index, key, error))).is_ok()
    });
    denied
}

/// Removes the keys for which `check` fails, and returns them with their errors.
fn take_denied_keys<K: Ord + Clone, V>(
    entries: &mut BTreeMap<K, V>,
    check: impl Fn(&K) -> Result<(), ErrorCode>,
) -> Vec<(K, ErrorCode)> {
    let mut denied = Vec::new();
    entries.retain(|key, _| check(key).map_err(|error| denied.push((key.clone(), error))).is_ok());
    denied
}

/// Removes the parts of a request that the user may not use.
fn withhold(request: &mut Request, access: &Access, topics: &dyn KnownTopics) -> Withheld {
    let to = |operation| move |partition: &TopicPartition| access.on_topic(operation, partition.topic.name());
    let partitions = Withheld::Partitions;
    match request {
        Request::ListOffsets(it) => partitions(take_denied(&mut it.partitions, |it| it.0, to(Describe))),
        Request::SegmentOffsets(it) => partitions(take_denied(&mut it.partitions, |it| it.0, to(Describe))),
        Request::OffsetsForLeaderEpoch(it) if !access.allows_on_cluster(ClusterAction) => {
            partitions(take_denied(&mut it.partitions, |it| it.partition, to(Describe)))
        }
        Request::DeleteRecords(it) => partitions(take_denied(&mut it.partitions, |it| it.0, to(Delete))),
        Request::DescribeProducers(it) => partitions(take_denied(&mut it.partitions, |it| *it, to(Read))),
        Request::OffsetCommit(it) => partitions(take_denied(&mut it.partitions, |it| it.partition, to(Read))),
        Request::TxnOffsetCommit(it) => {
            partitions(take_denied(&mut it.partitions, |it| it.partition, to(Read)))
        }
        Request::OffsetDelete(it) => partitions(take_denied(&mut it.partitions, |it| *it, to(Read))),
        Request::OffsetFetch(it) => match &mut it.partitions {
            Some(listed) => partitions(take_denied(listed, |it| *it, to(Describe))),
            None => Withheld::Listing,
        },

        Request::Metadata(it) => withhold_metadata(it, access, topics),
        Request::CreateTopics(it) => {
            Withheld::Topics(take_denied_keys(&mut it.topics, |topic| check_creation(*topic, access)))
        }
        Request::CreatePartitions(it) => {
            Withheld::Topics(take_denied_keys(&mut it.topics, |topic| access.on_topic(Alter, topic.name())))
        }
        Request::DeleteTopics(it) => withhold_deletions(it, access, topics),
        Request::DescribeConfigs(it) => {
            let check = |resource: &ConfigResource| check_configs(DescribeConfigs, *resource, access);
            Withheld::Resources(take_denied(&mut it.resources, |it| it.0, check))
        }

        Request::DescribeShareGroupOffsets(it) => match &mut it.topics {
            Some(listed) => {
                let denied = take_denied(listed, Clone::clone, |(topic, _)| access.on_topic(Describe, topic));
                Withheld::ShareOffsets(denied.into_iter().map(|(_, topic, _)| topic).collect())
            }
            None => Withheld::Listing,
        },
        Request::AlterShareGroupOffsets(it) => {
            let denied = take_denied_keys(&mut it.starts, |(topic, _)| access.on_topic(Read, topic));
            let failed = |((topic, partition), _): ((Arc<str>, i32), ErrorCode)| ChangedOffset {
                id: topics.id_of(&topic),
                topic,
                partition,
                error: Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED),
            };
            Withheld::UnchangedOffsets(denied.into_iter().map(failed).collect())
        }
        Request::DeleteShareGroupOffsets(it) => {
            let (kept, denied) =
                it.topics.iter().cloned().partition(|topic| access.on_topic(Read, topic).is_ok());
            it.topics = kept;
            Withheld::ShareOffsets(denied.into_iter().map(|topic| (topic, Vec::new())).collect())
        }

        Request::DescribeGroups(it) => Withheld::Group(it.group.clone()),
        Request::ConsumerGroupDescribe(it) => Withheld::Group(it.group.clone()),
        Request::ShareGroupDescribe(it) => Withheld::Group(it.group.clone()),
        Request::ListGroups(_)
        | Request::ListTransactions(_)
        | Request::DescribeTransactions(_)
        | Request::DescribeCluster(_) => Withheld::Listing,
        _ => Withheld::Nothing,
    }
}

fn check_creation(topic: Topic, access: &Access) -> Result<(), ErrorCode> {
    match access.era.rules.creation_acl.accepts_topic_permission() && !access.allows_on_cluster(Create) {
        true => access.on_topic(Create, topic.name()),
        false => access.on_cluster(Create),
    }
}

/// Removes the topics that the user may not describe, and the missing ones that the user may not create.
fn withhold_topics(
    named: &mut Option<Vec<Topic>>,
    allows_creation: bool,
    access: &Access,
    topics: &dyn KnownTopics,
) -> Vec<(Topic, ErrorCode)> {
    let creates = allows_creation && topics.are_created_automatically();
    let check_missing = |topic| match creates && !topics.exists(topic) {
        true => check_creation(topic, access).or(Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED)),
        false => Ok(()),
    };
    let check = |topic: &Topic| access.on_topic(Describe, topic.name()).and_then(|()| check_missing(*topic));
    let denied = named.as_mut().map_or(Vec::new(), |listed| take_denied(listed, |it| *it, check));
    denied.into_iter().map(|(_, topic, error)| (topic, error)).collect()
}

fn withhold_metadata(request: &mut MetadataRequest, access: &Access, topics: &dyn KnownTopics) -> Withheld {
    let check_id =
        |id: &TopicId| topics.name_of(*id).map_or(Ok(()), |it| access.on_topic(Describe, it.name()));
    Withheld::Metadata {
        by_name: withhold_topics(&mut request.topics, request.allow_auto_topic_creation, access, topics),
        by_id: take_denied(&mut request.by_id, |id| *id, check_id).into_iter().map(|(_, id, _)| id).collect(),
        operations: request.wants_operations,
    }
}

/// A KRaft controller tells a user who may describe a topic that it does not exist, even if the user may not delete it.
fn withhold_deletions(
    request: &mut DeleteTopicsRequest,
    access: &Access,
    topics: &dyn KnownTopics,
) -> Withheld {
    let mut denied = Vec::new();
    if access.has_zookeeper || !access.allows_on_cluster(Delete) {
        request.topics.retain(|key| {
            let topic = match *key {
                TopicKey::Name(topic) => topic,
                TopicKey::Id(id) => match topics.name_of(id) {
                    Some(topic) => topic,
                    None => return true,
                },
            };
            let is_visible = access.may_describe(topic.name());
            let checked = match key {
                TopicKey::Name(_) if !(access.has_zookeeper || is_visible && topics.exists(topic)) => {
                    access.on_topic(Describe, topic.name())
                }
                _ => access.on_topic(Delete, topic.name()),
            };
            checked.map_err(|error| denied.push((*key, is_visible.then_some(topic), error))).is_ok()
        });
    }
    Withheld::Deletions(denied)
}
