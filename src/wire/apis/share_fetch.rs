//! ShareFetch and ShareAcknowledge.

use super::partitions::Leaders;
use super::{Translation, default_message};
use crate::collections::{Collect, SortedMap};
use crate::error::ErrorCode;
use crate::ids::TopicId;
use crate::messages::share_acknowledge::{
    AcknowledgementBatch, ShareAcknowledgeRequest, ShareAcknowledgeResponse,
};
use crate::messages::share_fetch::{FetchLimits, ShareFetchRequest, ShareFetchResponse};
use crate::share::TopicIdPartition;
use crate::time::Micros;
use crate::wire::Refusal;
use crate::wire::context::Context;
use crate::wire::value::Struct;

/// The value of `ShareAcquireMode` for `record_limit`.
const RECORD_LIMIT: i8 = 1;

fn partitions(request: &Struct) -> impl Iterator<Item = (TopicIdPartition, &Struct)> {
    request.structs("Topics").iter().flat_map(|topic| {
        topic
            .structs("Partitions")
            .iter()
            .map(|it| ((TopicId(topic.uuid("TopicId")), it.i32("PartitionIndex")), it))
    })
}

fn session(request: &Struct) -> ShareAcknowledgeRequest {
    let batch = |it: &Struct| AcknowledgementBatch {
        first: it.i64("FirstOffset"),
        last: it.i64("LastOffset"),
        types: it.i8s("AcknowledgeTypes"),
    };
    let acknowledgements = partitions(request)
        .map(|(id, it)| (id, it.structs("AcknowledgementBatches").iter().map(batch).collect()));
    ShareAcknowledgeRequest {
        group: request.nullable_str("GroupId").unwrap_or_default(),
        member: request.nullable_str("MemberId").unwrap_or_default(),
        session_epoch: request.i32("ShareSessionEpoch"),
        is_renewal: request.bool("IsRenewAck"),
        acknowledgements: acknowledgements.collect_btree_map(),
    }
}

/// Builds a response from the fields of its partitions, to which it adds their leaders.
fn respond(
    response: &ShareAcknowledgeResponse,
    partitions: SortedMap<TopicIdPartition, Struct>,
    context: &Context<'_>,
) -> Struct {
    let (mut topics, mut leaders) = (SortedMap::<TopicId, Vec<Struct>>::new(), Leaders::default());
    for (partition, own) in partitions {
        let leader = response.leaders.get(&partition).map(|it| leaders.add(*it));
        topics.entry(partition.0).or_default().push(
            own.and(fields! { PartitionIndex: partition.1, CurrentLeader: leader.unwrap_or(fields! {}) }),
        );
    }
    fields! {
        ErrorCode: response.error,
        AcquisitionLockTimeoutMs: response.lock_duration.millis() as i32,
        Responses: Vec::from_iter(topics.into_iter().map(|(id, partitions)| fields! { TopicId: id, Partitions: partitions })),
        NodeEndpoints: leaders.endpoints(context).unwrap_or_default(),
    }
}

fn message(error: Option<ErrorCode>) -> Option<&'static str> {
    error.and_then(default_message)
}

pub(super) fn acknowledge(request: &Struct, _: &mut Context<'_>) -> Result<Translation, Refusal> {
    Ok(Translation::one(session(request), |response: ShareAcknowledgeResponse, context| {
        let partitions = response
            .results
            .iter()
            .map(|(id, it)| (*id, fields! { ErrorCode: it.err(), ErrorMessage: message(it.err()) }));
        respond(&response, partitions.collect_map(), context)
    }))
}

pub(super) fn fetch(request: &Struct, _: &mut Context<'_>) -> Result<Translation, Refusal> {
    let mut session = session(request);
    if session.acknowledgements.values().all(Vec::is_empty) {
        session.acknowledgements.clear();
    }
    let forgotten = request.structs("ForgottenTopicsData").iter().flat_map(|topic| {
        topic.i32s("Partitions").into_iter().map(|number| (TopicId(topic.uuid("TopicId")), number))
    });
    let limits = FetchLimits {
        max_wait: Micros::from_millis(request.i32("MaxWaitMs").into()),
        min_bytes: request.i32("MinBytes").max(0) as u32,
        max_bytes: request.i32("MaxBytes").max(0) as u32,
        max_records: request.i32("MaxRecords"),
        batch_size: request.i32("BatchSize"),
        is_strict: request.i8("ShareAcquireMode") == RECORD_LIMIT,
    };
    let added = partitions(request).map(|(id, _)| id).collect();
    let fetch =
        ShareFetchRequest { session: Box::new(session), added, forgotten: forgotten.collect(), limits };
    Ok(Translation::one(fetch, |ShareFetchResponse { session, mut fetched }, context| {
        session.results.keys().for_each(|id| _ = fetched.entry(*id).or_insert(Ok(Default::default())));
        let partitions = fetched.into_iter().map(|(id, result)| {
            let (error, refusal) = (result.as_ref().err().copied(), session.results.get(&id).and_then(|it| it.err()));
            let records = result.unwrap_or_default();
            let acquired = records.acquired.iter();
            let acquired = acquired.map(|it| fields! { FirstOffset: it.offsets.start, LastOffset: it.offsets.end - 1, DeliveryCount: it.count });
            let own = fields! {
                ErrorCode: error,
                ErrorMessage: message(error),
                AcknowledgeErrorCode: refusal,
                AcknowledgeErrorMessage: message(refusal),
                Records: super::fetch::pieces(records.batches),
                AcquiredRecords: acquired.collect::<Vec<_>>(),
            };
            (id, own)
        });
        respond(&session, partitions.collect_map(), context)
    }))
}
