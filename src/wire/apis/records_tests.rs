//! Tests the translation of ApiVersions, Produce, Fetch, ListOffsets and OffsetForLeaderEpoch, in every version.

use super::{Translation, offered};
use crate::command::ProducerRecord;
use crate::era::{Era, Release};
use crate::error::ErrorCode;
use crate::ids::{BrokerId, LeaderEpoch, Offset, Topic, TopicId, TopicPartition};
use crate::log::batch::{MessageFormat, RecordBatch, RecordSet};
use crate::log::meta_properties::CLUSTER_ID;
use crate::log::{RecordRequirements, records};
use crate::messages::api_versions::ApiVersionsResponse;
use crate::messages::fetch::{CurrentLeader, FetchMetadata, FetchResponse, FetchedPartition};
use crate::messages::list_offsets::{ListOffsetsResponse, OffsetQuery};
use crate::messages::offsets_for_leader_epoch::{EpochEndOffset, OffsetsForLeaderEpochResponse};
use crate::messages::produce::{ProduceOutcome, ProduceResponse};
use crate::messages::{ApiKey, Request, Response};
use crate::time::{Micros, Timestamp};
use crate::wire::Refusal;
use crate::wire::context::{Cluster, Context, Origin};
use crate::wire::decode::Reader;
use crate::wire::encode::Writer;
use crate::wire::schema::{self, Message};
use crate::wire::value::Struct;
use bytes::Bytes;

const ID: TopicId = TopicId(77);

/// A client of one API and version. Its cluster has the topic `t` with the id `ID` and one partition.
struct Client {
    api: ApiKey,
    origin: Origin,
    cluster: Cluster,
}

impl Client {
    fn new(api: ApiKey, release: &str, version: i16) -> Client {
        let era = Era::parse(release).unwrap().into();
        let origin = Origin { broker: BrokerId(1), era, version, client_id: "c".into() };
        let mut client = Client { api, origin, cluster: Cluster::default() };
        client.cluster.addresses.insert(BrokerId(2), ("host".into(), 9092));
        client.context().learn_rack(BrokerId(2), Some("east".into()));
        client.context().learn_topic_id(Topic::new("t"), ID);

        client
    }

    fn of_every_version(api: ApiKey) -> impl Iterator<Item = (i16, Client)> {
        ["0.10.2", "2.3", "3.9", "4.4"].into_iter().flat_map(move |name| {
            let release = Release::parse(name).unwrap();
            let versions = api.oldest_version(release)..=api.newest_version(release).unwrap_or(-1);
            versions.map(move |version| (version, Client::new(api, name, version)))
        })
    }

    fn context(&mut self) -> Context<'_> {
        Context::new(self.origin.clone(), &mut self.cluster)
    }

    /// Encodes and decodes a message, so that it has exactly the fields of the client's version.
    fn transmit(&self, message: &Message, fields: &Struct) -> Struct {
        let mut writer = Writer::new(message, self.origin.version);
        writer.write_struct(&message.fields, fields).unwrap();
        // A request header of flexible versions ends with tagged fields, which `Reader::body` skips.
        let header: &[u8] = if message.flexible.contains(&self.origin.version) { &[0] } else { &[] };
        let bytes = [header, &writer.finish().concat()].concat();
        Reader::new(bytes.into()).body(message, self.origin.version).unwrap()
    }

    /// Sends a request, lets `broker` respond to its translation, and returns the response that the client receives.
    fn call(
        &mut self,
        fields: Struct,
        broker: impl Fn(Request) -> Response,
    ) -> Result<Option<Struct>, Refusal> {
        let [request, response] = schema::of(self.api.key()).unwrap();
        let (api, _) = offered(self.origin.era.release, false).find(|(api, _)| api.key == self.api).unwrap();
        let fields = self.transmit(request, &fields);
        let Translation { requests, respond } = (api.translate)(&fields, &mut self.context())?;
        let fields = respond(requests.into_iter().map(broker).collect(), &mut self.context())?;
        Ok(fields.map(|fields| self.transmit(response, &fields)))
    }
}

fn record_set(format: MessageFormat) -> RecordSet {
    let record = ProducerRecord { key: None, value: Some("value".into()), headers: Vec::new() };
    RecordSet::build(format, &[(Timestamp(5), record)])
}

