//! What a broker asks of the active controller (`NodeToControllerChannelManager`).
//!
//! Requests of one kind have a connection of their own, and one is under way at a time. Where the controller is this broker's own part
//! in the quorum says; while that knows nobody, it is asked again after a tenth of a second. A request whose connection is lost,
//! or whose receiver is not the controller, goes out again, to whoever is by then; so it may be carried out twice.

use crate::client::connections::Route;
use crate::client::{NetworkClient, Readiness};
use crate::error::KafkaError;
use crate::ids::{CallId, NodeId};
use crate::messages::{Request, Response};
use crate::node::{Channel, Env};
use crate::time::{Micros, Time};
use std::collections::VecDeque;

/// How long it waits before it looks for a controller again.
const NO_CONTROLLER_BACKOFF: Micros = Micros::from_millis(100);
/// How long it waits after a lost connection.
const RETRY_BACKOFF: Micros = Micros::from_millis(50);

/// Requests of one kind.
#[derive(Clone, Debug)]
pub(super) struct Courier<T> {
    channel: Channel,
    /// With what the answer is for; the first may be under way.
    queue: VecDeque<Errand<T>>,
    in_flight: Option<CallId>,
    not_before: Time,
    /// Whether it waits for a connection: an event will say that it stands.
    is_connecting: bool,
}

#[derive(Clone, Debug)]
struct Errand<T> {
    request: Request,
    what_for: T,
    /// Then it is given up.
    until: Time,
    /// How long its answer is waited for once it is sent, if not as long as any other.
    timeout: Option<Micros>,
}

/// Why there is no answer.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) struct GivenUp;

impl<T> Courier<T> {
    /// Nothing to ask yet.
    pub fn new(channel: Channel) -> Courier<T> {
        Courier {
            channel,
            queue: VecDeque::new(),
            in_flight: None,
            not_before: Time::ZERO,
            is_connecting: false,
        }
    }

    /// Whether nothing is asked.
    pub fn is_free(&self) -> bool {
        self.queue.is_empty()
    }

    /// Asks, until an answer comes or this moment.
    pub fn ask(&mut self, request: Request, what_for: T, until: Time) {
        self.queue.push_back(Errand { request, what_for, until, timeout: None });
    }

    /// The same, but a request that was sent is given up only with its connection, after `timeout`.
    pub fn ask_within(&mut self, request: Request, what_for: T, until: Time, timeout: Micros) {
        self.queue.push_back(Errand { request, what_for, until, timeout: Some(timeout) });
    }

    /// Sends what can be sent, to whoever is the active controller.
    pub fn poll(&mut self, controller: Option<NodeId>, network: &mut NetworkClient, env: &mut Env<'_>) {
        let Some(next) = self.queue.front().filter(|_| self.in_flight.is_none()) else { return };
        if self.not_before > env.now {
            return;
        }
        let Some(node) = controller else {
            self.not_before = env.now + NO_CONTROLLER_BACKOFF;
            return;
        };
        let route = Route { node, channel: self.channel };
        let readiness = network.ready(route, env);
        self.is_connecting = readiness == Readiness::Waiting;
        match readiness {
            Readiness::Ready => {
                // A controller of a release without this API answers UNSUPPORTED_VERSION. In Kafka it refuses the Envelope of
                // a forwarded request; the client then reconnects, misses the API in ApiVersions, and fails with that error.
                let version = network.version(route, next.request.api()).unwrap_or(0);
                let request = next.request.clone();
                self.in_flight = Some(match next.timeout {
                    None => network.send(route, version, request, true, env),
                    timeout => network.send_within(route, version, request, timeout, env),
                });
            }
            Readiness::NotBefore(at) => self.not_before = at,
            Readiness::Waiting => {}
        }
    }

    /// An answer, if it is one of these.
    pub fn on_response(&mut self, call: CallId, response: &Response, now: Time) -> Option<T> {
        self.in_flight.take_if(|in_flight| *in_flight == call)?;
        if response.controller_error() == Some(KafkaError::NotController) {
            self.not_before = now + RETRY_BACKOFF;
            return None;
        }
        self.queue.pop_front().map(|errand| errand.what_for)
    }

    /// A connection was lost.
    pub fn on_lost(&mut self, call: CallId, now: Time) {
        if self.in_flight.take_if(|in_flight| *in_flight == call).is_some() {
            self.not_before = now + RETRY_BACKOFF;
        }
    }

    fn gives_up_at(&self) -> Option<Time> {
        let next = self.queue.front()?;
        Some(if self.in_flight.is_some() && next.timeout.is_some() { Time::NEVER } else { next.until })
    }

    /// What has taken too long.
    pub fn give_up(&mut self, now: Time) -> Option<(T, GivenUp)> {
        if self.gives_up_at()? > now {
            return None;
        }
        let errand = self.queue.pop_front()?;
        self.in_flight = None;
        Some((errand.what_for, GivenUp))
    }

    /// When it next has something to do without an event.
    pub fn deadline(&self) -> Option<Time> {
        let until = self.gives_up_at()?;
        let waits = self.in_flight.is_some() || self.is_connecting;
        let sends = if waits { Time::NEVER } else { self.not_before };
        Some(sends.min(until)).filter(|at| *at != Time::NEVER)
    }
}
