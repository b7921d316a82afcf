//! Tests of the APIs of groups and transactions, from a request frame to the response frame.

use crate::collections::SortedSet;
use crate::era::{Era, RELEASES, Release};
use crate::error::ErrorCode;
use crate::ids::{BrokerId, NodeId, Offset, Topic, TopicId, TopicPartition};
use crate::messages::*;
use crate::time::{Micros, Timestamp};
use crate::transaction::records::TransactionState;
use crate::wire::decode::Reader;
use crate::wire::encode::Writer;
use crate::wire::schema::{self, Field, Kind};
use crate::wire::value::{Struct, Value};
use crate::wire::{MOST_TOPIC_NAMES, Translator};
use bytes::Bytes;

const NEWEST: Release = Release::new(4, 4, 0);

/// A client of a broker whose responses come from [`respond`].
struct Client {
    translator: Translator,
    release: Release,
    /// The error with which the broker responds to every request.
    error: Option<ErrorCode>,
    /// The id that the broker's metadata has for the topic `t`.
    topic_id: TopicId,
}

impl Client {
    fn of(release: Release) -> Client {
        let translator = Translator::new([(BrokerId(2), ("host".into(), 9092))].into());
        Client { translator, release, error: None, topic_id: TopicId(7) }
    }

    /// Sends a request frame. Returns the requests that the broker receives, and the fields of the response frame.
    fn send(&mut self, api: ApiKey, version: i16, request: Struct) -> (Vec<Request>, Struct) {
        let [request_schema, response_schema] = schema::of(api.key()).expect("a schema");
        let mut writer = Writer::new(request_schema, version);
        writer.write_struct(&[], &Struct::default()).expect("the header's tagged fields");
        writer.write_struct(&request_schema.fields, &request).expect("a valid request");
        let header = [&api.key().to_be_bytes()[..], &version.to_be_bytes(), b"\0\0\0\x01\0\x01c"].concat();
        let frame = [header, writer.finish().concat()].concat();
        let call =
            self.translator.decode(BrokerId(1), &Era::of(self.release), frame.into()).expect("a valid frame");
        let requests: Vec<Request> = call.requests.into_iter().map(|(_, request)| request).collect();
        let responses = requests.iter().map(|request| respond(request, self.error, self.topic_id)).collect();
        let frame =
            Bytes::from(self.translator.encode(call.pending, responses).expect("a response").concat());
        let response =
            Reader::new(frame.slice(8..)).body(response_schema, version).expect("a valid response");
        (requests, response)
    }

    /// Sends OffsetFetch v10 for all offsets of the group `g`. The response tells the test client the id of the topic
    /// `t`.
    fn fetch_all(&mut self) -> Struct {
        let groups = vec![fields! { GroupId: "g", Topics: Value::Null }];
        self.send(ApiKey::OffsetFetch, 10, fields! { Groups: groups }).1
    }
}

