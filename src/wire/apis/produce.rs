//! Produce: a client's record bytes become validated record sets.
//!
//! Invalid records are replaced with a placeholder that the leader rejects ([`RecordSet::refused`]), so the
//! rejection appears in the run's story.
//!
//! Left out: the error message of version 8, and its record errors other than a missing key (KIP-467); writes to
//! internal topics with the `client.id` `__admin_client`.

use super::Translation;
use super::partitions::{Layout, Leaders, Requested, keep_last};
use crate::era::Release;
use crate::error::{ErrorCode, KafkaError};
use crate::ids::TopicPartition;
use crate::log::ClientRecords;
use crate::log::batch::RecordSet;
use crate::messages::produce::{
    Acks, ProduceOutcome, ProduceRequest, ProduceResponse, REQUIRES_TRANSACTIONAL_ID,
};
use crate::messages::{ApiKey, Response};
use crate::time::Micros;
use crate::wire::Refusal;
use crate::wire::context::Context;
use crate::wire::value::Struct;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

const REQUEST: Layout = Layout {
    topics: "TopicData",
    name: "Name",
    partitions: "PartitionData",
    number: "Index",
    has_ids: Some(13),
};
const RESPONSE: Layout = Layout { topics: "Responses", partitions: "PartitionResponses", ..REQUEST };

/// The releases that check the number and format of batches while they parse the request, and so close the connection.
const CHECKS_BATCHES_WHEN_PARSING: &[(Release, Release)] =
    &[(Release::new_0(11, 0, 0), Release::new(2, 1, 1))];
/// The releases that refuse a request with the batches of several transactional producers.
const CHECKS_SINGLE_PRODUCER: &[(Release, Release)] = &[(Release::new(3, 6, 0), Release::NEXT)];
/// The releases that send NOT_LEADER_OR_FOLLOWER instead of KAFKA_STORAGE_ERROR up to Produce version 3.
const HIDES_STORAGE_ERROR: &[(Release, Release)] = &[(Release::FIRST, Release::new(2, 8, 0))];

/// The most record errors in one response. The limit keeps a small compressed request from causing a huge response.
const MOST_RECORD_ERRORS: usize = 10_000;

pub(super) fn translate(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let (version, release) = (context.version, context.release);
    // Kafka 4 offers the versions that it has removed, because librdkafka otherwise disables compression (KAFKA-18659).
    if version < ApiKey::Produce.oldest_version(release) {
        return Err(Refusal::new(format!("Kafka {release} does not accept Produce v{version}")));
    }
    let mut listed = REQUEST.read(request, context)?;
    keep_last(&mut listed);
    let parse = |(one, fields): (Requested, &Struct)| {
        (one, ClientRecords::parse(&fields.bytes("Records"), version, release))
    };
    let (mut requested, parsed): (Vec<_>, Vec<_>) = listed.into_iter().map(parse).unzip();
    if version >= 3 && release.is_in(CHECKS_BATCHES_WHEN_PARSING) && parsed.iter().any(Result::is_err) {
        return Err(Refusal::new(
            "each partition of a Produce request must have exactly one batch that is valid for the request version",
        ));
    }
    let transactional_id = request.nullable_str("TransactionalId");
    let acks = match request.i16("Acks") {
        0 => Some(Acks::None),
        1 => Some(Acks::Leader),
        -1 => Some(Acks::All),
        _ => None,
    };
    let producers: BTreeSet<_> =
        parsed.iter().flatten().filter_map(ClientRecords::transactional_producer).collect();
    let request_error = match producers.len() {
        // This error covers every partition, also those that are not passed on to the broker or only as a placeholder.
        1.. if transactional_id.is_none() && release.is_in(REQUIRES_TRANSACTIONAL_ID) => {
            Some(ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
        }
        2.. if transactional_id.is_some() && release.is_in(CHECKS_SINGLE_PRODUCER) => {
            Some(ErrorCode::INVALID_PRODUCER_ID_MAPPING)
        }
        _ => acks.is_none().then_some(ErrorCode::INVALID_REQUIRED_ACKS),
    };
    let (mut partitions, mut topic_ids, mut decompressed) = (Vec::new(), BTreeMap::new(), 0);
    for (one, records) in requested.iter_mut().zip(parsed) {
        one.partition = request_error.map_or(one.partition, Err);
        let Ok(partition) = one.partition else { continue };
        // The translated request can hold only one topic id per topic name, so a partition with a second id for the
        // same name is rejected.
        if let Some(id) = one.topic.id()
            && *topic_ids.entry(partition.topic).or_insert(id) != id
        {
            one.partition = Err(ErrorCode::UNKNOWN_TOPIC_ID);
            continue;
        }
        let records = match context.is_memory_full() {
            true => Err(KafkaError::KafkaStorageError),
            false => records.and_then(|records| records.validate(&mut decompressed)),
        };
        partitions.push((partition, records.unwrap_or_else(RecordSet::refused)));
    }
    let sent: Vec<RecordSet> = partitions.iter().map(|(_, records)| records.clone()).collect();
    let produce = ProduceRequest {
        transactional_id,
        acks: acks.unwrap_or(Acks::Leader),
        timeout: Micros::from_millis(request.i32("TimeoutMs").into()),
        partitions,
        topic_ids: topic_ids.into_iter().collect(),
    };
    let respond = move |mut responses: Vec<Response>, context: &mut Context<'_>| match responses.pop() {
        Some(Response::Produce(response)) => Ok(Some(respond(requested, response, sent, context))),
        _ => match requested.iter().find_map(|one| one.partition.err()) {
            Some(error) => Err(Refusal::new(format!("a Produce request with acks=0 failed with {error:?}"))),
            None => Ok(None),
        },
    };
    Ok(Translation { requests: vec![produce.into()], respond: Box::new(respond) })
}