fn bytes_of(set: &RecordSet) -> Bytes {
    let bytes = |it: &RecordBatch| [&it.header.encode()[..it.header.length()], &it.records].concat();
    set.entries().iter().flat_map(bytes).collect()
}

fn produce(acks: i16, id: TopicId, partition: i32, records: Bytes) -> Struct {
    let partitions = vec![fields! { Index: partition, Records: records }];
    fields! { Acks: acks, TopicData: vec![fields! { Name: "t", TopicId: id, PartitionData: partitions }] }
}

/// Returns a mock broker that responds to Produce with `result`. A placeholder for invalid records gets its own error.
fn appending(result: Result<Offset, ErrorCode>) -> impl Fn(Request) -> Response {
    move |request| {
        let Request::Produce(request) = request else { panic!("{request:?}") };
        let outcome = |(partition, set): (TopicPartition, RecordSet)| ProduceOutcome {
            partition,
            result: set.entries()[0].refusal().map_or(result, Err),
            log_append_time: None,
            log_start_offset: None,
            current_leader: Some(CurrentLeader { leader: Some(BrokerId(2)), epoch: LeaderEpoch(4) }),
        };
        ProduceResponse::of(request.partitions.into_iter().map(outcome).collect()).into()
    }
}

fn produced(response: &Struct) -> (i16, i64) {
    let partition = &response.structs("Responses")[0].structs("PartitionResponses")[0];
    (partition.i16("ErrorCode"), partition.i64("BaseOffset"))
}

#[test]
fn produce_works_in_every_version_and_names_the_new_leader() {
    for (version, mut client) in Client::of_every_version(ApiKey::Produce) {
        let bytes = bytes_of(&record_set(if version < 3 { MessageFormat::V1 } else { MessageFormat::V2 }));
        let mut call =
            |result| client.call(produce(-1, ID, 0, bytes.clone()), appending(result)).unwrap().unwrap();
        assert_eq!(produced(&call(Ok(Offset(8)))), (0, 8), "v{version}");
        let moved = call(Err(ErrorCode::NOT_LEADER_OR_FOLLOWER));
        let leaders = moved.structs("NodeEndpoints").iter().map(|node| (node.i32("Port"), node.str("Rack")));
        let expected = if version < 10 { vec![] } else { vec![(9092, "east".into())] };
        assert_eq!((produced(&moved), leaders.collect()), ((6, -1), expected));
    }
}

#[test]
fn produce_returns_the_error_codes_of_kafka() {
    let set = record_set(MessageFormat::V2);
    let (good, in_transaction) = (bytes_of(&set), records::transactional(&set.entries()[0], (7, 0)));
    let in_transaction = bytes_of(&in_transaction.into());
    let (appended, unknown) = (Ok(Offset(0)), Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION));
    let unauthorized = Err(ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
    for (release, version, request, result, code) in [
        ("4.4", 13, produce(2, ID, 0, good.clone()), appended, 21),
        ("4.4", 13, produce(1, TopicId(9), 0, good.clone()), appended, 100),
        ("4.4", 13, produce(1, ID, 0, good.clone()), Err(ErrorCode::UNKNOWN_TOPIC_ID), 100),
        ("4.4", 13, produce(1, ID, 0, good.clone()), unknown, 3),
        ("4.4", 13, produce(1, ID, 2_000_000_000, good.clone()), unknown, 3),
        ("4.4", 12, produce(1, ID, -1, good.clone()), appended, 3),
        ("4.4", 9, produce(1, ID, 0, Bytes::new()), appended, 87),
        ("4.4", 9, produce(1, ID, 0, good.repeat(2).into()), appended, 87),
        ("4.4", 9, produce(1, ID, 0, in_transaction.clone()), unauthorized, 53),
        ("4.4", 9, produce(2, ID, 0, in_transaction.clone()), unauthorized, 53),
        ("4.4", 13, produce(1, TopicId(9), 0, in_transaction.clone()), unauthorized, 53),
        ("4.4", 7, produce(1, ID, 0, good.clone()), Err(ErrorCode::INVALID_RECORD), 87),
        ("2.3", 3, produce(1, ID, 0, good.clone()), Err(ErrorCode::KAFKA_STORAGE_ERROR), 6),
    ] {
        let response =
            Client::new(ApiKey::Produce, release, version).call(request.clone(), appending(result));
        assert_eq!(produced(&response.unwrap().unwrap()), (code, -1), "{request:?}");
    }
    let old =
        Client::new(ApiKey::Produce, "2.1.0", 7).call(produce(1, ID, 0, in_transaction), appending(appended));
    assert_eq!(produced(&old.unwrap().unwrap()), (0, 0));
    let mut client = Client::new(ApiKey::Produce, "4.4", 13);
    client.cluster.is_memory_full = true;
    assert_eq!(
        produced(&client.call(produce(1, ID, 0, good), appending(appended)).unwrap().unwrap()),
        (56, -1)
    );
}

