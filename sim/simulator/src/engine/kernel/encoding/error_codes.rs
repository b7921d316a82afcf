//! Encodes error codes for the run hash.
//!
//! Some codes refine a more general one, as UNKNOWN_TOPIC_ID does. In the frequent responses, these are listed first,
//! and their fields are then hashed with the general code.
//!
//! The tables here are arbitrary, but changing them changes the hashes of runs. A new code needs no entry.

use super::{RunningHash, head, topic_partition};
use kafka::collections::SortedMap;
use kafka::error::ErrorCode;
use kafka::ids::TopicPartition;
use kafka::messages::Response;

/// Returns the number that is hashed for a code. An authorization error has that of an error between KRaft nodes.
#[inline]
pub(super) fn number(code: ErrorCode) -> i16 {
    match code {
        ErrorCode::TOPIC_AUTHORIZATION_FAILED => 98,
        ErrorCode::GROUP_AUTHORIZATION_FAILED => 99,
        ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED => 101,
        ErrorCode::CLUSTER_AUTHORIZATION_FAILED => 125,
        other => other.code(),
    }
}

fn general(code: ErrorCode) -> Option<ErrorCode> {
    match code {
        ErrorCode::UNKNOWN_TOPIC_ID | ErrorCode::INCONSISTENT_TOPIC_ID => {
            Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
        }
        ErrorCode::STALE_MEMBER_EPOCH | ErrorCode::GROUP_ID_NOT_FOUND => Some(ErrorCode::ILLEGAL_GENERATION),
        ErrorCode::INCONSISTENT_CLUSTER_ID => Some(ErrorCode::INVALID_REQUEST),
        _ => None,
    }
}

/// Returns whether [`hash_refinements`] has a code to list.
#[inline]
pub(super) fn has_refinement(response: &Response) -> bool {
    let refines = |error: Option<ErrorCode>| error.and_then(general).is_some();
    match response {
        Response::Produce(produce) => produce.partitions.iter().any(|one| refines(one.result.err())),
        Response::Fetch(fetch) => {
            refines(fetch.error) || fetch.partitions.iter().any(|one| refines(one.error))
        }
        Response::OffsetCommit(commit) => commit.partitions.iter().any(|(_, error)| refines(*error)),
        Response::OffsetFetch(fetch) => refines(fetch.error),
        _ => false,
    }
}

/// Hashes the list of a response's refining codes. Returns what remains to be hashed: a copy with the general codes.
#[cold]
pub(super) fn hash_refinements(hash: &mut RunningHash, response: &Response) -> Response {
    let mut listed = SortedMap::new();
    let mut take = |partition: Option<TopicPartition>, field: Option<&mut ErrorCode>| {
        if let Some(field) = field
            && let Some(general) = general(*field)
        {
            listed.insert(partition, std::mem::replace(field, general));
        }
    };
    let mut rest = response.clone();
    match &mut rest {
        Response::Produce(produce) => {
            for one in &mut produce.partitions {
                take(Some(one.partition), one.result.as_mut().err());
            }
        }
        Response::Fetch(fetch) => {
            take(None, fetch.error.as_mut());
            for one in &mut fetch.partitions {
                take(Some(one.partition), one.error.as_mut());
            }
        }
        Response::OffsetCommit(commit) => {
            for (partition, error) in &mut commit.partitions {
                take(Some(*partition), error.as_mut());
            }
        }
        Response::OffsetFetch(fetch) => take(None, fetch.error.as_mut()),
        _ => unreachable!("`has_refinement` accepts only these responses"),
    }
    head(hash, 253, 0, listed.len());
    for (partition, code) in listed.iter() {
        match partition {
            Some(partition) => topic_partition(hash, *partition),
            None => hash.put_bytes(b"TopLevel"),
        }
        hash.put_two(i32::from(code.code()), 0);
    }
    rest
}
