//! How a group coordinator initializes, alters and deletes the state that a share group has in the share coordinator.
//!
//! Each change has three steps. The coordinator writes its intent, then sends its calls, and then writes their result.

use super::records::Record;
use super::state::StatePartitions;
use crate::collections::{Collect, SortedMap, SortedSet};
use crate::common::share::SharePartitionKey;
use crate::coordinator::Requester;
use crate::error::ErrorCode;
use crate::group::Name;
use crate::group::consumer_group::{Operation, Partitions, Refusal, by_topic};
use crate::group::coordinator::{GroupCoordinator, OnAppend};
use crate::group::shards::{Kind, refusal};
use crate::ids::{TopicId, TopicPartition};
use crate::messages::alter_share_group_offsets::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse, ChangedOffset,
};
use crate::messages::delete_groups::DeleteGroupsResponse;
use crate::messages::delete_share_group_offsets::{
    DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse, DeletedOffsets,
};
use crate::messages::share_state::{StateCall, StateCalls, StateResult};
use crate::messages::{ApiKey, Response};
use crate::node::Env;
use crate::note::GroupNote;
use crate::safety::ShareCheck;
use std::collections::BTreeMap;
use std::sync::Arc;

const NOT_EMPTY: Refusal = Refusal(ErrorCode::NON_EMPTY_GROUP, "The group is not empty.");

/// Calls for the share coordinator, and what the group coordinator does with their results.
#[derive(Clone, Debug)]
pub(crate) struct StateWork {
    group: Name,
    pub calls: StateCalls,
    purpose: Purpose,
}

#[derive(Clone, Debug)]
enum Purpose {
    Heartbeat,
    Alter(Requester, Vec<ChangedOffset>),
    DeleteOffsets(Requester, DeletedOffsets),
    DeleteGroup(Requester),
}

impl Purpose {
    /// Responds to the operator's request with an error.
    fn refuse(&self, error: ErrorCode, env: &mut Env<'_>) {
        let (requester, api) = match self {
            Purpose::Heartbeat => return,
            Purpose::Alter(requester, _) => (requester, ApiKey::AlterShareGroupOffsets),
            Purpose::DeleteOffsets(requester, _) => (requester, ApiKey::DeleteShareGroupOffsets),
            Purpose::DeleteGroup(requester) => (requester, ApiKey::DeleteGroups),
        };
        env.reply(requester.to, refusal(api, requester.version, error));
    }
}

impl GroupCoordinator {
    #[inline]
    pub(crate) fn has_state_work(&self) -> bool {
        !self.shards.state_work.is_empty()
    }

    pub(crate) fn take_state_work(&mut self) -> Vec<StateWork> {
        std::mem::take(&mut self.shards.state_work)
    }

    /// Passes calls on to the broker, when the records with their intent have been committed.
    pub(in crate::group) fn on_intent_stored(
        &mut self,
        work: StateWork,
        error: Option<ErrorCode>,
        env: &mut Env<'_>,
    ) {
        match error {
            Some(error) if ShareCheck::UnstoredIntent.decides(true) => work.purpose.refuse(error, env),
            _ => self.shards.state_work.push(work),
        }
    }

    /// Runs the first step of an operator's request, which needs a share group without members.
    fn begin_state_work(
        &mut self,
        name: &Name,
        mut purpose: Purpose,
        env: &mut Env<'_>,
        plan: impl FnOnce(&mut Operation<'_, '_>, &mut Purpose) -> Result<StateCalls, Refusal>,
    ) {
        let status = if name.is_empty() { Err(ErrorCode::INVALID_GROUP_ID) } else { self.check_loaded(name) };
        let begun = status.and_then(|()| {
            let begun = self.operate(name, env, |operation| {
                operation.find_share_group(matches!(purpose, Purpose::Alter(..)))?;
                if ShareCheck::ChangeOfActiveGroup.decides(!operation.share_group().members.is_empty()) {
                    return Err(NOT_EMPTY);
                }
                let calls = plan(operation, &mut purpose)?;
                Ok(Some(OnAppend::Share(Box::new(StateWork {
                    group: name.clone(),
                    calls,
                    purpose: purpose.clone(),
                }))))
            });
            begun.map_err(|refusal| refusal.0)
        });
        begun.unwrap_or_else(|error| purpose.refuse(error, env));
    }

