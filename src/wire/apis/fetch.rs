//! Fetch: every client reads as a consumer, whatever replica id it sends. Record bytes are not copied.
//!
//! A topic id that no response has contained is sent to the broker under a made-up name. A fetch session cannot hold a
//! partition that is refused without asking the broker, such as one with an illegal name. A full request with such a
//! partition therefore creates no session. An incremental one gets FETCH_SESSION_ID_NOT_FOUND, after which every client
//! sends a full request.
//!
//! Left out: the partial batch at the end of a response, which clients discard; the strict size limit of versions 0 to
//! 2, which get the first batch in full like later versions.

use super::Translation;
use super::partitions::{Layout, Leaders, Requested, TopicKey, isolation_level, keep_last, leader_epoch};
use crate::collections::{Collect, SortedMap};
use crate::era::Release;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, Offset, Topic, TopicId, TopicPartition};
use crate::log::batch::RecordBatch;
use crate::messages::fetch::{
    AbortedTransaction, FetchMetadata, FetchPartition, FetchRequest, FetchResponse, HAS_SESSIONS,
    IsolationLevel,
};
use crate::time::Micros;
use crate::wire::Refusal;
use crate::wire::context::Context;
use crate::wire::translator::MOST_REQUESTS;
use crate::wire::value::{Struct, Value};
use bytes::Bytes;
use std::collections::BTreeSet;

/// The first version that identifies topics by id (KIP-516).
const HAS_TOPIC_IDS: i16 = 13;
/// The first version whose clients know KAFKA_STORAGE_ERROR.
const KNOWS_STORAGE_ERROR: i16 = 6;

/// The releases in which a partition that the request handler rejects has an empty list of aborted transactions.
const REJECTS_WITH_EMPTY_LIST: &[(Release, Release)] = &[(Release::new(3, 0, 0), Release::NEXT)];

/// The beginning of the name under which the broker gets an unknown topic id. The id follows in hexadecimal.
const UNKNOWN_ID_PREFIX: &str = "unknown-topic-id-";

const REQUEST: Layout = Layout {
    topics: "Topics",
    name: "Topic",
    partitions: "Partitions",
    number: "Partition",
    has_ids: Some(HAS_TOPIC_IDS),
};
const RESPONSE: Layout = Layout { topics: "Responses", number: "PartitionIndex", ..REQUEST };

/// The parts of a Fetch request that are needed to build its response.
struct Fetch {
    isolation: IsolationLevel,
    /// The topic id of each partition that was sent to the broker, from version 13 on.
    ids: SortedMap<TopicPartition, TopicId>,
    /// The partitions that were not sent to the broker, with their fields in the response.
    refused: Vec<(TopicKey, i32, Struct)>,
}

