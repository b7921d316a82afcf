//! The APIs that real clients can use, and how each is translated.

mod acls;
pub(crate) mod api_versions;
mod configs;
mod consumer_groups;
#[cfg(test)]
mod coordinator_tests;
mod fetch;
mod find_coordinator;
mod group_admin;
mod group_membership;
mod list_offsets;
mod metadata;
mod offset_commit;
mod offset_fetch;
mod offset_for_leader_epoch;
mod operators;
mod partitions;
mod produce;
mod quorum;
mod quotas;
#[cfg(test)]
mod records_tests;
mod share_fetch;
mod share_groups;
mod share_state;
mod streams_groups;
mod topics;
mod transactions;
mod users;

use crate::collections::{SortedMap, SortedSet};
use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::TopicId;
use crate::messages::api_error::ApiError;
use crate::messages::{ApiKey, Request, Response};
use crate::wire::context::Context;
use crate::wire::value::Struct;
use crate::wire::{MOST_REQUESTS, Refusal};
use std::ops::RangeInclusive;
use std::sync::Arc;

/// All APIs that are offered to clients.
const APIS: &[Api] = &[
    // APIs that read or write records.
    Api::new(ApiKey::Produce, produce::translate).offered_from(0),
    Api::new(ApiKey::Fetch, fetch::translate),
    Api::new(ApiKey::ListOffsets, list_offsets::translate),
    Api::new(ApiKey::OffsetsForLeaderEpoch, offset_for_leader_epoch::translate),
    // APIs for topics and cluster metadata.
    Api::new(ApiKey::ApiVersions, api_versions::translate),
    Api::new(ApiKey::Metadata, metadata::metadata),
    Api::new(ApiKey::DescribeCluster, metadata::describe_cluster),
    Api::new(ApiKey::DescribeTopicPartitions, metadata::describe_topic_partitions).only_with_kraft(),
    Api::new(ApiKey::CreateTopics, topics::create_topics),
    Api::new(ApiKey::DeleteTopics, topics::delete_topics),
    Api::new(ApiKey::CreatePartitions, topics::create_partitions),
    // APIs for groups and transactions.
    Api::new(ApiKey::FindCoordinator, find_coordinator::translate),
    Api::new(ApiKey::JoinGroup, group_membership::join),
    Api::new(ApiKey::SyncGroup, group_membership::sync),
    Api::new(ApiKey::Heartbeat, group_membership::heartbeat),
    Api::new(ApiKey::LeaveGroup, group_membership::leave),
    Api::new(ApiKey::OffsetCommit, offset_commit::commit).translated_from(1),
    Api::new(ApiKey::OffsetFetch, offset_fetch::translate).translated_from(1),
    Api::new(ApiKey::OffsetDelete, offset_commit::delete),
    Api::new(ApiKey::DescribeGroups, group_admin::describe),
    Api::new(ApiKey::ConsumerGroupHeartbeat, consumer_groups::heartbeat),
    Api::new(ApiKey::ConsumerGroupDescribe, consumer_groups::describe),
    Api::new(ApiKey::ListGroups, group_admin::list),
    Api::new(ApiKey::DeleteGroups, group_admin::delete),
    Api::new(ApiKey::InitProducerId, transactions::init_producer_id),
    Api::new(ApiKey::AddPartitionsToTxn, transactions::add_partitions),
    Api::new(ApiKey::AddOffsetsToTxn, transactions::add_offsets),
    Api::new(ApiKey::TxnOffsetCommit, offset_commit::commit_in_transaction),
    Api::new(ApiKey::EndTxn, transactions::end),
    Api::new(ApiKey::DescribeTransactions, transactions::describe),
    Api::new(ApiKey::ListTransactions, transactions::list),
    Api::new(ApiKey::WriteTxnMarkers, transactions::write_markers),
    // APIs of share groups.
    Api::new(ApiKey::ShareGroupHeartbeat, share_groups::heartbeat),
    Api::new(ApiKey::ShareGroupDescribe, share_groups::describe),
    Api::new(ApiKey::ShareFetch, share_fetch::fetch),
    Api::new(ApiKey::ShareAcknowledge, share_fetch::acknowledge),
    Api::new(ApiKey::DescribeShareGroupOffsets, share_groups::describe_offsets),
    Api::new(ApiKey::AlterShareGroupOffsets, share_groups::alter_offsets),
    Api::new(ApiKey::DeleteShareGroupOffsets, share_groups::delete_offsets),
    Api::new(ApiKey::InitializeShareGroupState, share_state::initialize),
    Api::new(ApiKey::ReadShareGroupState, share_state::read),
    Api::new(ApiKey::WriteShareGroupState, share_state::write),
    Api::new(ApiKey::DeleteShareGroupState, share_state::delete),
    Api::new(ApiKey::ReadShareGroupStateSummary, share_state::summarize),
    // APIs of streams groups.
    Api::new(ApiKey::StreamsGroupHeartbeat, streams_groups::heartbeat),
    Api::new(ApiKey::StreamsGroupDescribe, streams_groups::describe),
    Api::new(ApiKey::StreamsGroupTopologyDescriptionUpdate, streams_groups::update_topology),
    // APIs for configs and cluster administration.
    Api::new(ApiKey::DescribeConfigs, configs::describe),
    Api::new(ApiKey::AlterConfigs, configs::alter),
    Api::new(ApiKey::IncrementalAlterConfigs, configs::alter_incrementally),
    Api::new(ApiKey::ElectLeaders, operators::elect_leaders),
    Api::new(ApiKey::AlterPartitionReassignments, operators::alter_reassignments),
    Api::new(ApiKey::ListPartitionReassignments, operators::list_reassignments),
    Api::new(ApiKey::DeleteRecords, operators::delete_records),
    Api::new(ApiKey::DescribeProducers, operators::describe_producers),
    Api::new(ApiKey::DescribeLogDirs, operators::describe_log_dirs),
    Api::new(ApiKey::AlterReplicaLogDirs, operators::alter_log_dirs),
    Api::new(ApiKey::ListConfigResources, configs::list_resources).only_with_kraft(),
    Api::new(ApiKey::DescribeClientQuotas, quotas::describe).with_kraft_from(Release::new(3, 0, 0)),
    Api::new(ApiKey::AlterClientQuotas, quotas::alter),
    // APIs for the KRaft quorum and the features.
    Api::new(ApiKey::DescribeQuorum, quorum::describe).only_with_kraft(),
    Api::new(ApiKey::UpdateFeatures, quorum::update_features).with_kraft_from(Release::new(3, 0, 0)),
    Api::new(ApiKey::AddRaftVoter, quorum::add_voter).only_with_kraft(),
    Api::new(ApiKey::RemoveRaftVoter, quorum::remove_voter).only_with_kraft(),
    Api::new(ApiKey::UnregisterBroker, quorum::unregister_broker).only_with_kraft(),
    Api::new(ApiKey::UnregisterController, quorum::unregister_controller).only_with_kraft(),
    // APIs for authentication and authorization.
    Api::new(ApiKey::SaslHandshake, users::handshake),
    Api::new(ApiKey::SaslAuthenticate, users::authenticate),
    Api::new(ApiKey::DescribeUserScramCredentials, users::describe_credentials)
        .with_kraft_from(Release::new(3, 5, 0)),
    Api::new(ApiKey::AlterUserScramCredentials, users::alter_credentials)
        .with_kraft_from(Release::new(3, 5, 0)),
    Api::new(ApiKey::CreateDelegationToken, users::create_token).with_kraft_from(Release::new(3, 6, 0)),
    Api::new(ApiKey::RenewDelegationToken, users::renew_token).with_kraft_from(Release::new(3, 6, 0)),
    Api::new(ApiKey::ExpireDelegationToken, users::expire_token).with_kraft_from(Release::new(3, 6, 0)),
    Api::new(ApiKey::DescribeDelegationToken, users::describe_tokens).with_kraft_from(Release::new(3, 6, 0)),
    Api::new(ApiKey::DescribeAcls, acls::describe),
    Api::new(ApiKey::CreateAcls, acls::create),
    Api::new(ApiKey::DeleteAcls, acls::delete),
];

