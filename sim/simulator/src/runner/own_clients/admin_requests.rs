//! Turns a call of the admin client into its requests. The client fills in their timeouts.

use crate::language::grammar::cluster::TopicSpec;
use crate::language::grammar::step::admin_calls::{
    AclBindingFilter, AdminOperation, AlterConfigOp, ConfigResource, ElectionType, IsolationLevel,
    MemberToRemove, OffsetSpec, PatternFilter,
};
use crate::language::grammar::words::Partition;
use kafka::collections::Collect;
use kafka::common::acl::{self, AclFilter};
use kafka::ids::{BrokerId, Offset, Topic, TopicPartition};
use kafka::messages::alter_partition_reassignments::AlterPartitionReassignmentsRequest;
use kafka::messages::consumer_group_describe::ConsumerGroupDescribeRequest;
use kafka::messages::create_acls::CreateAclsRequest;
use kafka::messages::create_partitions::{CreatePartitionsRequest, NewPartitions};
use kafka::messages::create_topics::{CreateTopicsRequest, NewTopic};
use kafka::messages::delete_acls::DeleteAclsRequest;
use kafka::messages::delete_groups::DeleteGroupsRequest;
use kafka::messages::delete_records::DeleteRecordsRequest;
use kafka::messages::delete_topics::{DeleteTopicsRequest, TopicKey};
use kafka::messages::describe_acls::DescribeAclsRequest;
use kafka::messages::describe_cluster::DescribeClusterRequest;
use kafka::messages::describe_configs::DescribeConfigsRequest;
use kafka::messages::describe_producers::DescribeProducersRequest;
use kafka::messages::describe_topic_partitions::DescribeTopicPartitionsRequest;
use kafka::messages::describe_transactions::DescribeTransactionsRequest;
use kafka::messages::elect_leaders::ElectLeadersRequest;
use kafka::messages::group_configs::{AlterGroupConfigsRequest, DescribeGroupConfigsRequest};
use kafka::messages::incremental_alter_configs::{
    self as configs, ConfigOperation, IncrementalAlterConfigsRequest,
};
use kafka::messages::init_producer_id::InitProducerIdRequest;
use kafka::messages::leave_group::{LeaveGroupRequest, LeavingMember};
use kafka::messages::list_groups::ListGroupsRequest;
use kafka::messages::list_offsets::{ListOffsetsRequest, OffsetQuery};
use kafka::messages::list_partition_reassignments::ListPartitionReassignmentsRequest;
use kafka::messages::list_transactions::ListTransactionsRequest;
use kafka::messages::metadata::MetadataRequest;
use kafka::messages::offset_commit::{OffsetCommitPartition, OffsetCommitRequest};
use kafka::messages::offset_delete::OffsetDeleteRequest;
use kafka::messages::offset_fetch::OffsetFetchRequest;
use kafka::messages::write_txn_markers::{TxnMarker, WriteTxnMarkersRequest};
use kafka::messages::{Request, fetch};
use kafka::time::{Micros, Timestamp};
use std::sync::Arc;

/// The default of `DescribeTopicsOptions.partitionSizeLimitPerResponse`.
const PARTITIONS_PER_PAGE: i32 = 2_000;

