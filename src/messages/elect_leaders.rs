//! ElectLeaders (API key 43): an operator triggers leader elections. Any broker accepts the request and forwards it to
//! the active controller.

use crate::command::OperatorError;
use crate::era::Release;
use crate::ids::TopicPartition;

/// Pairs of a Kafka release and the newest ElectLeaders version that it supports. That version also applies to later
/// releases, until the next listed release.
pub const VERSIONS: &[(Release, i16)] = &[(Release::new(2, 2, 0), 0), (Release::new(2, 4, 0), 2)];

/// For each partition of an admin request: success, or the error with which the controller rejected the partition.
pub type PartitionResults = Vec<(TopicPartition, Result<(), OperatorError>)>;

/// An ElectLeaders request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ElectLeadersRequest {
    /// The partitions to elect leaders for, or `None` for all partitions.
    pub partitions: Option<Vec<TopicPartition>>,
    /// Whether the election is unclean: any live replica may become the leader (KIP-460).
    pub unclean: bool,
}

/// An ElectLeaders response.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct ElectLeadersResponse {
    /// The error, if the whole request is rejected. The response then has no other results.
    pub error: Option<OperatorError>,
    /// The result of each election. If the request was for all partitions, those that needed no election are omitted.
    pub partitions: PartitionResults,
}

impl super::Message for ElectLeadersRequest {
    fn wire_size(&self) -> u64 {
        32 + 32 * self.partitions.as_ref().map_or(0, Vec::len) as u64
    }
}

impl super::Message for ElectLeadersResponse {
    fn wire_size(&self) -> u64 {
        48
    }
}

admin_response!(ElectLeadersResponse, error);

#[cfg(test)]
mod tests {
    use super::*;
    use crate::error::ErrorCode;
    use crate::messages::Response;

    #[test]
    fn the_refusal_of_a_response_is_its_first_error() {
        let errors = [ErrorCode::ELECTION_NOT_NEEDED, ErrorCode::INVALID_TOPIC_EXCEPTION];
        let [first, second] = errors.map(|error| Err(OperatorError::new(error, "")));
        let partitions =
            (0..).map(|number| TopicPartition::new("t", number)).zip([Ok(()), first.clone(), second]);
        let response = Response::from(ElectLeadersResponse { error: None, partitions: partitions.collect() });
        assert_eq!((response.refusal(), response.whole_refusal()), (first.err(), None));
    }
}
