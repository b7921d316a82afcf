//! Builds the response with which a broker refuses a whole request of a producer or consumer
//! (`AbstractRequest.getErrorResponse`), and finds the error in such a client's response.

use super::add_offsets_to_txn::AddOffsetsToTxnResponse;
use super::add_partitions_to_txn::AddPartitionsToTxnResponse;
use super::consumer_group_heartbeat::ConsumerGroupHeartbeatResponse;
use super::end_txn::EndTxnResponse;
use super::fetch::{FetchRequest, FetchResponse, FetchedPartition};
use super::find_coordinator::FindCoordinatorResponse;
use super::heartbeat::HeartbeatResponse;
use super::init_producer_id::InitProducerIdResponse;
use super::join_group::JoinGroupResponse;
use super::leave_group::LeaveGroupResponse;
use super::list_offsets::ListOffsetsResponse;
use super::offset_commit::OffsetCommitResponse;
use super::offset_fetch::OffsetFetchResponse;
use super::offsets_for_leader_epoch::OffsetsForLeaderEpochResponse;
use super::produce::{Acks, ProduceOutcome, ProduceResponse};
use super::share_acknowledge::ShareAcknowledgeResponse;
use super::share_fetch::ShareFetchResponse;
use super::share_group_heartbeat::ShareGroupHeartbeatResponse;
use super::sync_group::SyncGroupResponse;
use super::txn_offset_commit::TxnOffsetCommitResponse;
use super::{ApiKey, Message, Request, Response};
use crate::error::ErrorCode;
use crate::ids::{Offset, TopicPartition};

/// The APIs for which [`Request::error_response`] has a response.
pub const REFUSABLE: &[ApiKey] = &[
    ApiKey::Produce,
    ApiKey::Fetch,
    ApiKey::ListOffsets,
    ApiKey::FindCoordinator,
    ApiKey::JoinGroup,
    ApiKey::SyncGroup,
    ApiKey::Heartbeat,
    ApiKey::LeaveGroup,
    ApiKey::OffsetCommit,
    ApiKey::OffsetFetch,
    ApiKey::InitProducerId,
    ApiKey::AddPartitionsToTxn,
    ApiKey::AddOffsetsToTxn,
    ApiKey::TxnOffsetCommit,
    ApiKey::EndTxn,
    ApiKey::OffsetsForLeaderEpoch,
    ApiKey::ConsumerGroupHeartbeat,
    ApiKey::ShareGroupHeartbeat,
    ApiKey::ShareFetch,
    ApiKey::ShareAcknowledge,
];

/// The first version of OffsetFetch that has an error for the whole group.
const GROUP_ERROR_SINCE: i16 = 2;

impl Request {
    /// Returns the partitions that a request of a producer or consumer lists.
    pub fn listed_partitions(&self) -> Vec<TopicPartition> {
        match self {
            Request::Produce(it) => it.partitions.iter().map(|(partition, _)| *partition).collect(),
            Request::ListOffsets(it) => it.partitions.iter().map(|(partition, ..)| *partition).collect(),
            Request::OffsetCommit(it) => it.partitions.iter().map(|one| one.partition).collect(),
            Request::TxnOffsetCommit(it) => it.partitions.iter().map(|one| one.partition).collect(),
            Request::OffsetFetch(it) => it.partitions.clone().unwrap_or_default(),
            Request::AddPartitionsToTxn(it) => it.partitions.clone(),
            Request::OffsetsForLeaderEpoch(it) => it.partitions.iter().map(|one| one.partition).collect(),
            _ => self.as_fetch().iter().flat_map(|it| &it.partitions).map(|one| one.partition).collect(),
        }
    }

    /// Returns the response that has the error `code` for every part of this request. Returns `None` if the API is not
    /// in [`REFUSABLE`], or if the request has no response or no part that could have the error.
    pub fn error_response(&self, code: ErrorCode, version: i16) -> Option<Response> {
        let error = Some(code);
        let listed = self.listed_partitions().into_iter();
        let each_with_error = || listed.clone().map(|partition| (partition, error)).collect();
        let share_session = || ShareAcknowledgeResponse { error: Some(code), ..Default::default() };
        Some(match self {
            Request::Produce(produce) if produce.acks != Acks::None => {
                ProduceResponse::of(listed.map(|partition| refused_write(partition, code)).collect()).into()
            }
            Request::Fetch(fetch) => refused_fetch(fetch, code)?.into(),
            Request::ListOffsets(_) => {
                ListOffsetsResponse { partitions: listed.map(|partition| (partition, Err(code))).collect() }
                    .into()
            }
            Request::FindCoordinator(_) => FindCoordinatorResponse { coordinator: Err(code) }.into(),
            Request::JoinGroup(_) => JoinGroupResponse::refused("".into(), code).for_version(version).into(),
            Request::SyncGroup(_) => SyncGroupResponse::refused(code).into(),
            Request::Heartbeat(_) => HeartbeatResponse { error }.into(),
            Request::LeaveGroup(_) => LeaveGroupResponse { error, members: Vec::new() }.into(),
            Request::OffsetCommit(_) => OffsetCommitResponse { partitions: each_with_error() }.into(),
            Request::OffsetFetch(_) if version >= GROUP_ERROR_SINCE => {
                OffsetFetchResponse { error, partitions: Vec::new() }.into()
            }
            Request::OffsetFetch(_) => {
                let partitions = listed.map(|partition| (partition, Err(code))).collect();
                OffsetFetchResponse { error: None, partitions }.into()
            }
            Request::InitProducerId(_) => InitProducerIdResponse { producer: Err(code) }.into(),
            Request::AddPartitionsToTxn(_) => {
                AddPartitionsToTxnResponse { partitions: each_with_error() }.into()
            }
            Request::AddOffsetsToTxn(_) => AddOffsetsToTxnResponse { error }.into(),
            Request::TxnOffsetCommit(_) => TxnOffsetCommitResponse { partitions: each_with_error() }.into(),
            Request::EndTxn(_) => EndTxnResponse { result: Err(code) }.into(),
            Request::OffsetsForLeaderEpoch(_) => OffsetsForLeaderEpochResponse {
                partitions: listed.map(|partition| (partition, Err(code))).collect(),
            }
            .into(),
            Request::ConsumerGroupHeartbeat(_) => ConsumerGroupHeartbeatResponse::refused(code).into(),
            Request::ShareGroupHeartbeat(_) => {
                ShareGroupHeartbeatResponse(ConsumerGroupHeartbeatResponse::refused(code)).into()
            }
            Request::ShareFetch(_) => {
                ShareFetchResponse { session: Box::new(share_session()), fetched: [].into() }.into()
            }
            Request::ShareAcknowledge(_) => share_session().into(),
            _ => return None,
        })
    }
}