#[test]
fn produce_names_the_invalid_records() {
    let limit = Some(Micros::from_millis(10));
    let unmet = RecordRequirements {
        needs_key: true,
        wall: Timestamp(100),
        before_max: limit,
        after_max: limit,
        accepts_log_append_time: true,
    };
    let rejected = |records: &[(Option<&'static str>, i64)], error| {
        let record = |(key, at): &(Option<&'static str>, i64)| {
            (Timestamp(*at), ProducerRecord { key: key.map(Into::into), value: None, headers: Vec::new() })
        };
        let set = RecordSet::build(MessageFormat::V2, &records.iter().map(record).collect::<Vec<_>>());
        let broker = |request| {
            let Response::Produce(response) = appending(Err(error))(request) else { unreachable!() };
            ProduceResponse { unmet: vec![(TopicPartition::new("t", 0), unmet)], ..response }.into()
        };
        let response =
            Client::new(ApiKey::Produce, "4.4", 10).call(produce(1, ID, 0, bytes_of(&set)), broker);
        let response = response.unwrap().unwrap();
        let partition = &response.structs("Responses")[0].structs("PartitionResponses")[0];
        let listed = partition.structs("RecordErrors").iter();
        let listed = listed.map(|it| (it.i32("BatchIndex"), it.str("BatchIndexErrorMessage").to_string()));
        (partition.str("ErrorMessage"), listed.collect::<Vec<_>>())
    };
    let records = [(Some(""), 110), (None, 0), (Some("a"), -1), (Some("a"), 111)];
    let (message, listed) = rejected(&records, ErrorCode::INVALID_TIMESTAMP);
    assert_eq!(&*message, "One or more records have been rejected due to invalid timestamp");
    let expected = [
        (1, "Compacted topic cannot accept message without key in topic partition t-0"),
        (
            3,
            "Timestamp 111 of message with offset 3 is out of range. The timestamp should be within [90, 110]",
        ),
    ];
    assert_eq!(listed, expected.map(|(index, message)| (index, message.to_owned())));
    let (message, listed) = rejected(&vec![(None, 100); 10_001], ErrorCode::INVALID_RECORD);
    assert!(
        message.starts_with("One or more records have been rejected due to 10001 record errors"),
        "{message}"
    );
    assert_eq!(listed.len(), 10_000);
}

#[test]
fn produce_closes_the_connection_where_kafka_does() {
    let good = bytes_of(&record_set(MessageFormat::V2));
    let call = |release, version, request| {
        Client::new(ApiKey::Produce, release, version).call(request, |_| Response::None)
    };
    assert_eq!(call("4.4", 13, produce(0, ID, 0, good.clone())), Ok(None));
    assert!(call("4.4", 13, produce(0, TopicId(9), 0, good.clone())).is_err());
    assert!(call("4.4", 2, produce(0, ID, 0, good)).is_err());
    assert!(call("2.0", 6, produce(0, ID, 0, Bytes::new())).is_err());
}

fn fetch(name: &str, id: TopicId, session_epoch: i32) -> Struct {
    let partitions = vec![fields! { Partition: 0, FetchOffset: 3, PartitionMaxBytes: 100 }];
    fields! {
        ReplicaId: 2,
        ReplicaState: fields! { ReplicaId: 2, ReplicaEpoch: 5 },
        MinBytes: -1,
        MaxWaitMs: -1,
        SessionEpoch: session_epoch,
        Topics: vec![fields! { Topic: name, TopicId: id, Partitions: partitions }],
    }
}

fn fetched(error: Option<ErrorCode>) -> Response {
    let partition = FetchedPartition {
        partition: TopicPartition::new("t", 0),
        error,
        high_watermark: Offset(9),
        last_stable_offset: Some(Offset(8)),
        aborted: Vec::new(),
        log_start_offset: None,
        diverging_epoch: None,
        preferred_replica: None,
        current_leader: None,
        snapshot: None,
        records: record_set(MessageFormat::V2).entries().to_vec(),
    };
    FetchResponse::of(vec![partition]).into()
}

fn first_fetched(response: &Struct) -> &Struct {
    &response.structs("Responses")[0].structs("Partitions")[0]
}

#[test]
fn a_client_fetches_as_a_consumer_in_every_version() {
    for (version, mut client) in Client::of_every_version(ApiKey::Fetch) {
        let broker = |request| {
            let Request::Fetch(request) = request else { panic!("{request:?}") };
            assert_eq!((request.replica, request.min_bytes, request.rack), (BrokerId::NONE, 0, None));
            let asked = request.partitions[0];
            assert_eq!((asked.current_leader_epoch, asked.last_fetched_epoch), (None, None));
            assert_eq!(asked.topic_id, (version >= 13).then_some(ID));
            fetched(None)
        };
        let response = client.call(fetch("t", ID, 0), broker).unwrap().unwrap();
        let partition = first_fetched(&response);
        assert_eq!(partition.bytes("Records"), bytes_of(&record_set(MessageFormat::V2)));
        assert_eq!(partition.i64("LastStableOffset"), if version < 4 { -1 } else { 8 });
        let failed = client.call(fetch("t", ID, 0), |_| fetched(Some(ErrorCode::KAFKA_STORAGE_ERROR)));
        assert_eq!(
            first_fetched(&failed.unwrap().unwrap()).i16("ErrorCode"),
            if version < 6 { 6 } else { 56 }
        );
    }
}

#[test]
fn the_metadata_log_reaches_neither_the_broker_nor_a_session() {
    let broker = |request: Request| {
        let request = request.as_fetch().unwrap();
        assert_eq!(
            (request.partitions.len(), request.session.unwrap().epoch),
            (0, FetchMetadata::FINAL_EPOCH)
        );
        FetchResponse::of(Vec::new()).into()
    };
    let mut client = Client::new(ApiKey::Fetch, "4.4", 12);
    let mut call = |epoch| client.call(fetch("__cluster_metadata", ID, epoch), broker).unwrap().unwrap();
    assert_eq!(first_fetched(&call(0)).i16("ErrorCode"), 3);
    assert_eq!(call(1).i16("ErrorCode"), ErrorCode::FETCH_SESSION_ID_NOT_FOUND.code());
}

#[test]
fn a_session_holds_an_unknown_topic_id() {
    let (mut client, held) = (Client::new(ApiKey::Fetch, "4.4", 18), std::cell::Cell::new(None));
    let broker = |request: Request| {
        held.set(held.get().or_else(|| Some(request.as_fetch()?.partitions[0].partition)));
        let Response::Fetch(mut response) = fetched(None) else { unreachable!() };
        response.partitions[0].partition = held.get().unwrap();
        response.partitions[0].error = Some(ErrorCode::UNKNOWN_TOPIC_ID);
        response.into()
    };
    for request in [fetch("", TopicId(9), 1), fields! { SessionEpoch: 2 }] {
        let response = client.call(request, broker).unwrap().unwrap();
        assert_eq!(response.structs("Responses")[0].uuid("TopicId"), 9);
        assert_eq!(first_fetched(&response).i16("ErrorCode"), 100);
        assert!(!first_fetched(&response).is_null("AbortedTransactions"));
    }
}

#[test]
fn list_offsets_rejects_a_repeated_partition_once_from_4_0() {
    for (release, expected) in [("3.9", vec![42, 42]), ("4.0", vec![42])] {
        let topic = fields! { Name: "t", Partitions: vec![fields! { Timestamp: -9 }; 2] };
        let broker = |_| ListOffsetsResponse { partitions: Vec::new() }.into();
        let response =
            Client::new(ApiKey::ListOffsets, release, 7).call(fields! { Topics: vec![topic] }, broker);
        let response = response.unwrap().unwrap();
        let partitions = response.structs("Topics")[0].structs("Partitions").iter();
        assert_eq!(partitions.map(|it| it.i16("ErrorCode")).collect::<Vec<_>>(), expected);
    }
}

#[test]
fn a_session_follows_a_topic_to_its_new_id() {
    let (mut client, new) = (Client::new(ApiKey::Fetch, "4.4", 18), TopicId(5));
    client.context().learn_topic_id(Topic::new("t"), new);
    let forgotten = fields! { ForgottenTopicsData: vec![fields! { TopicId: ID, Partitions: vec![0, 1] }] };
    let broker = |request| {
        let Request::Fetch(request) = request else { panic!("{request:?}") };
        assert_eq!(request.forgotten, [TopicPartition::new("t", 1)]);
        fetched(None)
    };
    client.call(fetch("t", new, 1).and(forgotten), broker).unwrap();
    let mut unchanged =
        |error| client.call(fields! { SessionEpoch: 2 }, |_| fetched(error)).unwrap().unwrap();
    assert_eq!(unchanged(None).structs("Responses")[0].uuid("TopicId"), new.0);
    assert_eq!(unchanged(Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)).i16("ErrorCode"), 70);
}

