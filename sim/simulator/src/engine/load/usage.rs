//! The measurements of a broker with hardware limits: how its threads and hardware spent their time, and how long each
//! request took.

use kafka::ids::NodeId;
use kafka::messages::ApiKey;
use kafka::time::{Micros, Time};

/// What a thread is doing.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub(crate) enum Activity {
    /// The thread waits for work.
    #[default]
    Idle,
    /// The thread runs on a core, or waits for one.
    Cpu,
    /// The thread waits for the disk.
    Disk,
    /// A request handler thread waits for the lock of a log, or a network thread for room in the request queue.
    Blocked,
}

/// A quantity for each [`Activity`]: a number of threads, or their time in microseconds.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub struct ByActivity {
    pub idle: u64,
    pub cpu: u64,
    pub disk: u64,
    pub blocked: u64,
}

impl ByActivity {
    pub(super) fn add(&mut self, activity: Activity, amount: u64) {
        *match activity {
            Activity::Idle => &mut self.idle,
            Activity::Cpu => &mut self.cpu,
            Activity::Disk => &mut self.disk,
            Activity::Blocked => &mut self.blocked,
        } += amount;
    }

    /// Returns the sum over all activities.
    pub fn total(self) -> u64 {
        self.idle + self.cpu + self.disk + self.blocked
    }
}

/// The use of a thread pool.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub struct PoolUsage {
    /// How many threads have each activity now.
    pub threads: ByActivity,
    /// The time that all threads together have spent in each activity, in microseconds.
    pub time: ByActivity,
}

/// The use of the cores, the disk, or one direction of the network interface.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub struct ResourceUsage {
    /// The time that the resource was in use, summed over the cores.
    pub busy: Micros,
    /// The time that the resource could have been in use, summed over the cores.
    pub capacity: Micros,
    /// The time that work was delayed because other work used the resource.
    pub waited: Micros,
}

/// The use of a broker's threads and machine. Times and totals count from `since`.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub struct Usage {
    /// The time at which the broker started, or at which its machine was first described if that was later.
    pub since: Time,
    /// The request handler threads (`num.io.threads`), without the thread of a control plane listener.
    pub handlers: PoolUsage,
    /// The network threads (`num.network.threads`), without the thread of a control plane listener.
    pub network_threads: PoolUsage,
    /// The time that all replica fetcher threads together have spent on Fetch responses.
    pub fetchers_busy: Micros,
    pub cores: ResourceUsage,
    pub disk: ResourceUsage,
    pub network_in: ResourceUsage,
    pub network_out: ResourceUsage,
    /// The number of requests in the request queue now.
    pub request_queue: u64,
    /// The number of responses that wait for a network thread now.
    pub response_queue: u64,
    /// The number of connections that the broker has accepted and not closed.
    pub connections: u64,
    /// The number of connection attempts that were dropped because the listen backlog was full.
    pub dropped_connection_attempts: u64,
    /// The number of log bytes that were read from the disk because they were not in the page cache.
    pub cold_bytes: u64,
    /// The number of log bytes in the page cache that are not yet on the disk now.
    pub dirty_bytes: u64,
}

/// The parts of one request's `TotalTimeMs`.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct RequestTimes {
    /// The API of the request, or `None` for the ApiVersions request of a new connection.
    pub api: Option<ApiKey>,
    /// The node that sent the request.
    pub client: NodeId,
    /// Whether the request is a Fetch request of a follower.
    pub is_from_follower: bool,
    /// The time until a network thread had read the request, from its arrival or from the previous response on its
    /// connection. `TotalTimeMs` does not include it.
    pub unread: Micros,
    /// `RequestQueueTimeMs`.
    pub request_queue: Micros,
    /// `LocalTimeMs`.
    pub local: Micros,
    /// `RemoteTimeMs`.
    pub remote: Micros,
    /// `ResponseQueueTimeMs`.
    pub response_queue: Micros,
    /// `ResponseSendTimeMs`.
    pub response_send: Micros,
}

impl RequestTimes {
    /// Returns `TotalTimeMs`.
    pub fn total(&self) -> Micros {
        self.request_queue + self.local + self.remote + self.response_queue + self.response_send
    }
}

/// A duration that was measured for the metrics of a broker with hardware limits.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum Measurement {
    /// The broker has sent the last byte of a response.
    Request(RequestTimes),
    /// The broker has flushed log segments, which took this long.
    Flush(Micros),
}

/// A request that waits in the request queue, or that a handler thread is working on.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct PendingRequest {
    pub client: NodeId,
    /// The API of the request. `None` for the ApiVersions request of a new connection.
    pub api: Option<ApiKey>,
    pub is_queued: bool,
    /// The time at which the request entered the queue, or at which the thread took it.
    pub since: Time,
}
