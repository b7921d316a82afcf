//! The state of a transaction, and the reason for a group's rebalance.

/// How far the transaction of an id is (`TransactionState`).
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum TransactionState {
    /// It has a producer, and no transaction yet.
    Empty = 0,
    /// It has partitions.
    Ongoing = 1,
    /// It is to be committed, and partitions are being told.
    PrepareCommit = 2,
    /// It is to be aborted, and partitions are being told.
    PrepareAbort = 3,
    /// All partitions know that it is committed.
    CompleteCommit = 4,
    /// All partitions know that it is aborted.
    CompleteAbort = 5,
    /// The id has expired. Never written.
    Dead = 6,
    /// Its producer is about to be fenced. Never written.
    PrepareEpochFence = 7,
}

impl TransactionState {
    /// Those that stand in the log.
    pub(crate) const WRITTEN: [TransactionState; 6] = [
        TransactionState::Empty,
        TransactionState::Ongoing,
        TransactionState::PrepareCommit,
        TransactionState::PrepareAbort,
        TransactionState::CompleteCommit,
        TransactionState::CompleteAbort,
    ];

    /// Kafka's name of it.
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

/// Why a rebalance begins.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Reason {
    /// A new member.
    Joined,
    /// A member joins anew, and subscribes otherwise.
    Subscribes,
    /// The leader joins anew: it may have seen topics change.
    LeaderRejoined,
    /// A static member is back under a new id.
    StaticRejoined,
    /// A member has left.
    Left,
    /// A member was silent for `session.timeout.ms`; a new one for five minutes.
    Silent,
    /// Members have joined and did not ask for their assignment.
    NeverSynced,
    /// The assignment could not be written.
    NotStored,
    /// The session of a member has ended that was put out before (rule `late-member`).
    PutOut,
}
