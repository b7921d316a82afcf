//! Produce: a client's record bytes become validated record sets.
//!
//! Invalid records are replaced with a placeholder that the broker rejects ([`RecordSet::refused`]), so the
//! rejection appears in the run's story.
//!
//! Left out: writes to internal topics with the `client.id` `__admin_client`.

use super::Translation;
use super::partitions::{Layout, Leaders, Requested, keep_last};
use crate::collections::{Collect, SortedMap, SortedSet};
use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::TopicPartition;
use crate::log::batch::{RecordSet, RejectedBy};
use crate::log::records::Record;
use crate::log::{ClientRecords, RecordDefect, RecordRequirements};
use crate::messages::produce::{Acks, ProduceOutcome, ProduceRequest, ProduceResponse};
use crate::messages::{ApiKey, Response};
use crate::time::Micros;
use crate::wire::Refusal;
use crate::wire::context::Context;
use crate::wire::value::Struct;

const REQUEST: Layout = Layout {
    topics: "TopicData",
    name: "Name",
    partitions: "PartitionData",
    number: "Index",
    has_ids: Some(13),
};
const RESPONSE: Layout = Layout { topics: "Responses", partitions: "PartitionResponses", ..REQUEST };

/// The releases whose error message for a batch repeats its first three record errors.
const SHOWS_FIRST_RECORD_ERRORS: &[(Release, Release)] = &[(Release::new(3, 2, 0), Release::NEXT)];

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
    let rules = &context.era.rules;
    if version >= 3 && rules.malformed_produce.closes_connection() && parsed.iter().any(Result::is_err) {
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
    let producers: SortedSet<_> =
        parsed.iter().flatten().filter_map(ClientRecords::transactional_producer).collect_set();
    let request_error = match producers.len() {
        // This error covers every partition, also those that are not passed on to the broker or only as a placeholder.
        1.. if transactional_id.is_none() && rules.missing_transactional_id.is_refused() => {
            Some(ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
        }
        2.. if transactional_id.is_some() && rules.several_producers.are_refused() => {
            Some(ErrorCode::INVALID_PRODUCER_ID_MAPPING)
        }
        _ => None,
    };
    let (mut partitions, mut topic_ids, mut decompressed) = (Vec::new(), SortedMap::new(), 0);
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
        let records = match records {
            Err(error) => RecordSet::rejected(error, RejectedBy::Handler),
            Ok(_) if acks.is_none() => {
                RecordSet::rejected(ErrorCode::INVALID_REQUIRED_ACKS, RejectedBy::Handler)
            }
            Ok(_) if context.is_memory_full() => RecordSet::refused(ErrorCode::KAFKA_STORAGE_ERROR),
            Ok(records) => records.into_record_set(&mut decompressed),
        };
        partitions.push((partition, records));
    }
    let sent: Vec<RecordSet> = partitions.iter().map(|(_, records)| records.clone()).collect();
    let is_transactional = transactional_id.is_some();
    let produce = ProduceRequest {
        transactional_id,
        acks: acks.unwrap_or(Acks::Leader),
        timeout: Micros::from_millis(request.i32("TimeoutMs").into()),
        partitions,
        topic_ids: topic_ids.into_iter().collect(),
    };
    let respond = move |mut responses: Vec<Response>, context: &mut Context<'_>| match responses.pop() {
        Some(Response::Produce(response)) => {
            Ok(Some(respond(requested, response, sent, is_transactional, context)))
        }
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
    is_transactional: bool,
    context: &Context<'_>,
) -> Struct {
    let mut leaders = Leaders::default();
    let outcomes = response.partitions.iter().zip(sent);
    let unmet: SortedMap<_, _> = response.unmet.iter().copied().collect_map();
    let mut errors_left = MOST_RECORD_ERRORS;
    let topics = RESPONSE.write_in_order(requested, outcomes, |_, outcome| match outcome {
        Err(error) => {
            let message = (error == ErrorCode::INVALID_PRODUCER_ID_MAPPING)
                .then_some("Transactional records contained more than one producer ID");
            fields! { ErrorCode: error, BaseOffset: -1, ErrorMessage: message }
        }
        Ok((outcome, records)) => {
            let ProduceOutcome { partition, log_append_time, log_start_offset, current_leader, .. } =
                *outcome;
            let result = outcome.result;
            let explanation = match (result, unmet.get(&partition)) {
                (Err(error), Some(unmet)) => {
                    record_errors(error, *unmet, &records, partition, context.release, &mut errors_left)
                }
                // An error that the log itself has found comes with the log start offset.
                (Err(error), None) if log_start_offset.is_none() && is_transactional => {
                    fields! { ErrorMessage: verification_message(error) }
                }
                _ => Struct::default(),
            };
            let error = result.err().map(|error| as_sent(error, context));
            let current_leader = current_leader.filter(|_| error == Some(ErrorCode::NOT_LEADER_OR_FOLLOWER));
            explanation.and(fields! {
                ErrorCode: error,
                BaseOffset: result.map_or(-1, |offset| offset.0),
                LogAppendTimeMs: log_append_time.map(|time| time.0),
                LogStartOffset: log_start_offset,
                CurrentLeader: current_leader.map(|current| leaders.add(current)),
            })
        }
    });
    topics.and(fields! {
        ThrottleTimeMs: i32::try_from(response.throttle_time.millis()).unwrap_or(i32::MAX),
        NodeEndpoints: leaders.endpoints(context),
    })
}