pub(super) fn requests(operation: &AdminOperation) -> Vec<Request> {
    use AdminOperation::*;
    let request: Request = match operation {
        CreateTopics(topics) if topics.is_empty() => return Vec::new(),
        DeleteTopics(names) | DescribeTopics(names) if names.is_empty() => return Vec::new(),
        AlterPartitionReassignments(targets) if targets.is_empty() => return Vec::new(),
        CreateTopics(topics) => {
            let topics =
                topics.0.iter().map(|(name, spec)| (Topic::new(name), new_topic(spec))).collect_btree_map();
            CreateTopicsRequest { topics, omits_configs: true, ..Default::default() }.into()
        }
        DeleteTopics(names) => {
            let topics = names.iter().map(|name| TopicKey::Name(Topic::new(name))).collect_btree_set();
            DeleteTopicsRequest { topics, ..Default::default() }.into()
        }
        ListTopics => MetadataRequest::of(None).into(),
        DescribeTopics(names) => {
            let topics = names.iter().cloned().collect_btree_set();
            DescribeTopicPartitionsRequest { topics, partition_limit: PARTITIONS_PER_PAGE, cursor: None }
                .into()
        }
        CreatePartitions(topic, count, replicas) => {
            let assignment =
                (!replicas.is_empty()).then(|| replicas.iter().map(|ids| brokers(ids)).collect());
            CreatePartitionsRequest::of_one(NewPartitions {
                topic: Topic::new(topic),
                count: *count,
                assignment,
            })
            .into()
        }
        DeleteRecords(of, before) => {
            DeleteRecordsRequest { timeout: Micros::ZERO, partitions: vec![(of.0, Offset(*before))] }.into()
        }
        DescribeCluster => DescribeClusterRequest::default().into(),
        DescribeConfigs(ConfigResource::Group(group)) => {
            DescribeGroupConfigsRequest { group: text(group) }.into()
        }
        DescribeConfigs(of) => {
            DescribeConfigsRequest { resources: vec![(resource(of), Vec::new())], include_synonyms: false }
                .into()
        }
        IncrementalAlterConfigs(of, changes) => alter_configs(of, &changes.0),
        ListOffsets(specs, isolation) => list_offsets(specs, *isolation).into(),
        ListGroups => ListGroupsRequest::default().into(),
        DescribeConsumerGroups(groups) => {
            return each(groups, |group| ConsumerGroupDescribeRequest { group }.into());
        }
        DeleteConsumerGroups(groups) => return each(groups, |group| DeleteGroupsRequest { group }.into()),
        RemoveMembersFromConsumerGroup(group, members) => {
            LeaveGroupRequest { group: text(group), members: members.iter().map(leaving).collect() }.into()
        }
        ListConsumerGroupOffsets(group) => OffsetFetchRequest {
            group: text(group),
            partitions: None,
            require_stable: false,
            member: None,
            topic_ids: Vec::new(),
        }
        .into(),
        AlterConsumerGroupOffsets(group, offsets) => commit(group, offsets).into(),
        DeleteConsumerGroupOffsets(group, of) => {
            OffsetDeleteRequest { group: text(group), partitions: distinct(of) }.into()
        }
        AlterPartitionReassignments(targets) => {
            let partitions =
                targets.iter().map(|(of, ids)| (of.0, ids.as_deref().map(brokers))).collect_btree_map();
            AlterPartitionReassignmentsRequest { partitions, allow_replication_factor_change: true }.into()
        }
        ListPartitionReassignments => ListPartitionReassignmentsRequest {}.into(),
        ElectLeaders(kind, of) => {
            let partitions = (!of.is_empty()).then(|| distinct(of));
            ElectLeadersRequest { partitions, unclean: *kind == ElectionType::Unclean }.into()
        }
        CreateAcls(acls) => {
            CreateAclsRequest { creations: acls.iter().map(|acl| acl_filter(&acl.to_filter())).collect() }
                .into()
        }
        DescribeAcls(filter) => DescribeAclsRequest { filter: acl_filter(filter) }.into(),
        DeleteAcls(filters) => DeleteAclsRequest { filters: filters.iter().map(acl_filter).collect() }.into(),
        ListTransactions => ListTransactionsRequest::default().into(),
        DescribeTransactions(ids) => {
            return each(ids, |transactional_id| DescribeTransactionsRequest { transactional_id }.into());
        }
        DescribeProducers(of) => DescribeProducersRequest { partitions: vec![of.0] }.into(),
        &AbortTransaction(of, id, epoch, coordinator_epoch) => {
            let marker = TxnMarker {
                producer: (id, epoch),
                committed: false,
                coordinator_epoch,
                transaction_version: 0,
                partitions: vec![of.0],
            };
            WriteTxnMarkersRequest { markers: vec![marker] }.into()
        }
        FenceProducers(ids) => {
            return each(ids, |id| {
                InitProducerIdRequest { transactional_id: Some(id), timeout: Micros::ZERO, producer: None }
                    .into()
            });
        }
    };
    vec![request]
}

fn text(name: &str) -> Arc<str> {
    name.into()
}

/// Returns one request for each different group or transactional id.
fn each(keys: &[String], request: fn(Arc<str>) -> Request) -> Vec<Request> {
    keys.iter().map(|key| text(key)).collect_set().into_iter().map(request).collect()
}

fn distinct(partitions: &[Partition]) -> Vec<TopicPartition> {
    partitions.iter().map(|of| of.0).collect_set().into_iter().collect()
}

fn brokers(ids: &[i32]) -> Vec<BrokerId> {
    ids.iter().copied().map(BrokerId).collect()
}