/// Returns a broker's response to a request, with one element in each list.
fn respond(request: &Request, error: Option<ErrorCode>, topic_id: TopicId) -> Response {
    fn outcome<T>(error: Option<ErrorCode>, value: T) -> Result<T, ErrorCode> {
        error.map_or(Ok(value), Err)
    }
    let t = TopicPartition::new("t", 1);
    let each = |offsets: &[offset_commit::OffsetCommitPartition]| {
        offsets.iter().map(|it| (it.partition, error)).collect()
    };
    match request {
        Request::ApiVersions(_) => api_versions::ApiVersionsResponse::default().into(),
        Request::Metadata(_) => {
            let topics = vec![metadata::TopicMetadata {
                topic: t.topic,
                topic_id: Some(topic_id),
                partitions: Ok(Vec::new()),
            }];
            metadata::MetadataResponse { topics, ..Default::default() }.into()
        }
        Request::FindCoordinator(_) => find_coordinator::FindCoordinatorResponse {
            coordinator: outcome(error, (BrokerId(2), NodeId(2).into())),
        }
        .into(),
        Request::JoinGroup(join) => {
            let subscription = join.protocols.first().map(|(_, bytes)| bytes.clone()).unwrap_or_default();
            let members = vec![join_group::JoinedMember { member: "m".into(), instance: None, subscription }];
            let refused = join_group::JoinGroupResponse::refused("m".into(), ErrorCode::NOT_COORDINATOR);
            join_group::JoinGroupResponse { error, members, ..refused }.into()
        }
        Request::SyncGroup(_) => sync_group::SyncGroupResponse {
            error,
            protocol_type: None,
            protocol: None,
            assignment: Bytes::new(),
        }
        .into(),
        Request::Heartbeat(_) => heartbeat::HeartbeatResponse { error }.into(),
        Request::LeaveGroup(_) => {
            let members = vec![leave_group::LeftMember { member: "m".into(), instance: None, error }];
            leave_group::LeaveGroupResponse { error, members }.into()
        }
        Request::OffsetCommit(commit) => {
            offset_commit::OffsetCommitResponse { partitions: each(&commit.partitions) }.into()
        }
        Request::TxnOffsetCommit(commit) => {
            txn_offset_commit::TxnOffsetCommitResponse { partitions: each(&commit.partitions) }.into()
        }
        Request::OffsetFetch(fetch) => {
            let committed =
                offset_fetch::CommittedOffset { offset: Offset(5), leader_epoch: None, metadata: "".into() };
            let partitions =
                fetch.partitions.clone().unwrap_or(vec![t]).into_iter().filter(|_| error.is_none());
            let partitions = partitions.map(|partition| (partition, Ok(committed.clone()))).collect();
            offset_fetch::OffsetFetchResponse { error, partitions }.into()
        }
        Request::InitProducerId(_) => {
            init_producer_id::InitProducerIdResponse { producer: outcome(error, (3, 0)) }.into()
        }
        Request::AddPartitionsToTxn(add) => {
            let partitions = add.partitions.iter().map(|partition| (*partition, error)).collect();
            add_partitions_to_txn::AddPartitionsToTxnResponse { partitions }.into()
        }
        Request::AddOffsetsToTxn(_) => add_offsets_to_txn::AddOffsetsToTxnResponse { error }.into(),
        Request::EndTxn(_) => end_txn::EndTxnResponse { result: outcome(error, None) }.into(),
        Request::DescribeTransactions(_) => {
            let description = describe_transactions::TransactionDescription {
                producer: (3, 0),
                state: TransactionState::Ongoing,
                timeout: Micros::ZERO,
                start: Timestamp(0),
                partitions: vec![t],
            };
            describe_transactions::DescribeTransactionsResponse {
                transaction: outcome(error, Box::new(description)),
            }
            .into()
        }
        Request::ListTransactions(_) => {
            let mut response = list_transactions::ListTransactionsResponse::default();
            let listed = list_transactions::TransactionListing {
                transactional_id: "t".into(),
                producer_id: 3,
                state: TransactionState::Ongoing,
            };
            (response.error, response.transactions) = (error, vec![listed]);
            response.into()
        }
        Request::DescribeGroups(_) => {
            let mut response = describe_groups::DescribeGroupsResponse::default();
            (response.error, response.members) = (error, vec![Default::default()]);
            response.into()
        }
        Request::ConsumerGroupDescribe(_) => {
            let error = error.map_or(ErrorCode::GROUP_ID_NOT_FOUND, Into::into);
            consumer_group_describe::ConsumerGroupDescribeResponse::new(error, true).into()
        }
        Request::ListGroups(_) => {
            let mut response = list_groups::ListGroupsResponse::default();
            (response.error, response.groups) = (error, vec![Default::default()]);
            response.into()
        }
        Request::DeleteGroups(_) => delete_groups::DeleteGroupsResponse { error }.into(),
        Request::OffsetDelete(_) => {
            offset_delete::OffsetDeleteResponse { error, partitions: Vec::new() }.into()
        }
        other => panic!("{other:?} is not about groups or transactions"),
    }
}

/// Builds a request in which each list has one element, each string is `t`, each number is 1, and each UUID is 7.
fn sample(fields: &[Field]) -> Struct {
    let value = |field: &Field| {
        let one = match &field.kind {
            Kind::Struct(fields) => return Value::Structs(vec![sample(fields)]),
            Kind::Str => "t".into(),
            Kind::Bytes => Bytes::from_static(b"\xff").into(),
            Kind::Uuid => Value::Uuid(7),
            _ => Value::Int(1),
        };
        if field.is_array { Value::Array(vec![one]) } else { one }
    };
    Struct(fields.iter().map(|field| (field.name, value(field))).collect())
}

/// Returns the integers in all fields of a response whose name ends with `suffix`, at any depth.
fn numbers(response: &Struct, suffix: &str) -> Vec<i64> {
    let of_field = |(name, value): &(&str, Value)| match value {
        Value::Int(number) if name.ends_with(suffix) => vec![*number],
        Value::Structs(all) => all.iter().flat_map(|inner| numbers(inner, suffix)).collect(),
        _ => Vec::new(),
    };
    response.0.iter().flat_map(of_field).collect()
}

/// Returns the error codes in a response, without the zeros.
fn errors(response: &Struct) -> Vec<i64> {
    numbers(response, "ErrorCode").into_iter().filter(|code| *code != 0).collect()
}

