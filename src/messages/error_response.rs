//! Builds the response with which a broker refuses a whole request of a producer or consumer
//! (`AbstractRequest.getErrorResponse`), and finds the error in such a client's response.
//!
//! Internal: not covered by the compatibility promise.

use super::add_offsets_to_txn::AddOffsetsToTxnResponse;
use super::add_partitions_to_txn::AddPartitionsToTxnResponse;
use super::consumer_group_heartbeat::ConsumerGroupHeartbeatResponse;
use super::end_txn::EndTxnResponse;
use super::error_codes::{ErrorCodes, ErrorField};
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
use super::{ApiKey, Request, Response};
use crate::error::{ErrorCode, KafkaError};
use crate::ids::{Offset, TopicPartition};
use crate::time::Micros;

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
    ///
    /// Internal: not covered by the compatibility promise.
    #[doc(hidden)]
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
    ///
    /// Internal: not covered by the compatibility promise.
    #[doc(hidden)]
    pub fn error_response(&self, code: ErrorCode, version: i16) -> Option<Response> {
        let mut codes = ErrorCodes::NONE;
        let closest = codes.store(ErrorField::Every, code);
        let error = Some(closest);
        let listed = self.listed_partitions().into_iter();
        let each_with_error = || listed.clone().map(|partition| (partition, error)).collect();
        let share_session = || ShareAcknowledgeResponse { error: Some(code), ..Default::default() };
        let response: Response = match self {
            Request::Produce(produce) if produce.acks != Acks::None => ProduceResponse {
                partitions: listed.map(|partition| refused_write(partition, closest)).collect(),
                throttle_time: Micros::ZERO,
                codes: ErrorCodes::NONE,
                unmet: Vec::new(),
            }
            .into(),
            Request::Fetch(_) | Request::CompleteFetch(_) => refused_fetch(self.as_fetch()?, closest)?.into(),
            Request::ListOffsets(_) => ListOffsetsResponse {
                partitions: listed.map(|partition| (partition, Err(closest))).collect(),
            }
            .into(),
            Request::FindCoordinator(_) => FindCoordinatorResponse { coordinator: Err(closest) }.into(),
            Request::JoinGroup(_) => {
                JoinGroupResponse::refused("".into(), closest).for_version(version).into()
            }
            Request::SyncGroup(_) => SyncGroupResponse::refused(closest).into(),
            Request::Heartbeat(_) => HeartbeatResponse { error }.into(),
            Request::LeaveGroup(_) => LeaveGroupResponse { error, members: Vec::new() }.into(),
            Request::OffsetCommit(_) => OffsetCommitResponse { partitions: each_with_error() }.into(),
            Request::OffsetFetch(_) if version >= GROUP_ERROR_SINCE => {
                OffsetFetchResponse { error, partitions: Vec::new() }.into()
            }
            Request::OffsetFetch(_) => {
                let partitions = listed.map(|partition| (partition, Err(closest))).collect();
                OffsetFetchResponse { error: None, partitions }.into()
            }
            Request::InitProducerId(_) => InitProducerIdResponse { producer: Err(closest) }.into(),
            Request::AddPartitionsToTxn(_) => {
                AddPartitionsToTxnResponse { partitions: each_with_error() }.into()
            }
            Request::AddOffsetsToTxn(_) => AddOffsetsToTxnResponse { error }.into(),
            Request::TxnOffsetCommit(_) => TxnOffsetCommitResponse { partitions: each_with_error() }.into(),
            Request::EndTxn(_) => EndTxnResponse { result: Err(closest) }.into(),
            Request::OffsetsForLeaderEpoch(_) => OffsetsForLeaderEpochResponse {
                partitions: listed.map(|partition| (partition, Err(closest))).collect(),
            }
            .into(),
            // The error fields of these responses can hold every code.
            Request::ConsumerGroupHeartbeat(_) => {
                return Some(ConsumerGroupHeartbeatResponse::refused(code).into());
            }
            Request::ShareGroupHeartbeat(_) => {
                return Some(
                    ShareGroupHeartbeatResponse(ConsumerGroupHeartbeatResponse::refused(code)).into(),
                );
            }
            Request::ShareFetch(_) => {
                return Some(
                    ShareFetchResponse { session: Box::new(share_session()), fetched: [].into() }.into(),
                );
            }
            Request::ShareAcknowledge(_) => return Some(share_session().into()),
            _ => return None,
        };
        Some(Response::with_codes(response, codes))
    }
}

pub(super) fn refused_write(partition: TopicPartition, error: KafkaError) -> ProduceOutcome {
    ProduceOutcome {
        partition,
        result: Err(error),
        log_append_time: None,
        log_start_offset: None,
        current_leader: None,
    }
}

pub(super) fn refused_read(partition: TopicPartition, error: KafkaError) -> FetchedPartition {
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
fn refused_fetch(request: &FetchRequest, error: KafkaError) -> Option<FetchResponse> {
    let is_of_session =
        matches!(error, KafkaError::FetchSessionIdNotFound | KafkaError::InvalidFetchSessionEpoch);
    let refused =
        request.partitions.iter().filter(|_| !is_of_session).map(|one| refused_read(one.partition, error));
    let response = FetchResponse {
        error: is_of_session.then_some(error),
        session: 0,
        partitions: refused.collect(),
        cut_off: 0,
        throttle_time: Micros::ZERO,
        codes: ErrorCodes::NONE,
        withheld: Vec::new(),
        incomplete_batches: Vec::new(),
    };
    (is_of_session || !response.partitions.is_empty()).then_some(response)
}

impl Response {
    /// Returns the first error in a response of an API in [`REFUSABLE`]. With `of`, the errors of other partitions are
    /// left out.
    ///
    /// Internal: not covered by the compatibility promise.
    #[doc(hidden)]
    pub fn first_error(&self, of: Option<TopicPartition>) -> Option<ErrorCode> {
        let (response, codes) = self.parts();
        let whole = |error: Option<KafkaError>| Some(codes.code(ErrorField::TopLevel, error?));
        let part = |partition: TopicPartition, error: Option<KafkaError>| {
            Some(codes.code(partition, error.filter(|_| of.is_none_or(|of| of == partition))?))
        };
        let parts = |all: &[(TopicPartition, Option<KafkaError>)]| all.iter().find_map(|it| part(it.0, it.1));
        match response {
            Response::Produce(it) => {
                it.partitions.iter().find_map(|one| part(one.partition, one.result.err()))
            }
            Response::Fetch(it) => whole(it.error)
                .or_else(|| it.partitions.iter().find_map(|one| part(one.partition, one.error))),
            Response::ListOffsets(it) => it
                .partitions
                .iter()
                .find_map(|(partition, result)| part(*partition, result.as_ref().err().copied())),
            Response::FindCoordinator(it) => whole(it.coordinator.err()),
            Response::JoinGroup(it) => whole(it.error),
            Response::SyncGroup(it) => whole(it.error),
            Response::Heartbeat(it) => whole(it.error),
            Response::LeaveGroup(it) => whole(it.error),
            Response::OffsetCommit(it) => parts(&it.partitions),
            Response::OffsetFetch(it) => whole(it.error).or_else(|| {
                it.partitions
                    .iter()
                    .find_map(|(partition, result)| part(*partition, result.as_ref().err().copied()))
            }),
            Response::InitProducerId(it) => whole(it.producer.err()),
            Response::AddPartitionsToTxn(it) => parts(&it.partitions),
            Response::AddOffsetsToTxn(it) => whole(it.error),
            Response::TxnOffsetCommit(it) => parts(&it.partitions),
            Response::EndTxn(it) => whole(it.result.err()),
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