pub(super) fn translate(request: &Struct, context: &mut Context<'_>) -> Result<Translation, Refusal> {
    let isolation = isolation_level(request);
    let max_bytes = u32::try_from(request.i32("MaxBytes")).ok();
    let mut listed = REQUEST.read(request, context)?;
    keep_last(&mut listed);
    let (mut partitions, mut refused) = (Vec::new(), Vec::new());
    for (Requested { topic, number, partition }, fields) in listed {
        let partition = partition.or_else(|error| {
            let topic = name_unknown_id(&topic, context)
                .filter(|_| error == ErrorCode::UNKNOWN_TOPIC_ID && number >= 0);
            topic.map(|topic| TopicPartition { topic, partition: number }).ok_or(error)
        });
        // Kafka fails with an unexpected exception on a negative size limit or an unknown isolation level.
        let limit = isolation.and(max_bytes).and(u32::try_from(fields.i32("PartitionMaxBytes")).ok());
        match partition.and_then(|partition| Ok((partition, limit.ok_or(ErrorCode::UNKNOWN_SERVER_ERROR)?))) {
            Ok((partition, max_bytes)) => partitions.push(FetchPartition {
                partition,
                topic_id: topic.id(),
                fetch_offset: Offset(fields.i64("FetchOffset")),
                log_start_offset: None,
                max_bytes,
                current_leader_epoch: leader_epoch(fields, "CurrentLeaderEpoch"),
                last_fetched_epoch: leader_epoch(fields, "LastFetchedEpoch"),
            }),
            Err(error) => {
                refused.push((
                    topic,
                    number,
                    fields! { ErrorCode: error, HighWatermark: -1, Records: Bytes::new() },
                ));
            }
        }
    }
    let mut session = FetchMetadata { session: request.i32("SessionId"), epoch: request.i32("SessionEpoch") };
    if !refused.is_empty() {
        if !session.is_full() {
            return Ok(Translation::immediate(fields! { ErrorCode: ErrorCode::FETCH_SESSION_ID_NOT_FOUND }));
        }
        session.epoch = FetchMetadata::FINAL_EPOCH;
    }
    let ids = partitions.iter().filter_map(|it| Some((it.partition, it.topic_id?))).collect_map();
    let fetch = Fetch { isolation: isolation.unwrap_or_default(), ids, refused };
    let request = FetchRequest {
        cluster_id: None,
        isolation: fetch.isolation,
        replica: BrokerId::NONE,
        replica_epoch: None,
        directory: None,
        max_wait: Micros::from_millis(request.i32("MaxWaitMs").into()),
        min_bytes: request.i32("MinBytes").try_into().unwrap_or(0),
        max_bytes: max_bytes.unwrap_or(0),
        rack: Some(request.str("RackId")).filter(|rack| !rack.is_empty()),
        session: (context.version >= HAS_SESSIONS).then_some(session),
        partitions,
        forgotten: forgotten(request, &fetch.ids, context)?,
    };
    Ok(Translation::one(request, |response, context| fetch.respond(response, context)))
}

/// Returns the made-up topic for a topic id that no response has contained.
fn name_unknown_id(key: &TopicKey, context: &mut Context<'_>) -> Option<Topic> {
    let id = key.id().filter(|id| context.topic_by_id(*id).is_err())?;
    context.topic(&format!("{UNKNOWN_ID_PREFIX}{:032x}", id.0)).ok()
}

/// Returns the topic id for which [`name_unknown_id`] has made up this topic.
fn unknown_id_of(topic: Topic) -> Option<TopicId> {
    u128::from_str_radix(topic.name().strip_prefix(UNKNOWN_ID_PREFIX)?, 16).ok().map(TopicId)
}

/// Returns the partitions to remove from the fetch session. When a topic gets a new id, a client forgets a partition
/// under the old id and lists it under the new id. Such a partition is not returned, because the new entry replaces the
/// old one in the broker's session.
fn forgotten(
    request: &Struct,
    listed: &SortedMap<TopicPartition, TopicId>,
    context: &mut Context<'_>,
) -> Result<Vec<TopicPartition>, Refusal> {
    let mut all = Vec::new();
    for fields in request.structs("ForgottenTopicsData") {
        let key = REQUEST.topic_key(fields, context.version);
        let Some(topic) = key.resolve(context).ok().or_else(|| name_unknown_id(&key, context)) else {
            continue;
        };
        let numbers = fields.i32s("Partitions").into_iter().filter(|number| *number >= 0);
        let partitions = numbers.map(|partition| TopicPartition { topic, partition });
        all.extend(
            partitions.filter(|partition| listed.get(partition).is_none_or(|id| Some(*id) == key.id())),
        );
    }
    match all.len() > MOST_REQUESTS {
        true => Err(Refusal::new(format!(
            "the request removes more than {MOST_REQUESTS} partitions from its fetch session"
        ))),
        false => Ok(all),
    }
}