/// Returns the fields `RecordErrors` and `ErrorMessage` for a batch with invalid records. Clients use the record errors
/// to tell the invalid records from the others. At most `left` records are listed, which is reduced by their number.
fn record_errors(
    error: ErrorCode,
    unmet: RecordRequirements,
    set: &RecordSet,
    partition: TopicPartition,
    release: Release,
    left: &mut usize,
) -> Struct {
    let describe = |(index, record, defect): (i32, Record, RecordDefect)| {
        let (offset, timestamp) = (record.offset, record.timestamp.0);
        let millis = |limit: Option<Micros>| limit.map_or(i64::MAX, |limit| limit.millis() as i64);
        let message = match defect {
            RecordDefect::MissingKey => {
                format!("Compacted topic cannot accept message without key in topic partition {partition}")
            }
            RecordDefect::TimestampOutOfRange => format!(
                "Timestamp {timestamp} of message with offset {offset} is out of range. The timestamp should be \
                 within [{}, {}]",
                unmet.wall.0.wrapping_sub(millis(unmet.before_max)),
                unmet.wall.0.wrapping_add(millis(unmet.after_max)),
            ),
            RecordDefect::TimestampType => format!(
                "Invalid timestamp type in message DefaultRecord(offset={offset}, timestamp={timestamp}, key={} \
                 bytes, value={} bytes). Producer should not set timestamp type to LogAppendTime.",
                record.key.map_or(0, |key| key.len()),
                record.value.map_or(0, |value| value.len()),
            ),
        };
        (index, message)
    };
    let mut defects = unmet.defects(set);
    let listed: Vec<(i32, String)> = defects.by_ref().take(*left).map(describe).collect();
    *left -= listed.len();
    let message = if error == ErrorCode::INVALID_TIMESTAMP {
        "One or more records have been rejected due to invalid timestamp".to_owned()
    } else if !release.is_in(SHOWS_FIRST_RECORD_ERRORS) {
        "One or more records have been rejected".to_owned()
    } else {
        let show = |(index, message): &(i32, String)| {
            format!("RecordError(batchIndex={index}, message='{message}')")
        };
        format!(
            "One or more records have been rejected due to {} record errors in total, and only showing the first \
             three errors at most: [{}]",
            listed.len() + defects.count(),
            listed.iter().take(3).map(show).collect::<Vec<_>>().join(", "),
        )
    };
    let listed =
        listed.into_iter().map(|(index, it)| fields! { BatchIndex: index, BatchIndexErrorMessage: it });
    fields! { RecordErrors: listed.collect::<Vec<_>>(), ErrorMessage: message }
}

/// Returns the message for an error with which the verification of a transaction has ended (KIP-890).
fn verification_message(error: ErrorCode) -> Option<&'static str> {
    match error {
        ErrorCode::INVALID_TXN_STATE => Some("Partition was not added to the transaction"),
        ErrorCode::NOT_ENOUGH_REPLICAS => {
            Some("Unable to verify the partition has been added to the transaction.")
        }
        _ => None,
    }
}

/// Returns the code under which a response of this version reports an error.
fn as_sent(error: ErrorCode, context: &Context<'_>) -> ErrorCode {
    let is_hidden = context.version <= 3 && context.era.rules.storage_error_code.is_replaced();
    match error {
        ErrorCode::KAFKA_STORAGE_ERROR if is_hidden => ErrorCode::NOT_LEADER_OR_FOLLOWER,
        _ => error,
    }
}
