//! The admin calls about groups, their members and their committed offsets.

use super::{Admin, names, response};
use crate::library::clients::handle::{names_of, offsets, partitions};
use crate::library::clients::{Error, ErrorKind};
use kafka::admin::Answer;
use kafka::consumer::protocol::read_assignment;
use kafka::ids::TopicPartition;
use kafka::messages::consumer_group_describe::{DescribedConsumer, DescribedConsumerGroup};
use kafka::messages::describe_groups::{DescribeGroupsResponse, DescribedMember};
use kafka::messages::list_groups::{ListGroupsResponse, ListedGroup};
use kafka::messages::offset_fetch::OffsetFetchResponse;
use kafka::messages::{Request, Response};
use simulator::language::grammar::step::admin_calls::{AdminOperation, MemberToRemove};
use std::collections::BTreeMap;

/// The first versions of ListGroups whose response has the state and the type of each group.
const LISTS_STATES: i16 = 4;
const LISTS_TYPES: i16 = 5;

/// The protocol that the members of a group use.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum GroupType {
    /// JoinGroup and SyncGroup. A group that only has offsets is of this type too.
    Classic,
    /// The consumer protocol of KIP-848.
    Consumer,
    /// The protocol of share groups.
    Share,
}

/// A group in the list of all groups.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct GroupListing {
    /// The group id.
    pub group_id: String,
    /// The type, from Kafka 3.8 on.
    pub group_type: Option<GroupType>,
    /// The state, such as `Stable` or `Empty`, from Kafka 2.6 on.
    pub state: Option<&'static str>,
}

/// A consumer group, as its coordinator knows it.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct ConsumerGroupDescription {
    /// The type.
    pub group_type: GroupType,
    /// The state, such as `Stable` or `Empty`. Before Kafka 4.0, a group that does not exist is `Dead`.
    pub state: &'static str,
    /// Whether the group has never had members, and only has offsets.
    pub is_simple: bool,
    /// The name of the assignor. That of a classic group is empty unless the group is stable.
    pub partition_assignor: String,
    /// The broker that coordinates the group.
    pub coordinator: i32,
    /// The members.
    pub members: Vec<MemberDescription>,
}

/// A member in a [`ConsumerGroupDescription`].
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct MemberDescription {
    /// The member id.
    pub consumer_id: String,
    /// The `group.instance.id` of a static member.
    pub group_instance_id: Option<String>,
    /// The member's `client.id`.
    pub client_id: String,
    /// The member's partitions, sorted.
    pub assignment: Vec<String>,
}

impl GroupListing {
    fn of(listed: ListedGroup, version: i16) -> GroupListing {
        let group_type = match listed.group_type {
            _ if version < LISTS_TYPES => None,
            "classic" => Some(GroupType::Classic),
            "consumer" => Some(GroupType::Consumer),
            "share" => Some(GroupType::Share),
            other => unreachable!("no simulated group has the type {other}"),
        };
        let state = (version >= LISTS_STATES).then_some(listed.state);
        GroupListing { group_id: listed.group.to_string(), group_type, state }
    }
}

impl ConsumerGroupDescription {
    fn of_classic(group: &DescribeGroupsResponse, coordinator: i32) -> ConsumerGroupDescription {
        let member = |member: &DescribedMember| MemberDescription {
            consumer_id: member.member.to_string(),
            group_instance_id: member.instance.as_deref().map(str::to_owned),
            client_id: member.client.to_string(),
            assignment: match member.assignment.is_empty() {
                true => Vec::new(),
                false => names_of(
                    &read_assignment(&member.assignment).expect("a simulated consumer has written it"),
                ),
            },
        };
        ConsumerGroupDescription {
            group_type: GroupType::Classic,
            state: group.state,
            is_simple: group.protocol_type.is_empty(),
            partition_assignor: group.protocol.to_string(),
            coordinator,
            members: group.members.iter().map(member).collect(),
        }
    }

    fn of_consumer(group: &DescribedConsumerGroup, coordinator: i32) -> ConsumerGroupDescription {
        let member = |member: &DescribedConsumer| {
            let assigned = member.assignment.iter().flat_map(|(_, topic, numbers)| {
                numbers.iter().map(move |number| TopicPartition { topic: *topic, partition: *number })
            });
            MemberDescription {
                consumer_id: member.member.to_string(),
                group_instance_id: member.instance.as_deref().map(str::to_owned),
                client_id: member.client.to_string(),
                assignment: names_of(&Vec::from_iter(assigned)),
            }
        };
        ConsumerGroupDescription {
            group_type: GroupType::Consumer,
            state: group.state,
            is_simple: false,
            partition_assignor: group.assignor.to_owned(),
            coordinator,
            members: group.members.iter().map(member).collect(),
        }
    }
}