/// The error for a request that would add to a coordinator's state while the process is at its memory limit. Kafka
/// returns it when a coordinator cannot append to its log, and clients retry.
const COORDINATOR_IS_FULL: ErrorCode = ErrorCode::COORDINATOR_NOT_AVAILABLE;

/// The most bytes of an error message. A message can quote names and values of the request, and must fit in a string.
const LONGEST_MESSAGE: usize = 4096;

/// An API that is offered to clients.
pub(crate) struct Api {
    pub key: ApiKey,
    pub translate: Translate,
    /// The oldest version that is offered, if it differs from the oldest that the release supports.
    oldest: Option<i16>,
    /// The oldest version that can be translated. A request of an older one closes its connection.
    pub oldest_translated: i16,
    /// Whether brokers offer the API in a cluster with ZooKeeper.
    with_zookeeper: bool,
    /// The first release whose KRaft brokers offer the API, if the release has it.
    with_kraft_from: Release,
}

/// Translates the fields of a request.
type Translate = fn(&Struct, &mut Context<'_>) -> Result<Translation, Refusal>;

/// Builds the fields of a response from the broker's responses. `None` means that no response is sent.
pub(crate) type Respond = Box<dyn FnOnce(Vec<Response>, &mut Context<'_>) -> Result<Option<Struct>, Refusal>>;

/// A translated client request: the requests for the simulated broker, and the function that combines their responses
/// into the client's response.
pub(crate) struct Translation {
    pub requests: Vec<Request>,
    pub respond: Respond,
}

impl Api {
    const fn new(key: ApiKey, translate: Translate) -> Api {
        Api {
            key,
            translate,
            oldest: None,
            oldest_translated: 0,
            with_zookeeper: true,
            with_kraft_from: Release::FIRST,
        }
    }

    /// Makes every release advertise the API from version `oldest` on.
    const fn offered_from(self, oldest: i16) -> Api {
        Api { oldest: Some(oldest), ..self }
    }

    const fn only_with_kraft(self) -> Api {
        Api { with_zookeeper: false, ..self }
    }

    const fn with_kraft_from(self, with_kraft_from: Release) -> Api {
        Api { with_kraft_from, ..self }
    }

    /// Refuses the API's versions before `oldest_translated`, which cannot be translated.
    const fn translated_from(self, oldest_translated: i16) -> Api {
        Api { oldest_translated, ..self }
    }
}

/// Returns the APIs that a broker of this release offers, with their versions.
pub(crate) fn offered(
    release: Release,
    has_zookeeper: bool,
) -> impl Iterator<Item = (&'static Api, RangeInclusive<i16>)> {
    let is_offered = move |api: &&Api| match has_zookeeper {
        true => api.with_zookeeper,
        false => release.is_in(&[(api.with_kraft_from, Release::NEXT)]),
    };
    APIS.iter().filter(is_offered).filter_map(move |api| {
        let oldest = api.oldest.unwrap_or_else(|| api.key.oldest_version(release));
        Some((api, oldest..=api.key.newest_version(release)?))
    })
}

/// Returns an array of a request, unless it has too many elements.
fn limited<'a>(request: &'a Struct, name: &str) -> Result<&'a [Struct], Refusal> {
    let all = Some(request.structs(name)).filter(|all| all.len() <= MOST_REQUESTS);
    all.ok_or_else(|| Refusal::new(format!("the request has more than {MOST_REQUESTS} {name}")))
}

