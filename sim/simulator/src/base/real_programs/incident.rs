//! What has happened to the clients and the instances of a run: the faults that have hit them, and the instances' own
//! starts and exits.

use super::instance::{Exit, InstanceId};
use super::system::{Caller, ExchangeFault, Outage};
use crate::base::facts::Side;
use crate::base::part_name::PartName;
use kafka::era::Era;
use kafka::error::ErrorCode;
use kafka::messages::ApiKey;
use kafka::time::{Micros, Time};
use std::sync::Arc;

/// A point in the exchange of a request: before it arrives ([`Side::Request`]), or after it has succeeded.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Moment {
    pub side: Side,
    pub api: ApiKey,
}

/// Something that has happened to a client or an instance.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Incident {
    pub at: Time,
    /// The instance that it concerns, if the client belongs to one.
    pub instance: Option<InstanceId>,
    pub what: What,
    /// The request at which a fault was aimed.
    pub moment: Option<Moment>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum What {
    Started,
    Added,
    Killed,
    LostPower,
    /// The instance has received SIGTERM.
    Terminated,
    /// The instance was killed, because it had not exited in time after SIGTERM.
    KilledAfterGrace,
    Paused,
    Resumed,
    /// The instance has exited after SIGTERM.
    Stopped(Exit),
    /// The instance has exited by itself.
    Exited(Exit),
    /// A request has received an injected error. Only the first request of each step is listed.
    Refused {
        api: ApiKey,
        error: ErrorCode,
        is_executed: bool,
        /// Whether only some partitions of a request get the error.
        is_partial: bool,
    },
    Evicted {
        group: Arc<str>,
    },
    Fenced {
        transactional_id: Arc<str>,
    },
    TimedOut {
        transactional_id: Arc<str>,
    },
    /// A fault has hit an exchange with a server of the system.
    Disturbed {
        caller: Caller,
        server: PartName,
        fault: ExchangeFault,
    },
    /// A server of the system is unavailable for a time, from now on.
    Unavailable {
        server: PartName,
        outage: Outage,
        span: Micros,
    },
}

impl What {
    /// Returns false for what an instance does by itself, and for its start.
    pub fn is_fault(&self) -> bool {
        !matches!(self, What::Started | What::Exited(_))
    }

    /// Returns whether a process of an instance has begun.
    pub fn is_start(&self) -> bool {
        matches!(self, What::Started | What::Added)
    }

    /// Returns whether the process of an instance has ended.
    pub fn is_ending(&self) -> bool {
        matches!(
            self,
            What::Killed | What::LostPower | What::KilledAfterGrace | What::Stopped(_) | What::Exited(_)
        )
    }
}

impl Incident {
    /// Returns the incident as a clause, such as `instance 1 is KILLED just after its OffsetCommit request`. `client`
    /// names a client that belongs to no instance.
    pub fn text(&self, client: &str, era: &Era) -> String {
        let who = self.instance.map_or(client.to_owned(), |instance| instance.to_string());
        let clause = match &self.what {
            What::Started => format!("{who} starts"),
            What::Added => format!("{who} is added"),
            What::Killed => format!("{who} is KILLED"),
            What::LostPower => format!("{who} LOSES POWER"),
            What::Terminated => format!("{who} receives SIGTERM"),
            What::KilledAfterGrace => format!("{who} is KILLED, because it has not exited after SIGTERM"),
            What::Paused => format!("{who} is PAUSED"),
            What::Resumed => format!("{who} continues"),
            What::Stopped(exit) => format!("{who} stops with {exit}"),
            What::Exited(exit) if exit.is_success() => format!("{who} exits with {exit}"),
            What::Exited(exit) => format!("{who} EXITS with {exit}"),
            What::Refused { api, error, is_executed, is_partial } => format!(
                "Trial injects {error} for {part}{api} requests, which {how}",
                part = if *is_partial { "one partition of " } else { "" },
                api = api.name_in(era),
                error = error.name(era),
                how = if *is_executed { "the broker still executes" } else { "the broker does not execute" }
            ),
            What::Evicted { group } => format!("{who} is EVICTED from group {group}"),
            What::Fenced { transactional_id } => {
                format!("{who} is FENCED (transactional id {transactional_id})")
            }
            What::TimedOut { transactional_id } => {
                format!("the transaction of {who} TIMES OUT (transactional id {transactional_id})")
            }
            What::Disturbed { caller, server, fault } => {
                format!("{caller} sends a request to {server}, {fault}")
            }
            What::Unavailable { server, outage: Outage::Refusing, span } => {
                format!("{server} CLOSES its connections, and refuses new ones for {} ms", span.millis())
            }
            What::Unavailable { server, outage: Outage::Killed, span } => {
                format!("{server} is KILLED, and started again after {} ms", span.millis())
            }
        };
        match self.moment {
            None => clause,
            Some(Moment { side: Side::Request, api }) => {
                format!("{clause}, before its {} request arrives", api.name_in(era))
            }
            Some(Moment { side: Side::Response, api }) => {
                format!("{clause}, just after its {} request has succeeded", api.name_in(era))
            }
        }
    }
}