#[test]
fn list_offsets_knows_the_special_timestamps_of_each_version() {
    for (release, version, timestamp, expected) in [
        ("4.4", 1, -1, Some(OffsetQuery::Latest)),
        ("4.4", 7, -3, Some(OffsetQuery::MaxTimestamp)),
        ("4.4", 6, -3, None),
        ("4.4", 8, -4, Some(OffsetQuery::Earliest)),
        ("4.4", 11, -6, Some(OffsetQuery::LatestTiered)),
        ("4.4", 11, i64::MIN, None),
        ("3.4", 1, -3, Some(OffsetQuery::MaxTimestamp)),
        ("2.8", 6, -3, Some(OffsetQuery::AtOrAfter(Timestamp::NONE))),
    ] {
        let broker = |request| {
            let Request::ListOffsets(request) = request else { panic!("{request:?}") };
            assert_eq!(
                (request.replica, request.partitions.first().map(|it| it.1)),
                (BrokerId::NONE, expected)
            );
            let partitions =
                request.partitions.iter().map(|it| (it.0, Err(ErrorCode::OFFSET_NOT_AVAILABLE))).collect();
            ListOffsetsResponse { partitions }.into()
        };
        let topic = fields! { Name: "t", Partitions: vec![fields! { Timestamp: timestamp }] };
        let mut client = Client::new(ApiKey::ListOffsets, release, version);
        let response = client.call(fields! { ReplicaId: 2, Topics: vec![topic] }, broker).unwrap().unwrap();
        let code = response.structs("Topics")[0].structs("Partitions")[0].i16("ErrorCode");
        assert_eq!(code, if expected.is_some() { 78 } else { 35 });
    }
}

