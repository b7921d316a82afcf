//! The user's system around its services, as the cluster sees it: how far it has started, and the faults of its
//! servers.
//!
//! The servers run outside the simulation. The harness reports each [`Transfer`] between a caller and a server, and
//! learns here which fault it gets. So these faults are steps, and a replay repeats them.

use super::World;
use super::faults::Code;
use super::incidents::What;
use super::instances::{InstanceFault, InstanceId};
use crate::base::facts::MessageRuleId;
use crate::base::part_name::PartName;
use crate::engine::net::rules::Effects;
use kafka::collections::SortedSet;
use kafka::ids::NodeId;
use kafka::time::{Micros, Time};
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::fmt;

/// How long a fault waits for the exchanges that follow one with an id. Then it waits for the next id instead, because
/// the caller may have ended, or may send nothing more.
const LONGEST_PURSUIT: Micros = Micros(2_000_000);

/// How far a system has started.
#[derive(Copy, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Debug, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Stage {
    #[default]
    Beginning,
    /// The servers are ready, and the set-up commands have ended.
    Prepared,
    /// Also the services that have a port listen on it.
    Listening,
}

/// The way in which a server is unavailable.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Outage {
    Refusing,
    Killed,
}

/// What the harness must do for a step.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum SystemOrder {
    /// Start the servers, and run the set-up commands.
    Prepare,
    /// Begin to run the commands of the feeds.
    Feed,
    Outage {
        server: PartName,
        outage: Outage,
        until: Time,
    },
}

/// Who has connected to a server.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Caller {
    Instance(InstanceId),
    /// The command of this feed.
    Feed(PartName),
}

impl fmt::Display for Caller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Caller::Instance(instance) => instance.fmt(f),
            Caller::Feed(feed) => feed.fmt(f),
        }
    }
}

#[derive(Copy, Clone, PartialEq, Eq, Debug, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Direction {
    Request,
    Reply,
}

/// Bytes that are about to pass between a caller and a server. No protocol is known, so an *exchange* is what the
/// caller sends until the server replies, with what the server sends until the caller continues.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct Transfer {
    pub connection: u64,
    pub caller: Caller,
    /// The server or the service that has declared the port.
    pub server: PartName,
    /// The instance that has accepted the connection, if the port is a service's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub callee: Option<InstanceId>,
    pub direction: Direction,
    /// Whether the bytes begin the request or the reply. Later ones are reported only if they have ids.
    pub is_first: bool,
    pub is_http: bool,
    /// The method and path of an HTTP request, the status of its response, or the first word of an SQL statement.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subject: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ids: Vec<Box<str>>,
}

impl Transfer {
    /// Returns whether a fault may hit the transfer. A feed that writes to a server is not under test.
    pub fn is_under_test(&self) -> bool {
        matches!(self.caller, Caller::Instance(_)) || self.callee.is_some()
    }

    pub fn begins_exchange(&self) -> bool {
        self.direction == Direction::Request && self.is_first
    }
}

/// What happens to the bytes of one exchange.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ExchangeFault {
    /// The bytes do not arrive, and the connection is closed.
    Lose(Direction),
    /// The bytes, and all that follow them, arrive later.
    Delay(Direction, Micros),
    /// The server does not get the request, and the caller gets the HTTP status 503.
    Answer503,
}

/// Writes a clause that follows the mention of a request.
impl fmt::Display for ExchangeFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ExchangeFault::Lose(Direction::Request) => f.write_str("but the request is LOST"),
            ExchangeFault::Lose(Direction::Reply) => f.write_str("but the reply is LOST"),
            ExchangeFault::Delay(Direction::Request, by) => {
                write!(f, "but the request is DELAYED by {} ms", by.millis())
            }
            ExchangeFault::Delay(Direction::Reply, by) => {
                write!(f, "but the reply is DELAYED by {} ms", by.millis())
            }
            ExchangeFault::Answer503 => f.write_str("but gets a 503 that Trial injects"),
        }
    }
}

/// What a step does at an exchange.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Hit {
    Exchange(ExchangeFault),
    /// This fault hits the caller when the reply arrives.
    Caller(InstanceFault),
}

impl Hit {
    fn direction(self) -> Direction {
        match self {
            Hit::Exchange(ExchangeFault::Lose(direction) | ExchangeFault::Delay(direction, _)) => direction,
            Hit::Exchange(ExchangeFault::Answer503) => Direction::Request,
            Hit::Caller(_) => Direction::Reply,
        }
    }
}

/// A fault that waits for an exchange with a server.
#[derive(Clone, Debug)]
pub struct Waiting {
    rule: MessageRuleId,
    server: PartName,
    hit: Hit,
    /// The number of the caller's exchanges from the next one with an id. `None` is the next exchange of any kind.
    after_id: Option<u8>,
    /// How far the fault has come towards its exchange, and since when.
    pursuit: Option<(Pursuit, Time)>,
}

#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Pursuit {
    /// The fault's exchange is this many exchanges of a caller ahead.
    Ahead(Caller, u8),
    /// It is the current one of this connection.
    At(u64),
}

