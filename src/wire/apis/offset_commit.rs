//! OffsetCommit, TxnOffsetCommit and OffsetDelete: the requests that change a group's committed offsets.
//!
//! Left out:
//!
//! - Version 0 of OffsetCommit, which stores offsets in ZooKeeper.
//! - The commit timestamp that a client can set in version 1 of OffsetCommit. The broker's time is used.

use super::partitions::{Layout, Requested, TOPICS, accepted, accepted_ids, keep_last, leader_epoch};
use super::transactions::producer_of;
use super::{COORDINATOR_IS_FULL, Translation};
use crate::collections::SortedMap;
use crate::error::ErrorCode;
use crate::ids::{Offset, TopicPartition};
use crate::messages::Response;
use crate::messages::offset_commit::{OffsetCommitPartition, OffsetCommitRequest, OffsetCommitResponse};
use crate::messages::offset_delete::{OffsetDeleteRequest, OffsetDeleteResponse};
use crate::messages::txn_offset_commit::{
    ConsumerGroupMetadata, TxnOffsetCommitRequest, TxnOffsetCommitResponse,
};
use crate::time::Micros;
use crate::wire::Refusal;
use crate::wire::context::Context;
use crate::wire::value::Struct;

const COMMIT: Layout = Layout { has_ids: Some(10), ..TOPICS };
const TXN_COMMIT: Layout = Layout { has_ids: Some(6), ..TOPICS };

/// The first version of TxnOffsetCommit that supports TRANSACTION_ABORTABLE (KIP-890).
const KNOWS_ABORTABLE: i16 = 4;
/// The most bytes in the record keys of one commit. Each key repeats the group id, so the records can be far larger
/// than the request. A batch of this size is also far above the default of `message.max.bytes`.
const MOST_KEY_BYTES: usize = 32 << 20;

/// Reads the partitions of an OffsetCommit or TxnOffsetCommit request, and the offsets to send to the broker. If the
/// request has several offsets for one partition, the last one is committed.
fn read_offsets(
    layout: &Layout,
    request: &Struct,
    context: &mut Context<'_>,
) -> Result<(Vec<Requested>, Vec<OffsetCommitPartition>), Refusal> {
    let mut all = layout.read(request, context)?;
    all.iter_mut().for_each(|(one, _)| one.refuse_replaced_id(context));
    if !context.era.rules.repeated_offsets.answers_each_entry() {
        keep_last(&mut all);
    }
    let is_too_large = all.len() * request.str("GroupId").len() > MOST_KEY_BYTES;
    let refusal = match context.is_memory_full() {
        true => Some(COORDINATOR_IS_FULL),
        false => is_too_large.then_some(ErrorCode::INVALID_COMMIT_OFFSET_SIZE),
    };
    let mut offsets = Vec::new();
    for (one, fields) in &mut all {
        match (one.partition, refusal) {
            (Err(_), _) => {}
            (Ok(_), Some(error)) => one.partition = Err(error),
            (Ok(partition), None) => offsets.push(OffsetCommitPartition {
                partition,
                offset: Offset(fields.i64("CommittedOffset")),
                leader_epoch: leader_epoch(fields, "CommittedLeaderEpoch"),
                metadata: fields.str("CommittedMetadata"),
            }),
        }
    }
    Ok((all.into_iter().map(|(one, _)| one).collect(), offsets))
}

/// Builds the response to OffsetCommit or TxnOffsetCommit.
fn respond(
    layout: &Layout,
    mut requested: Vec<Requested>,
    response: Response,
    context: &Context<'_>,
) -> Struct {
    let (Response::OffsetCommit(OffsetCommitResponse { partitions })
    | Response::TxnOffsetCommit(TxnOffsetCommitResponse { partitions })) = response
    else {
        unreachable!("an offset commit got a {:?} response", response.api())
    };
    // Kafka checks the group and the transactional id before it looks at any topic.
    let is_denial = |code: &ErrorCode| {
        matches!(
            *code,
            ErrorCode::GROUP_AUTHORIZATION_FAILED | ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED
        )
    };
    if let Some(denial) = partitions.iter().filter_map(|(_, error)| *error).find(is_denial) {
        requested.iter_mut().for_each(|one| one.partition = Err(denial));
    }
    // The broker responds to the entries of a repeated partition in request order.
    let mut by_partition = SortedMap::<TopicPartition, Vec<Option<ErrorCode>>>::new();
    for (partition, error) in partitions.into_iter().rev() {
        by_partition.entry(partition).or_default().push(error);
    }
    let mut results = Vec::new();
    for one in &mut requested {
        let Ok(partition) = one.partition else { continue };
        match by_partition.get_mut(&partition).and_then(Vec::pop).expect("the broker responds to every entry")
        {
            // Only this error can differ between the entries of one partition.
            Some(error @ ErrorCode::OFFSET_METADATA_TOO_LARGE) => one.partition = Err(error),
            Some(ErrorCode::TRANSACTION_ABORTABLE) if context.version < KNOWS_ABORTABLE => {
                results.push((partition, Some(ErrorCode::INVALID_TXN_STATE)));
            }
            error => results.push((partition, error)),
        }
    }
    layout.write_errors("ErrorCode", requested, results, context)
}

pub(super) fn commit(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let (requested, offsets) = read_offsets(&COMMIT, request, context)?;
    // A retention time of -1 selects the broker's default. Any other negative value counts as zero, so the offsets are
    // already expired.
    let retention = Some(request.i64("RetentionTimeMs")).filter(|millis| *millis != -1);
    let commit = OffsetCommitRequest {
        group: request.str("GroupId"),
        generation: request.i32("GenerationIdOrMemberEpoch"),
        member: request.str("MemberId"),
        instance: request.nullable_str("GroupInstanceId"),
        retention: retention.map(Micros::from_millis),
        partitions: offsets,
        topic_ids: accepted_ids(&requested),
    };
    Ok(Translation::one(commit, |response, context| respond(&COMMIT, requested, response, context)))
}

pub(super) fn commit_in_transaction(
    request: &Struct,
    context: &mut Context<'_>,
) -> Result<Translation, Refusal> {
    let group = ConsumerGroupMetadata {
        group: request.str("GroupId"),
        generation: request.i32("GenerationIdOrMemberEpoch"),
        member: request.str("MemberId"),
        instance: request.nullable_str("GroupInstanceId"),
    };
    let (requested, offsets) = read_offsets(&TXN_COMMIT, request, context)?;
    let commit = TxnOffsetCommitRequest {
        transactional_id: request.str("TransactionalId"),
        producer: producer_of(request),
        group,
        partitions: offsets,
    };
    Ok(Translation::one(commit, |response, context| respond(&TXN_COMMIT, requested, response, context)))
}

pub(super) fn delete(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let requested: Vec<Requested> = TOPICS.read(request, context)?.into_iter().map(|(one, _)| one).collect();
    let delete = OffsetDeleteRequest { group: request.str("GroupId"), partitions: accepted(&requested) };
    Ok(Translation::one(delete, |response: OffsetDeleteResponse, context| match response.error {
        Some(error) => fields! { ErrorCode: error },
        None => TOPICS.write_errors("ErrorCode", requested, response.partitions, context),
    }))
}
