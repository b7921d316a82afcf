//! Handles the requests of admin clients: DescribeGroups, ConsumerGroupDescribe, ListGroups, DeleteGroups and
//! OffsetDelete.
//!
//! | group                   | DeleteGroups       | OffsetDelete                                             |
//! |-------------------------|--------------------|----------------------------------------------------------|
//! | unknown                 | GROUP_ID_NOT_FOUND | GROUP_ID_NOT_FOUND                                       |
//! | Empty                   | deleted            | deleted                                                  |
//! | in use, by consumers    | NON_EMPTY_GROUP    | deleted, or GROUP_SUBSCRIBED_TO_TOPIC for a topic in use |
//! | in use, by other types  | NON_EMPTY_GROUP    | NON_EMPTY_GROUP                                          |
//!
//! A deletion takes effect at once, and appends tombstones to `__consumer_offsets`. Up to Kafka 3.9 the response does
//! not wait for the append. From 4.0 on it waits until the tombstones are committed, and the deletion is reverted if
//! the leader rejects the append.

use super::Name;
use super::coordinator::{GroupCoordinator, OnAppend, Requester};
use super::metadata::{CLIENT_HOST, Group, GroupState, Member};
use super::offsets::{commit_error, is_new_coordinator};
use super::records::Key;
use crate::coordinator::LoadState;
use crate::era::Release;
use crate::error::{ErrorCode, KafkaError};
use crate::ids::{Offset, TopicPartition};
use crate::messages::Response;
use crate::messages::consumer_group_describe::ConsumerGroupDescribeResponse;
use crate::messages::delete_groups::DeleteGroupsResponse;
use crate::messages::describe_groups::{DescribeGroupsResponse, DescribedMember, REPORTS_UNKNOWN_GROUP};
use crate::messages::list_groups::{CLASSIC, ListGroupsRequest, ListGroupsResponse, ListedGroup};
use crate::messages::offset_delete::{OffsetDeleteRequest, OffsetDeleteResponse};
use crate::messages::produce::Acks;
use crate::node::Env;
use crate::note::{GroupNote, Note};
use crate::rules::loading_group::Asks;
use bytes::Bytes;
use std::collections::BTreeSet;
use std::collections::btree_map::Entry;

/// For each range of Kafka releases: whether the state filter of ListGroups is case-insensitive.
const FILTER_IGNORES_CASE: &[(Release, bool)] = &[(Release::FIRST, false), (Release::new(3, 8, 0), true)];

/// A deletion of a group or of offsets, whose tombstones are being appended.
#[derive(Clone, Debug)]
pub(super) struct Deletion {
    requester: Requester,
    /// The results of the partitions in an OffsetDelete request. `None` for DeleteGroups.
    partitions: Option<Vec<(TopicPartition, Option<ErrorCode>)>>,
    /// The group as it was before the deletion, which is restored if the leader rejects the tombstones.
    before: Box<Group>,
}

impl Deletion {
    fn respond(self, error: Option<ErrorCode>, env: &mut Env<'_>) {
        let response: Response = match self.partitions {
            None => DeleteGroupsResponse { error }.into(),
            Some(partitions) if error.is_none() => OffsetDeleteResponse { error, partitions }.into(),
            Some(_) => OffsetDeleteResponse { error, partitions: Vec::new() }.into(),
        };
        env.reply(self.requester.to, response);
    }
}

impl GroupCoordinator {
    /// Looks up a group for an admin request.
    fn find(&self, name: &str) -> Result<&Group, ErrorCode> {
        self.check_ownership(name, Asks::Other)
            .map_err(|error| error.unwrap_or(KafkaError::NotCoordinator))?;
        self.groups.get(name).ok_or(ErrorCode::GROUP_ID_NOT_FOUND)
    }

    /// Returns whether a group is described and listed. An empty group that an offset commit has created is not,
    /// until a write to its partition is committed.
    fn is_visible(&self, group: &Group) -> bool {
        let unwritten = self.unwritten.get(&self.partition_of(&group.name));
        group.state != GroupState::Empty || unwritten.is_none_or(|names| !names.contains(&group.name))
    }

    /// Looks up a group for a request that only reads it.
    fn find_visible(&self, name: &str) -> Result<&Group, ErrorCode> {
        Some(self.find(name)?).filter(|group| self.is_visible(group)).ok_or(ErrorCode::GROUP_ID_NOT_FOUND)
    }