/// Returns the first occurrence of each name. A request that repeats a name gets one result for it, so that a short
/// request cannot cause a huge response.
fn distinct(mut names: Vec<Arc<str>>) -> Vec<Arc<str>> {
    let mut seen = SortedSet::new();
    names.retain(|name| seen.insert(name.clone()));
    names
}

/// Drops the entries of a request whose name has already occurred four times. Kafka returns a result for every
/// occurrence, but without a limit a short request could cause a huge response.
fn limit_repeats<T>(entries: impl IntoIterator<Item = T>, name: impl Fn(&T) -> Arc<str>) -> Vec<T> {
    let mut counts = SortedMap::new();
    let is_kept = |entry: &T| *counts.entry(name(entry)).and_modify(|count| *count += 1).or_insert(1) <= 4;
    entries.into_iter().filter(is_kept).collect()
}

/// Returns the field `TopicId` of a request's topic, unless it is zero, which stands for no id.
fn topic_id(topic: &Struct) -> Option<TopicId> {
    Some(TopicId(topic.uuid("TopicId"))).filter(|id| id.0 != 0)
}

/// Returns the fields `ErrorCode` and `ErrorMessage`.
pub(super) fn error_fields(error: Option<ApiError>) -> Struct {
    let message = error.as_ref().and_then(|error| error.message.as_deref()).map(error_message);
    fields! { ErrorCode: error.map(|error| error.code), ErrorMessage: message }
}

