//! Reads the responses of real brokers, and gives some partitions of a message an injected error.

use crate::harness::real::running::log_files::batches_in;
use crate::harness::real::running::probes::fields;
use bytes::Bytes;
use kafka::error::ErrorCode;
use kafka::ids::{Offset, Topic, TopicId, TopicPartition};
use kafka::messages::fetch::{FetchResponse, FetchedPartition};
use kafka::messages::list_offsets::{ListOffsetsResponse, ListedOffset};
use kafka::messages::offset_commit::OffsetCommitResponse;
use kafka::messages::offset_fetch::{CommittedOffset, OffsetFetchResponse};
use kafka::messages::partition_errors::PartitionErrors;
use kafka::messages::produce::{ProduceOutcome, ProduceResponse};
use kafka::messages::share_acknowledge::ShareAcknowledgeResponse;
use kafka::messages::share_fetch::{AcquiredRecords, ShareFetchResponse, SharedRecords};
use kafka::messages::txn_offset_commit::TxnOffsetCommitResponse;
use kafka::messages::{ApiKey, Request, Response};
use kafka::time::{Micros, Timestamp};
use kafka::wire::peer::{Struct, Value};

// The names under which the schemas have the same things.
const TOPICS: &[&str] = &["Topics", "Responses", "TopicData"];
const NAME: &[&str] = &["Name", "Topic"];
const PARTITIONS: &[&str] = &["Partitions", "PartitionResponses", "PartitionData"];
const NUMBER: &[&str] = &["PartitionIndex", "Index", "Partition"];

/// The ids that Metadata responses have listed, oldest first.
#[derive(Clone, Default)]
pub(super) struct TopicIds(pub Vec<(Topic, TopicId)>);

fn find<'a>(parent: &'a Struct, names: &[&str]) -> Option<&'a Value> {
    names.iter().find_map(|name| parent.find(name))
}

fn list<'a>(parent: &'a Struct, names: &[&str]) -> &'a [Struct] {
    if let Some(Value::Structs(all)) = find(parent, names) { all } else { &[] }
}

fn list_mut<'a>(parent: &'a mut Struct, names: &[&str]) -> &'a mut Vec<Struct> {
    match parent.0.iter_mut().find(|(name, _)| names.contains(name)) {
        Some((_, Value::Structs(all))) => all,
        _ => unreachable!("the message has one of the lists {names:?}"),
    }
}

fn set(parent: &mut Struct, name: &str, value: Value) {
    let (_, own) = parent.0.iter_mut().find(|(own, _)| *own == name).expect("the schema has the field");
    *own = value;
}

fn number_of(entry: &Struct) -> i32 {
    entry.i32(NUMBER.iter().find(|name| entry.find(name).is_some()).expect("a partition has a number"))
}

fn error_of(parent: &Struct, name: &str) -> Option<ErrorCode> {
    parent.find(name)?;
    Some(parent.i16(name)).filter(|code| *code != 0).map(ErrorCode::of)
}

/// Returns the different errors anywhere in a response.
pub(super) fn errors_in(body: &Struct) -> Vec<ErrorCode> {
    let mut errors = Vec::new();
    body.error_codes(&mut |error| {
        if !errors.contains(&error) {
            errors.push(error);
        }
    });
    errors
}

impl TopicIds {
    pub fn newest(&self, topic: Topic) -> Option<TopicId> {
        self.0.iter().rfind(|(own, _)| *own == topic).map(|(_, id)| *id)
    }

    /// Returns the topic of an entry, which has its name or its id.
    fn topic_of(&self, entry: &Struct) -> Option<Topic> {
        match (find(entry, NAME), entry.find("TopicId")) {
            (Some(Value::Str(name)), _) if Topic::is_legal_name(name) => Some(Topic::new(name)),
            (_, Some(Value::Uuid(id))) => {
                self.0.iter().find(|(_, own)| own.0 == *id).map(|(topic, _)| *topic)
            }
            _ => None,
        }
    }

