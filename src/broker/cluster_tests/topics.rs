//! Tests the requests of real clients about topics and cluster metadata, with ZooKeeper and with KRaft.

use super::{Cluster, kraft, tp};
use crate::admin::MAX_PARTITIONS;
use crate::collections::SortedSet;
use crate::era::Era;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, Topic, TopicId};
use crate::messages::api_error::ApiError;
use crate::messages::create_partitions::*;
use crate::messages::create_topics::*;
use crate::messages::delete_topics::*;
use crate::messages::describe_cluster::*;
use crate::messages::describe_topic_partitions::*;
use crate::messages::metadata::*;
use crate::messages::{Request, Response};
use crate::node::Node;
use crate::testing::network::Network;
use crate::time::Micros;

const TIMEOUT: Micros = Micros::from_millis(500);

/// A client that is connected to one broker.
struct Client<'a, N> {
    network: &'a mut Network<N>,
    broker: usize,
}

fn code<T>(result: &Result<T, ApiError>) -> Option<ErrorCode> {
    result.as_ref().err().map(|error| error.code)
}

fn creation(topics: &[(&str, NewTopic)]) -> CreateTopicsRequest {
    let topics = topics.iter().map(|(name, new)| (Topic::new(name), new.clone())).collect();
    CreateTopicsRequest { topics, timeout: TIMEOUT, ..Default::default() }
}

impl<N: Node> Client<'_, N> {
    fn ask<R: TryFrom<Response, Error = Response>>(&mut self, request: impl Into<Request>) -> R {
        let request = request.into();
        let version =
            request.api().newest_version(self.network.era.release).expect("the release has the API");
        self.network.replies.clear();
        self.network.ask(self.broker, version, request);
        self.network.run(1_000);
        R::try_from(self.network.replies.pop().expect("a response")).expect("the response of the request")
    }

    fn create(&mut self, request: CreateTopicsRequest) -> Vec<Result<CreatedTopic, ApiError>> {
        self.ask::<CreateTopicsResponse>(request).topics.into_values().collect()
    }

    fn enlarge(&mut self, name: &str, count: i32, validate_only: bool) -> Option<ErrorCode> {
        let topic = Topic::new(name);
        let topics = [(topic, NewPartitions { topic, count, assignment: None })].into();
        let request = CreatePartitionsRequest { topics, timeout: TIMEOUT, validate_only };
        code(&self.ask::<CreatePartitionsResponse>(request).topics[&topic])
    }

    fn delete(&mut self, key: TopicKey) -> Option<ErrorCode> {
        let request = DeleteTopicsRequest { topics: [key].into(), timeout: TIMEOUT };
        code(&self.ask::<DeleteTopicsResponse>(request).topics[&key])
    }

    fn metadata(&mut self, name: &str, allow_auto_topic_creation: bool) -> MetadataResponse {
        let named = MetadataRequest::of(Some(vec![Topic::new(name)]));
        self.ask(MetadataRequest { allow_auto_topic_creation, wants_details: true, ..named })
    }

    fn partitions(&mut self, name: &str, allow_creation: bool) -> Result<usize, ErrorCode> {
        self.metadata(name, allow_creation).topics.remove(0).partitions.map(|all| all.len())
    }
}

fn at_controller(cluster: &mut Cluster) -> Client<'_, super::Process> {
    let is_active = |node: &usize| cluster.broker(*node).is_some_and(|it| it.controller_epoch().is_some());
    let broker = (1..=3).find(is_active).expect("a controller");
    Client { network: &mut cluster.network, broker }
}

