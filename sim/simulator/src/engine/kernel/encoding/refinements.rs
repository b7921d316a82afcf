//! Encodes the error codes that refine a more general one, such as UNKNOWN_TOPIC_ID, for the run hash.
//!
//! In the frequent responses, these codes are listed first, and their fields are then hashed with the general code. The
//! choice is arbitrary, but changing it changes the hashes of runs. A new code needs no entry.

use super::{RunningHash, head, topic_partition};
use kafka::collections::SortedMap;
use kafka::error::ErrorCode;
use kafka::ids::TopicPartition;
use kafka::messages::Response;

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

/// Returns whether [`hash_list`] has a code to list.
#[inline]
pub(super) fn occur_in(response: &Response) -> bool {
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
pub(super) fn hash_list(hash: &mut RunningHash, response: &Response) -> Response {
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
        _ => unreachable!("`occur_in` accepts only these responses"),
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
