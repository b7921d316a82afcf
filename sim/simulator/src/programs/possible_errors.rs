//! Decides whether Kafka could answer one request with an error, as far as that depends on the request itself.
//!
//! The clients of one run differ in their versions and settings. A random error waits for a request that can get it.

use kafka::error::ErrorCode;
use kafka::log::batch::RecordSet;
use kafka::messages::Request;
use kafka::messages::fetch::FetchRequest;
use kafka::messages::list_offsets::OffsetQuery;
use kafka::messages::produce::{Acks, ProduceRequest};

/// The first versions that can get KAFKA_STORAGE_ERROR. Older ones get NOT_LEADER_OR_FOLLOWER instead.
const STORAGE_ERROR_IN_PRODUCE: i16 = 4;
const STORAGE_ERROR_IN_FETCH: i16 = 6;

/// The first version of ListOffsets that can get OFFSET_NOT_AVAILABLE (KIP-207).
const OFFSET_NOT_AVAILABLE_SINCE: i16 = 5;

/// The first version of TxnOffsetCommit that can get COORDINATOR_LOAD_IN_PROGRESS (KAFKA-7296).
const LOADING_IN_TXN_OFFSET_COMMIT: i16 = 2;

/// `is_executed` says whether the error follows the execution of the request.
pub fn could_get(request: &Request, version: i16, error: ErrorCode, is_executed: bool) -> bool {
    if let Some(fetch) = request.as_fetch() {
        return fetch_could_get(fetch, version, error);
    }
    match (request, error) {
        (Request::Produce(produce), _) => produce_could_get(produce, version, error, is_executed),
        // A new leader does not yet know its latest offset, but knows the earlier ones.
        (Request::ListOffsets(list), ErrorCode::OFFSET_NOT_AVAILABLE) => {
            version >= OFFSET_NOT_AVAILABLE_SINCE
                && list.partitions.iter().all(|(_, query, _)| *query == OffsetQuery::Latest)
        }
        // Any broker gives a producer id to a producer without a transactional id, so no coordinator is involved.
        (
            Request::InitProducerId(init),
            ErrorCode::NOT_COORDINATOR
            | ErrorCode::COORDINATOR_NOT_AVAILABLE
            | ErrorCode::CONCURRENT_TRANSACTIONS
            | ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
        ) => init.transactional_id.is_some(),
        (Request::OffsetFetch(fetch), ErrorCode::UNSTABLE_OFFSET_COMMIT) => fetch.require_stable,
        (Request::TxnOffsetCommit(_), ErrorCode::COORDINATOR_LOAD_IN_PROGRESS) => {
            version >= LOADING_IN_TXN_OFFSET_COMMIT
        }
        _ => true,
    }
}

fn produce_could_get(produce: &ProduceRequest, version: i16, error: ErrorCode, is_executed: bool) -> bool {
    let is_idempotent =
        |records: &RecordSet| matches!(records, RecordSet::Batch(batch) if batch.header.producer_id >= 0);
    match error {
        // Only a request with `acks=all` depends on the followers, and waits for them after its append.
        _ if is_executed => produce.acks == Acks::All,
        ErrorCode::NOT_ENOUGH_REPLICAS => produce.acks == Acks::All,
        ErrorCode::KAFKA_STORAGE_ERROR => version >= STORAGE_ERROR_IN_PRODUCE,
        ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER | ErrorCode::UNKNOWN_PRODUCER_ID => {
            produce.partitions.iter().all(|(_, records)| is_idempotent(records))
        }
        _ => true,
    }
}

fn fetch_could_get(fetch: &FetchRequest, version: i16, error: ErrorCode) -> bool {
    match error {
        ErrorCode::FETCH_SESSION_ID_NOT_FOUND | ErrorCode::INVALID_FETCH_SESSION_EPOCH => {
            // A request with the epoch 0 or -1 begins or ends a session, whatever the broker knows of it.
            fetch.session.is_some_and(|session| session.session != 0 && session.epoch > 0)
        }
        ErrorCode::KAFKA_STORAGE_ERROR => version >= STORAGE_ERROR_IN_FETCH,
        _ => true,
    }
}