fn create_enlarge_and_delete<N: Node>(mut client: Client<'_, N>) {
    let assigned =
        NewTopic { assignment: [(0, vec![BrokerId(2), BrokerId(1)])].into(), ..NewTopic::new(-1, -1) };
    let request = creation(&[
        ("a", NewTopic { settings: [("retention.ms".into(), "5".into())].into(), ..NewTopic::new(2, 3) }),
        ("b", NewTopic::new(-1, -1)),
        ("c", assigned.clone()),
        ("d", NewTopic::new(1, 4)),
        ("e", NewTopic { partitions: 1, ..assigned }),
    ]);
    let counts = |results: &[Result<CreatedTopic, ApiError>]| -> Vec<_> {
        let counts = |created: &CreatedTopic| (created.partitions, created.replication_factor);
        results.iter().map(|result| result.as_ref().map(counts).map_err(|error| error.code)).collect()
    };
    let expected = [
        Ok((2, 3)),
        Ok((1, 1)),
        Ok((1, 2)),
        Err(ErrorCode::INVALID_REPLICATION_FACTOR),
        Err(ErrorCode::INVALID_REQUEST),
    ];
    let validated = client.create(CreateTopicsRequest { validate_only: true, ..request.clone() });
    assert_eq!(counts(&validated), expected);
    assert_eq!(client.partitions("a", false), Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION));
    let created = client.create(request.clone());
    assert_eq!(counts(&created), expected);
    let retention = |result: &Result<CreatedTopic, ApiError>| {
        result.as_ref().ok()?.configs.iter().find(|entry| entry.name == "retention.ms")?.value.clone()
    };
    assert_eq!(
        [retention(&created[0]), retention(&created[1])],
        [Some("5".into()), Some("604800000".into())]
    );
    assert_eq!(code(&client.create(request)[0]), Some(ErrorCode::TOPIC_ALREADY_EXISTS));

    assert_eq!((client.enlarge("a", 3, true), client.partitions("a", false)), (None, Ok(2)));
    assert_eq!((client.enlarge("a", 3, false), client.partitions("a", false)), (None, Ok(3)));
    assert_eq!(client.enlarge("a", 3, false), Some(ErrorCode::INVALID_PARTITIONS));
    assert_eq!(client.enlarge("none", i32::MAX, false), Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION));

    let id = created[0].as_ref().ok().and_then(|created| created.topic_id).expect("a topic id");
    let all = MetadataRequest { wants_details: true, ..MetadataRequest::of(None) };
    let by_id: MetadataResponse = client.ask(MetadataRequest { by_id: vec![id, TopicId(1)], ..all });
    let names: Vec<&str> = by_id.topics.iter().map(|listed| listed.topic.name()).collect();
    assert_eq!((names, by_id.details.unwrap().unknown_ids), (vec!["a"], vec![TopicId(1)]));

    assert_eq!(client.delete(TopicKey::Id(id)), None);
    assert_eq!(client.delete(TopicKey::Id(id)), Some(ErrorCode::UNKNOWN_TOPIC_ID));
    assert_eq!(client.delete(TopicKey::Name(Topic::new("b"))), None);
    assert_eq!(client.delete(TopicKey::Name(Topic::new("b"))), Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION));
    assert_eq!(client.partitions("a", false), Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION));
}

#[test]
fn topics_are_created_enlarged_and_deleted_with_both_control_planes() {
    create_enlarge_and_delete(at_controller(&mut Cluster::of("2.8")));
    create_enlarge_and_delete(Client { network: &mut kraft::Cluster::new("4.3").network, broker: 2 });
}

/// Returns the error messages for topics that each have several mistakes. The topic `a` exists.
fn first_mistakes<N: Node>(mut client: Client<'_, N>) -> Vec<String> {
    client.create(creation(&[("a", NewTopic::new(1, 1))]));
    let with =
        |name: &str, value: &str, topic| NewTopic { settings: [(name.into(), value.into())].into(), ..topic };
    let null = NewTopic { null_settings: vec!["retention.ms".into()], ..NewTopic::new(0, 0) };
    let request = creation(&[
        ("a", null.clone()),
        ("b", null),
        ("c", with("segment.ms", "0", NewTopic::new(0, 0))),
        ("d", NewTopic::new(0, 0)),
        ("e", with("remote.storage.enable", "true", NewTopic::new(1, 1))),
    ]);
    client.create(request).into_iter().filter_map(|result| result.err()?.message).collect()
}

#[test]
fn each_kind_of_controller_checks_a_new_topic_in_its_own_order() {
    let (exists, null) =
        ("Topic 'a' already exists.", "Null value not supported for topic configs: retention.ms");
    let tiered = "Tiered Storage functionality is disabled in the broker. Topic cannot be configured with remote \
                  log storage.";
    let count = "Number of partitions must be larger than 0.";
    assert_eq!(first_mistakes(at_controller(&mut Cluster::of("3.9"))), [exists, null, count, count, tiered]);
    let value = "Invalid value 0 for configuration segment.ms: Value must be at least 1";
    let factor = "Replication factor must be larger than 0, or -1 to use the default value.";
    let with_kraft = first_mistakes(Client { network: &mut kraft::Cluster::new("4.3").network, broker: 2 });
    assert_eq!(with_kraft, [exists, null, value, factor, tiered]);
}

