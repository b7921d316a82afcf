//! Tests of `simulator::scenarios::run::exceptions`.

use kafka::command::ClientError;
use kafka::era::Era;
use kafka::error::KafkaError;
use simulator::scenarios::run::exceptions::class;

#[test]
fn exceptions_have_the_names_that_a_caller_sees() {
    let class = |error, release: &str| {
        class(ClientError::Kafka(error), &Era::parse(release).expect("there is such a release"))
    };
    for (error, release, expected) in [
        (KafkaError::TopicAlreadyExists, "2.8", "TopicExistsException"),
        (KafkaError::NoReassignmentInProgress, "2.8", "NoReassignmentInProgressException"),
        (KafkaError::NotEnoughReplicas, "2.8", "NotEnoughReplicasException"),
        (KafkaError::InvalidTopic, "2.8", "InvalidTopicException"),
        (KafkaError::InvalidTxnState, "2.8", "InvalidTxnStateException"),
        (KafkaError::InvalidProducerIdMapping, "2.8", "InvalidPidMappingException"),
        (KafkaError::InvalidProducerEpoch, "2.6", "ProducerFencedException"),
        (KafkaError::InvalidProducerEpoch, "2.7", "InvalidProducerEpochException"),
    ] {
        assert_eq!(class(error, release), expected);
    }
}
