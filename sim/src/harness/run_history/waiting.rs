//! What the instances have done while a service made no progress: their requests, and the ones that they waited for.

use kafka::collections::SortedMap;
use kafka::error::ErrorCode;
use kafka::ids::{Offset, TopicPartition};
use kafka::messages::ApiKey;
use kafka::time::{Micros, Time};
use simulator::base::part_name::PartName;
use simulator::base::real_programs::instance::InstanceId;
use std::ops::Range;
use std::sync::Arc;

/// A stall, a delay or a crash loop.
#[derive(Clone, Debug)]
pub(crate) struct Standstill {
    pub period: Range<Time>,
    /// The partition whose records wait, if one is known.
    pub partition: Option<TopicPartition>,
}

pub(crate) struct Waiting {
    pub standstill: Standstill,
    /// The instances that have sent a request by the end of the period.
    pub instances: SortedMap<InstanceId, Activity>,
    /// For each group, the last member that was assigned the partition by the end of the period.
    pub owners: SortedMap<Arc<str>, Owner>,
}

/// The result of a request. It is `None` if no response has reached the instance.
pub(crate) type Outcome = Option<Result<(), ErrorCode>>;

/// What one instance has done.
#[derive(Default)]
pub(crate) struct Activity {
    /// Its requests in the period, by their API and their outcome.
    pub tallies: SortedMap<(ApiKey, Outcome), Tally>,
    /// The last request of each API by the end of the period.
    pub latest: SortedMap<ApiKey, (Sent, Outcome)>,
    /// The longest part of the period in which it has sent no request to a broker.
    pub silence: Range<Time>,
    /// The requests for which it has waited long during the period.
    pub waits: Vec<RequestWait>,
    /// Its last Fetch request for the partition by the end of the period.
    pub fetch: Option<LastFetch>,
    /// Its requests to each server of the system in the period.
    pub calls: SortedMap<PartName, Calls>,
}

/// When and where a request was sent.
#[derive(Clone, Debug)]
pub(crate) struct Sent {
    pub at: Time,
    pub broker: Arc<str>,
}

pub(crate) struct Tally {
    pub count: u64,
    pub first: Time,
    pub last: Sent,
}

pub(crate) struct RequestWait {
    pub api: ApiKey,
    pub sent: Sent,
    /// The time until the response, the end of the connection, or the end of the run.
    pub waited: Micros,
    pub outcome: Outcome,
    /// The reason that has held for the longest time. Only the simulated cluster has one.
    pub reason: Option<String>,
}

pub(crate) struct LastFetch {
    pub sent: Sent,
    pub offset: Offset,
    /// The error that the response has had for the partition.
    pub error: Option<ErrorCode>,
}

pub(crate) struct Owner {
    pub instance: InstanceId,
    pub assigned_at: Time,
    pub release: Option<Release>,
}

/// How a member has given a partition up.
#[derive(Copy, Clone)]
pub(crate) enum Release {
    /// Its next assignment has lacked the partition.
    Revoked(Time),
    Left(Time),
}

/// The requests of one instance to one server.
pub(crate) struct Calls {
    pub count: u64,
    pub first: Time,
    pub last: Time,
    /// The method and the path of the last one, if it is HTTP.
    pub subject: Option<String>,
    /// The number of replies, and the status of the last one if it is HTTP.
    pub replies: u64,
    pub status: Option<String>,
}
