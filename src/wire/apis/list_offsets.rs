//! ListOffsets: every client asks as a consumer, whatever replica id it sends.

use super::Translation;
use super::partitions::{Requested, TOPICS, isolation_level, keep_last, leader_epoch};
use crate::collections::{Collect, SortedSet};
use crate::error::ErrorCode;
use crate::ids::BrokerId;
use crate::messages::list_offsets::{ListOffsetsRequest, ListOffsetsResponse, OffsetQuery};
use crate::messages::segment_offsets::{SegmentOffsetsRequest, SegmentOffsetsResponse};
use crate::rules::leader::special_timestamps;
use crate::time::Timestamp;
use crate::wire::Refusal;
use crate::wire::context::Context;
use crate::wire::value::Struct;

pub(super) fn translate(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let mut listed = TOPICS.read(request, context)?;
    if context.version == 0 {
        return Ok(segment_offsets(listed));
    }
    let (isolation, mut seen) = (isolation_level(request), SortedSet::new());
    let keys = listed.iter().map(|(one, _)| (one.topic.clone(), one.number));
    let repeated: SortedSet<_> = keys.filter(|key| !seen.insert(key.clone())).collect_set();
    if context.era.rules.repeated_offset_query.is_merged() {
        keep_last(&mut listed);
    }
    let (mut requested, mut partitions) = (Vec::new(), Vec::new());
    for (mut one, fields) in listed {
        let query =
            special_timestamps::query(Timestamp(fields.i64("Timestamp")), context.version, context.release);
        let is_repeated = repeated.contains(&(one.topic.clone(), one.number));
        let query = if is_repeated { Err(ErrorCode::INVALID_REQUEST) } else { query };
        let query = isolation.ok_or(ErrorCode::UNKNOWN_SERVER_ERROR).and(query);
        match (one.partition, query) {
            (Ok(partition), Ok(query)) => {
                partitions.push((partition, query, leader_epoch(fields, "CurrentLeaderEpoch")));
            }
            (_, Err(error)) => one.partition = Err(error),
            (Err(_), Ok(_)) => {}
        }
        requested.push(one);
    }
    let request =
        ListOffsetsRequest { isolation: isolation.unwrap_or_default(), replica: BrokerId::NONE, partitions };
    Ok(Translation::one(request, |response: ListOffsetsResponse, _| {
        TOPICS.write_in_order(requested, response.partitions, |_, result| {
            match result.and_then(|(_, listed)| listed) {
                Ok(it) => {
                    fields! { Timestamp: it.timestamp.0, Offset: it.offset, LeaderEpoch: it.leader_epoch }
                }
                Err(error) => fields! { ErrorCode: error },
            }
        })
    }))
}

/// Translates version 0. Kafka fails with an unexpected exception if the number of offsets is negative.
fn segment_offsets(listed: Vec<(Requested, &Struct)>) -> Translation {
    let (mut requested, mut request) = (Vec::new(), SegmentOffsetsRequest::default());
    for (mut one, fields) in listed {
        let query = match fields.i64("Timestamp") {
            -1 => OffsetQuery::Latest,
            -2 => OffsetQuery::Earliest,
            timestamp => OffsetQuery::AtOrAfter(Timestamp(timestamp)),
        };
        match (one.partition, usize::try_from(fields.i32("MaxNumOffsets"))) {
            (Ok(partition), Ok(most)) => request.partitions.push((partition, query, most)),
            _ => one.partition = one.partition.and(Err(ErrorCode::UNKNOWN_SERVER_ERROR)),
        }
        requested.push(one);
    }
    Translation::one(request, |response: SegmentOffsetsResponse, _| {
        TOPICS.write_in_order(requested, response.partitions, |_, result| {
            match result.and_then(|(_, offsets)| offsets) {
                Ok(offsets) => fields! { OldStyleOffsets: offsets },
                Err(error) => fields! { ErrorCode: error },
            }
        })
    })
}
