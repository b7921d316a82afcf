//! The system around the user's services: how far it has started, the exchanges with its servers, and their faults.

use super::instance::{InstanceFault, InstanceId};
use crate::base::part_name::PartName;
use kafka::time::{Micros, Time};
use serde::{Deserialize, Serialize};
use std::fmt;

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
    /// The servers are ready, and the feed begins without any service, to show whether the test can fail.
    WithoutServices,
}

/// A time in which the feeds send. The numbers of their ids continue from one to the next.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Round {
    /// Before the faults, until the service has shown that it works.
    WarmUp,
    /// The time of the faults.
    Main,
    /// A few ids after the faults, which show that the service still works.
    Last,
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
    /// Run the commands of the feeds.
    Feed(Round),
    Outage {
        server: PartName,
        outage: Outage,
        until: Time,
    },
    /// Make the rest of the feeds, and the ends of the current outages, later by this time.
    Postpone(Micros),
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
    pub(crate) fn direction(self) -> Direction {
        match self {
            Hit::Exchange(ExchangeFault::Lose(direction) | ExchangeFault::Delay(direction, _)) => direction,
            Hit::Exchange(ExchangeFault::Answer503) => Direction::Request,
            Hit::Caller(_) => Direction::Reply,
        }
    }
}
