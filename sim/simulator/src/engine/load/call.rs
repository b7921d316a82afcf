//! A connection to a broker's socket server, and the connection's request in progress, of which there is at most one.

use super::spec::{Cost, Costs, Size};
use super::usage::RequestTimes;
use crate::base::facts::EventId;
use crate::engine::schedule::work::{Item, Work};
use kafka::ids::NodeId;
use kafka::messages::{ApiKey, Request, Response};
use kafka::node::{Channel, ReplyTo};
use kafka::note::RequestStage as Stage;
use kafka::time::{Micros, Time};
use std::collections::VecDeque;

/// The other end of an incoming connection.
#[derive(Copy, Clone, Debug)]
pub(crate) struct Client {
    pub node: NodeId,
    pub channel: Channel,
    pub is_broker: bool,
    /// Whether the client is the operator's tools.
    pub is_tool: bool,
}

/// An incoming connection.
#[derive(Clone, Debug)]
pub(super) struct Peer {
    pub client: Client,
    /// The network thread that serves the connection. `None` until the acceptor has assigned one.
    pub processor: Option<usize>,
    /// The requests and other inputs that have arrived on the connection and that the network thread has not read.
    pub unread: VecDeque<Item>,
    /// The request that the broker is processing. The connection is muted while there is such a request.
    pub call: Option<Call>,
    /// The time until which a quota keeps the connection muted.
    pub muted_until: Time,
    /// The time of the last read or write.
    pub last_used: Time,
}

/// A response that has not been sent yet.
#[derive(Clone, Debug)]
pub(crate) struct Outgoing {
    /// The simulation event in which the broker produced the response.
    pub cause: EventId,
    /// The destination and the response. `None` for ApiVersions, which the simulator answers in place of the broker.
    pub reply: Option<(ReplyTo, Box<Response>)>,
}

/// A request that the broker has read and has not finished responding to.
#[derive(Clone, Debug)]
pub(super) struct Call {
    stage: Stage,
    /// The request, until the broker handles it.
    pub item: Option<Item>,
    pub api: Option<ApiKey>,
    pub size: Size,
    /// The id of the fetch session, for a Fetch request that belongs to one.
    pub fetch_session: Option<i32>,
    pub response: Option<Outgoing>,
    pub response_size: Size,
    /// Whether the records of the response were converted to an older message format.
    pub is_converted: bool,
    /// The disk time in nanoseconds to read the records of the response that are not in the page cache.
    pub cold_read: u64,
    /// The index of the request handler thread that has taken the request.
    pub handler: usize,
    arrived: Time,
    /// The time at which the request entered or skipped each [`Stage`].
    entered: [Time; 6],
}

impl Call {
    /// Starts to track a request. This may be the ApiVersions request of a new connection.
    pub fn new(item: Item, now: Time) -> Call {
        let request = request_of(&item);
        Call {
            stage: Stage::Reading,
            api: request.map(Request::api),
            size: request.map(request_size).unwrap_or_default(),
            fetch_session: request.and_then(fetch_session),
            arrived: item.at,
            item: Some(item),
            response: None,
            response_size: Size::default(),
            is_converted: false,
            cold_read: 0,
            handler: 0,
            entered: [now; 6],
        }
    }

    /// Moves the request to its next processing stage. Only `Delayed`, the wait in a purgatory, may be skipped.
    pub fn transition(&mut self, to: Stage, now: Time) {
        let (from, next) = (self.stage, self.stage as usize + 1);
        let is_valid = to as usize == next || (from, to) == (Stage::Handling, Stage::Responded);
        assert!(is_valid, "a request cannot go from {from:?} to {to:?}");
        self.stage = to;
        self.entered[next..=to as usize].fill(now);
    }

    pub fn stage(&self) -> Stage {
        self.stage
    }

    pub fn time_in_stage(&self, now: Time) -> Micros {
        now.since(self.stage_entered())
    }

    pub fn stage_entered(&self) -> Time {
        self.entered[self.stage as usize]
    }

    /// Returns the request, unless the broker has already handled it.
    pub fn request(&self) -> Option<&Request> {
        request_of(self.item.as_ref()?)
    }

    /// Returns the cost of this kind of request for a network thread and for a request handler thread.
    pub fn costs(&self, costs: &Costs) -> (Cost, Cost) {
        match self.api {
            Some(ApiKey::Produce) => (costs.produce_network, costs.produce_handler),
            Some(ApiKey::Fetch) => (costs.fetch_network, costs.fetch_handler),
            _ => (costs.other_network, costs.other_handler),
        }
    }

    /// Returns how long each stage took, for a request whose response was sent completely at `now`.
    pub fn times(&self, client: Client, now: Time) -> RequestTimes {
        let [_, queued, handling, handled, responded, sending] = self.entered;
        RequestTimes {
            api: self.api,
            client: client.node,
            is_from_follower: self.api == Some(ApiKey::Fetch)
                && matches!(client.channel, Channel::Fetcher(_)),
            unread: queued.since(self.arrived),
            request_queue: handling.since(queued),
            local: handled.since(handling),
            remote: responded.since(handled),
            response_queue: sending.since(responded),
            response_send: now.since(sending),
        }
    }
}

fn request_of(item: &Item) -> Option<&Request> {
    let Work::Request { request, .. } = &item.work else { return None };
    Some(request)
}

fn fetch_session(request: &Request) -> Option<i32> {
    request.as_fetch()?.session.map(|metadata| metadata.session)
}

/// Returns the size of a request. The bytes are those of the whole request, not only of its records.
pub fn request_size(request: &Request) -> Size {
    let (partitions, records) = match request {
        Request::Produce(produce) => {
            (produce.partitions.len(), produce.partitions.iter().map(|(_, records)| records.count()).sum())
        }
        other => (other.as_fetch().map_or(0, |fetch| fetch.partitions.len()), 0),
    };
    Size { partitions: partitions as u64, bytes: request.wire_size(), records }
}

/// Returns the size of a response. Only the partitions of a Fetch response that have records are counted.
pub(super) fn response_size(response: &Response) -> Size {
    let mut size = Size::default();
    if let Response::Fetch(fetch) = response {
        for fetched in fetch.partitions.iter().filter(|fetched| !fetched.records.is_empty()) {
            size.partitions += 1;
            size.records +=
                fetched.records.iter().map(|batch| batch.header.records_count as u64).sum::<u64>();
        }
    }
    Size { bytes: if response.api().is_some() { response.wire_size() } else { 0 }, ..size }
}

/// Returns whether a response has records in a message format before v2.
pub(super) fn has_old_format(response: &Response) -> bool {
    let Response::Fetch(fetch) = response else { return false };
    fetch.partitions.iter().filter_map(|fetched| fetched.records.first()).any(|batch| batch.header.magic < 2)
}