#[test]
fn every_offered_version_reaches_the_broker_and_returns_its_error() {
    let keys = [8, 9, 10, 11, 12, 13, 14, 15, 16, 22, 24, 25, 26, 28, 42, 47, 65, 66, 69];
    let mut tested = SortedSet::new();
    for release in RELEASES.iter().rev() {
        for (api, versions) in
            super::offered(*release, false).filter(|(api, _)| keys.contains(&api.key.key()))
        {
            let (api, versions) = (api.key, api.oldest_translated.max(*versions.start())..=*versions.end());
            for version in versions.filter(|version| tested.insert((api, *version))) {
                let mut client = Client::of(NEWEST);
                client.fetch_all();
                client.release = *release;
                let request = sample(&schema::of(api.key()).expect("a schema")[0].fields);
                let (requests, response) = client.send(api, version, request.clone());
                assert_eq!(requests.iter().map(Request::api).collect::<Vec<_>>(), [api], "v{version}");
                let expected = if api == ApiKey::ConsumerGroupDescribe { &[69][..] } else { &[] };
                assert_eq!(errors(&response), expected, "{api:?} v{version}");
                client.error = Some(ErrorCode::NOT_COORDINATOR);
                assert_eq!(
                    errors(&client.send(api, version, request).1).first(),
                    Some(&16),
                    "{api:?} v{version}"
                );
            }
        }
    }
    assert!(keys.iter().all(|key| tested.iter().any(|(api, _)| api.key() == *key)));
    assert!(!tested.contains(&(ApiKey::OffsetCommit, 0)) && !tested.contains(&(ApiKey::OffsetFetch, 0)));
}

#[test]
fn each_key_gets_a_coordinator() {
    let mut client = Client::of(NEWEST);
    let (requests, response) =
        client.send(ApiKey::FindCoordinator, 4, fields! { CoordinatorKeys: vec!["a", "b", "a"] });
    assert_eq!((requests.len(), numbers(&response.structs("Coordinators")[1], "Port")), (3, vec![9092]));
    let (_, response) = client.send(ApiKey::FindCoordinator, 3, fields! { Key: "a", KeyType: 9 });
    assert_eq!((errors(&response), response.i32("NodeId"), response.i32("Port")), (vec![42], -1, -1));
}

#[test]
fn join_group_handles_missing_and_negative_timeouts() {
    let timeouts = |version, session: i32, rebalance: i32| {
        let request = fields! { SessionTimeoutMs: session, RebalanceTimeoutMs: rebalance };
        match &Client::of(NEWEST).send(ApiKey::JoinGroup, version, request).0[..] {
            [Request::JoinGroup(join)] => (join.session_timeout.millis(), join.rebalance_timeout.millis()),
            other => panic!("{other:?}"),
        }
    };
    assert_eq!(timeouts(0, 9000, -1), (9000, 9000));
    assert_eq!(timeouts(1, 9000, -1), (9000, 0));
    assert!(timeouts(1, -1, 5).0 > i32::MAX as u64);
}

#[test]
fn a_subscription_is_passed_on_and_interns_names_only_within_the_limit() {
    let mut subscription = crate::messages::schema::Writer::versioned(0);
    subscription.length(MOST_TOPIC_NAMES + 1);
    (0..=MOST_TOPIC_NAMES).for_each(|number| subscription.string(&format!("subscribed-{number}")));
    subscription.null();
    let subscription = subscription.finish();
    for (protocol_type, interns) in [("connect", false), ("consumer", true)] {
        let protocols = vec![fields! { Name: "range", Metadata: subscription.clone() }];
        let request = fields! { ProtocolType: protocol_type, Protocols: protocols };
        let (_, response) = Client::of(NEWEST).send(ApiKey::JoinGroup, 9, request);
        assert!(response.structs("Members")[0].bytes("Metadata") == subscription);
        assert_eq!(Topic::existing("subscribed-0").is_some(), interns);
        assert_eq!(Topic::existing(&format!("subscribed-{MOST_TOPIC_NAMES}")), None);
    }
}

#[test]
fn a_commit_has_the_last_offset_of_each_partition_and_no_placeholder_values() {
    let at =
        |offset: i64| fields! { PartitionIndex: 1, CommittedOffset: offset, CommittedMetadata: Value::Null };
    let topics = vec![
        fields! { Name: "t", Partitions: vec![at(4), at(9)] },
        fields! { Name: "a b", Partitions: vec![at(1)] },
    ];
    let request = fields! { Topics: topics };
    let (_, response) = Client::of(NEWEST).send(ApiKey::OffsetCommit, 4, request.clone());
    assert_eq!(numbers(&response, "ErrorCode"), [0, 0, 3], "from 4.0 on, each entry has a result");
    let (requests, response) = Client::of(Release::new(3, 9, 1)).send(ApiKey::OffsetCommit, 4, request);
    let [Request::OffsetCommit(commit)] = &requests[..] else { panic!("{requests:?}") };
    let [offset] = &commit.partitions[..] else { panic!("{commit:?}") };
    assert_eq!(
        (commit.retention, offset.offset, offset.leader_epoch, &*offset.metadata),
        (None, Offset(9), None, "")
    );
    assert_eq!(numbers(&response, "ErrorCode"), [0, 3]);
}

