//! Tests of injected errors in the frames of real brokers.

use super::frames::{TopicIds, errors_in, refuse_topics};
use crate::harness::real::running::probes::fields;
use kafka::error::ErrorCode;
use kafka::ids::{Topic, TopicId, TopicPartition};
use kafka::messages::ApiKey;
use kafka::messages::partition_errors::PartitionErrors;
use kafka::wire::peer::{Struct, read_request, read_response, write_request, write_response};

const ID: TopicId = TopicId(7);
const INJECTED: ErrorCode = ErrorCode::NOT_ENOUGH_REPLICAS;

fn ids() -> TopicIds {
    TopicIds(vec![(Topic::new("t"), ID)])
}

fn errors(numbers: &[i32]) -> PartitionErrors {
    let refused = numbers.iter().map(|number| TopicPartition::new("t", *number)).collect();
    PartitionErrors { listed: Vec::new(), refused, code: INJECTED }
}

fn topics(field: &'static str, list: &'static str, entries: Vec<Struct>) -> Struct {
    let topic = fields([("Name", "t".into()), ("TopicId", ID.into()), (list, entries.into())]);
    fields([(field, vec![topic].into())])
}

fn as_received(api: ApiKey, version: i16, body: &Struct) -> Struct {
    read_response(api, version, &write_response(api, version, 1, body).unwrap()).unwrap()
}

#[test]
fn an_error_hits_only_its_partitions_and_hides_none_of_the_broker() {
    let entry = |index: i32, code: i16| {
        fields([("Index", index.into()), ("ErrorCode", code.into()), ("BaseOffset", 5.into())])
    };
    // Version 13 has the ids of topics in place of their names.
    for version in [3, 13] {
        let sent = topics("Responses", "PartitionResponses", vec![entry(0, 0), entry(1, 0), entry(2, 6)]);
        let mut body = as_received(ApiKey::Produce, version, &sent);
        ids().refuse(ApiKey::Produce, &errors(&[1, 2, 3]), &mut body);
        let body = as_received(ApiKey::Produce, version, &body);
        let entries = body.structs("Responses")[0].structs("PartitionResponses").iter();
        let results = Vec::from_iter(entries.map(|it| (it.i16("ErrorCode"), it.i64("BaseOffset"))));
        assert_eq!(results, [(0, 5), (19, -1), (6, 5), (19, -1)], "version {version}");
    }
}

#[test]
fn a_response_without_the_topic_gets_it() {
    for (api, version) in
        [(ApiKey::Fetch, 11), (ApiKey::Fetch, 16), (ApiKey::OffsetCommit, 8), (ApiKey::TxnOffsetCommit, 3)]
    {
        let mut body = as_received(api, version, &Struct::default());
        ids().refuse(api, &errors(&[1]), &mut body);
        assert_eq!(errors_in(&as_received(api, version, &body)), [INJECTED], "{api:?} {version}");
    }
}

#[test]
fn a_refused_partition_does_not_reach_the_broker() {
    let entries = Vec::from_iter((0..3).map(|index: i32| fields([("Index", index.into())])));
    let frame =
        write_request(ApiKey::Produce, 13, "c", &topics("TopicData", "PartitionData", entries)).unwrap();
    let mut body = read_request(ApiKey::Produce, frame).unwrap();
    ids().remove(&errors(&[1]).refused, &mut body);
    let left = body.structs("TopicData")[0].structs("PartitionData").iter().map(|it| it.i32("Index"));
    assert_eq!(Vec::from_iter(left), [0, 2]);
}

#[test]
fn a_refused_partition_of_a_metadata_response_has_no_leader() {
    let entry = |index: i32| fields([("PartitionIndex", index.into()), ("LeaderId", 2.into())]);
    let mut body =
        as_received(ApiKey::Metadata, 12, &topics("Topics", "Partitions", vec![entry(0), entry(1)]));
    refuse_topics(ErrorCode::LEADER_NOT_AVAILABLE, Some(1), &mut body);
    let leaders = body.structs("Topics")[0].structs("Partitions").iter().map(|it| it.i32("LeaderId"));
    assert_eq!(Vec::from_iter(leaders), [2, -1]);
}
