//! Encodes Raft messages and requests to the KRaft controller, with their responses, for the run hash.

use super::{RunningHash, api_header, error, put_u128, result, with_id};
use kafka::error::ErrorCode;
use kafka::ids::{BrokerId, LeaderEpoch};
use kafka::messages::ApiKey;
use kafka::messages::add_raft_voter::AddRaftVoterRequest;
use kafka::messages::allocate_producer_ids::{AllocateProducerIdsRequest, AllocateProducerIdsResponse};
use kafka::messages::assign_replicas_to_dirs::{AssignReplicasToDirsRequest, AssignReplicasToDirsResponse};
use kafka::messages::begin_quorum_epoch::BeginQuorumEpochRequest;
use kafka::messages::broker_heartbeat::{BrokerHeartbeatRequest, BrokerHeartbeatResponse};
use kafka::messages::broker_registration::{BrokerRegistrationRequest, BrokerRegistrationResponse};
use kafka::messages::controller_registration::ControllerRegistrationRequest;
use kafka::messages::end_quorum_epoch::EndQuorumEpochRequest;
use kafka::messages::fetch_snapshot::{FetchSnapshotRequest, FetchSnapshotResponse};
use kafka::messages::remove_raft_voter::RemoveRaftVoterRequest;
use kafka::messages::vote::{VoteRequest, VoteResponse};
use kafka::raft::Voter;

/// Adds the leader id (if known) and the leader epoch from a KRaft message to the run hash.
fn leadership(hash: &mut RunningHash, leader: Option<BrokerId>, epoch: LeaderEpoch) {
    hash.put_two(leader.unwrap_or(BrokerId::NONE).0, epoch.0);
}

/// Hashes a voter. The directory id is included, because a node with a new directory id is a different voter.
pub fn voter(hash: &mut RunningHash, voter: &Voter) {
    hash.put_two(voter.id.0, i32::from(voter.node.0));
    put_u128(hash, voter.directory.0);
}

/// Hashes an AddRaftVoter request. An unset `ack_when_committed` field, as in a request from an operator, is hashed
/// like `true`.
pub fn add_voter(hash: &mut RunningHash, request: &AddRaftVoterRequest) {
    api_header(hash, ApiKey::AddRaftVoter, u8::from(request.ack_when_committed == Some(false)), 0);
    voter(hash, &request.voter);
}

pub fn controller(hash: &mut RunningHash, request: &ControllerRegistrationRequest) {
    api_header(hash, ApiKey::ControllerRegistration, 0, request.features.len());
    with_id(hash, request.controller, request.incarnation.0);
}

pub fn controller_response(hash: &mut RunningHash, refused: Option<ErrorCode>) {
    api_header(hash, ApiKey::ControllerRegistration, 0, 0);
    hash.put_two(error(refused), 0);
}

pub fn remove_voter(hash: &mut RunningHash, request: &RemoveRaftVoterRequest) {
    api_header(hash, ApiKey::RemoveRaftVoter, 0, 0);
    with_id(hash, request.voter, request.directory.0);
}

pub fn vote(hash: &mut RunningHash, request: &VoteRequest) {
    api_header(hash, ApiKey::Vote, request.pre_vote.map_or(2, u8::from), 0);
    leadership(hash, Some(request.candidate), request.epoch);
    hash.put_all([request.log_end.epoch.0 as u64, request.log_end.offset.0 as u64]);
    for directory in [request.voter, request.candidate_directory].into_iter().flatten() {
        put_u128(hash, directory.0);
    }
}

pub fn vote_response(hash: &mut RunningHash, response: &VoteResponse) {
    api_header(hash, ApiKey::Vote, u8::from(response.granted), 0);
    leadership(hash, response.leader, response.epoch);
    hash.put_two(error(response.error), 0);
}

pub fn begin(hash: &mut RunningHash, request: &BeginQuorumEpochRequest) {
    api_header(hash, ApiKey::BeginQuorumEpoch, 0, 0);
    leadership(hash, Some(request.leader), request.epoch);
}

pub fn end(hash: &mut RunningHash, request: &EndQuorumEpochRequest) {
    api_header(hash, ApiKey::EndQuorumEpoch, 0, request.preferred_successors.len());
    leadership(hash, Some(request.leader), request.epoch);
    request.preferred_successors.iter().for_each(|id| hash.put(id.0 as u64));
}

pub fn fetch_snapshot(hash: &mut RunningHash, request: &FetchSnapshotRequest) {
    api_header(hash, ApiKey::FetchSnapshot, 0, 0);
    leadership(hash, Some(request.replica), request.epoch);
    for directory in request.directory.iter() {
        put_u128(hash, directory.0);
    }
    hash.put_all([request.snapshot.epoch.0 as u64, request.snapshot.offset.0 as u64]);
    hash.put_all([request.position, u64::from(request.max_bytes)]);
}