    /// Handles DescribeGroups for one group.
    pub(crate) fn describe(&self, name: &str, version: i16) -> DescribeGroupsResponse {
        let group = match self.find_visible(name) {
            Ok(group) => group,
            Err(error) if error == ErrorCode::GROUP_ID_NOT_FOUND => {
                let error = (version >= REPORTS_UNKNOWN_GROUP).then_some(error);
                return DescribeGroupsResponse { error, state: "Dead", ..Default::default() };
            }
            Err(error) => return DescribeGroupsResponse { error: Some(error), ..Default::default() },
        };
        let protocol = group.protocol.as_ref().filter(|_| group.state == GroupState::Stable);
        let has_assignments =
            self.era.rules.described_assignment.is_returned(group.state == GroupState::Stable);
        let described = |member: &Member| DescribedMember {
            member: member.id.clone(),
            instance: member.instance.clone(),
            client: member.client.clone(),
            host: CLIENT_HOST,
            subscription: protocol.map_or_else(Bytes::new, |protocol| member.subscription(protocol)),
            assignment: if has_assignments { member.assignment.clone() } else { Bytes::new() },
        };
        DescribeGroupsResponse {
            error: None,
            state: group.state.name(&self.era),
            protocol_type: group.protocol_type.clone().unwrap_or_default(),
            protocol: protocol.cloned().unwrap_or_default(),
            members: group.members.iter().map(described).collect(),
        }
    }

    /// Handles ConsumerGroupDescribe for one group. Every simulated group is a classic group, so the request fails.
    pub(crate) fn describe_consumer_group(&self, name: &str) -> ConsumerGroupDescribeResponse {
        let found = if !is_new_coordinator(&self.era) {
            Err(KafkaError::UnsupportedVersion.into())
        } else if name.is_empty() {
            Err(KafkaError::InvalidGroupId.into())
        } else {
            self.find_visible(name)
        };
        ConsumerGroupDescribeResponse::new(
            found.err().unwrap_or(ErrorCode::GROUP_ID_NOT_FOUND),
            found.is_ok(),
        )
    }

    /// Handles ListGroups. While a partition is loading, the response has an error. Up to Kafka 3.9 it then still lists
    /// the groups that are loaded.
    pub(crate) fn list(&self, request: &ListGroupsRequest) -> ListGroupsResponse {
        let is_loading =
            self.owned.states().any(|state| matches!(state, LoadState::Loading | LoadState::Stuck));
        let error = is_loading.then(|| KafkaError::CoordinatorLoadInProgress.into());
        let lists_classic =
            request.types.is_empty() || request.types.iter().any(|name| name.eq_ignore_ascii_case(CLASSIC));
        if !lists_classic || is_loading && is_new_coordinator(&self.era) {
            return ListGroupsResponse { error, groups: Vec::new() };
        }
        let ignores_case = self.era.release.look_up(FILTER_IGNORES_CASE) == Some(&true);
        let normalized =
            |state: &str| if ignores_case { state.to_ascii_lowercase() } else { state.to_owned() };
        let states: BTreeSet<String> = request.states.iter().map(|state| normalized(state)).collect();
        let groups = self.groups.iter().filter(|group| self.is_visible(group)).map(|group| ListedGroup {
            group: group.name.clone(),
            protocol_type: group.protocol_type.clone().unwrap_or_default(),
            state: group.state.name(&self.era),
        });
        let groups = groups.filter(|listed| states.is_empty() || states.contains(&normalized(listed.state)));
        ListGroupsResponse { error, groups: groups.collect() }
    }

    /// Handles DeleteGroups for one group.
    pub(crate) fn on_delete_group(&mut self, requester: Requester, name: &str, env: &mut Env<'_>) {
        let deletable = self.find(name).and_then(|group| match group.state {
            GroupState::Empty => Ok(group),
            _ => Err(ErrorCode::NON_EMPTY_GROUP),
        });
        match deletable {
            Ok(group) => {
                let partitions = group.partitions_with_offsets();
                let deletion = Deletion { requester, partitions: None, before: Box::new(group.clone()) };
                self.delete(deletion, &partitions, env);
            }
            Err(error) => env.reply(requester.to, DeleteGroupsResponse { error: Some(error) }.into()),
        }
    }

    /// Handles OffsetDelete. `exists` says whether the broker's metadata has a partition.
    pub(crate) fn on_offset_delete(
        &mut self,
        requester: Requester,
        request: &OffsetDeleteRequest,
        exists: impl Fn(TopicPartition) -> bool,
        env: &mut Env<'_>,
    ) {
        let found = match request.group.is_empty() {
            true => Err(KafkaError::InvalidGroupId.into()),
            false => self.find(&request.group),
        };
        let group = match found {
            Ok(group) if group.state == GroupState::Empty || group.is_of_consumers() => group,
            refused => {
                let error = Some(refused.err().unwrap_or(ErrorCode::NON_EMPTY_GROUP));
                return env
                    .reply(requester.to, OffsetDeleteResponse { error, partitions: Vec::new() }.into());
            }
        };
        let error = |partition: TopicPartition| {
            if !exists(partition) {
                Some(KafkaError::UnknownTopicOrPartition.into())
            } else if group.state != GroupState::Empty && group.is_subscribed_to(partition.topic) {
                Some(ErrorCode::GROUP_SUBSCRIBED_TO_TOPIC)
            } else {
                None
            }
        };
        let results: Vec<(TopicPartition, Option<ErrorCode>)> =
            request.partitions.iter().map(|partition| (*partition, error(*partition))).collect();
        let accepted = results.iter().filter(|(_, error)| error.is_none()).map(|(partition, _)| *partition);
        let accepted: BTreeSet<TopicPartition> = accepted.collect();
        let deletion = Deletion { requester, partitions: Some(results), before: Box::new(group.clone()) };
        match accepted.is_empty() {
            true => deletion.respond(None, env),
            false => self.delete(deletion, &accepted, env),
        }
    }