    pub(crate) fn on_alter_share_offsets(
        &mut self,
        requester: Requester,
        request: &AlterShareGroupOffsetsRequest,
        env: &mut Env<'_>,
    ) {
        let (mut results, mut starts) = (Vec::new(), SortedMap::new());
        for ((topic, partition), start) in request.starts.clone() {
            let info = self.topics().get(&topic);
            let known = info.filter(|info| (0..info.partitions).contains(&partition));
            starts.extend(known.map(|info| ((info.id, partition), Some(start).filter(|start| *start >= 0))));
            let error = known.is_none().then_some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
            results.push(ChangedOffset { id: info.map(|info| info.id), topic, partition, error });
        }
        self.begin_state_work(&request.group, Purpose::Alter(requester, results), env, |operation, _| {
            operation.initialize(starts, true)
        });
    }

    pub(crate) fn on_delete_share_offsets(
        &mut self,
        requester: Requester,
        request: &DeleteShareGroupOffsetsRequest,
        env: &mut Env<'_>,
    ) {
        self.begin_state_work(
            &request.group,
            Purpose::DeleteOffsets(requester, BTreeMap::new()),
            env,
            |operation, purpose| {
                let all = &operation.share_group().partitions;
                let has_state = |id: &TopicId| {
                    all.deleting.contains(id) || all.initialized.iter().any(|(of, _)| of == id)
                };
                let id_of = |name: &Name| operation.topics().get(name).map(|info| info.id).filter(has_state);
                let results = request
                    .topics
                    .iter()
                    .map(|name| (name.clone(), id_of(name).ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)));
                let results = DeletedOffsets::from_iter(results);
                let ids = results.values().flatten().copied().collect_set();
                *purpose = Purpose::DeleteOffsets(requester, results);
                operation.delete_state(&ids)
            },
        );
    }

    /// Handles DeleteGroups for a share group.
    pub(in crate::group) fn delete_share_group(
        &mut self,
        requester: Requester,
        name: &Name,
        env: &mut Env<'_>,
    ) {
        self.begin_state_work(name, Purpose::DeleteGroup(requester), env, |operation, _| {
            operation.delete_state(&operation.share_group().partitions.names.keys().copied().collect_set())
        });
    }

    /// Writes the results of calls, and responds to the operator's request.
    pub(crate) fn on_state_results(
        &mut self,
        work: StateWork,
        results: SortedMap<SharePartitionKey, StateResult>,
        env: &mut Env<'_>,
    ) {
        let StateWork { group, purpose, .. } = work;
        let errors = results
            .iter()
            .filter_map(|(key, result)| Some((key.partition, *result.as_ref().err()?)))
            .collect_map();
        let (called, first_error) =
            (Partitions::from_iter(results.keys().map(|key| key.partition)), errors.values().next().copied());
        let finish = |operation: &mut Operation<'_, '_>| {
            operation.find_share_group(false)?;
            let (requester, response): (Requester, Response) = match purpose.clone() {
                Purpose::Heartbeat => {
                    return operation.finish_initializing(&called, first_error).map(|()| None);
                }
                Purpose::Alter(requester, mut partitions) => {
                    operation.finish_initializing(&called, first_error)?;
                    for entry in &mut partitions {
                        entry.error = entry
                            .error
                            .or(entry.id.and_then(|id| errors.get(&(id, entry.partition)).copied()));
                    }
                    (requester, AlterShareGroupOffsetsResponse { partitions: Ok(partitions) }.into())
                }
                Purpose::DeleteOffsets(requester, mut topics) => {
                    for result in topics.values_mut() {
                        *result = result.and_then(|id| {
                            errors
                                .iter()
                                .find(|((of, _), _)| *of == id)
                                .map_or(Ok(id), |(_, error)| Err(*error))
                        });
                    }
                    operation.change_partitions(|all| {
                        topics.values().flatten().for_each(|id| _ = all.deleting.remove(id))
                    })?;
                    (requester, DeleteShareGroupOffsetsResponse { topics: Ok(topics) }.into())
                }
                Purpose::DeleteGroup(requester) => {
                    if let Some(error) = first_error
                        && ShareCheck::UndeletedState.decides(true)
                    {
                        return Err(Refusal(error, "The state could not be deleted."));
                    }
                    let has_members = !operation.share_group().members.is_empty();
                    if ShareCheck::DeletionOfRejoinedGroup.decides(has_members) {
                        return Err(NOT_EMPTY);
                    }
                    let tombstones =
                        [Record::TargetEpoch(None), Record::Partitions(None), Record::Epoch(None)];
                    tombstones.into_iter().try_for_each(|record| operation.add_share(record))?;
                    (requester, DeleteGroupsResponse { error: None }.into())
                }
            };
            Ok(Some(OnAppend::Reply(requester, Box::new(response))))
        };
        let finished = self
            .check_loaded(&group)
            .and_then(|()| self.operate(&group, env, finish).map_err(|refusal| refusal.0));
        finished.unwrap_or_else(|error| purpose.refuse(error, env));
    }

    /// Returns the partition numbers that have a state, by the name of their topic.
    pub(crate) fn initialized_partitions(&self, name: &Name) -> Result<Vec<(Name, Vec<i32>)>, ErrorCode> {
        self.check_loaded(name)?;
        let Some(Kind::Share(group)) = self.shards.committed.get(name) else { return Ok(Vec::new()) };
        let named = |(id, numbers)| Some((self.topics().with_id(id)?.name().into(), numbers));
        Ok(by_topic(&group.partitions.initialized).into_iter().filter_map(named).collect())
    }

    /// Forgets the topics of deleted partitions in a share group. The share coordinator deletes their state by itself.
    pub(in crate::group) fn forget_share_topics(
        &mut self,
        name: &Name,
        deleted: &[TopicPartition],
        env: &mut Env<'_>,
    ) {
        let names = &self.share_group(name).expect("the group is a share group").partitions.names;
        let is_deleted = |name: &Name| deleted.iter().any(|partition| partition.topic.name() == &**name);
        let ids = names.iter().filter(|(_, name)| is_deleted(name)).map(|(id, _)| *id).collect_set();
        if !ids.is_empty() {
            let forgotten = self.operate(name, env, |operation| {
                operation.change_partitions(|all| all.forget(&ids)).map(|()| None)
            });
            forgotten.expect("the record fits its group");
        }
    }
}