pub(super) fn refused_write(partition: TopicPartition, error: ErrorCode) -> ProduceOutcome {
    ProduceOutcome {
        partition,
        result: Err(error),
        log_append_time: None,
        log_start_offset: None,
        current_leader: None,
    }
}

/// Returns the part of a Fetch response that rejects one partition.
pub(crate) fn refused_read(partition: TopicPartition, error: ErrorCode) -> FetchedPartition {
    FetchedPartition {
        partition,
        error: Some(error),
        high_watermark: Offset(-1),
        last_stable_offset: None,
        aborted: Vec::new(),
        log_start_offset: None,
        diverging_epoch: None,
        preferred_replica: None,
        current_leader: None,
        snapshot: None,
        records: Vec::new(),
    }
}

/// Returns a Fetch response with `error`. It has no session id, so the consumer starts a new fetch session.
fn refused_fetch(request: &FetchRequest, error: ErrorCode) -> Option<FetchResponse> {
    let is_of_session =
        matches!(error, ErrorCode::FETCH_SESSION_ID_NOT_FOUND | ErrorCode::INVALID_FETCH_SESSION_EPOCH);
    let refused =
        request.partitions.iter().filter(|_| !is_of_session).map(|one| refused_read(one.partition, error));
    let response =
        FetchResponse { error: is_of_session.then_some(error), ..FetchResponse::of(refused.collect()) };
    (is_of_session || !response.partitions.is_empty()).then_some(response)
}

impl Response {
    /// Returns the first error in a response of an API in [`REFUSABLE`]. With `of`, the errors of other partitions are
    /// left out.
    pub fn first_error(&self, of: Option<TopicPartition>) -> Option<ErrorCode> {
        let part = |partition: TopicPartition, error: Option<ErrorCode>| {
            error.filter(|_| of.is_none_or(|of| of == partition))
        };
        let parts = |all: &[(TopicPartition, Option<ErrorCode>)]| all.iter().find_map(|it| part(it.0, it.1));
        match self {
            Response::Produce(it) => {
                it.partitions.iter().find_map(|one| part(one.partition, one.result.err()))
            }
            Response::Fetch(it) => {
                it.error.or_else(|| it.partitions.iter().find_map(|one| part(one.partition, one.error)))
            }
            Response::ListOffsets(it) => it
                .partitions
                .iter()
                .find_map(|(partition, result)| part(*partition, result.as_ref().err().copied())),
            Response::FindCoordinator(it) => it.coordinator.err(),
            Response::JoinGroup(it) => it.error,
            Response::SyncGroup(it) => it.error,
            Response::Heartbeat(it) => it.error,
            Response::LeaveGroup(it) => it.error,
            Response::OffsetCommit(it) => parts(&it.partitions),
            Response::OffsetFetch(it) => it.error.or_else(|| {
                it.partitions
                    .iter()
                    .find_map(|(partition, result)| part(*partition, result.as_ref().err().copied()))
            }),
            Response::InitProducerId(it) => it.producer.err(),
            Response::AddPartitionsToTxn(it) => parts(&it.partitions),
            Response::AddOffsetsToTxn(it) => it.error,
            Response::TxnOffsetCommit(it) => parts(&it.partitions),
            Response::EndTxn(it) => it.result.err(),
            Response::OffsetsForLeaderEpoch(it) => {
                it.partitions.iter().find_map(|(partition, result)| part(*partition, result.err()))
            }
            Response::ConsumerGroupHeartbeat(it) => it.error,
            Response::ShareGroupHeartbeat(it) => it.0.error,
            Response::ShareFetch(it) => it.session.error,
            Response::ShareAcknowledge(it) => it.error,
            _ => None,
        }
    }
}