impl Waiting {
    /// Returns whether the fault hits this transfer.
    pub fn reaches(&mut self, transfer: &Transfer, now: Time) -> bool {
        let here = Pursuit::At(transfer.connection);
        let earlier = self.pursuit.filter(|(_, since)| now <= *since + LONGEST_PURSUIT);
        let next = match (earlier.map(|(pursuit, _)| pursuit), self.after_id) {
            (Some(Pursuit::Ahead(caller, left)), _)
                if caller == transfer.caller && transfer.begins_exchange() =>
            {
                Some(if left == 1 { here } else { Pursuit::Ahead(caller, left - 1) })
            }
            (Some(_), _) => None,
            (None, None) => transfer.begins_exchange().then_some(here),
            (None, Some(_)) if transfer.ids.is_empty() => None,
            // The request of an exchange whose reply has the id is already gone.
            (None, Some(0))
                if transfer.direction == Direction::Reply && self.hit.direction() == Direction::Request =>
            {
                Some(Pursuit::Ahead(transfer.caller, 1))
            }
            (None, Some(0)) => Some(here),
            (None, Some(distance)) => Some(Pursuit::Ahead(transfer.caller, distance)),
        };
        self.pursuit = next.map(|pursuit| (pursuit, now)).or(earlier);
        let is_reached = self.pursuit.is_some_and(|(pursuit, _)| pursuit == here)
            && transfer.direction == self.hit.direction();
        if is_reached {
            self.pursuit = None;
        }
        is_reached
    }
}

/// Most runs have no system, and never change this.
#[derive(Clone, Default, Debug)]
pub struct System {
    pub stage: Stage,
    /// Whether the services may have nothing to send before the feed, because they wait for its commands.
    pub(crate) may_start_silently: bool,
    orders: VecDeque<SystemOrder>,
    /// The faults that can still apply, oldest first.
    waiting: Vec<Waiting>,
    applied: SortedSet<MessageRuleId>,
    /// The number of faults so far that wait for an exchange.
    added: usize,
    /// The time by which all outages and delays so far will have ended.
    pub faults_end: Time,
}

impl System {
    pub(crate) fn order(&mut self, order: SystemOrder) {
        self.orders.push_back(order);
    }

    /// Takes the oldest order that the harness has not seen.
    pub fn next_order(&mut self) -> Option<SystemOrder> {
        self.orders.pop_front()
    }

    pub(crate) fn has_applied(&self, rule: MessageRuleId) -> bool {
        self.applied.contains(&rule)
    }

    pub(super) fn remove(&mut self, rule: MessageRuleId) {
        self.waiting.retain(|waiting| waiting.rule != rule);
    }

    pub(super) fn effects(&self) -> Effects {
        let applied = self.applied.len();
        Effects { added: self.added, applied, waiting: self.waiting.len(), messages: applied as u64 }
    }
}

impl World {
    /// Adds a fault that waits for an exchange. [`World::remove_message_rule`] removes it.
    pub(crate) fn add_exchange_fault(
        &mut self,
        server: PartName,
        hit: Hit,
        after_id: Option<u8>,
    ) -> MessageRuleId {
        let event = self.fault(Code::AddRequestFault, NodeId::ZOOKEEPER, &[]);
        self.kernel.hash.put_bytes(format!("{server} {hit:?} {after_id:?}").as_bytes());
        let rule = self.kernel.network.rules.new_id();
        self.system.waiting.push(Waiting { rule, server, hit, after_id, pursuit: None });
        self.system.added += 1;
        self.finish(event);
        rule
    }

    pub(crate) fn begin_outage(&mut self, server: PartName, outage: Outage, span: Micros) {
        let until = self.now() + span;
        self.kernel.hash.put_bytes(format!("{server} {outage:?} {}", span.0).as_bytes());
        self.system.faults_end = self.system.faults_end.max(until);
        self.system.order(SystemOrder::Outage { server, outage, until });
        self.add_incident((None, ""), What::Unavailable { server, outage, span }, None);
    }

    /// Notes that the system has started further.
    ///
    /// Internal: not covered by the compatibility promise.
    #[doc(hidden)]
    pub fn reach_stage(&mut self, stage: Stage) {
        self.system.stage = stage;
        if stage == Stage::Listening && self.system.may_start_silently {
            self.instances.first_request.get_or_insert(self.nodes.now);
        }
    }

    /// Applies the first fault that waits for a transfer, and returns it.
    ///
    /// Internal: not covered by the compatibility promise.
    #[doc(hidden)]
    pub fn on_transfer(&mut self, transfer: &Transfer) -> Option<Hit> {
        let now = self.now();
        let Transfer { caller, server, direction, ids, .. } = transfer;
        self.hash_of_service(format!("{} {caller} {server} {direction:?} {ids:?}", now.0).as_bytes());
        let instance = match *caller {
            Caller::Instance(instance) => Some(instance),
            Caller::Feed(_) => None,
        };
        if let Some(instance) = instance {
            self.instances.on_contact(instance, now);
        }
        let running = instance.filter(|instance| self.instances.running().any(|one| one == *instance));
        let concerns = |waiting: &Waiting| match waiting.hit {
            _ if waiting.server != *server || !transfer.is_under_test() => false,
            Hit::Exchange(ExchangeFault::Answer503) => transfer.is_http,
            Hit::Exchange(_) => true,
            Hit::Caller(_) => running.is_some(),
        };
        let position = self
            .system
            .waiting
            .iter_mut()
            .position(|waiting| concerns(waiting) && waiting.reaches(transfer, now))?;
        let Waiting { rule, hit, .. } = self.system.waiting.remove(position);
        self.system.applied.insert(rule);
        match hit {
            Hit::Caller(fault) => self.hit_instance(running.expect("the caller is running"), fault, None),
            Hit::Exchange(fault) => {
                if let ExchangeFault::Delay(_, by) = fault {
                    self.system.faults_end = self.system.faults_end.max(now + by);
                }
                self.add_incident(
                    (instance, ""),
                    What::Disturbed { caller: *caller, server: *server, fault },
                    None,
                );
            }
        }
        Some(hit)
    }
}
