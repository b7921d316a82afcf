//! Each error that depends on its request has one that can get it, and a similar one that cannot.

use kafka::error::ErrorCode;
use kafka::messages::Request;
use kafka::messages::init_producer_id::InitProducerIdRequest;
use kafka::messages::produce::{Acks, ProduceRequest};
use kafka::time::Micros;
use simulator::programs::possible_errors::could_get;

fn init(transactional_id: Option<&str>) -> Request {
    let transactional_id = transactional_id.map(Into::into);
    InitProducerIdRequest { transactional_id, timeout: Micros::ZERO, producer: None }.into()
}

fn produce(acks: Acks) -> Request {
    let (partitions, topic_ids) = (Vec::new(), Vec::new());
    ProduceRequest { transactional_id: None, acks, timeout: Micros::ZERO, partitions, topic_ids }.into()
}

#[test]
fn a_producer_without_a_transactional_id_has_no_coordinator() {
    for error in [ErrorCode::CONCURRENT_TRANSACTIONS, ErrorCode::NOT_COORDINATOR] {
        assert!(could_get(&init(Some("billing")), 4, error, false));
        assert!(!could_get(&init(None), 4, error, false));
    }
    assert!(could_get(&init(None), 4, ErrorCode::COORDINATOR_LOAD_IN_PROGRESS, false));
}

#[test]
fn the_errors_of_a_produce_request_depend_on_its_acks_and_its_version() {
    for (error, is_executed) in
        [(ErrorCode::NOT_ENOUGH_REPLICAS, false), (ErrorCode::REQUEST_TIMED_OUT, true)]
    {
        assert!(could_get(&produce(Acks::All), 9, error, is_executed));
        assert!(!could_get(&produce(Acks::Leader), 9, error, is_executed));
    }
    let has_storage_error =
        |version| could_get(&produce(Acks::Leader), version, ErrorCode::KAFKA_STORAGE_ERROR, false);
    assert_eq!([3, 4].map(has_storage_error), [false, true]);
}