/// Returns the message that Kafka defines for an error code (`Errors.message`), if some response repeats it.
fn default_message(code: ErrorCode) -> Option<&'static str> {
    Some(match code {
        ErrorCode::TOPIC_AUTHORIZATION_FAILED
        | ErrorCode::GROUP_AUTHORIZATION_FAILED
        | ErrorCode::CLUSTER_AUTHORIZATION_FAILED => crate::security::message(code),
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => "This server does not host this topic-partition.",
        ErrorCode::UNKNOWN_TOPIC_ID => "This server does not host this topic ID.",
        ErrorCode::COORDINATOR_NOT_AVAILABLE => "The coordinator is not available.",
        ErrorCode::NO_REASSIGNMENT_IN_PROGRESS => "No partition reassignment is in progress.",
        ErrorCode::INVALID_REQUEST => {
            "This most likely occurs because of a request being malformed by the client library or the message was \
             sent to an incompatible broker. See the broker logs for more details."
        }
        _ => return None,
    })
}

/// Removes an error's message if it is the default one, as Kafka does for an exception (`ApiError.fromThrowable`).
fn without_default_message(error: ApiError) -> ApiError {
    if error.message.as_deref() == default_message(error.code) { error.code.into() } else { error }
}

/// Shortens an error message to about [`LONGEST_MESSAGE`] bytes.
fn error_message(message: &str) -> String {
    message
        .char_indices()
        .take_while(|(position, _)| *position < LONGEST_MESSAGE)
        .map(|(_, letter)| letter)
        .collect()
}

impl Translation {
    /// Creates a translation with a fixed response, which does not depend on the broker's state.
    fn immediate(response: Struct) -> Translation {
        Translation { requests: Vec::new(), respond: Box::new(|_, _| Ok(Some(response))) }
    }

    /// Creates a translation that sends the broker one request, whose response has the type `R`.
    fn one<R: TryFrom<Response>>(
        request: impl Into<Request>,
        respond: impl FnOnce(R, &mut Context<'_>) -> Struct + 'static,
    ) -> Translation {
        Translation::many(vec![request.into()], |mut responses, context| {
            respond(responses.remove(0), context)
        })
    }

    /// Creates a translation with one request that a KRaft broker forwards to the controller. `respond` gets an error
    /// if the controller rejects the whole request or the forwarding times out.
    fn forwarded<R: TryFrom<Response, Error = Response>>(
        request: impl Into<Request>,
        respond: impl FnOnce(Result<R, ApiError>, &mut Context<'_>) -> Struct + 'static,
    ) -> Translation {
        Translation::one(request, |response: Response, context| {
            let typed = match response.whole_refusal() {
                Some(refusal) => Err(refusal.clone().into()),
                None => Ok(R::try_from(response).expect("a response has the type of its request")),
            };
            respond(typed, context)
        })
    }

    /// Creates a translation that sends the broker any number of requests, whose responses have the type `R`.
    fn many<R: TryFrom<Response>>(
        requests: Vec<Request>,
        respond: impl FnOnce(Vec<R>, &mut Context<'_>) -> Struct + 'static,
    ) -> Translation {
        let typed = |response| R::try_from(response).ok().expect("a response has the type of its request");
        let respond = move |responses: Vec<Response>, context: &mut Context<'_>| {
            Ok(Some(respond(responses.into_iter().map(typed).collect(), context)))
        };
        Translation { requests, respond: Box::new(respond) }
    }
}
