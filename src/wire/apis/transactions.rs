//! The APIs of the transaction coordinator: InitProducerId, AddPartitionsToTxn, AddOffsetsToTxn, EndTxn,
//! DescribeTransactions and ListTransactions. The coordinator itself chooses the error codes for old versions.
//! WriteTxnMarkers goes to the leaders.

use super::partitions::{Layout, TOPICS, accepted};
use super::{COORDINATOR_IS_FULL, Translation, limit_repeats};
use crate::coordinator::is_internal;
use crate::error::ErrorCode;
use crate::group::OFFSETS_TOPIC;
use crate::ids::{ProducerIdAndEpoch, TopicPartition};
use crate::messages::add_offsets_to_txn::{AddOffsetsToTxnRequest, AddOffsetsToTxnResponse};
use crate::messages::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, LAST_OF_PRODUCERS,
};
use crate::messages::describe_transactions::{DescribeTransactionsRequest, DescribeTransactionsResponse};
use crate::messages::end_txn::{EndTxnRequest, EndTxnResponse};
use crate::messages::init_producer_id::{InitProducerIdRequest, InitProducerIdResponse};
use crate::messages::list_transactions::{ListTransactionsRequest, ListTransactionsResponse};
use crate::messages::write_txn_markers::{TxnMarker, WriteTxnMarkersRequest, WriteTxnMarkersResponse};
use crate::time::Micros;
use crate::wire::Refusal;
use crate::wire::context::Context;
use crate::wire::value::Struct;

/// The producer id and epoch that mean "no producer".
const NO_PRODUCER: ProducerIdAndEpoch = (-1, -1);

/// The results of one transaction in an AddPartitionsToTxn response to a broker.
const ADDED: Layout = Layout { topics: "TopicResults", partitions: "ResultsByPartition", ..TOPICS };
/// The results in an AddPartitionsToTxn response to a producer.
const ADDED_FOR_PRODUCER: Layout = Layout { topics: "ResultsByTopicV3AndBelow", ..ADDED };

/// Reads the fields `ProducerId` and `ProducerEpoch`.
pub(super) fn producer_of(fields: &Struct) -> ProducerIdAndEpoch {
    (fields.i64("ProducerId"), fields.i16("ProducerEpoch"))
}

/// Builds the response to InitProducerId or EndTxn.
fn producer_response(result: Result<ProducerIdAndEpoch, ErrorCode>) -> Struct {
    let (id, epoch) = result.unwrap_or(NO_PRODUCER);
    fields! { ErrorCode: result.err(), ProducerId: id, ProducerEpoch: epoch }
}

pub(super) fn init_producer_id(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let refused = |error| Ok(Translation::immediate(producer_response(Err(error))));
    let producer = match producer_of(request) {
        NO_PRODUCER => None,
        (-1, _) | (_, -1) => return refused(ErrorCode::INVALID_REQUEST),
        producer => Some(producer),
    };
    let transactional_id = request.nullable_str("TransactionalId");
    if transactional_id.is_some() && context.is_memory_full() {
        return refused(COORDINATOR_IS_FULL);
    }
    // A negative transaction timeout becomes zero, which the coordinator also rejects. The timeout is ignored if there
    // is no transactional id.
    let timeout = Micros::from_millis(request.i32("TransactionTimeoutMs").into());
    let init = InitProducerIdRequest { transactional_id, timeout, producer };
    Ok(Translation::one(init, |response: InitProducerIdResponse, _| producer_response(response.producer)))
}

/// Translates AddPartitionsToTxn. Producers send one transaction, in versions up to 3. Later versions are meant for
/// brokers, and have a list of transactions. Without an authorizer, Kafka accepts those from any client.
pub(super) fn add_partitions(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let is_of_producer = context.version <= LAST_OF_PRODUCERS;
    let of_producer = [fields! {
        TransactionalId: request.str("V3AndBelowTransactionalId"),
        ProducerId: request.i64("V3AndBelowProducerId"),
        ProducerEpoch: request.i16("V3AndBelowProducerEpoch"),
        VerifyOnly: false,
        Topics: request.structs("V3AndBelowTopics").to_vec(),
    }];
    let entries = if is_of_producer { &of_producer[..] } else { request.structs("Transactions") };
    let (mut requests, mut transactions) = (Vec::new(), Vec::new());
    for entry in entries {
        let mut requested = TOPICS.read_numbers(entry, context)?;
        // A producer may not add an internal topic to a transaction. A broker may add only `__consumer_offsets`.
        let is_forbidden = |name: &str| is_internal(name) && (is_of_producer || name != OFFSETS_TOPIC);
        for one in &mut requested {
            if one.partition.is_ok_and(|partition| is_forbidden(partition.topic.name())) {
                one.partition = Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED);
            }
        }
        // The coordinator adds either all partitions or none, so one refused partition fails the others.
        let refusal = match requested.iter().any(|one| one.partition.is_err()) {
            true => Some(ErrorCode::OPERATION_NOT_ATTEMPTED),
            false => context.is_memory_full().then_some(COORDINATOR_IS_FULL),
        };
        let transactional_id = entry.str("TransactionalId");
        if refusal.is_none() {
            let add = AddPartitionsToTxnRequest {
                transactional_id: transactional_id.clone(),
                producer: producer_of(entry),
                verify_only: entry.bool("VerifyOnly"),
                partitions: accepted(&requested),
            };
            requests.push(add.into());
        }
        transactions.push((transactional_id, requested, refusal));
    }
    Ok(Translation::many(requests, move |responses: Vec<AddPartitionsToTxnResponse>, context| {
        let mut errors = responses.iter().flat_map(|response| &response.partitions);
        if errors.any(|(_, error)| *error == Some(ErrorCode::CLUSTER_AUTHORIZATION_FAILED)) {
            return fields! { ErrorCode: ErrorCode::CLUSTER_AUTHORIZATION_FAILED };
        }
        let mut responses = responses.into_iter();
        let layout = if is_of_producer { ADDED_FOR_PRODUCER } else { ADDED };
        let mut results = transactions.into_iter().map(|(id, requested, refusal)| {
            let results = match refusal {
                Some(_) => accepted(&requested).into_iter().map(|partition| (partition, refusal)).collect(),
                None => responses.next().expect("each request has a response").partitions,
            };
            (id, layout.write_errors("PartitionErrorCode", requested, results, context))
        });
        if is_of_producer {
            return results.next().expect("the request has one transaction").1;
        }
        let results = results.map(|(id, topics)| topics.and(fields! { TransactionalId: id }));
        fields! { ResultsByTransaction: results.collect::<Vec<_>>() }
    }))
}