    /// Removes a group's committed and pending offsets of these partitions, and queues their tombstones. DeleteGroups
    /// also removes the group. Up to Kafka 3.9, OffsetDelete removes a group that is left without members and offsets.
    fn delete(&mut self, deletion: Deletion, partitions: &BTreeSet<TopicPartition>, env: &mut Env<'_>) {
        let (name, is_new) = (deletion.before.name.clone(), is_new_coordinator(&self.era));
        let (group, mut context) =
            self.group_with_context(&name, env).expect("the caller has found the group");
        // Up to Kafka 3.9, only a committed offset gets a tombstone. From 4.0 on, a pending offset also gets one.
        let stored =
            if is_new { group.partitions_with_offsets() } else { group.offsets.keys().copied().collect() };
        let gone: Vec<TopicPartition> = stored.intersection(partitions).copied().collect();
        for partition in &gone {
            group.offsets.remove(partition);
            group.changes.count(*partition);
        }
        group.remove_pending_offsets(|partition| partitions.contains(partition));
        let removes_group = deletion.partitions.is_none() || !is_new && group.is_unused();
        let offset = |partition: &TopicPartition| Key::Offset { group: name.clone(), partition: *partition };
        let mut keys: Vec<Key> = gone.iter().map(offset).collect();
        // A group at generation 0 has no group metadata record to delete. Kafka 4.0 and later write a tombstone for the
        // group anyway.
        if removes_group && (is_new || group.generation > 0) {
            keys.push(Key::Group { group: name.clone() });
        }
        let tombstones: Vec<_> = keys.iter().map(|key| (key.write(), None)).collect();
        if tombstones.is_empty() {
            deletion.respond(None, context.env);
        } else if is_new {
            context.store(&name, tombstones, OnAppend::Delete(deletion));
        } else {
            context.store_with(&name, tombstones, Acks::None, OnAppend::Nothing);
            deletion.respond(None, context.env);
        }
        if !gone.is_empty() {
            context.note(group, || GroupNote::OffsetsForgotten {
                partitions: gone,
                cause: crate::note::OffsetsRemoval::Requested,
            });
        }
        if removes_group {
            self.groups.remove(&name);
            env.note(|| Note::Group(name, GroupNote::Forgotten));
        }
    }

    /// Responds to DeleteGroups or OffsetDelete when the append of its tombstones completes. If the leader rejected the
    /// append, the tombstones are not in the log, and the deleted group and offsets are restored.
    pub(super) fn on_deletion_stored(
        &mut self,
        name: &Name,
        deletion: Deletion,
        stored: Result<Offset, KafkaError>,
        env: &mut Env<'_>,
    ) {
        use KafkaError::{MessageTooLarge, NotEnoughReplicas, RecordListTooLarge};
        let is_rejected = matches!(stored, Err(NotEnoughReplicas | MessageTooLarge | RecordListTooLarge));
        if is_rejected && self.coordinates(self.partition_of(name)) {
            let before = &*deletion.before;
            if !self.groups.contains(name) {
                self.groups.insert(before.clone());
            }
            for producer_id in before.pending_txn_offsets.keys() {
                self.track_transaction(name, *producer_id);
            }
            let group = self.groups.get_mut(name).expect("the group was restored above");
            group.pending_commits.extend(before.pending_commits.clone());
            group.pending_txn_offsets.extend(before.pending_txn_offsets.clone());
            for (partition, record) in &before.offsets {
                if let Entry::Vacant(entry) = group.offsets.entry(*partition) {
                    entry.insert(record.clone());
                    group.changes.count(*partition);
                }
            }
            env.note(|| Note::Group(name.clone(), GroupNote::DeletionReverted));
        }
        deletion.respond(stored.err().map(|error| commit_error(error, &self.era).into()), env);
    }
}

impl Group {
    /// Returns the partitions for which the group has a committed or a pending offset.
    fn partitions_with_offsets(&self) -> BTreeSet<TopicPartition> {
        let in_transactions = self.pending_txn_offsets.values().flat_map(|pending| pending.keys());
        self.offsets.keys().chain(self.pending_commits.keys()).chain(in_transactions).copied().collect()
    }
}
