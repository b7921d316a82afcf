//! The safety checks of the Raft protocol of the metadata log.

super::safety_checks! {
    RaftCheck in Raft:

    /// A quorum node refuses a Fetch request that carries the id of another cluster.
    FetchFromOtherCluster,
    /// A voter refuses a Vote request whose epoch is older than its own (KIP-595).
    VoteInOldEpoch,
    /// A voter refuses a BeginQuorumEpoch or EndQuorumEpoch request whose epoch is older than its own (KIP-595).
    LeaderOfOldEpoch,
    /// The quorum leader refuses a Fetch or FetchSnapshot request whose epoch is older than its own (KIP-595).
    FetchInOldEpoch,
    /// The quorum leader refuses a Fetch or FetchSnapshot request whose epoch is newer than its own (KIP-595).
    FetchInNewerEpoch,
    /// A voter refuses a Vote request that is addressed to another directory id, as after its disk was replaced
    /// (KIP-853).
    VoteForOtherDirectory,
    /// A voter, even the leader, gives up its role and moves to the epoch of a Vote request that is newer than its own.
    VoteInNewerEpoch,
    /// A voter that has voted for one candidate refuses all others in that epoch.
    SecondVote,
    /// A voter refuses its vote to a candidate whose log ends at an older epoch or a lower offset than its own.
    VoteForShorterLog,
    /// A voter that already knows the leader of an epoch gives no vote in that epoch.
    VoteWithKnownLeader,
    /// A quorum node stops if a message names a second leader for its epoch, or wrongly names the node itself as
    /// leader.
    InconsistentLeader,
    /// A quorum node ignores the response to a request that it sent before its role changed, such as a granted pre-vote
    /// that arrives during the election.
    ResponseToFormerRole,
    /// A quorum node ignores a response whose epoch is older than its own.
    ResponseFromOldEpoch,
    /// A follower truncates its metadata log to the point at which the leader says that it diverges (KIP-595).
    FollowerTruncation,
    /// A follower stops instead of truncating metadata records that it knows to be committed.
    TruncationBelowHighWatermark,
    /// A voter flushes fetched records before its next Fetch request acknowledges them.
    FollowerFlush,
    /// A follower limits the high watermark that it takes from the leader to its own log end offset.
    HighWatermarkBeyondLogEnd,
    /// A follower keeps its high watermark if the leader reports a lower one.
    LowerHighWatermarkOnFollower,
    /// The quorum leader neither counts nor serves a fetch whose offset and last epoch do not match its log (KIP-595).
    DivergentFetch,
    /// The quorum leader sends a snapshot id to a replica whose log ends before the leader's log starts (KIP-630).
    FetchBeforeLogStart,
    /// The quorum leader resigns if a majority of the voters has not fetched for 1.5 fetch timeouts (KAFKA-15489).
    CheckQuorum,
    /// A quorum node writes a new epoch, leader or vote to disk before any other node can learn of it.
    StoredElection,
    /// The quorum leader flushes the records that it appends, because its own log counts towards the majority.
    LeaderFlush,
    /// The quorum leader keeps its high watermark if the offset that a majority has reached falls, as after a change of
    /// voters.
    LowerHighWatermarkOnLeader,
    /// A new quorum leader activates its controller only after it has delivered all records of earlier epochs.
    LeaderBeforeCatchUp,
    /// The quorum leader commits a record only when a majority of the voters has it.
    CommitWithoutMajority,
    /// The quorum leader commits nothing until a majority of the voters has a record of its own epoch.
    CommitOfOldEpoch,
    /// The quorum leader treats a node with a voter's id but another directory id as an observer, whose fetches commit
    /// nothing (KIP-853).
    FetchFromOtherDirectory,
    /// A candidate becomes the quorum leader only when a majority of the voters has voted for it.
    ElectionWithoutMajority,
    /// A node that was the quorum leader before it restarted resigns, and does not lead again in that epoch.
    RestartedLeader,
    /// A starting node takes the epoch of its metadata log if the `quorum-state` file has an older one.
    ElectionOlderThanLog,
    /// The quorum leader refuses to add or remove a voter while it handles another such request (KIP-853).
    ConcurrentVoterChange,
    /// A new quorum leader refuses to add or remove a voter until it has committed a record of its epoch (KIP-853).
    VoterChangeBeforeCommit,
    /// The quorum leader refuses to add or remove a voter while the last voter set is not committed (KIP-853).
    UncommittedVoterChange,
    /// The quorum leader refuses to add a voter whose node id is already in the voter set (KIP-853).
    DuplicateVoter,
    /// The quorum leader refuses to remove the only voter.
    RemovalOfLastVoter,
    /// The quorum leader reports a voter change as successful only when it is committed (KIP-853).
    VoterChangeResponse,
    /// A quorum leader that has removed itself from the voters resigns when that change is committed (KIP-853).
    RemovedLeader,
    /// The quorum leader refuses to add a voter that has not caught up with its log (KIP-853).
    LaggingNewVoter,
    /// A follower that truncates a voter set from its log returns to the previous voter set (KIP-853).
    TruncatedVoterSet,
    /// The quorum leader refuses to raise `kraft.version` while it does not know the directory id of every voter.
    UpgradeWithoutDirectory,
    /// A follower discards a snapshot chunk that belongs to another snapshot or position than it asked for (KIP-630).
    WrongSnapshotChunk,
    /// A quorum node flushes a snapshot before it gives the file its final name.
    SnapshotFlush,
    /// A quorum node refuses to load a snapshot in which a batch fails its CRC check.
    CorruptSnapshot,
    /// A quorum node refuses to load a snapshot that does not end with a footer record.
    SnapshotWithoutFooter,
    /// A quorum node discards its metadata log if its latest snapshot is ahead of that log (KIP-630).
    LogBehindSnapshot,
}