/// Builds the fields of a Produce response. For each partition in the broker's `response`, `sent` has the records that
/// were sent, or the placeholder that replaced invalid records.
fn respond(
    requested: Vec<Requested>,
    response: ProduceResponse,
    sent: Vec<RecordSet>,
    context: &Context<'_>,
) -> Struct {
    let mut leaders = Leaders::default();
    let outcomes = response.partitions.iter().zip(sent);
    let mut errors_left = MOST_RECORD_ERRORS;
    let topics = RESPONSE.write_in_order(requested, outcomes, |_, outcome| match outcome {
        Err(error) => fields! { ErrorCode: error, BaseOffset: -1 },
        Ok((outcome, records)) => {
            let ProduceOutcome { partition, log_append_time, log_start_offset, current_leader, .. } =
                *outcome;
            let result = response.result_of(outcome);
            let is_refused = records.entries()[0].refusal().is_some();
            // The leader returns INVALID_RECORD for well-formed records only if the topic requires keys.
            let record_errors = match !is_refused && result == Err(ErrorCode::INVALID_RECORD) {
                true => missing_keys(&records, partition, errors_left),
                false => Vec::new(),
            };
            errors_left -= record_errors.len();
            let error = result.err().map(|error| as_sent(error, context));
            let current_leader = current_leader.filter(|_| error == Some(ErrorCode::NOT_LEADER_OR_FOLLOWER));
            fields! {
                ErrorCode: error,
                BaseOffset: result.map_or(-1, |offset| offset.0),
                LogAppendTimeMs: log_append_time.map(|time| time.0),
                LogStartOffset: log_start_offset,
                RecordErrors: record_errors,
                CurrentLeader: current_leader.map(|current| leaders.add(current)),
            }
        }
    });
    topics.and(fields! {
        ThrottleTimeMs: i32::try_from(response.throttle_time.millis()).unwrap_or(i32::MAX),
        NodeEndpoints: leaders.endpoints(context),
    })
}

/// Returns a record error for each record without a key, up to `most`. Clients use these errors to tell the invalid
/// records from the others in the rejected batch.
fn missing_keys(set: &RecordSet, partition: TopicPartition, most: usize) -> Vec<Struct> {
    let message: Arc<str> =
        format!("Compacted topic cannot accept message without key in topic partition {partition}").into();
    let records = set.entries().iter().flat_map(|batch| batch.records().flatten());
    let without_key = (0_i32..).zip(records).filter(|(_, record)| record.key.is_none());
    let error = |index: i32| fields! { BatchIndex: index, BatchIndexErrorMessage: message.clone() };
    without_key.take(most).map(|(index, _)| error(index)).collect()
}

/// Returns the code under which a response of this version reports an error.
fn as_sent(error: ErrorCode, context: &Context<'_>) -> ErrorCode {
    let is_hidden = context.version <= 3 && context.release.is_in(HIDES_STORAGE_ERROR);
    match error {
        ErrorCode::KAFKA_STORAGE_ERROR if is_hidden => ErrorCode::NOT_LEADER_OR_FOLLOWER,
        _ => error,
    }
}
