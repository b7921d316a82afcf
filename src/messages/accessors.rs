//! What requests and responses of different APIs have in common.

use super::fetch::FetchRequest;
use super::list_partition_reassignments::ListPartitionReassignmentsRequest;
use super::{ApiKey, Request, Response};
use crate::command::OperatorError;
use crate::error::ErrorCode;
use crate::time::Micros;

impl Request {
    /// Returns the request, if it is a Fetch request.
    #[inline]
    pub fn as_fetch(&self) -> Option<&FetchRequest> {
        match self {
            Request::Fetch(fetch) => Some(fetch),
            _ => None,
        }
    }

    /// Drops the fields that the given API version does not have. Fetch requests are the most frequent and the largest,
    /// so for speed they are modified in place and not moved.
    pub(crate) fn keep_to(&mut self, version: i16) {
        match self {
            Request::Fetch(fetch) => fetch.keep_to(version),
            other => {
                let placeholder = ListPartitionReassignmentsRequest {}.into();
                *other = std::mem::replace(other, placeholder).for_version(version);
            }
        }
    }
}

impl Response {
    /// Returns `throttle_time_ms`: how long the broker delays the client because it is above a quota. Only Produce and
    /// Fetch responses have this field in the simulator.
    #[inline]
    pub fn throttle_time(&self) -> Micros {
        match self {
            Response::Produce(response) => response.throttle_time,
            Response::Fetch(response) => response.throttle_time,
            _ => Micros::ZERO,
        }
    }

    /// Sets `throttle_time_ms`, if the response has that field.
    pub(crate) fn set_throttle_time(&mut self, throttle_time: Micros) {
        match self {
            Response::Produce(response) => response.throttle_time = throttle_time,
            Response::Fetch(response) => response.throttle_time = throttle_time,
            _ => {}
        }
    }

    /// Returns whether a response of this version is sent before its throttle time, not after it (KIP-219,
    /// `shouldClientThrottle`).
    pub(crate) fn precedes_throttle(&self, version: i16) -> bool {
        matches!((self, version), (Response::Produce(_), 6..) | (Response::Fetch(_), 8..))
    }

    /// Returns whether this response has NOT_CONTROLLER, at the top level or for a partition of an AlterPartition
    /// request. In both cases a broker sends the whole request again.
    pub(crate) fn has_not_controller(&self) -> bool {
        let partitions =
            if let Response::AlterPartition(response) = self { &response.partitions[..] } else { &[] };
        self.controller_error() == Some(ErrorCode::NOT_CONTROLLER)
            || partitions.iter().any(|(_, result)| matches!(result, Err(ErrorCode::NOT_CONTROLLER)))
    }

    /// Returns the first error of an admin request: that of the whole request, or else that of one of its parts.
    pub fn refusal(&self) -> Option<OperatorError> {
        fn first<'a, T: 'a, E: Clone + Into<OperatorError> + 'a>(
            mut results: impl Iterator<Item = &'a Result<T, E>>,
        ) -> Option<OperatorError> {
            results.find_map(|result| result.as_ref().err()).cloned().map(E::into)
        }
        self.whole_refusal().cloned().or_else(|| match self {
            Response::CreateTopics(it) => first(it.topics.values()),
            Response::DeleteTopics(it) => first(it.topics.values()),
            Response::CreatePartitions(it) => first(it.topics.values()),
            Response::ElectLeaders(it) => first(it.partitions.iter().map(|(_, result)| result)),
            Response::AlterPartitionReassignments(it) => {
                first(it.partitions.iter().map(|(_, result)| result))
            }
            Response::AlterClientQuotas(it) => {
                it.outcome.iter().flatten().flatten().next().cloned().map(Into::into)
            }
            Response::UpdateFeatures(it) => it.outcome.iter().flatten().flatten().next().cloned(),
            _ => None,
        })
    }

    /// Returns the error, if this response rejects an admin request as a whole.
    pub(crate) fn whole_refusal(&self) -> Option<&OperatorError> {
        match self {
            Response::CreateTopics(response) => response.error.as_ref(),
            Response::DeleteTopics(response) => response.error.as_ref(),
            Response::CreatePartitions(response) => response.error.as_ref(),
            Response::IncrementalAlterConfigs(response) => response.outcome.as_ref().err(),
            Response::AlterGroupConfigs(response) => response.outcome.as_ref().err(),
            Response::AlterConfigs(response) => response.outcome.as_ref().err(),
            Response::AlterClientQuotas(response) => response.outcome.as_ref().err(),
            Response::ElectLeaders(response) => response.error.as_ref(),
            Response::UnregisterBroker(response) => response.outcome.as_ref().err(),
            Response::UpdateFeatures(response) => response.outcome.as_ref().err(),
            Response::AlterPartitionReassignments(response) => response.error.as_ref(),
            Response::ListPartitionReassignments(response) => response.outcome.as_ref().err(),
            Response::AddRaftVoter(response) => response.outcome.as_ref().err(),
            Response::RemoveRaftVoter(response) => response.outcome.as_ref().err(),
            Response::CreateAcls(response) => response.outcome.as_ref().err(),
            Response::DeleteAcls(response) => response.outcome.as_ref().err(),
            Response::DescribeUserScramCredentials(response) => response.outcome.as_ref().err(),
            Response::AlterUserScramCredentials(response) => response.outcome.as_ref().err(),
            Response::DescribeClientQuotas(response) => response.outcome.as_ref().err(),
            Response::UnregisterController(response) => response.outcome.as_ref().err(),
            Response::ListConfigResources(response) => response.outcome.as_ref().err(),
            Response::DescribeQuorum(response) => response.outcome.as_ref().err(),
            _ => None,
        }
    }
}

impl ApiKey {
    /// Returns the NOT_CONTROLLER response that a node sends for this API when it is not the active controller.
    pub(crate) fn not_controller(self) -> Response {
        self.refused(ErrorCode::NOT_CONTROLLER, "This server is not the controller.")
    }
}
