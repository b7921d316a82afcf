//! OffsetCommit, TxnOffsetCommit and OffsetDelete: the requests that change a group's committed offsets.
//!
//! Left out:
//!
//! - Version 0 of OffsetCommit, which stores offsets in ZooKeeper, and is not offered.
//! - The commit timestamp that a client can set in version 1 of OffsetCommit. The broker's time is used.

use super::requested_topics::{Errors, RequestedTopic, errors_of, partitions_of};
use super::transactions::producer_of;
use super::{COORDINATOR_IS_FULL, Translation};
use crate::Refusal;
use crate::context::Context;
use crate::value::Struct;
use kafka::error::{ErrorCode, KafkaError};
use kafka::ids::{LeaderEpoch, Offset, TopicPartition};
use kafka::messages::offset_commit::{OffsetCommitPartition, OffsetCommitRequest, OffsetCommitResponse};
use kafka::messages::offset_delete::{OffsetDeleteRequest, OffsetDeleteResponse};
use kafka::messages::txn_offset_commit::{
    ConsumerGroupMetadata, TxnOffsetCommitRequest, TxnOffsetCommitResponse,
};
use kafka::time::Micros;
use std::collections::BTreeMap;

/// The first version of OffsetCommit that has topic ids instead of names.
const COMMIT_HAS_IDS: i16 = 10;
/// The first version of TxnOffsetCommit that has topic ids instead of names.
const TXN_COMMIT_HAS_IDS: i16 = 6;
/// The first version of TxnOffsetCommit that supports TRANSACTION_ABORTABLE (KIP-890).
const KNOWS_ABORTABLE: i16 = 4;
/// The most bytes in the record keys of one commit. Each key repeats the group id, so the records can be far larger
/// than the request. A batch of this size is also far above the default of `message.max.bytes`.
const MOST_KEY_BYTES: usize = 32 << 20;

/// The offsets in an OffsetCommit or TxnOffsetCommit request.
struct Commit {
    topics: Vec<RequestedTopic>,
    offsets: Vec<OffsetCommitPartition>,
}

impl Commit {
    /// Reads the offsets of a request. If it has several for one partition, the last one is committed.
    fn read(request: &Struct, has_ids: bool, context: &mut Context<'_>) -> Commit {
        let entries = request.structs("Topics");
        let topics = RequestedTopic::read_all(entries, has_ids, partition_indexes, context);
        let mut offsets = BTreeMap::new();
        for (entry, requested) in entries.iter().zip(&topics) {
            let Ok(topic) = requested.topic else { continue };
            for fields in entry.structs("Partitions") {
                let partition = TopicPartition { topic, partition: fields.i32("PartitionIndex") };
                let leader_epoch = LeaderEpoch(fields.i32("CommittedLeaderEpoch"));
                let offset = OffsetCommitPartition {
                    partition,
                    offset: Offset(fields.i64("CommittedOffset")),
                    leader_epoch: (leader_epoch != LeaderEpoch::NONE).then_some(leader_epoch),
                    metadata: fields.str("CommittedMetadata"),
                };
                offsets.insert(partition, offset);
            }
        }
        Commit { topics, offsets: offsets.into_values().collect() }
    }

    /// Returns the error response for a commit whose records would need too much memory.
    fn refusal(&self, group: &str, context: &Context<'_>) -> Option<Translation> {
        let error = if context.is_memory_full() {
            COORDINATOR_IS_FULL
        } else if self.offsets.len().saturating_mul(group.len()) > MOST_KEY_BYTES {
            KafkaError::InvalidCommitOffsetSize
        } else {
            return None;
        };
        let errors = self.offsets.iter().map(|offset| (offset.partition, error.into())).collect();
        Some(Translation::immediate(committed(&self.topics, &errors)))
    }
}

pub(super) fn commit(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let group = request.str("GroupId");
    let commit = Commit::read(request, context.version >= COMMIT_HAS_IDS, context);
    if let Some(refusal) = commit.refusal(&group, context) {
        return Ok(refusal);
    }
    let Commit { topics, offsets } = commit;
    // A retention time of -1 selects the broker's. With any other negative one, as with zero, the offsets have expired.
    let retention = Some(request.i64("RetentionTimeMs")).filter(|millis| *millis != -1);
    let commit = OffsetCommitRequest {
        group,
        generation: request.i32("GenerationIdOrMemberEpoch"),
        member: request.str("MemberId"),
        instance: request.nullable_str("GroupInstanceId"),
        retention: retention.map(Micros::from_millis),
        partitions: offsets,
    };
    Ok(Translation::one(commit, move |response: OffsetCommitResponse, _| {
        committed(&topics, &errors_of(response.partitions))
    }))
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
    let commit = Commit::read(request, context.version >= TXN_COMMIT_HAS_IDS, context);
    if let Some(refusal) = commit.refusal(&group.group, context) {
        return Ok(refusal);
    }
    let Commit { topics, offsets } = commit;
    let commit = TxnOffsetCommitRequest {
        transactional_id: request.str("TransactionalId"),
        producer: producer_of(request),
        group,
        partitions: offsets,
    };
    Ok(Translation::one(commit, move |mut response: TxnOffsetCommitResponse, context| {
        for (_, error) in &mut response.partitions {
            if *error == Some(KafkaError::TransactionAbortable) && context.version < KNOWS_ABORTABLE {
                *error = Some(KafkaError::InvalidTxnState);
            }
        }
        committed(&topics, &errors_of(response.partitions))
    }))
}

pub(super) fn delete(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let topics = RequestedTopic::read_all(request.structs("Topics"), false, partition_indexes, context);
    let delete = OffsetDeleteRequest::new(request.str("GroupId"), partitions_of(&topics));
    Ok(Translation::one(delete, move |response: OffsetDeleteResponse, _| {
        if response.error.is_some() {
            return fields! { ErrorCode: response.error };
        }
        let errors = errors_of(response.partitions);
        let topics = topics.iter().map(|topic| results(topic, &errors));
        fields! { Topics: topics.collect::<Vec<_>>() }
    }))
}

fn partition_indexes(topic: &Struct) -> Vec<i32> {
    topic.structs("Partitions").iter().map(|partition| partition.i32("PartitionIndex")).collect()
}

/// Builds the response to OffsetCommit or TxnOffsetCommit.
fn committed(topics: &[RequestedTopic], errors: &Errors) -> Struct {
    let topics = topics.iter().map(|topic| results(topic, errors).and(fields! { TopicId: topic.id }));
    fields! { Topics: topics.collect::<Vec<_>>() }
}

/// Builds a topic's entry in a response: its name, and the error code of each partition.
fn results(topic: &RequestedTopic, errors: &Errors) -> Struct {
    let result =
        |(number, error): (i32, Option<ErrorCode>)| fields! { PartitionIndex: number, ErrorCode: error };
    fields! { Name: topic.name.clone(), Partitions: topic.errors(errors).map(result).collect::<Vec<_>>() }
}