fn new_topic(spec: &TopicSpec) -> NewTopic {
    NewTopic {
        assignment: (0..).zip(spec.assignment.iter().flatten().map(|ids| brokers(ids))).collect_btree_map(),
        settings: spec
            .settings
            .0
            .iter()
            .map(|(name, value)| (name.clone(), value.0.clone()))
            .collect_btree_map(),
        ..NewTopic::new(spec.partitions.unwrap_or(-1), spec.replication_factor.unwrap_or(-1))
    }
}

fn resource(of: &ConfigResource) -> configs::ConfigResource {
    match of {
        ConfigResource::Topic(name) => configs::ConfigResource::Topic(Topic::new(name)),
        ConfigResource::Broker(id) => configs::ConfigResource::Broker(Some(BrokerId(*id))),
        ConfigResource::DefaultBroker => configs::ConfigResource::Broker(None),
        ConfigResource::Group(_) => unreachable!("the settings of a group have their own messages"),
    }
}

fn alter_configs(of: &ConfigResource, changes: &[(String, AlterConfigOp)]) -> Request {
    let operation = |change: AlterConfigOp| match change {
        AlterConfigOp::Set(value) => ConfigOperation::Set(value),
        AlterConfigOp::Delete => ConfigOperation::Delete,
        AlterConfigOp::Append(items) => ConfigOperation::Append(items),
        AlterConfigOp::Subtract(items) => ConfigOperation::Subtract(items),
    };
    let operations =
        changes.iter().cloned().map(|(name, change)| (name, operation(change))).collect_btree_map();
    match of {
        ConfigResource::Group(group) => AlterGroupConfigsRequest {
            group: text(group),
            operations,
            deletes_others: false,
            validate_only: false,
        }
        .into(),
        other => IncrementalAlterConfigsRequest::new(resource(other), operations, false).into(),
    }
}

fn list_offsets(specs: &[(Partition, OffsetSpec)], isolation: IsolationLevel) -> ListOffsetsRequest {
    let query = |spec: OffsetSpec| match spec {
        OffsetSpec::Earliest => OffsetQuery::Earliest,
        OffsetSpec::Latest => OffsetQuery::Latest,
        OffsetSpec::ForTimestamp(millis) => {
            OffsetQuery::AtOrAfter(Timestamp(millis.try_into().unwrap_or(i64::MAX)))
        }
        OffsetSpec::MaxTimestamp => OffsetQuery::MaxTimestamp,
    };
    let queries = specs.iter().map(|(of, spec)| (of.0, query(*spec))).collect_map();
    ListOffsetsRequest {
        isolation: match isolation {
            IsolationLevel::ReadUncommitted => fetch::IsolationLevel::ReadUncommitted,
            IsolationLevel::ReadCommitted => fetch::IsolationLevel::ReadCommitted,
        },
        replica: BrokerId::NONE,
        partitions: queries.into_iter().map(|(partition, query)| (partition, query, None)).collect(),
    }
}

fn leaving(member: &MemberToRemove) -> LeavingMember {
    let (member, instance) = match member {
        MemberToRemove::Instance(instance) => (text(""), Some(text(instance))),
        MemberToRemove::Member(member) => (text(member), None),
    };
    LeavingMember { member, instance, reason: Some(text("member was removed by an admin")) }
}

fn commit(group: &str, offsets: &[(Partition, i64)]) -> OffsetCommitRequest {
    let offsets = offsets.iter().map(|(of, offset)| (of.0, Offset(*offset))).collect_map();
    let entry = |(partition, offset)| OffsetCommitPartition {
        partition,
        offset,
        leader_epoch: None,
        metadata: text(""),
    };
    OffsetCommitRequest {
        topic_ids: Vec::new(),
        group: text(group),
        generation: -1,
        member: text(""),
        instance: None,
        retention: None,
        partitions: offsets.into_iter().map(entry).collect(),
    }
}

fn acl_filter(filter: &AclBindingFilter) -> AclFilter {
    AclFilter {
        resource_type: filter.resource_type.map(Into::into),
        pattern: match filter.pattern {
            None => acl::PatternFilter::Any,
            Some(PatternFilter::Match) => acl::PatternFilter::Match,
            Some(PatternFilter::Only(pattern)) => acl::PatternFilter::Only(pattern.into()),
        },
        name: filter.name.as_deref().map(text),
        principal: filter.principal.as_deref().map(text),
        host: filter.host.as_deref().map(text),
        operation: filter.operation.map(Into::into),
        permission: filter.permission_type.map(Into::into),
    }
}