    fn entries<'a>(&self, body: &'a Struct) -> Vec<(TopicPartition, &'a Struct)> {
        let mut all = Vec::new();
        for listed in list(body, TOPICS) {
            let Some(topic) = self.topic_of(listed) else { continue };
            for entry in list(listed, PARTITIONS) {
                all.push((TopicPartition { topic, partition: number_of(entry) }, entry));
            }
        }
        all
    }

    /// Returns a response with its errors, offsets and records, which is all that the history needs. A successful one
    /// without those is [`Response::None`].
    pub fn read(&self, request: &Request, version: i16, mut body: &Struct) -> Response {
        if let Request::OffsetFetch(fetch) = request {
            body =
                body.structs("Groups").iter().find(|one| one.str("GroupId") == fetch.group).unwrap_or(body);
        }
        let refusal = |error| request.error_response(error, version).unwrap_or(Response::None);
        if let Some(error) = error_of(body, "ErrorCode") {
            return refusal(error);
        }
        let mut response = match request.api() {
            ApiKey::ShareFetch => return share_fetch(body).into(),
            ApiKey::ShareAcknowledge => return acknowledgements(body, "ErrorCode").into(),
            ApiKey::Produce => self.produce(body).into(),
            ApiKey::Fetch => self.fetch(body).into(),
            ApiKey::ListOffsets => self.list_offsets(body).into(),
            ApiKey::OffsetFetch => self.offset_fetch(body).into(),
            ApiKey::OffsetCommit => OffsetCommitResponse { partitions: Vec::new() }.into(),
            ApiKey::TxnOffsetCommit => TxnOffsetCommitResponse { partitions: Vec::new() }.into(),
            _ => return errors_in(body).first().copied().map_or(Response::None, refusal),
        };
        for (partition, entry) in self.entries(body) {
            if let Some(code) = error_of(entry, "ErrorCode") {
                let errors =
                    PartitionErrors { listed: request.listed_partitions(), refused: vec![partition], code };
                response = errors.add_to(response);
            }
        }
        response
    }

    fn produce(&self, body: &Struct) -> ProduceResponse {
        let outcome = |(partition, entry): (_, &Struct)| ProduceOutcome {
            partition,
            result: Ok(Offset(entry.i64("BaseOffset"))),
            log_append_time: None,
            log_start_offset: None,
            current_leader: None,
        };
        ProduceResponse {
            partitions: self.entries(body).into_iter().map(outcome).collect(),
            throttle_time: Micros::from_millis(body.i64("ThrottleTimeMs")),
            unmet: Vec::new(),
        }
    }

    fn fetch(&self, body: &Struct) -> FetchResponse {
        let fetched = |(partition, entry): (_, &Struct)| FetchedPartition {
            partition,
            error: None,
            high_watermark: Offset(entry.i64("HighWatermark")),
            last_stable_offset: None,
            aborted: Vec::new(),
            log_start_offset: None,
            diverging_epoch: None,
            preferred_replica: None,
            current_leader: None,
            snapshot: None,
            records: batches_in(entry.bytes("Records")),
        };
        FetchResponse {
            error: None,
            session: body.i32("SessionId"),
            partitions: self.entries(body).into_iter().map(fetched).collect(),
            cut_off: 0,
            throttle_time: Micros::from_millis(body.i64("ThrottleTimeMs")),
            withheld: Vec::new(),
            incomplete_batches: Vec::new(),
        }
    }

    fn list_offsets(&self, body: &Struct) -> ListOffsetsResponse {
        let mut partitions = Vec::new();
        for (partition, entry) in self.entries(body) {
            let offset =
                Offset(entry.i64s("OldStyleOffsets").first().copied().unwrap_or(entry.i64("Offset")));
            let listed =
                ListedOffset { offset, timestamp: Timestamp(entry.i64("Timestamp")), leader_epoch: None };
            partitions.push((partition, Ok(listed)));
        }
        ListOffsetsResponse { partitions }
    }

    fn offset_fetch(&self, body: &Struct) -> OffsetFetchResponse {
        let mut partitions = Vec::new();
        for (partition, entry) in self.entries(body) {
            let offset = Offset(entry.i64("CommittedOffset"));
            partitions.push((
                partition,
                Ok(CommittedOffset { offset, leader_epoch: None, metadata: entry.str("Metadata") }),
            ));
        }
        OffsetFetchResponse { error: None, partitions }
    }

    /// Removes partitions from a request that writes records or offsets.
    pub fn remove(&self, refused: &[TopicPartition], body: &mut Struct) {
        list_mut(body, TOPICS).retain_mut(|listed| {
            let Some(topic) = self.topic_of(listed) else { return true };
            let entries = list_mut(listed, PARTITIONS);
            entries.retain(|entry| !refused.contains(&TopicPartition { topic, partition: number_of(entry) }));
            !entries.is_empty()
        });
    }

    /// Gives partitions of a response an error, unless the broker has given them one.
    pub fn refuse(&self, api: ApiKey, errors: &PartitionErrors, body: &mut Struct) {
        let has_groups = !list(body, &["Groups"]).is_empty();
        let body = if has_groups { &mut list_mut(body, &["Groups"])[0] } else { body };
        if error_of(body, "ErrorCode").is_some() {
            return;
        }
        let topics = list_mut(body, TOPICS);
        for TopicPartition { topic, partition } in errors.refused.iter().copied() {
            let position =
                topics.iter().position(|one| self.topic_of(one) == Some(topic)).unwrap_or(topics.len());
            if position == topics.len() {
                topics.push(self.empty_topic(api, topic));
            }
            let entries = list_mut(&mut topics[position], PARTITIONS);
            match entries.iter_mut().find(|entry| number_of(entry) == partition) {
                Some(entry) if error_of(entry, "ErrorCode").is_some() => {}
                Some(entry) => *entry = refused_entry(api, partition, errors.code),
                None => entries.push(refused_entry(api, partition, errors.code)),
            }
        }
    }

    /// Only a request from which a topic was removed, and a fetch session, leave a topic out of their responses.
    fn empty_topic(&self, api: ApiKey, topic: Topic) -> Struct {
        let name = if api == ApiKey::Fetch { "Topic" } else { "Name" };
        let partitions = if api == ApiKey::Produce { "PartitionResponses" } else { "Partitions" };
        fields([
            (name, topic.into()),
            ("TopicId", self.newest(topic).into()),
            (partitions, Value::Structs(Vec::new())),
        ])
    }
}