pub(super) fn add_offsets(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    if context.is_memory_full() {
        return Ok(Translation::immediate(fields! { ErrorCode: COORDINATOR_IS_FULL }));
    }
    let add = AddOffsetsToTxnRequest {
        transactional_id: request.str("TransactionalId"),
        producer: producer_of(request),
        group: request.str("GroupId"),
    };
    Ok(Translation::one(add, |response: AddOffsetsToTxnResponse, _| fields! { ErrorCode: response.error }))
}

pub(super) fn end(request: &Struct, _: &mut Context<'_>) -> Result<Translation, Refusal> {
    let end = EndTxnRequest {
        transactional_id: request.str("TransactionalId"),
        producer: producer_of(request),
        committed: request.bool("Committed"),
    };
    Ok(Translation::one(end, |response: EndTxnResponse, _| {
        producer_response(response.result.map(|next| next.unwrap_or(NO_PRODUCER)))
    }))
}

pub(super) fn write_markers(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    const REQUEST: Layout = Layout { partitions: "PartitionIndexes", ..TOPICS };
    let (mut markers, mut requested) = (Vec::new(), Vec::new());
    for marker in super::limited(request, "Markers")? {
        let listed = REQUEST.read_numbers(marker, context)?;
        if marker.i64("ProducerId") < 0 || marker.i16("ProducerEpoch") < 0 {
            return Err(Refusal::new("a transaction marker has a negative producer id or epoch"));
        }
        markers.push(TxnMarker {
            producer: producer_of(marker),
            committed: marker.bool("TransactionResult"),
            coordinator_epoch: marker.i32("CoordinatorEpoch"),
            transaction_version: marker.i8("TransactionVersion").into(),
            partitions: accepted(&listed),
        });
        requested.push(listed);
    }
    Ok(Translation::one(WriteTxnMarkersRequest { markers }, |response: WriteTxnMarkersResponse, context| {
        let markers = requested.into_iter().zip(response.markers).map(|(listed, (producer, results))| {
            TOPICS.write_errors("ErrorCode", listed, results, context).and(fields! { ProducerId: producer })
        });
        fields! { Markers: Vec::from_iter(markers) }
    }))
}

pub(super) fn describe(request: &Struct, _: &mut Context<'_>) -> Result<Translation, Refusal> {
    let ids = limit_repeats(request.strs("TransactionalIds"), Clone::clone);
    let requests = ids.iter().map(|id| DescribeTransactionsRequest { transactional_id: id.clone() }.into());
    Ok(Translation::many(requests.collect(), |responses: Vec<DescribeTransactionsResponse>, _| {
        let states = ids.into_iter().zip(responses).map(|(id, response)| {
            let transaction = match response.transaction {
                Ok(transaction) => transaction,
                Err(error) => return fields! { ErrorCode: error, TransactionalId: id },
            };
            let topics = transaction.partitions.chunk_by(|one, next| one.topic == next.topic);
            let topics = topics.map(|partitions: &[TopicPartition]| {
                let numbers: Vec<i32> = partitions.iter().map(|partition| partition.partition).collect();
                fields! { Topic: partitions[0].topic, Partitions: numbers }
            });
            fields! {
                TransactionalId: id,
                TransactionState: transaction.state.name(),
                TransactionTimeoutMs: transaction.timeout.millis() as i32,
                TransactionStartTimeMs: transaction.start.0,
                ProducerId: transaction.producer.0,
                ProducerEpoch: transaction.producer.1,
                Topics: topics.collect::<Vec<_>>(),
            }
        });
        fields! { TransactionStates: states.collect::<Vec<_>>() }
    }))
}

pub(super) fn list(request: &Struct, _: &mut Context<'_>) -> Result<Translation, Refusal> {
    let list = ListTransactionsRequest {
        states: request.strs("StateFilters"),
        producer_ids: request.i64s("ProducerIdFilters"),
        longer_than: Some(request.i64("DurationFilter"))
            .filter(|millis| *millis >= 0)
            .map(Micros::from_millis),
        pattern: request.nullable_str("TransactionalIdPattern"),
    };
    Ok(Translation::one(list, |response: ListTransactionsResponse, _| {
        let states = response.transactions.into_iter().map(|listed| {
            fields! {
                TransactionalId: listed.transactional_id,
                ProducerId: listed.producer_id,
                TransactionState: listed.state.name(),
            }
        });
        fields! {
            ErrorCode: response.error,
            UnknownStateFilters: response.unknown_states,
            TransactionStates: states.collect::<Vec<_>>(),
        }
    }))
}
