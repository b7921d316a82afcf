//! Conversions between the released forms of messages and the forms that handlers take.
//!
//! A node converts a short request with [`Request::into_complete`] where it enters, and converts the response back with
//! [`Response::in_form`] where it leaves. A broker forwards a request to the KRaft controller as it received it.
//!
//! Two APIs have a handler for each form, because their responses differ in more than their fields. ListOffsets
//! version 0 lists segments. A real client's Metadata request also creates topics and picks a random broker as the
//! controller.

mod entities;

use crate::collections::Collect;
use crate::command::{OperatorError, Placement};
use crate::error::ErrorCode;
use crate::ids::BrokerEpoch;
use crate::messages::alter_partition_reassignments::AlterPartitionReassignmentsResponse;
use crate::messages::api_error::ApiError;
use crate::messages::complete_alter_partition_reassignments::CompleteAlterPartitionReassignmentsRequest;
use crate::messages::complete_create_partitions::CompleteCreatePartitionsRequest;
use crate::messages::complete_create_topics::{CompleteCreateTopicsRequest, NewTopic};
use crate::messages::complete_delete_topics::{CompleteDeleteTopicsRequest, TopicKey};
use crate::messages::complete_describe_producers::{ActiveProducers, CompleteDescribeProducersRequest};
use crate::messages::complete_elect_leaders::{CompleteElectLeadersRequest, PartitionResults};
use crate::messages::complete_incremental_alter_configs::{
    CompleteIncrementalAlterConfigsRequest, ConfigOperation,
};
use crate::messages::complete_list_transactions::CompleteListTransactionsRequest;
use crate::messages::create_partitions::CreatePartitionsResponse;
use crate::messages::create_topics::{CreateTopicsRequest, CreateTopicsResponse};
use crate::messages::delete_topics::DeleteTopicsResponse;
use crate::messages::describe_producers::DescribeProducersResponse;
use crate::messages::elect_leaders::ElectLeadersResponse;
use crate::messages::fetch::FetchRequest;
use crate::messages::incremental_alter_configs::IncrementalAlterConfigsResponse;
use crate::messages::list_offsets::OffsetQuery;
use crate::messages::list_transactions::ListTransactionsResponse;
use crate::messages::{Form, Request, Response};
use crate::time::Timestamp;
use std::collections::BTreeMap;

impl FetchRequest {
    /// The `replica_epoch` that a real consumer sends. A broker treats consumers the same with and without it.
    pub const REAL_CLIENT: Option<BrokerEpoch> = Some(BrokerEpoch(-1));
}

impl OffsetQuery {
    /// Looks up the first record with the largest timestamp (timestamp -3 in ListOffsets, KIP-734).
    pub const MAX_TIMESTAMP: OffsetQuery = OffsetQuery::MaxTimestamp;
    /// Looks up the last offset in tiered storage (timestamp -5 in ListOffsets, KIP-1005). Simulated brokers have no
    /// tiered storage, so there is no such offset.
    pub const LATEST_TIERED: OffsetQuery = OffsetQuery::LatestTiered;

    /// Converts the two queries that may also be written as negative timestamps.
    pub(crate) fn normalized(self) -> OffsetQuery {
        match self {
            OffsetQuery::AtOrAfter(Timestamp(-3)) => OffsetQuery::MaxTimestamp,
            OffsetQuery::AtOrAfter(Timestamp(-5)) => OffsetQuery::LatestTiered,
            query => query,
        }
    }
}

impl Request {
    /// Returns the request in the form that its handler takes, and the form that it had.
    pub(crate) fn into_complete(self) -> (Request, Form) {
        let complete = match self {
            Request::CreateTopics(request) => {
                let topics = [(request.topic, new_topic(request))].into();
                CompleteCreateTopicsRequest { topics, ..Default::default() }.into()
            }
            Request::DeleteTopics(request) => {
                let topics = [TopicKey::Name(request.topic)].into();
                CompleteDeleteTopicsRequest { topics, ..Default::default() }.into()
            }
            Request::CreatePartitions(request) => {
                let topics = [(request.topic, request)].into();
                CompleteCreatePartitionsRequest { topics, ..Default::default() }.into()
            }
            Request::IncrementalAlterConfigs(request) => {
                let operation =
                    |value: Option<String>| value.map_or(ConfigOperation::Delete, ConfigOperation::Set);
                let operations = request.settings.into_iter().map(|(name, value)| (name, operation(value)));
                CompleteIncrementalAlterConfigsRequest::new(
                    request.resource,
                    operations.collect_btree_map(),
                    false,
                )
                .into()
            }
            Request::ElectLeaders(request) => {
                let named = Some(request.partitions).filter(|partitions| !partitions.is_empty());
                CompleteElectLeadersRequest::new(named, request.unclean).into()
            }
            Request::AlterPartitionReassignments(request) => {
                CompleteAlterPartitionReassignmentsRequest::new(request.partitions, true).into()
            }
            Request::DescribeProducers(request) => CompleteDescribeProducersRequest { request }.into(),
            Request::ListTransactions(_) => CompleteListTransactionsRequest::default().into(),
            other => return (other, Form::Complete),
        };
        (complete, Form::Short)
    }
}