#[test]
fn sync_group_must_name_the_protocol_from_version_5_on() {
    let request = fields! { ProtocolType: "consumer", ProtocolName: Value::Null };
    for (version, expected) in [(4, vec![]), (5, vec![23])] {
        assert_eq!(errors(&Client::of(NEWEST).send(ApiKey::SyncGroup, version, request.clone()).1), expected);
    }
}

#[test]
fn a_repeated_name_has_a_limited_number_of_results() {
    for (count, results) in [(2, 2), (100, 4)] {
        let mut client = Client::of(NEWEST);
        let (_, response) =
            client.send(ApiKey::DescribeTransactions, 0, fields! { TransactionalIds: vec!["a"; count] });
        assert_eq!(response.structs("TransactionStates").len(), results);
        let (_, response) =
            client.send(ApiKey::OffsetFetch, 8, fields! { Groups: vec![fields! { GroupId: "g" }; count] });
        assert_eq!(response.structs("Groups").len(), results);
    }
}

#[test]
fn offset_fetch_returns_a_topic_without_partitions_from_4_0_on() {
    for (release, topics) in [(Release::new(3, 9, 1), 0), (NEWEST, 1)] {
        let request = fields! { Topics: vec![fields! { Name: "t" }] };
        assert_eq!(
            Client::of(release).send(ApiKey::OffsetFetch, 7, request).1.structs("Topics").len(),
            topics
        );
    }
}

#[test]
fn an_unknown_or_replaced_topic_id_is_refused() {
    let mut client = Client::of(NEWEST);
    let commit = |client: &mut Client| {
        let topics = vec![fields! { TopicId: TopicId(7), Partitions: vec![fields! { PartitionIndex: 1 }] }];
        errors(&client.send(ApiKey::OffsetCommit, 10, fields! { Topics: topics }).1)
    };
    assert_eq!(commit(&mut client), [100]);
    let all = client.fetch_all();
    assert_eq!(all.structs("Groups")[0].structs("Topics")[0].uuid("TopicId"), 7);
    assert_eq!((numbers(&all, "CommittedOffset"), commit(&mut client)), (vec![5], vec![]));
    client.topic_id = TopicId(8);
    client.fetch_all();
    assert_eq!(commit(&mut client), [100]);
}

#[test]
fn version_1_of_offset_fetch_repeats_the_groups_error_for_each_partition() {
    let mut client = Client::of(NEWEST);
    let request = fields! { Topics: vec![fields! { Name: "t", PartitionIndexes: vec![0, 1] }, fields! { Name: "a b", PartitionIndexes: vec![0] }] };
    let (_, response) = client.send(ApiKey::OffsetFetch, 1, request.clone());
    assert_eq!((numbers(&response, "CommittedOffset"), errors(&response)), (vec![5, 5, -1], vec![]));
    client.error = Some(ErrorCode::NOT_COORDINATOR);
    assert_eq!(errors(&client.send(ApiKey::OffsetFetch, 1, request.clone()).1), [16, 16, 16]);
    assert_eq!(errors(&client.send(ApiKey::OffsetFetch, 2, request).1), [16]);
}

#[test]
fn old_versions_of_txn_offset_commit_do_not_get_transaction_abortable() {
    let mut client = Client::of(NEWEST);
    client.error = Some(ErrorCode::TRANSACTION_ABORTABLE);
    let request = sample(&schema::of(ApiKey::TxnOffsetCommit.key()).expect("a schema")[0].fields);
    for (version, code) in [(3, 48), (4, 120)] {
        assert_eq!(errors(&client.send(ApiKey::TxnOffsetCommit, version, request.clone()).1), [code]);
    }
}

#[test]
fn a_producer_id_needs_an_epoch_and_a_transaction_cannot_include_an_internal_topic() {
    let mut client = Client::of(NEWEST);
    assert_eq!(errors(&client.send(ApiKey::InitProducerId, 4, fields! { ProducerId: 3 }).1), [42]);
    let (requests, _) = client.send(
        ApiKey::InitProducerId,
        4,
        fields! { TransactionalId: Value::Null, TransactionTimeoutMs: -1 },
    );
    assert_eq!(requests, [init_producer_id::InitProducerIdRequest::default().into()]);
    let topics = ["t", "__consumer_offsets", "a b"].map(|name| fields! { Name: name, Partitions: vec![0] });
    let (_, response) =
        client.send(ApiKey::AddPartitionsToTxn, 3, fields! { V3AndBelowTopics: topics.to_vec() });
    assert_eq!(errors(&response), [55, 29, 3]);
}
