//! The kinds of message that a picture of the cluster draws differently.

use super::is_own;
use crate::base::facts::Fact;
use crate::base::nodes::{Nodes, Process};
use kafka::log::log_manager::METADATA_TOPIC;
use kafka::messages::zookeeper::ZooKeeperRequest;
use kafka::messages::{Request, Response};

/// What a message is for.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Traffic {
    /// A Produce request.
    Writes,
    /// A request of a follower or a consumer for records.
    Fetches,
    /// A response with records of a topic that is not internal.
    Records,
    /// A Produce response without an error.
    Acknowledgements,
    /// A Produce response with an error.
    Rejections,
    /// A request that keeps the session of a broker or a group member alive.
    Heartbeats,
    /// Any other request, except a fetch of the metadata log.
    Requests,
}

impl Traffic {
    /// Returns the kind of the message that a fact is about. Most responses have none.
    pub(super) fn of(fact: &Fact<'_>, nodes: &Nodes) -> Option<Traffic> {
        match fact {
            Fact::Request { to, request, .. } => {
                let is_to_controller = matches!(*nodes.slot(*to).process, Process::Controller(_));
                let kind = Traffic::of_request(request);
                (kind != Traffic::Fetches || !is_to_controller).then_some(kind)
            }
            Fact::Response { response, .. } => Traffic::of_response(response),
            _ => None,
        }
    }

    fn of_request(request: &Request) -> Traffic {
        match request {
            Request::Produce(_) => Traffic::Writes,
            Request::Fetch(_) | Request::ShareFetch(_) => Traffic::Fetches,
            Request::BrokerHeartbeat(_)
            | Request::ZooKeeper(ZooKeeperRequest::Ping)
            | Request::Heartbeat(_)
            | Request::ConsumerGroupHeartbeat(_)
            | Request::ShareGroupHeartbeat(_) => Traffic::Heartbeats,
            _ => Traffic::Requests,
        }
    }

    fn of_response(response: &Response) -> Option<Traffic> {
        match response {
            Response::Produce(produce) => {
                let is_accepted = produce.partitions.iter().all(|outcome| outcome.result.is_ok());
                Some(if is_accepted { Traffic::Acknowledgements } else { Traffic::Rejections })
            }
            Response::Fetch(fetch) => {
                let mut with_records = fetch.partitions.iter().filter(|it| !it.records.is_empty());
                let has_own = with_records
                    .any(|it| is_own(it.partition) && it.partition.topic.name() != METADATA_TOPIC);
                has_own.then_some(Traffic::Records)
            }
            Response::ShareFetch(fetch) => {
                let mut results = fetch.fetched.values().flatten();
                results.any(|it| !it.acquired.is_empty()).then_some(Traffic::Records)
            }
            _ => None,
        }
    }

    /// Returns the name of the kind in a trace.
    pub fn name(self) -> &'static str {
        match self {
            Traffic::Writes => "writes",
            Traffic::Fetches => "fetches",
            Traffic::Records => "records",
            Traffic::Acknowledgements => "acknowledgements",
            Traffic::Rejections => "rejections",
            Traffic::Heartbeats => "heartbeats",
            Traffic::Requests => "requests",
        }
    }
}