fn described_group(answer: &Answer) -> (String, ConsumerGroupDescription) {
    match (&answer.request, &answer.response) {
        (Request::DescribeGroups(asked), Response::DescribeGroups(group)) => {
            (asked.group.to_string(), ConsumerGroupDescription::of_classic(group, answer.broker.0))
        }
        (Request::ConsumerGroupDescribe(asked), Response::ConsumerGroupDescribe(described)) => {
            let group = described.group.as_deref().expect("an error fails the call");
            (asked.group.to_string(), ConsumerGroupDescription::of_consumer(group, answer.broker.0))
        }
        (_, other) => unreachable!("{other:?} describes no group"),
    }
}

fn removal(group: &str, members: Vec<MemberToRemove>) -> Result<AdminOperation, Error> {
    if members.is_empty() {
        let message = format!("IllegalArgumentException: there is no member to remove from group {group}");
        return Err(Error::new(ErrorKind::IllegalArgument, message));
    }
    Ok(AdminOperation::RemoveMembersFromConsumerGroup(group.to_owned(), members))
}

impl Admin {
    /// Returns the groups of all coordinators, sorted by their ids.
    pub async fn list_groups(&self) -> Result<Vec<GroupListing>, Error> {
        let mut groups = BTreeMap::new();
        for answer in self.call(Ok(AdminOperation::ListGroups)).await? {
            let version = answer.version;
            for listed in response::<ListGroupsResponse>(answer).groups {
                groups.insert(listed.group.to_string(), GroupListing::of(listed, version));
            }
        }
        Ok(groups.into_values().collect())
    }

    /// Returns the state and the members of each group.
    pub async fn describe_consumer_groups(
        &self,
        groups: impl IntoIterator<Item: AsRef<str>>,
    ) -> Result<BTreeMap<String, ConsumerGroupDescription>, Error> {
        let answers = self.call(Ok(AdminOperation::DescribeConsumerGroups(names(groups)))).await?;
        Ok(answers.iter().map(described_group).collect())
    }

    /// Deletes groups without members, and their offsets.
    pub async fn delete_consumer_groups(
        &self,
        groups: impl IntoIterator<Item: AsRef<str>>,
    ) -> Result<(), Error> {
        self.change(Ok(AdminOperation::DeleteConsumerGroups(names(groups)))).await
    }

    /// Removes the static members that have these values of `group.instance.id`.
    pub async fn remove_members_from_consumer_group(
        &self,
        group: &str,
        instances: impl IntoIterator<Item: AsRef<str>>,
    ) -> Result<(), Error> {
        self.change(removal(group, names(instances).into_iter().map(MemberToRemove::Instance).collect()))
            .await
    }

    /// Describes a group, and removes all of its members. Those that are running will join again.
    pub async fn remove_all_members_from_consumer_group(&self, group: &str) -> Result<(), Error> {
        let described = self.describe_consumer_groups([group]).await.map_err(Error::wrapped)?;
        let members = described.into_values().flat_map(|group| group.members).map(|member| {
            member
                .group_instance_id
                .map_or(MemberToRemove::Member(member.consumer_id), MemberToRemove::Instance)
        });
        self.change(removal(group, members.collect())).await
    }

    /// Returns the committed offset of each partition in which a group has one.
    pub async fn list_consumer_group_offsets(&self, group: &str) -> Result<BTreeMap<String, i64>, Error> {
        let fetched: OffsetFetchResponse =
            self.ask(Ok(AdminOperation::ListConsumerGroupOffsets(group.to_owned()))).await?;
        let results = fetched.partitions.into_iter();
        let committed = results.filter_map(|(of, result)| Some((of.to_string(), result.ok()?.offset.0)));
        Ok(committed.filter(|(_, offset)| *offset >= 0).collect())
    }

    /// Commits offsets for a group that has no members. The records that it skips need no processing.
    pub async fn alter_consumer_group_offsets(
        &self,
        group: &str,
        to: impl IntoIterator<Item = (impl AsRef<str>, i64)>,
    ) -> Result<(), Error> {
        self.change(offsets(to).map(|to| AdminOperation::AlterConsumerGroupOffsets(group.to_owned(), to)))
            .await
    }

    /// Deletes a group's offsets of partitions whose topics it is not subscribed to.
    pub async fn delete_consumer_group_offsets(
        &self,
        group: &str,
        of: impl IntoIterator<Item: AsRef<str>>,
    ) -> Result<(), Error> {
        self.change(partitions(of).map(|of| AdminOperation::DeleteConsumerGroupOffsets(group.to_owned(), of)))
            .await
    }
}
