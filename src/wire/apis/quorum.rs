//! The APIs that examine or change a KRaft cluster: DescribeQuorum, UpdateFeatures, AddRaftVoter, RemoveRaftVoter,
//! UnregisterBroker and UnregisterController.
//!
//! Controllers have no port for real clients. A voter is therefore added by its node id, whatever its listeners are.

use super::{Translation, error_fields, limited};
use crate::collections::SortedMap;
use crate::command::OperatorError;
use crate::common::Voter;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, DirectoryId, NodeId, Offset};
use crate::log::log_manager::METADATA_TOPIC;
use crate::log::meta_properties::CLUSTER_ID;
use crate::messages::add_raft_voter::AddRaftVoterRequest;
use crate::messages::api_error::ApiError;
use crate::messages::describe_quorum::{DescribeQuorumRequest, DescribeQuorumResponse, DescribedReplica};
use crate::messages::remove_raft_voter::RemoveRaftVoterRequest;
use crate::messages::unregister_broker::UnregisterBrokerRequest;
use crate::messages::unregister_controller::UnregisterControllerRequest;
use crate::messages::update_features::{
    FeatureUpdate, UpdateFeaturesRequest, UpdateFeaturesResponse, UpgradeType,
};
use crate::messages::{Request, Response};
use crate::wire::Refusal;
use crate::wire::context::Context;
use crate::wire::value::{Struct, Value};

pub(super) fn describe(request: &Struct, _: &mut Context<'_>) -> Result<Translation, Refusal> {
    let named = limited(request, "Topics")?.iter().map(|topic| {
        (
            topic.str("TopicName"),
            Vec::from_iter(topic.structs("Partitions").iter().map(|it| it.i32("PartitionIndex"))),
        )
    });
    let named = Vec::from_iter(named);
    Ok(Translation::one(DescribeQuorumRequest {}, |response: DescribeQuorumResponse, _| {
        let quorum = match response.outcome {
            Ok(quorum) => quorum,
            Err(error) => return error_fields(Some(error.into())),
        };
        let is_of_metadata_log =
            matches!(&named[..], [(topic, numbers)] if **topic == *METADATA_TOPIC && numbers == &[0]);
        let replica = |it: &DescribedReplica| {
            fields! {
                ReplicaId: it.id,
                ReplicaDirectoryId: Value::Uuid(it.directory.0),
                LogEndOffset: it.end.unwrap_or(Offset::NONE),
                LastFetchTimestamp: it.last_fetch.map(|at| at.0),
                LastCaughtUpTimestamp: it.last_caught_up.map(|at| at.0),
            }
        };
        let partition = |number: i32| match is_of_metadata_log {
            true => fields! {
                PartitionIndex: number,
                LeaderId: quorum.leader,
                LeaderEpoch: quorum.epoch,
                HighWatermark: quorum.high_watermark.unwrap_or(Offset::NONE),
                CurrentVoters: Vec::from_iter(quorum.voters.iter().map(replica)),
                Observers: Vec::from_iter(quorum.observers.iter().map(replica)),
            },
            false => fields! { PartitionIndex: number, ErrorCode: ErrorCode::UNKNOWN_TOPIC_OR_PARTITION },
        };
        let topics = named.into_iter().map(|(topic, numbers)| {
            fields! { TopicName: topic, Partitions: Vec::from_iter(numbers.into_iter().map(partition)) }
        });
        let nodes =
            quorum.voters.iter().filter(|_| is_of_metadata_log).map(|voter| fields! { NodeId: voter.id });
        fields! { Topics: Vec::from_iter(topics), Nodes: Vec::from_iter(nodes) }
    }))
}