impl StatePartitions {
    fn forget(&mut self, ids: &SortedSet<TopicId>) {
        self.initializing.retain(|(id, _)| !ids.contains(id));
        self.initialized.retain(|(id, _)| !ids.contains(id));
        self.deleting.retain(|id| !ids.contains(id));
    }
}

impl Operation<'_, '_> {
    /// Writes a change to the group's partitions.
    fn change_partitions(&mut self, change: impl FnOnce(&mut StatePartitions)) -> Result<(), Refusal> {
        let mut all = (*self.share_group().partitions).clone();
        change(&mut all);
        let ids = all
            .initializing
            .iter()
            .chain(&all.initialized)
            .map(|(id, _)| *id)
            .chain(all.deleting.iter().copied());
        let name =
            |id| all.names.get(&id).cloned().or_else(|| Some(self.topics().with_id(id)?.name().into()));
        all.names = ids
            .into_iter()
            .collect_set()
            .into_iter()
            .map(|id| (id, name(id).unwrap_or_else(|| "<UNKNOWN>".into())))
            .collect_map();
        self.coordinator.shards.initializing_since.insert(self.name.clone(), self.env.now);
        self.add_share(Record::Partitions(Some(Arc::new(all))))
    }

    /// If `is_wanted`, starts to initialize the subscribed partitions that have no state. That includes those whose
    /// initialization has taken for too long.
    pub(super) fn initialize_partitions(&mut self, is_wanted: bool) -> Result<Option<StateWork>, Refusal> {
        let (group, since) = (self.share_group(), self.coordinator.shards.initializing_since.get(self.name));
        let is_overdue =
            since.is_none_or(|since| *since + self.coordinator.config.share.initialize_retry <= self.env.now);
        let all = group.partitions.clone();
        let subscribed = group.subscribed_topics().into_iter().filter_map(|name| self.topics().get(name));
        let partitions = subscribed.flat_map(|info| (0..info.partitions).map(|number| (info.id, number)));
        let missing =
            Vec::from_iter(partitions.filter(|it| {
                !all.initialized.contains(it) && (is_overdue || !all.initializing.contains(it))
            }));
        if missing.is_empty() || !is_wanted {
            return Ok(None);
        }
        let is_known = |id: TopicId| all.names.contains_key(&id) && !all.deleting.contains(&id);
        let at_zero = missing.iter().any(|(id, _)| is_known(*id))
            && self.decide(|rules| rules.added_share_partition, |rule| rule.starts_at_zero())
            && ShareCheck::AddedPartitionStartsAtZero.decides(true);
        let starts =
            missing.into_iter().map(|partition| (partition, (at_zero && is_known(partition.0)).then_some(0)));
        let calls = self.initialize(starts.collect_map(), false)?;
        Ok(Some(StateWork { group: self.name.clone(), calls, purpose: Purpose::Heartbeat }))
    }