pub fn fetch_snapshot_response(hash: &mut RunningHash, response: &FetchSnapshotResponse) {
    api_header(hash, ApiKey::FetchSnapshot, 0, 0);
    leadership(hash, response.current_leader.leader, response.current_leader.epoch);
    hash.put_all([response.snapshot.epoch.0 as u64, response.snapshot.offset.0 as u64]);
    hash.put_all([response.size, response.position]);
    hash.put_two(error(response.error), 0);
    hash.put_bytes(&response.bytes);
}

/// Hashes a BeginQuorumEpoch response if `begins` is true, and an EndQuorumEpoch response otherwise.
pub fn quorum_epoch_response(
    hash: &mut RunningHash,
    begins: bool,
    refused: Option<ErrorCode>,
    leader: Option<BrokerId>,
    epoch: LeaderEpoch,
) {
    api_header(hash, if begins { ApiKey::BeginQuorumEpoch } else { ApiKey::EndQuorumEpoch }, 0, 0);
    leadership(hash, leader, epoch);
    hash.put_two(error(refused), 0);
}

pub fn registration(hash: &mut RunningHash, request: &BrokerRegistrationRequest) {
    let directories = request.log_dirs.as_deref().unwrap_or_default();
    api_header(hash, ApiKey::BrokerRegistration, u8::from(request.rack.is_some()), directories.len());
    hash.put_two(request.broker.0, i32::from(request.endpoints.node.0));
    super::hosts(hash, request.endpoints);
    put_u128(hash, request.incarnation.0);
    request.rack.iter().for_each(|rack| hash.put_bytes(rack.as_bytes()));
    for feature in &request.features {
        hash.put_bytes(feature.name.as_bytes());
        hash.put_two(i32::from(feature.min_supported_version), i32::from(feature.max_supported_version));
    }
    directories.iter().for_each(|directory| put_u128(hash, directory.0));
    hash.put(request.previous_epoch.map_or(u64::MAX, |epoch| epoch.0 as u64));
}

pub fn registration_response(hash: &mut RunningHash, response: &BrokerRegistrationResponse) {
    api_header(hash, ApiKey::BrokerRegistration, 0, 0);
    result(hash, &response.epoch, |hash, epoch| hash.put(epoch.0 as u64));
}

pub fn producer_ids_response(hash: &mut RunningHash, response: &AllocateProducerIdsResponse) {
    api_header(hash, ApiKey::AllocateProducerIds, 0, 0);
    result(hash, &response.block, |hash, block| hash.put_all([block.start as u64, block.end as u64]));
}

pub fn heartbeat(hash: &mut RunningHash, request: &BrokerHeartbeatRequest) {
    let wants = u8::from(request.want_fence) | u8::from(request.want_shut_down) << 1;
    let wants = wants | u8::from(request.cordoned_log_dirs.is_some()) << 2;
    api_header(hash, ApiKey::BrokerHeartbeat, wants, 0);
    hash.put_all([request.broker.0 as u64, request.epoch.0 as u64, request.metadata_offset.0 as u64]);
    request.offline_log_dirs.iter().for_each(|directory| hash.put(directory.0 as u64));
}

pub fn heartbeat_response(hash: &mut RunningHash, response: &BrokerHeartbeatResponse) {
    api_header(hash, ApiKey::BrokerHeartbeat, 0, 0);
    result(hash, &response.state, |hash, state| {
        let flags = [state.is_caught_up, state.is_fenced, state.should_shut_down];
        hash.put_all(flags.map(u64::from));
    });
}

pub fn producer_ids(hash: &mut RunningHash, request: &AllocateProducerIdsRequest) {
    api_header(hash, ApiKey::AllocateProducerIds, 0, 0);
    hash.put_all([request.broker.0 as u64, request.epoch.0 as u64]);
}

pub fn directories(hash: &mut RunningHash, request: &AssignReplicasToDirsRequest) {
    api_header(hash, ApiKey::AssignReplicasToDirs, 0, request.partitions.len());
    hash.put_all([request.broker.0 as u64, request.epoch.0 as u64]);
    put_u128(hash, request.directory.0);
    for (topic, partition) in &request.partitions {
        put_u128(hash, topic.0);
        hash.put(*partition as u64);
    }
}

pub fn directories_response(hash: &mut RunningHash, response: &AssignReplicasToDirsResponse) {
    api_header(hash, ApiKey::AssignReplicasToDirs, 0, 0);
    result(hash, &response.partitions, |hash, partitions| {
        partitions.iter().for_each(|refused| hash.put_two(error(*refused), 0));
    });
}