pub(super) fn update_features(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let mut updates = SortedMap::new();
    for update in limited(request, "FeatureUpdates")? {
        let upgrade_type = match (context.version, update.i8("UpgradeType")) {
            (0, _) if update.bool("AllowDowngrade") => UpgradeType::SafeDowngrade,
            (_, 1) => UpgradeType::Upgrade,
            (_, 2) => UpgradeType::SafeDowngrade,
            (_, 3) => UpgradeType::UnsafeDowngrade,
            (_, other) => {
                let error = ApiError::new(
                    ErrorCode::INVALID_UPDATE_VERSION,
                    format!("Unknown upgrade type {other}."),
                );
                return Ok(Translation::immediate(error_fields(Some(error))));
            }
        };
        let (feature, level) = (update.str("Feature"), update.i16("MaxVersionLevel"));
        updates.insert(feature.clone(), FeatureUpdate { feature, level, upgrade_type });
    }
    let (features, updates): (Vec<_>, Vec<_>) = updates.into_iter().unzip();
    let update = UpdateFeaturesRequest { updates, validate_only: request.bool("ValidateOnly") };
    Ok(Translation::forwarded(update, |response: Result<UpdateFeaturesResponse, ApiError>, _| match response
        .and_then(feature_errors)
    {
        Ok(errors) => {
            let results = features.into_iter().zip(errors);
            let results = results
                .map(|(name, error)| fields! { Feature: name }.and(error_fields(error.map(Into::into))));
            error_fields(None).and(fields! { Results: Vec::from_iter(results) })
        }
        Err(error) => error_fields(Some(error)),
    }))
}

/// Returns the error of each update, or the error of the whole request if one invalid update rejects all of them.
fn feature_errors(response: UpdateFeaturesResponse) -> Result<Vec<Option<OperatorError>>, ApiError> {
    let errors = response.outcome?;
    match errors.iter().flatten().next().filter(|_| response.is_atomic) {
        Some(first) => {
            let message = "The update failed for all features since the following feature had an error:";
            Err(ApiError::new(first.error, format!("{message} {}", first.message)))
        }
        None => Ok(errors),
    }
}

/// Translates a request whose response has only an error. `objection` is returned instead of any error but a denial.
fn with_error(request: impl Into<Request>, objection: Option<ApiError>) -> Result<Translation, Refusal> {
    Ok(Translation::one(request, |response: Response, _| {
        let error = response.refusal().map(ApiError::from);
        let is_denied =
            error.as_ref().is_some_and(|error| error.code == ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
        error_fields(objection.filter(|_| !is_denied).or(error))
    }))
}

/// A request that needs the same permission as a change of the voters, and that can change nothing.
const NO_CHANGE: RemoveRaftVoterRequest =
    RemoveRaftVoterRequest { voter: BrokerId::NONE, directory: DirectoryId(0) };

fn check_cluster_id(request: &Struct) -> Option<ApiError> {
    let other = request.nullable_str("ClusterId").filter(|id| **id != *CLUSTER_ID)?;
    let message = format!("The given id \"{other}\" doesn't match the cluster id \"{CLUSTER_ID}\"");
    Some(ApiError::new(ErrorCode::INCONSISTENT_CLUSTER_ID, message))
}

pub(super) fn add_voter(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let (id, directory) = (BrokerId(request.i32("VoterId")), DirectoryId(request.uuid("VoterDirectoryId")));
    if let Some(objection) = check_cluster_id(request) {
        return with_error(NO_CHANGE, Some(objection));
    }
    // No process listens for a controller that the cluster does not have, so the leader cannot reach it.
    let node = context.controller_node(id).unwrap_or(NodeId::ZOOKEEPER);
    let ack_when_committed = Some(request.bool("AckWhenCommitted"));
    with_error(AddRaftVoterRequest { voter: Voter { id, node, directory }, ack_when_committed }, None)
}

pub(super) fn remove_voter(request: &Struct, _: &mut Context<'_>) -> Result<Translation, Refusal> {
    let (voter, directory) =
        (BrokerId(request.i32("VoterId")), DirectoryId(request.uuid("VoterDirectoryId")));
    match check_cluster_id(request) {
        Some(objection) => with_error(NO_CHANGE, Some(objection)),
        None => with_error(RemoveRaftVoterRequest { voter, directory }, None),
    }
}

pub(super) fn unregister_broker(request: &Struct, _: &mut Context<'_>) -> Result<Translation, Refusal> {
    with_error(UnregisterBrokerRequest { broker: BrokerId(request.i32("BrokerId")) }, None)
}

pub(super) fn unregister_controller(request: &Struct, _: &mut Context<'_>) -> Result<Translation, Refusal> {
    with_error(UnregisterControllerRequest { controller: BrokerId(request.i32("ControllerId")) }, None)
}