#[test]
fn offset_for_leader_epoch_keeps_the_order_of_partitions_in_every_version() {
    for (_, mut client) in Client::of_every_version(ApiKey::OffsetsForLeaderEpoch) {
        let broker = |request| {
            let Request::OffsetsForLeaderEpoch(request) = request else { panic!("{request:?}") };
            let end = EpochEndOffset { leader_epoch: None, end_offset: Offset(7) };
            let partitions = request.partitions.iter().map(|it| (it.partition, Ok(end))).collect();
            OffsetsForLeaderEpochResponse { partitions }.into()
        };
        let topic =
            fields! { Topic: "t", Partitions: vec![fields! { Partition: -1 }, fields! { Partition: 0 }] };
        let response = client.call(fields! { Topics: vec![topic] }, broker).unwrap().unwrap();
        let partitions = response.structs("Topics")[0].structs("Partitions").iter();
        assert!(partitions.map(|it| (it.i16("ErrorCode"), it.i64("EndOffset"))).eq([(3, -1), (0, 7)]));
    }
}

#[test]
fn api_versions_checks_the_cluster_and_broker_that_the_client_expects() {
    let mut client = Client::new(ApiKey::ApiVersions, "4.4", 5);
    let (ours, other) = (Some(CLUSTER_ID), Some("other"));
    for (cluster, node, error) in
        [(None, -1, 0), (ours, 1, 0), (ours, 2, 129), (other, 1, 129), (ours, -1, 42), (None, 1, 42)]
    {
        let request =
            fields! { ClientSoftwareName: "a", ClientSoftwareVersion: "1", ClusterId: cluster, NodeId: node };
        let response = client.call(request, |_| ApiVersionsResponse::default().into()).unwrap().unwrap();
        assert_eq!(response.i16("ErrorCode"), error, "{cluster:?} {node}");
    }
}