    fn initialize(
        &mut self,
        starts: SortedMap<(TopicId, i32), Option<i64>>,
        is_reset: bool,
    ) -> Result<StateCalls, Refusal> {
        self.change_partitions(|all| {
            all.initializing.extend(starts.keys());
            starts.keys().for_each(|(id, _)| _ = all.deleting.remove(id));
        })?;
        let state_epoch = self.share_group().epoch;
        let call = |(partition, start)| {
            (
                SharePartitionKey { group: self.name.clone(), partition },
                StateCall::Initialize { state_epoch, start, is_reset },
            )
        };
        Ok(starts.into_iter().map(call).collect())
    }

    /// Ends the initialization of partitions. If any has failed, none counts as initialized.
    fn finish_initializing(
        &mut self,
        partitions: &Partitions,
        error: Option<ErrorCode>,
    ) -> Result<(), Refusal> {
        self.note(|it| GroupNote::SharePartitionsInitialized {
            partitions: it.topics().named(partitions),
            error,
        });
        let has_failed = ShareCheck::FailedInitialization.decides(error.is_some());
        self.change_partitions(|all| {
            all.initializing.retain(|partition| !partitions.contains(partition));
            all.initialized.extend(partitions.iter().filter(|_| !has_failed));
        })
    }

    /// Starts to delete the state of topics.
    fn delete_state(&mut self, ids: &SortedSet<TopicId>) -> Result<StateCalls, Refusal> {
        self.change_partitions(|all| {
            all.forget(ids);
            all.deleting.extend(ids);
        })?;
        let topics = self.topics().iter().filter(|info| ids.contains(&info.id));
        let partitions = topics.flat_map(|info| (0..info.partitions).map(|number| (info.id, number)));
        Ok(partitions
            .map(|partition| (SharePartitionKey { group: self.name.clone(), partition }, StateCall::Delete))
            .collect())
    }
}
