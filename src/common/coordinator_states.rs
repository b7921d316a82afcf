//! Types that the coordinators report: the state of a transaction, and the reason why a consumer group rebalances.

/// The state of a transactional id's transaction (`TransactionState`).
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum TransactionState {
    /// The transactional id has a producer, but no transaction yet.
    Empty = 0,
    /// A transaction is open and has partitions.
    Ongoing = 1,
    /// The commit is decided, and the coordinator is sending commit markers.
    PrepareCommit = 2,
    /// The abort is decided, and the coordinator is sending abort markers.
    PrepareAbort = 3,
    /// All partitions of the transaction have their commit marker.
    CompleteCommit = 4,
    /// All partitions of the transaction have their abort marker.
    CompleteAbort = 5,
    /// The transactional id has expired. This state is never written to the transaction log.
    Dead = 6,
    /// The producer is about to be fenced. This state is never written to the transaction log.
    PrepareEpochFence = 7,
}

impl TransactionState {
    /// The states that can be written to the transaction log, indexed by their numeric code.
    pub(crate) const WRITTEN: [TransactionState; 6] = [
        TransactionState::Empty,
        TransactionState::Ongoing,
        TransactionState::PrepareCommit,
        TransactionState::PrepareAbort,
        TransactionState::CompleteCommit,
        TransactionState::CompleteAbort,
    ];

    /// Returns Kafka's name for the transaction state.
    pub fn name(self) -> &'static str {
        match self {
            TransactionState::Empty => "Empty",
            TransactionState::Ongoing => "Ongoing",
            TransactionState::PrepareCommit => "PrepareCommit",
            TransactionState::PrepareAbort => "PrepareAbort",
            TransactionState::CompleteCommit => "CompleteCommit",
            TransactionState::CompleteAbort => "CompleteAbort",
            TransactionState::Dead => "Dead",
            TransactionState::PrepareEpochFence => "PrepareEpochFence",
        }
    }
}

/// The reason why a consumer group starts a rebalance.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Reason {
    /// A new member joined.
    Joined,
    /// A member rejoined with a changed subscription.
    Subscribes,
    /// The group leader rejoined, possibly because it saw a change in topic metadata.
    LeaderRejoined,
    /// A static member rejoined with a new member id.
    StaticRejoined,
    /// A member left the group.
    Left,
    /// A member sent no heartbeat for `session.timeout.ms`, or a new member's five-minute join timeout expired.
    Silent,
    /// Members joined but did not send SyncGroup in time.
    NeverSynced,
    /// The assignment could not be written to `__consumer_offsets`.
    NotStored,
    /// The session timer expired for a member that the coordinator had already removed for not rejoining in time. This
    /// happens only in releases with the bug KAFKA-7196, which do not cancel the timer of a removed member
    /// (release-dependent rule `late-member`).
    PutOut,
}

/// The reason why the epoch of a group of the consumer protocol rises.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum EpochReason {
    /// A member joined.
    Joined,
    /// A member changed its subscription.
    Subscription,
    /// A member left or was removed.
    Removed,
    /// A subscribed topic was created or deleted, or got more partitions or other racks.
    Topics,
    /// Other topics match a regular expression.
    Pattern,
    /// Most members prefer another assignor.
    Assignor,
    /// Partitions of a share group have been initialized.
    Initialized,
}
