//! The things that a wait can depend on.

use kafka::endpoint::Listener;
use kafka::ids::{NodeId, TopicPartition};

macro_rules! cause_kinds {
    ($($(#[$comment:meta])* $kind:ident = $name:literal,)*) => {
        /// What a wait depends on at one moment.
        #[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
        pub enum CauseKind {
            $($(#[$comment])* $kind,)*
        }

        impl CauseKind {
            /// Returns the name of the kind in JSON.
            pub fn name(self) -> &'static str {
                match self {
                    $(CauseKind::$kind => $name,)*
                }
            }
        }
    };
}

cause_kinds! {
    /// The leader is lost, and its session has not ended.
    LeaderSession = "leader-session",
    /// A member of the ISR is lost, and its session has not ended.
    FollowerSession = "follower-session",
    /// A restarted broker cannot register until the session of its former process has ended.
    FormerSession = "former-session",
    /// The ZooKeeper-based controller is lost, and its session has not ended.
    ControllerSession = "controller-session",
    /// The next ZooKeeper-based controller has not taken over yet.
    ControllerFailover = "controller-failover",
    /// The active KRaft controller is lost, and the voters have not elected another.
    QuorumElection = "quorum-election",
    /// The metadata quorum has no majority.
    NoMajority = "no-majority",
    /// ZooKeeper does not answer.
    NoZookeeper = "no-zookeeper",
    /// The controller changes a leader or an ISR, or the brokers have not learnt that yet.
    PartitionChange = "partition-change",
    /// A replica could be elected, but the working controller does not elect it.
    MissingElection = "missing-election",
    /// The running broker that the controller has elected does not act as the leader.
    InactiveLeader = "inactive-leader",
    /// The controller has removed a lost follower from the ISR, but the leader still waits for it.
    UninformedLeader = "uninformed-leader",
    /// No broker tries to become the ZooKeeper-based controller.
    MissingController = "missing-controller",
    /// The ISR has the records, but the leader does not advance its high watermark.
    StuckHighWatermark = "stuck-high-watermark",
    /// No replica that has all committed records is available.
    NoEligibleReplica = "no-eligible-replica",
    /// The partition has only one replica, which is not available.
    SingleReplica = "single-replica",
    /// The KRaft controller has not made its periodic unclean election yet.
    UncleanElection = "unclean-election",
    /// The partition does not exist.
    MissingPartition = "missing-partition",
    /// A starting broker loads its logs.
    LogLoading = "log-loading",
    /// A running broker is not registered, or is fenced.
    BrokerStart = "broker-start",
    /// A broker shuts down.
    BrokerShutdown = "broker-shutdown",
    /// The log directory of the leader has failed.
    FailedDirectory = "failed-directory",
    /// The ISR is below `min.insync.replicas`, and no other replica is available.
    SmallIsr = "small-isr",
    /// The ISR is below `min.insync.replicas` until a follower has caught up.
    CatchUp = "catch-up",
    /// A follower that is needed is throttled.
    ReplicationThrottle = "replication-throttle",
    /// A member of the ISR does not fetch, and the leader has not removed it yet.
    LaggingFollower = "lagging-follower",
    /// A follower that is needed has received an error, and waits before it fetches again.
    FetcherBackoff = "fetcher-backoff",
    /// The leader holds a follower's Fetch request, which lacks the partition or asks for more bytes.
    FollowerFetchWait = "follower-fetch-wait",
    /// A member of the ISR has no message on its way. A part has one of the neighbouring kinds instead, by its length.
    SilentFollower = "silent-follower",
    /// A member of the ISR fetches the records.
    Replication = "replication",
    /// A thread waits for its disk.
    SlowDisk = "slow-disk",
    /// A request waits for a broker's threads or hardware.
    BusyBroker = "busy-broker",
    /// A message is on its way.
    Network = "network",
    /// A step holds a message back.
    HeldMessage = "held-message",
    /// The client is above a quota.
    Quota = "quota",
    /// A request gets no response.
    RequestTimeout = "request-timeout",
    /// A broker that is no longer the leader holds a request.
    FormerLeader = "former-leader",
    /// A connection attempt gets no answer.
    ConnectionSetup = "connection-setup",
    /// The client waits before it connects again.
    ReconnectBackoff = "reconnect-backoff",
    /// The network between the client and a working broker is cut.
    Unreachable = "unreachable",
    /// The link works again, and TCP waits for its next retransmission.
    Retransmission = "retransmission",
    /// The link loses packets, which TCP retransmits.
    PacketLoss = "packet-loss",
    /// The connections to one listener of a working server are blocked.
    BlockedListener = "blocked-listener",
    /// A broker advertises a host that does not lead to it.
    WrongListener = "wrong-listener",
    /// A process has a server's former address in its DNS cache.
    CachedAddress = "cached-address",
    /// DNS, a node's metadata or its network client still has an address that no machine has.
    VacantAddress = "vacant-address",
    /// Another node answers at a server's former address.
    WrongBroker = "wrong-broker",
    /// The lookup of a server's name fails.
    DnsOutage = "dns-outage",
    /// A broker runs, but the way in for clients does not lead to it yet.
    NotReady = "not-ready",
    /// The client waits before it asks for metadata again.
    MetadataBackoff = "metadata-backoff",
    /// The client has no reason to ask for metadata yet.
    MetadataAge = "metadata-age",
    /// The client gets its metadata from a broker that the controller does not reach.
    OutdatedBroker = "outdated-broker",
    /// No broker that the client knows is available.
    NoKnownBroker = "no-known-broker",
    /// The client ignores metadata with an older leader epoch.
    OlderEpoch = "older-epoch",
    /// The client waits before it retries a request.
    RetryBackoff = "retry-backoff",
    /// A broker keeps answering with an error.
    RepeatedError = "repeated-error",
    /// A batch waits for more records.
    Linger = "linger",
    /// The client's process is paused.
    PausedClient = "paused-client",
    /// The client waits for a request to a working coordinator, or for a producer id.
    CoordinatorRequest = "coordinator-request",
    /// A coordinator loads its partition.
    CoordinatorLoading = "coordinator-loading",
    /// A member has not given up a coordinator that is lost.
    FormerCoordinator = "former-coordinator",
    /// A transaction coordinator writes the markers of a transaction.
    Markers = "markers",
    /// A running producer has not ended its transaction.
    OpenTransaction = "open-transaction",
    /// The producer of an open transaction is lost.
    AbandonedTransaction = "abandoned-transaction",
    /// A transaction has timed out, and the coordinator's periodic check has not aborted it yet.
    TimedOutTransaction = "timed-out-transaction",
    /// A partition has an open transaction that no coordinator will end.
    HangingTransaction = "hanging-transaction",
    /// No running consumer of the reader wants the partition.
    NoConsumer = "no-consumer",
    /// The consumers are outside their group, and join it only with their next `poll`.
    NoMember = "no-member",
    /// A member has received a fatal error, and does not join its group again.
    FailedMember = "failed-member",
    /// A member of the group is lost, and its session has not ended.
    MemberSession = "member-session",
    /// The coordinator of an empty group waits for more members.
    InitialDelay = "initial-delay",
    /// A member learns of a rebalance only with its next heartbeat.
    HeartbeatInterval = "heartbeat-interval",
    /// A rebalance waits for a member that does not call `poll`.
    LateMember = "late-member",
    /// The members and the coordinator exchange the requests of a rebalance.
    Rebalance = "rebalance",
    /// The group is stable, but has not assigned the partition.
    Unassigned = "unassigned",
    /// The application processes the record, or earlier ones.
    Processing = "processing",
    /// The application does not call `poll`.
    NotPolling = "not-polling",
    /// The application has paused the partition.
    PausedPartition = "paused-partition",
    /// `poll` has thrown for the partition, or the position is past the record.
    NoPosition = "no-position",
    /// The broker holds a Fetch request until it has enough data.
    FetchWait = "fetch-wait",
    /// The state of the nodes shows no cause.
    Unknown = "unknown",
}

/// A [`CauseKind`], with the nodes and the partition that it concerns.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Cause {
    pub kind: CauseKind,
    /// The node that is waited for.
    pub awaited: Option<NodeId>,
    /// The node that waits for it.
    pub waiting: Option<NodeId>,
    pub partition: Option<TopicPartition>,
    /// For a cause in the network, the listener of the awaited node.
    pub listener: Option<Listener>,
}

impl From<CauseKind> for Cause {
    fn from(kind: CauseKind) -> Cause {
        Cause { kind, awaited: None, waiting: None, partition: None, listener: None }
    }
}

impl CauseKind {
    /// Returns the cause in which this node is waited for.
    pub(super) fn at(self, awaited: NodeId) -> Cause {
        Cause { awaited: Some(awaited), ..self.into() }
    }

    /// Returns the cause in which this node waits.
    pub(super) fn by(self, waiting: NodeId) -> Cause {
        Cause::from(self).by(waiting)
    }

    pub(super) fn of(self, partition: TopicPartition) -> Cause {
        Cause::from(self).of(partition)
    }
}

impl Cause {
    pub(super) fn by(self, waiting: NodeId) -> Cause {
        Cause { waiting: Some(waiting), ..self }
    }

    pub(super) fn of(self, partition: TopicPartition) -> Cause {
        Cause { partition: Some(partition), ..self }
    }
}