impl Fetch {
    fn respond(self, mut response: FetchResponse, context: &mut Context<'_>) -> Struct {
        let mut leaders = Leaders::default();
        let withheld: BTreeSet<TopicPartition> = response.withheld.iter().copied().collect_btree_set();
        let mut partitions = Vec::with_capacity(response.partitions.len());
        for fetched in std::mem::take(&mut response.partitions) {
            let error = fetched.error;
            let Some(topic) = self.topic_key(fetched.partition, error, context) else {
                return fields! { ErrorCode: ErrorCode::FETCH_SESSION_ID_NOT_FOUND };
            };
            let number = fetched.partition.partition;
            let error = error.map(|error| match error {
                ErrorCode::KAFKA_STORAGE_ERROR if context.version < KNOWS_STORAGE_ERROR => {
                    ErrorCode::NOT_LEADER_OR_FOLLOWER
                }
                _ => error,
            });
            let has_aborted = match error {
                Some(
                    ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
                    | ErrorCode::UNKNOWN_TOPIC_ID
                    | ErrorCode::TOPIC_AUTHORIZATION_FAILED
                    | ErrorCode::UNSUPPORTED_COMPRESSION_TYPE,
                ) => context.release.is_in(REJECTS_WITH_EMPTY_LIST),
                Some(_) => false,
                None => {
                    let is_read = fetched.diverging_epoch.is_none() && fetched.preferred_replica.is_none();
                    is_read
                        && self.isolation == IsolationLevel::ReadCommitted
                        && !withheld.contains(&fetched.partition)
                }
            };
            let aborted = |it: &AbortedTransaction| fields! { ProducerId: it.producer_id, FirstOffset: it.first_offset };
            let fields = fields! {
                ErrorCode: error,
                HighWatermark: fetched.high_watermark,
                LastStableOffset: fetched.last_stable_offset,
                LogStartOffset: fetched.log_start_offset,
                DivergingEpoch: fetched.diverging_epoch.map(|it| fields! { Epoch: it.epoch, EndOffset: it.end_offset }),
                CurrentLeader: fetched.current_leader.map(|current| leaders.add(current)),
                AbortedTransactions: has_aborted.then(|| fetched.aborted.iter().map(aborted).collect::<Vec<_>>()),
                PreferredReadReplica: fetched.preferred_replica,
                Records: pieces(fetched.records),
            };
            partitions.push((topic, number, fields));
        }
        RESPONSE.write(partitions.into_iter().chain(self.refused)).and(fields! {
            ThrottleTimeMs: i32::try_from(response.throttle_time.millis()).unwrap_or(i32::MAX),
            ErrorCode: response.error,
            SessionId: response.session,
            NodeEndpoints: leaders.endpoints(context),
        })
    }

    /// Returns the topic name or id under which the response lists a fetched partition. Returns `None` if only the
    /// fetch session names the partition, the broker reports it as unknown, and its topic has had several ids.
    fn topic_key(
        &self,
        partition: TopicPartition,
        error: Option<ErrorCode>,
        context: &Context<'_>,
    ) -> Option<TopicKey> {
        let topic = partition.topic;
        if context.version < HAS_TOPIC_IDS {
            return Some(TopicKey::Name(topic.name().into()));
        }
        let is_unknown = matches!(
            error,
            Some(
                ErrorCode::UNKNOWN_TOPIC_ID
                    | ErrorCode::INCONSISTENT_TOPIC_ID
                    | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
            )
        );
        let id = self.ids.get(&partition).or_else(|| match context.ids_of(topic) {
            [_, _, ..] if is_unknown => None,
            ids => ids.last(),
        });
        id.copied().or_else(|| unknown_id_of(topic)).map(TopicKey::Id)
    }
}

/// Returns the bytes of the batches: an encoded header and the shared record bytes of each.
pub(super) fn pieces(batches: Vec<RecordBatch>) -> Value {
    let mut headers = Vec::with_capacity(batches.iter().map(|batch| batch.header.length()).sum());
    for batch in &batches {
        headers.extend_from_slice(&batch.header.encode()[..batch.header.length()]);
    }
    let mut headers = Bytes::from(headers);
    let both = |batch: RecordBatch| [headers.split_to(batch.header.length()), batch.records];
    Value::Pieces(batches.into_iter().flat_map(both).collect())
}
