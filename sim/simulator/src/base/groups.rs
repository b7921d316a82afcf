//! One view of a group at its coordinator, whether it is a classic group or a consumer group (KIP-848).

use kafka::collections::Collect;
use kafka::consumer::protocol::{read_known_assignment, read_owned_partitions};
use kafka::era::Era;
use kafka::group::consumer_group::{ConsumerGroup, ConsumerGroupState};
use kafka::group::coordinator::GroupCoordinator;
use kafka::group::metadata::{Group, GroupState};
use kafka::ids::{Topic, TopicPartition};
use std::collections::BTreeSet;
use std::sync::Arc;

/// A group, with the changes to its members that are not committed yet.
#[derive(Copy, Clone)]
pub struct GroupView<'a> {
    pub coordinator: &'a GroupCoordinator,
    /// The committed offsets, and the members of a classic group.
    pub stored: &'a Group,
    pub consumer: Option<&'a ConsumerGroup>,
}

/// A member of a group.
#[derive(Copy, Clone)]
pub struct MemberView<'a> {
    pub id: &'a Arc<str>,
    pub client: &'a Arc<str>,
    pub instance: Option<&'a Arc<str>>,
}

impl<'a> GroupView<'a> {
    /// Returns a group, if the coordinator has it.
    pub fn of(coordinator: &'a GroupCoordinator, name: &str) -> Option<GroupView<'a>> {
        Some(GroupView {
            coordinator,
            stored: coordinator.group(name)?,
            consumer: coordinator.consumer_group(name),
        })
    }

    /// Returns all groups of a coordinator, sorted by group id.
    pub fn all(coordinator: &'a GroupCoordinator) -> impl Iterator<Item = GroupView<'a>> {
        let view = |stored: &'a Group| GroupView {
            coordinator,
            stored,
            consumer: coordinator.consumer_group(&stored.name),
        };
        coordinator.groups().map(view)
    }

    /// Returns the `group.id`.
    pub fn name(self) -> &'a Arc<str> {
        &self.stored.name
    }

    /// Returns the generation of a classic group, or the epoch of a consumer group.
    pub fn generation(self) -> i32 {
        self.consumer.map_or(self.stored.generation, |group| group.epoch)
    }

    /// Returns the words for [`GroupView::generation`]: `generation 3` or `epoch 3`.
    pub fn generation_in_words(self) -> String {
        format!("{} {}", if self.consumer.is_some() { "epoch" } else { "generation" }, self.generation())
    }

    /// Returns the state. A consumer group is `PreparingRebalance` while it is Assigning, and `CompletingRebalance`
    /// while it is Reconciling.
    pub fn state(self) -> GroupState {
        self.consumer.map_or(self.stored.state, |group| match group.state() {
            ConsumerGroupState::Empty => GroupState::Empty,
            ConsumerGroupState::Assigning => GroupState::PreparingRebalance,
            ConsumerGroupState::Reconciling => GroupState::CompletingRebalance,
            ConsumerGroupState::Stable => GroupState::Stable,
        })
    }

    /// Returns Kafka's name for the state.
    pub fn state_name(self, era: &Era) -> &'static str {
        self.consumer.map_or(self.stored.state.name(era), |group| group.state().name())
    }

    /// Returns the members.
    pub fn members(self) -> impl Iterator<Item = MemberView<'a>> {
        let classic = self.stored.members.iter().filter(move |_| self.consumer.is_none());
        let classic =
            classic.map(|it| MemberView { id: &it.id, client: &it.client, instance: it.instance.as_ref() });
        let others =
            self.consumer.into_iter().flat_map(|group| &group.members).map(|(id, member)| MemberView {
                id,
                client: &member.subscription.client,
                instance: member.subscription.instance.as_ref(),
            });
        classic.chain(others)
    }

    /// Returns whether the group has a member with this id.
    pub fn has(self, id: &str) -> bool {
        self.consumer.map_or_else(|| self.stored.has(id), |group| group.members.contains_key(id))
    }

    /// Returns the partitions that a member is assigned. In a consumer group, they include those that it is revoking.
    pub fn partitions_of(self, id: &str) -> Vec<TopicPartition> {
        match self.consumer {
            Some(group) => self
                .coordinator
                .topics()
                .named(group.members.get(id).into_iter().flat_map(|it| it.assignment.taken())),
            None => {
                let member = self
                    .stored
                    .members
                    .iter()
                    .find(|member| *member.id == *id && self.stored.is_of_consumers());
                member.and_then(|member| read_known_assignment(&member.assignment).ok()).unwrap_or_default()
            }
        }
    }

    /// Returns the partitions that a member of a classic group kept when it last joined (KIP-429).
    pub(crate) fn kept_by(self, id: &str) -> Vec<TopicPartition> {
        let is_classic = self.consumer.is_none() && self.stored.is_of_consumers();
        let member = self.stored.members.iter().find(|member| is_classic && *member.id == *id);
        let Some((member, protocol)) = member.zip(self.stored.protocol.as_ref()) else { return Vec::new() };
        read_owned_partitions(&member.subscription(protocol)).unwrap_or_default()
    }

    /// Returns the partitions that the members of a consumer group (KIP-848) must give up, and have not given up yet.
    pub fn revoking(self) -> Vec<TopicPartition> {
        let Some(group) = self.consumer else { return Vec::new() };
        self.coordinator.topics().named(group.members.values().flat_map(|it| it.assignment.revoking.keys()))
    }

    /// Returns the existing topics to which any member subscribes.
    pub fn subscribed(self) -> BTreeSet<Topic> {
        let Some(group) = self.consumer else {
            return self.stored.subscribed.iter().flatten().copied().collect_btree_set();
        };
        let known =
            group.subscribed_topics().into_iter().filter_map(|name| self.coordinator.topics().get(name));
        known.map(|info| info.topic).collect_btree_set()
    }
}