/// Returns the topic that a short CreateTopics request describes. The short form cannot select the broker's defaults,
/// so a count of -1 and an empty assignment become a count of 0, which is invalid in both forms.
fn new_topic(request: CreateTopicsRequest) -> NewTopic {
    let topic = match request.placement {
        Placement::Counted { partitions, replication_factor } => {
            NewTopic::new(partitions.max(0), replication_factor.max(0))
        }
        Placement::Assigned(all) if all.is_empty() => NewTopic::new(0, 0),
        Placement::Assigned(all) => {
            let assignment =
                all.into_iter().map(|(number, assigned)| (number, assigned.replicas)).collect_btree_map();
            NewTopic { assignment, ..NewTopic::new(-1, -1) }
        }
    };
    NewTopic { settings: request.settings, ..topic }
}

impl Response {
    /// Converts a handler's response to the form that its request had. A short response has only the first error.
    pub(crate) fn in_form(self, form: Form) -> Response {
        if form == Form::Complete {
            return self;
        }
        match self {
            Response::CompleteCreateTopics(response) => {
                CreateTopicsResponse { outcome: of_topics(response.topics) }.into()
            }
            Response::CompleteDeleteTopics(response) => {
                DeleteTopicsResponse { outcome: of_topics(response.topics) }.into()
            }
            Response::CompleteCreatePartitions(response) => {
                CreatePartitionsResponse { outcome: of_topics(response.topics) }.into()
            }
            Response::CompleteIncrementalAlterConfigs(response) => {
                IncrementalAlterConfigsResponse { outcome: response.outcome }.into()
            }
            Response::CompleteElectLeaders(response) => {
                ElectLeadersResponse { outcome: of_partitions(response.partitions) }.into()
            }
            Response::CompleteAlterPartitionReassignments(response) => {
                AlterPartitionReassignmentsResponse { outcome: of_partitions(response.partitions) }.into()
            }
            Response::CompleteDescribeProducers(response) => {
                let states =
                    |producers: ActiveProducers| producers.into_iter().map(|(state, _)| state).collect();
                let partitions =
                    response.partitions.into_iter().map(|(partition, all)| (partition, all.map(states)));
                DescribeProducersResponse { partitions: partitions.collect() }.into()
            }
            Response::CompleteListTransactions(response) => {
                let transactions =
                    response.error.map(ErrorCode::closest).map_or(Ok(response.transactions), Err);
                ListTransactionsResponse { transactions }.into()
            }
            other => unreachable!("a handler of {:?} must respond in the complete form", other.api()),
        }
    }
}

fn of_topics<K, T>(results: BTreeMap<K, Result<T, ApiError>>) -> Result<(), OperatorError> {
    results.into_values().try_for_each(|result| result.map(drop)).map_err(OperatorError::of)
}

fn of_partitions(results: PartitionResults) -> Result<(), OperatorError> {
    results.into_iter().try_for_each(|(_, result)| result)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::error::KafkaError;
    use crate::ids::{Topic, TopicPartition};
    use crate::messages::complete_elect_leaders::CompleteElectLeadersResponse;
    use crate::messages::elect_leaders::ElectLeadersRequest;

    #[test]
    fn a_short_request_for_a_topic_never_selects_the_defaults() {
        let counted = |partitions, replication_factor| Placement::Counted { partitions, replication_factor };
        for (placement, expected) in
            [(counted(2, 3), (2, 3)), (counted(-1, -1), (0, 0)), (Placement::Assigned([].into()), (0, 0))]
        {
            let topic =
                new_topic(CreateTopicsRequest { topic: Topic::new("t"), placement, settings: [].into() });
            assert_eq!((topic.partitions, topic.replication_factor), expected);
        }
    }

    #[test]
    fn a_short_election_without_partitions_is_for_all_and_reports_the_first_error() {
        let short = Request::from(ElectLeadersRequest { partitions: Vec::new(), unclean: true });
        let complete = Request::from(CompleteElectLeadersRequest::new(None, true));
        assert_eq!(short.into_complete(), (complete.clone(), Form::Short));
        assert_eq!(complete.clone().into_complete(), (complete, Form::Complete));

        let errors = [KafkaError::ElectionNotNeeded, KafkaError::InvalidTopic];
        let [first, second] = errors.map(|error| Err(OperatorError::new(error, "")));
        let partitions =
            (0..).map(|number| TopicPartition::new("t", number)).zip([Ok(()), first.clone(), second]);
        let response = Response::from(CompleteElectLeadersResponse { partitions: partitions.collect() });
        assert_eq!(response.clone().in_form(Form::Complete), response);
        assert_eq!(response.in_form(Form::Short), ElectLeadersResponse { outcome: first }.into());
    }

    #[test]
    fn negative_timestamps_still_select_the_special_offsets() {
        let queries = [-3, -5, 3].map(|timestamp| OffsetQuery::AtOrAfter(Timestamp(timestamp)).normalized());
        assert_eq!(
            queries,
            [OffsetQuery::MAX_TIMESTAMP, OffsetQuery::LATEST_TIERED, OffsetQuery::AtOrAfter(Timestamp(3))]
        );
    }
}
