//! Handles ConsumerGroupDescribe, from the state as of the high watermark.

use super::state::{ConsumerGroup, by_topic};
use crate::collections::SharedSort;
use crate::error::ErrorCode;
use crate::group::coordinator::GroupCoordinator;
use crate::group::shards::Kind;
use crate::ids::TopicId;
use crate::messages::consumer_group_describe::{
    ConsumerGroupDescribeResponse, DescribedConsumer, DescribedConsumerGroup, NamedPartitions,
};
use crate::node::Env;

impl GroupCoordinator {
    /// Handles ConsumerGroupDescribe for one group.
    pub fn describe_consumer_group(&self, name: &str, env: &mut Env<'_>) -> ConsumerGroupDescribeResponse {
        let status = match self.has_consumer_protocol() {
            true => self.check_status(name),
            false => Err(ErrorCode::UNSUPPORTED_VERSION),
        };
        match status.map(|()| self.shards.committed.get(name)) {
            Ok(Some(Kind::Consumer(group))) => {
                ConsumerGroupDescribeResponse::of(self.describe_members(group, env))
            }
            Ok(other) => ConsumerGroupDescribeResponse::new(ErrorCode::GROUP_ID_NOT_FOUND, other.is_some()),
            Err(error) => ConsumerGroupDescribeResponse::new(error, false),
        }
    }

    fn describe_members(&self, group: &ConsumerGroup, env: &mut Env<'_>) -> DescribedConsumerGroup {
        let named = |mut partitions: Vec<&(TopicId, i32)>| -> NamedPartitions {
            partitions.shared_sort();
            let all = by_topic(partitions).into_iter();
            all.filter_map(|(id, numbers)| Some((id, self.shards.topics.with_id(id)?, numbers))).collect()
        };
        let members = group.members.iter().map(|(id, member)| {
            let (subscription, own) = (&member.subscription, &member.assignment);
            let lists_all = !own.revoking.is_empty()
                && env.decide(self.era.rules.described_revocation, |rule| rule.is_listed());
            DescribedConsumer {
                member: id.clone(),
                instance: subscription.instance.clone(),
                rack: subscription.rack.clone(),
                epoch: own.epoch,
                client: subscription.client.clone(),
                host: subscription.host.clone(),
                topics: subscription.topics.iter().cloned().collect(),
                pattern: subscription.pattern.clone(),
                assignment: named(if lists_all {
                    own.taken().collect()
                } else {
                    own.assigned.keys().collect()
                }),
                target: named(group.target(id).iter().collect()),
                is_classic: member.is_classic(),
            }
        });
        DescribedConsumerGroup {
            members: members.collect(),
            state: group.state().name(),
            epoch: group.epoch,
            assignment_epoch: group.assignment_epoch,
            assignor: group.assignor(&self.config.groups.assignors).name(),
            denied_operations: 0,
        }
    }
}