fn by_id(body: &Struct) -> impl Iterator<Item = ((TopicId, i32), &Struct)> {
    list(body, TOPICS).iter().flat_map(|topic| {
        list(topic, PARTITIONS)
            .iter()
            .map(|entry| ((TopicId(topic.uuid("TopicId")), number_of(entry)), entry))
    })
}

fn refused_entry(api: ApiKey, number: i32, error: ErrorCode) -> Struct {
    let number = Value::from(number);
    let none = Value::from(Offset::NONE);
    let own = match api {
        ApiKey::Produce => fields([("Index", number), ("BaseOffset", none)]),
        ApiKey::Fetch => {
            fields([("PartitionIndex", number), ("HighWatermark", none), ("Records", Bytes::new().into())])
        }
        ApiKey::OffsetFetch => fields([("PartitionIndex", number), ("CommittedOffset", none)]),
        ApiKey::OffsetsForLeaderEpoch => fields([("Partition", number)]),
        _ => fields([("PartitionIndex", number)]),
    };
    own.and(fields([("ErrorCode", error.into())]))
}

/// Gives the topics of a Metadata response an error, or only their partitions with one `number`.
pub(super) fn refuse_topics(error: ErrorCode, number: Option<i32>, body: &mut Struct) {
    for topic in list_mut(body, TOPICS) {
        if number.is_none() {
            set(topic, "ErrorCode", error.into());
            list_mut(topic, PARTITIONS).clear();
        }
        for entry in list_mut(topic, PARTITIONS).iter_mut().filter(|entry| Some(number_of(entry)) == number) {
            set(entry, "ErrorCode", error.into());
            set(entry, "LeaderId", (-1).into());
        }
    }
}

fn acknowledgements(body: &Struct, field: &str) -> ShareAcknowledgeResponse {
    let results =
        by_id(body).map(|(partition, entry)| (partition, error_of(entry, field).map_or(Ok(()), Err)));
    ShareAcknowledgeResponse { results: results.collect(), ..ShareAcknowledgeResponse::default() }
}

fn share_fetch(body: &Struct) -> ShareFetchResponse {
    let session = Box::new(acknowledgements(body, "AcknowledgeErrorCode"));
    let mut response = ShareFetchResponse { session, ..ShareFetchResponse::default() };
    for (partition, entry) in by_id(body) {
        let acquired = entry.structs("AcquiredRecords").iter().map(|range| AcquiredRecords {
            offsets: range.i64("FirstOffset")..range.i64("LastOffset") + 1,
            count: range.i16("DeliveryCount"),
        });
        let records = SharedRecords { batches: Vec::new(), acquired: acquired.collect() };
        response.fetched.insert(partition, error_of(entry, "ErrorCode").map_or(Ok(records), Err));
    }
    response
}
