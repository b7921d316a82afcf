//! Encodes transaction messages and commands for the run hash.

use super::{api_header, epoch, head, option, partition_errors, result, topic_partition};
use crate::engine::kernel::hash::{RunningHash, two};
use kafka::command::TransactionCommand;
use kafka::error::ErrorCode;
use kafka::ids::{ProducerIdAndEpoch, TopicPartition};
use kafka::messages::ApiKey;
use kafka::messages::add_offsets_to_txn::AddOffsetsToTxnRequest;
use kafka::messages::add_partitions_to_txn::AddPartitionsToTxnRequest;
use kafka::messages::describe_producers::{DescribeProducersRequest, DescribeProducersResponse};
use kafka::messages::describe_transactions::DescribeTransactionsResponse;
use kafka::messages::end_txn::{EndTxnRequest, EndTxnResponse};
use kafka::messages::init_producer_id::InitProducerIdRequest;
use kafka::messages::list_transactions::ListTransactionsResponse;
use kafka::messages::offset_commit::OffsetCommitPartition;
use kafka::messages::txn_offset_commit::{ConsumerGroupMetadata, TxnOffsetCommitRequest};
use kafka::messages::write_txn_markers::{WriteTxnMarkersRequest, WriteTxnMarkersResponse};

fn producer(hash: &mut RunningHash, (id, epoch): ProducerIdAndEpoch) {
    hash.put_all([id as u64, epoch as u64]);
}

fn group(hash: &mut RunningHash, group: &ConsumerGroupMetadata) {
    hash.put_named(group.group.as_bytes(), group.generation);
    hash.put_named(group.member.as_bytes(), i32::from(group.instance.is_some()));
    group.instance.iter().for_each(|instance| hash.put_bytes(instance.as_bytes()));
}

fn offsets(hash: &mut RunningHash, partitions: &[OffsetCommitPartition]) {
    for partition in partitions {
        topic_partition(hash, partition.partition);
        hash.put_all([partition.offset.0 as u64, two(epoch(partition.leader_epoch), 0)]);
        hash.put_bytes(partition.metadata.as_bytes());
    }
}

/// Hashes an application's command to its transactional producer.
pub(super) fn command(hash: &mut RunningHash, command: &TransactionCommand) {
    let length = match command {
        TransactionCommand::SendOffsets(_, partitions) => partitions.len(),
        _ => 0,
    };
    head(hash, 25, command.call() as u8, length);
    if let TransactionCommand::SendOffsets(of, partitions) = command {
        group(hash, of);
        offsets(hash, partitions);
    }
}

/// Hashes an InitProducerId request. The timeout is included only if the producer has a transactional id.
pub(super) fn init(hash: &mut RunningHash, request: &InitProducerIdRequest) {
    let flags = u8::from(request.transactional_id.is_some()) | u8::from(request.producer.is_some()) << 1;
    api_header(hash, ApiKey::InitProducerId, flags, 0);
    if let Some(id) = &request.transactional_id {
        hash.put_bytes(id.as_bytes());
        hash.put(request.timeout.0);
    }
    request.producer.into_iter().for_each(|known| producer(hash, known));
}

pub(super) fn add_partitions(hash: &mut RunningHash, request: &AddPartitionsToTxnRequest) {
    api_header(hash, ApiKey::AddPartitionsToTxn, u8::from(request.verify_only), request.partitions.len());
    hash.put_bytes(request.transactional_id.as_bytes());
    producer(hash, request.producer);
    request.partitions.iter().for_each(|partition| topic_partition(hash, *partition));
}

pub(super) fn add_offsets(hash: &mut RunningHash, request: &AddOffsetsToTxnRequest) {
    api_header(hash, ApiKey::AddOffsetsToTxn, 0, 0);
    hash.put_bytes(request.transactional_id.as_bytes());
    hash.put_bytes(request.group.as_bytes());
    producer(hash, request.producer);
}

