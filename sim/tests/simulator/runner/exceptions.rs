//! Tests of `simulator::language::grammar::exceptions`.

use kafka::command::ClientError;
use kafka::era::Era;
use kafka::error::ErrorCode;
use simulator::language::grammar::exceptions::class;

#[test]
fn exceptions_have_the_names_that_a_caller_sees() {
    let class = |error, release: &str| {
        class(ClientError::Kafka(error), &Era::parse(release).expect("there is such a release"))
    };
    for (error, release, expected) in [
        (ErrorCode::TOPIC_ALREADY_EXISTS, "2.8", "TopicExistsException"),
        (ErrorCode::NO_REASSIGNMENT_IN_PROGRESS, "2.8", "NoReassignmentInProgressException"),
        (ErrorCode::NOT_ENOUGH_REPLICAS, "2.8", "NotEnoughReplicasException"),
        (ErrorCode::INVALID_TOPIC_EXCEPTION, "2.8", "InvalidTopicException"),
        (ErrorCode::INVALID_TXN_STATE, "2.8", "InvalidTxnStateException"),
        (ErrorCode::INVALID_PRODUCER_ID_MAPPING, "2.8", "InvalidPidMappingException"),
        (ErrorCode::INVALID_PRODUCER_EPOCH, "2.6", "ProducerFencedException"),
        (ErrorCode::INVALID_PRODUCER_EPOCH, "2.7", "InvalidProducerEpochException"),
    ] {
        assert_eq!(class(error, release), expected);
    }
}
