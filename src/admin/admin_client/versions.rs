//! The API versions that the arguments of an admin request need, and the older requests that can replace one.

use super::brokers::metadata_request;
use crate::common::acl::{AclFilter, PatternFilter, PatternType};
use crate::era::{Era, Release};
use crate::ids::Topic;
use crate::messages::Request;
use crate::messages::describe_groups::DescribeGroupsRequest;
use crate::messages::fetch::IsolationLevel;
use crate::messages::find_coordinator::CoordinatorType;
use crate::messages::list_offsets::OffsetQuery;

/// The releases whose groups have settings (KIP-848).
const HAS_GROUP_CONFIGS: &[(Release, Release)] = &[(Release::new(4, 0, 0), Release::NEXT)];

/// Returns whether a client of the release `era` can send `request` in this version.
pub(super) fn can_carry(version: i16, request: &Request, era: &Era, has_zookeeper: bool) -> bool {
    let can_carry_acl = |acl: &AclFilter| {
        (version >= 1
            || matches!(acl.pattern, PatternFilter::Any | PatternFilter::Only(PatternType::Literal)))
            && acl.resource_type.is_none_or(|kind| kind.exists_in(era.release))
            && acl.operation.is_none_or(|operation| operation.exists_in(era.release))
    };
    match request {
        // A broker with ZooKeeper does not offer these APIs.
        Request::DescribeTopicPartitions(_) | Request::ConsumerGroupDescribe(_) => !has_zookeeper,
        Request::DescribeGroupConfigs(_) | Request::AlterGroupConfigs(_) => {
            era.release.is_in(HAS_GROUP_CONFIGS)
        }
        // KIP-464 added the brokers' defaults.
        Request::CreateTopics(it) => {
            let mut placed = it.topics.values().filter(|topic| topic.assignment.is_empty());
            version >= 4 || placed.all(|topic| topic.partitions != -1 && topic.replication_factor != -1)
        }
        Request::ListOffsets(it) => {
            (version >= 2 || it.isolation == IsolationLevel::ReadUncommitted)
                && (version >= 7
                    || it.partitions.iter().all(|(_, query, _)| *query != OffsetQuery::MaxTimestamp))
        }
        Request::FindCoordinator(it) => version >= 1 || it.key_type == CoordinatorType::Group,
        // KIP-345 let an operator remove members.
        Request::LeaveGroup(_) => version >= 3,
        Request::ElectLeaders(it) => version >= 1 || !it.unclean,
        Request::CreateAcls(it) => it.creations.iter().all(can_carry_acl),
        Request::DeleteAcls(it) => it.filters.iter().all(can_carry_acl),
        Request::DescribeAcls(it) => can_carry_acl(&it.filter),
        _ => true,
    }
}

/// Returns the request of an older API that has the same purpose.
pub(super) fn fallback(request: &Request) -> Option<Request> {
    match request {
        Request::DescribeCluster(_) => Some(metadata_request(Vec::new())),
        Request::DescribeTopicPartitions(it) => {
            Some(metadata_request(it.topics.iter().map(|name| Topic::new(name)).collect()))
        }
        Request::ConsumerGroupDescribe(it) => Some(DescribeGroupsRequest { group: it.group.clone() }.into()),
        _ => None,
    }
}