pub(super) fn end(hash: &mut RunningHash, request: &EndTxnRequest) {
    api_header(hash, ApiKey::EndTxn, u8::from(request.committed), 0);
    hash.put_bytes(request.transactional_id.as_bytes());
    producer(hash, request.producer);
}

pub(super) fn end_response(hash: &mut RunningHash, response: &EndTxnResponse) {
    api_header(hash, ApiKey::EndTxn, 0, 0);
    result(hash, &response.result, |hash, next| {
        option(hash, next.map(|(id, _)| id));
        next.iter().for_each(|next| producer(hash, *next));
    });
}

pub(super) fn markers(hash: &mut RunningHash, request: &WriteTxnMarkersRequest) {
    api_header(hash, ApiKey::WriteTxnMarkers, 0, request.markers.len());
    for marker in &request.markers {
        producer(hash, marker.producer);
        hash.put_two(marker.coordinator_epoch, i32::from(marker.committed));
        hash.put_two(i32::from(marker.transaction_version), marker.partitions.len() as i32);
        marker.partitions.iter().for_each(|partition| topic_partition(hash, *partition));
    }
}

pub(super) fn markers_response(hash: &mut RunningHash, response: &WriteTxnMarkersResponse) {
    api_header(hash, ApiKey::WriteTxnMarkers, 0, response.markers.len());
    for (id, partitions) in &response.markers {
        hash.put(*id as u64);
        errors(hash, ApiKey::WriteTxnMarkers, partitions);
    }
}

pub(super) fn commit_offsets(hash: &mut RunningHash, request: &TxnOffsetCommitRequest) {
    api_header(hash, ApiKey::TxnOffsetCommit, 0, request.partitions.len());
    hash.put_bytes(request.transactional_id.as_bytes());
    producer(hash, request.producer);
    group(hash, &request.group);
    offsets(hash, &request.partitions);
}

/// Hashes a response that has an optional error for each partition.
pub(super) fn errors(
    hash: &mut RunningHash,
    api: ApiKey,
    partitions: &[(TopicPartition, Option<ErrorCode>)],
) {
    partition_errors(hash, api.key() as u8, None, partitions);
}

pub(super) fn describe(hash: &mut RunningHash, request: &DescribeProducersRequest) {
    api_header(hash, ApiKey::DescribeProducers, 0, request.partitions.len());
    request.partitions.iter().for_each(|partition| topic_partition(hash, *partition));
}

pub(super) fn described(hash: &mut RunningHash, response: &DescribeProducersResponse) {
    api_header(hash, ApiKey::DescribeProducers, 0, response.partitions.len());
    for (partition, described) in &response.partitions {
        topic_partition(hash, *partition);
        result(hash, described, |hash, producers| {
            hash.put(producers.len() as u64);
            for (known, _) in producers {
                producer(hash, known.producer);
                hash.put_two(known.last_sequence, known.coordinator_epoch);
                option(hash, known.transaction.map(|offset| offset.0));
            }
        });
    }
}

pub(super) fn listed(hash: &mut RunningHash, response: &ListTransactionsResponse) {
    api_header(hash, ApiKey::ListTransactions, 0, response.transactions.len());
    result(hash, &response.error.map_or(Ok(()), Err), |hash, ()| {
        for one in &response.transactions {
            hash.put_named(one.transactional_id.as_bytes(), one.state as i32);
            hash.put(one.producer_id as u64);
        }
    });
}

pub(super) fn describe_id(hash: &mut RunningHash, id: &str) {
    api_header(hash, ApiKey::DescribeTransactions, 0, 0);
    hash.put_bytes(id.as_bytes());
}

pub(super) fn described_id(hash: &mut RunningHash, response: &DescribeTransactionsResponse) {
    api_header(hash, ApiKey::DescribeTransactions, 0, 0);
    result(hash, &response.transaction, |hash, described| {
        producer(hash, described.producer);
        hash.put_all([
            described.state as u64,
            described.timeout.0,
            described.start.0 as u64,
            described.partitions.len() as u64,
        ]);
        described.partitions.iter().for_each(|partition| topic_partition(hash, *partition));
    });
}
