//! What has happened outside Kafka in a system: the exchanges with its servers, and the results of its commands.

use kafka::collections::SortedMap;
use kafka::time::Time;
use serde::{Deserialize, Serialize};
use simulator::base::part_name::PartName;
use simulator::base::real_programs::instance::InstanceId;
use simulator::base::real_programs::system::{Caller, Hit};
use std::sync::Arc;

#[derive(Clone, Default)]
pub(crate) struct SystemObservations {
    /// The exchanges that had an id or a fault, in the order in which that has become known.
    pub exchanges: Vec<ServerExchange>,
    /// The stores whose command has succeeded, each with what its last output has shown besides the ids.
    pub read: SortedMap<PartName, Reading>,
    /// When each id has reached each store.
    pub arrivals: SortedMap<PartName, SortedMap<Box<str>, Arrival>>,
    /// The last failure of the command of each feed.
    pub refusals: SortedMap<PartName, CommandFailure>,
    /// The last result of `check`.
    pub check: Option<Result<(), CommandFailure>>,
    /// The last line that `check` has written to standard error although it has passed.
    pub check_error: Option<String>,
    /// The last error that each server has printed since the feed began. Only a run without faults has them.
    pub server_errors: SortedMap<PartName, String>,
    /// How often the ids in a store, a stub or a feed's calls have changed. Another order is no change.
    pub changes: u64,
}

/// When an id has reached an output. For a store, that is between two runs of its command.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Arrival {
    pub earliest: Time,
    pub latest: Time,
}

/// What the output of a store's command shows besides its ids.
#[derive(Clone, PartialEq, Eq, Default, Debug, Deserialize, Serialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Reading {
    /// The error that the command has printed instead of any id, although it has succeeded.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// The number of lines that it has printed before the feed, such as headings.
    pub lines_before_feed: usize,
    /// Whether the command sorts lines that begin with their ids.
    pub is_sorted_by_id: bool,
}

/// Why a command of a system has not done its work.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct CommandFailure {
    /// A clause, as in `the store rows failed with code 1`.
    pub message: String,
    /// The last lines that the command has printed.
    pub output: Vec<String>,
}

/// A line of a store, or a request to a stub.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Item {
    pub ids: Vec<Box<str>>,
    /// The line or the body is kept only if an expectation compares it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
}

/// A request to a server of the system, with its reply.
#[derive(Clone, Debug)]
pub(crate) struct ServerExchange {
    /// When the request began. If only the reply has ids: when that came.
    pub at: Time,
    pub caller: Caller,
    pub server: PartName,
    pub callee: Option<InstanceId>,
    pub subject: Option<String>,
    /// The ids in the request, and in the reply.
    pub sent: Vec<Box<str>>,
    pub received: Vec<Box<str>>,
    /// The ids of the caller's last exchange with this server that had any, if that was just before.
    pub follows: Arc<[Box<str>]>,
    pub has_reply: bool,
    /// The status of an HTTP response.
    pub status: Option<String>,
    pub hit: Option<Hit>,
}

impl ServerExchange {
    pub fn has_http_error(&self) -> bool {
        self.status.as_ref().is_some_and(|status| status.starts_with(['4', '5']))
    }
}