#[test]
fn with_zookeeper_a_topic_that_is_being_deleted_is_reported_as_such_from_3_1() {
    for (release, expected) in
        [("3.0", "Topic 't' already exists."), ("3.1", "Topic 't' is marked for deletion.")]
    {
        let mut cluster = Cluster::of(release);
        let mut client = at_controller(&mut cluster);
        let follower = client.broker % 3 + 1;
        let replicas = vec![BrokerId(client.broker as i32), BrokerId(follower as i32)];
        let topic = NewTopic { assignment: [(0, replicas)].into(), ..NewTopic::new(-1, -1) };
        client.create(creation(&[("t", topic.clone())]));
        client.network.kill(follower);
        client.delete(TopicKey::Name(Topic::new("t")));
        let refused =
            client.create(creation(&[("t", topic)])).remove(0).expect_err("the deletion is not complete");
        assert_eq!(refused, ApiError::new(ErrorCode::TOPIC_ALREADY_EXISTS, expected), "{release}");
    }
}

#[test]
fn with_zookeeper_only_the_controller_accepts_topic_requests() {
    let mut cluster = Cluster::of("2.8");
    let mut client = at_controller(&mut cluster);
    client.broker = client.broker % 3 + 1;
    let created = code(&client.create(creation(&[("t", NewTopic::new(1, 1))]))[0]);
    let errors = [created, client.enlarge("t", 2, false), client.delete(TopicKey::Name(Topic::new("t")))];
    assert_eq!(errors, [Some(ErrorCode::NOT_CONTROLLER); 3]);
}

#[test]
fn with_zookeeper_a_request_times_out_but_the_topic_is_created() {
    let mut cluster = Cluster::of("2.8");
    let mut client = at_controller(&mut cluster);
    let at_once = CreateTopicsRequest { timeout: Micros::ZERO, ..creation(&[("t", NewTopic::new(1, 1))]) };
    assert_eq!(code(&client.create(at_once)[0]), Some(ErrorCode::REQUEST_TIMED_OUT));
    assert_eq!(client.partitions("t", false), Ok(1));
    let leaderless = NewTopic { assignment: [(0, vec![BrokerId(9)])].into(), ..NewTopic::new(-1, -1) };
    let results = client.create(creation(&[("u", leaderless), ("v", NewTopic::new(1, 1))]));
    assert_eq!((code(&results[0]), code(&results[1])), (Some(ErrorCode::REQUEST_TIMED_OUT), None));
}

#[test]
fn disabled_deletion_is_rejected_from_2_1_on_and_times_out_before() {
    for (release, error) in
        [("0.10.2", ErrorCode::REQUEST_TIMED_OUT), ("2.1", ErrorCode::TOPIC_DELETION_DISABLED)]
    {
        let era = Era::parse(release).expect("a release");
        let mut cluster = Cluster::new(era, 3, &[("delete.topic.enable", "false")]);
        cluster.create_topic("t", &[1]);
        assert_eq!(
            at_controller(&mut cluster).delete(TopicKey::Name(Topic::new("t"))),
            Some(error),
            "{release}"
        );
    }
}

#[test]
fn the_partitions_of_a_cluster_are_limited() {
    let mut cluster = Cluster::of("2.8");
    cluster.create_topic("t", &[1]);
    let mut client = at_controller(&mut cluster);
    for count in [MAX_PARTITIONS as i32, i32::MAX - 1] {
        let created = code(&client.create(creation(&[("u", NewTopic::new(count, 1))]))[0]);
        assert_eq!([created, client.enlarge("t", count + 1, false)], [Some(ErrorCode::POLICY_VIOLATION); 2]);
    }
}

#[test]
fn metadata_creates_a_topic_if_the_client_and_the_broker_allow_it() {
    for (release, setting, first, second) in [
        ("0.10.2", ("num.partitions", "2"), ErrorCode::LEADER_NOT_AVAILABLE, Ok(2)),
        ("2.8", ("num.partitions", "2"), ErrorCode::LEADER_NOT_AVAILABLE, Ok(2)),
        (
            "2.8",
            ("auto.create.topics.enable", "false"),
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
            Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
        ),
        (
            "2.8",
            ("default.replication.factor", "4"),
            ErrorCode::INVALID_REPLICATION_FACTOR,
            Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
        ),
    ] {
        let mut cluster = Cluster::new(Era::parse(release).expect("a release"), 3, &[setting]);
        let mut client = Client { network: &mut cluster.network, broker: 2 };
        let results = (client.partitions("t", true), client.partitions("t", false));
        assert_eq!(results, (Err(first), second), "{release} {setting:?}");
    }
    let mut cluster = kraft::Cluster::new("4.3");
    let mut client = Client { network: &mut cluster.network, broker: 2 };
    let results = [false, true, false].map(|allow| client.partitions("t", allow));
    assert_eq!(
        results,
        [Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION), Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION), Ok(1)]
    );
}

