//! What has happened outside Kafka in a system: the exchanges with its servers, and the results of its commands.

use kafka::time::Time;
use serde::{Deserialize, Serialize};
use simulator::base::part_name::PartName;
use simulator::base::programs::instance::InstanceId;
use simulator::base::programs::system::{Caller, Hit};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

#[derive(Clone, Default)]
pub(crate) struct SystemObservations {
    /// The exchanges that had an id or a fault, in the order in which that has become known.
    pub exchanges: Vec<ServerExchange>,
    /// The stores whose command has succeeded.
    pub read: BTreeSet<PartName>,
    /// The last failure of the command of each feed.
    pub refusals: BTreeMap<PartName, CommandFailure>,
    /// The last result of `check`.
    pub check: Option<Result<(), CommandFailure>>,
    /// How often the ids in a store, a stub or a feed's calls have changed.
    pub changes: u64,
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