#[test]
fn up_to_2_7_metadata_creates_an_internal_topic_without_permission() {
    for (release, expected) in [("2.7", Ok(2)), ("2.8", Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION))] {
        let era = Era::parse(release).expect("a release");
        let mut cluster = Cluster::new(era, 3, &[("offsets.topic.num.partitions", "2")]);
        let mut client = Client { network: &mut cluster.network, broker: 2 };
        assert!(client.partitions("__consumer_offsets", false).is_err());
        assert_eq!(client.partitions("__consumer_offsets", false), expected, "{release}");
    }
}

#[test]
fn a_fenced_broker_is_listed_on_request_and_its_replicas_are_offline() {
    let mut cluster = kraft::Cluster::new("4.3");
    cluster.create_topic("t", &[1, 3]);
    cluster.network.kill(3);
    cluster.network.run(15_000);
    let mut client = Client { network: &mut cluster.network, broker: 2 };
    assert_eq!(
        client.metadata("t", false).details.unwrap().offline_replicas,
        [(tp("t-0"), vec![BrokerId(3)])].into()
    );
    for (include_fenced_brokers, expected) in [(false, &[false, false][..]), (true, &[false, false, true])] {
        let response: DescribeClusterResponse = client.ask(DescribeClusterRequest { include_fenced_brokers });
        assert_eq!(response.brokers.iter().map(|broker| broker.is_fenced).collect::<Vec<_>>(), expected);
    }
}

#[test]
fn with_kraft_metadata_names_a_random_live_broker_as_the_controller() {
    let mut cluster = kraft::Cluster::new("4.3");
    cluster.network.kill(3);
    cluster.network.run(15_000);
    let mut client = Client { network: &mut cluster.network, broker: 2 };
    let named: SortedSet<_> = (0..20).map(|_| client.metadata("t", false).controller).collect();
    assert_eq!(named, [Some(BrokerId(1)), Some(BrokerId(2))].into());
}

#[test]
fn partitions_are_described_page_by_page() {
    let mut cluster = kraft::Cluster::new("4.3");
    let mut client = Client { network: &mut cluster.network, broker: 2 };
    client.create(creation(&[
        ("a", NewTopic::new(3, 1)),
        ("b", NewTopic::new(1, 1)),
        ("c", NewTopic::new(1, 1)),
    ]));
    let mut request = DescribeTopicPartitionsRequest { partition_limit: 2, ..Default::default() };
    for expected in [&["a-0", "a-1"][..], &["a-2", "b-0"], &["c-0"]] {
        let response: DescribeTopicPartitionsResponse = client.ask(request.clone());
        let mut page = Vec::new();
        for DescribedTopic { name, result, .. } in response.topics {
            page.extend(result.expect("a topic").1.iter().map(|state| format!("{name}-{}", state.partition)));
        }
        assert_eq!(page, expected);
        request.cursor = response.next_cursor;
    }
    assert_eq!(request.cursor, None);
    request.topics = [String::new(), "a".to_owned()].into();
    for (cursor, error) in
        [(None, ErrorCode::UNKNOWN_SERVER_ERROR), (Some(("b".to_owned(), 0)), ErrorCode::INVALID_REQUEST)]
    {
        let response: DescribeTopicPartitionsResponse =
            client.ask(DescribeTopicPartitionsRequest { cursor, ..request.clone() });
        assert_eq!(response.error, Some(error));
    }
}

#[test]
fn a_forwarded_request_times_out_without_a_quorum() {
    let mut network = kraft::Cluster::new("4.3").network;
    (4..=6).for_each(|controller| network.kill(controller));
    network.replies.clear();
    network.ask(2, 7, creation(&[("t", NewTopic::new(1, 1))]).into());
    network.run(61_000);
    let errors: Vec<_> = network.replies.iter().map(|reply| reply.refusal().map(|it| it.error)).collect();
    assert_eq!(errors, [Some(ErrorCode::REQUEST_TIMED_OUT)]);
}
