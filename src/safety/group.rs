//! The safety checks of the group coordinator, for classic groups, the consumer protocol and offsets.

super::safety_checks! {
    GroupCheck in Group:

    /// A group coordinator serves no request for a group while it loads the group's partition of `__consumer_offsets`.
    RequestWhileLoading,
    /// A broker that does not lead a group's partition of `__consumer_offsets` refuses the group's requests with
    /// NOT_COORDINATOR.
    RequestToOtherBroker,
    /// A group coordinator that could not read a partition of `__consumer_offsets` serves none of its groups.
    RequestAfterFailedLoad,
    /// OffsetFetch gets COORDINATOR_LOAD_IN_PROGRESS until the coordinator has loaded the group's offsets.
    OffsetFetchWhileLoading,
    /// OffsetFetch gets NOT_COORDINATOR from a broker that does not coordinate the group, instead of an empty result.
    OffsetFetchFromOtherBroker,
    /// A broker that stops leading a partition of `__consumer_offsets` unloads its groups and fails their waiting
    /// requests.
    Resignation,
    /// A new group coordinator also loads the records above its high watermark, which its predecessor may have
    /// acknowledged.
    LoadToLogEnd,
    /// A classic group refuses a member whose `group.instance.id` a newer member has taken (KIP-345).
    FencedInstance,
    /// A classic group refuses Heartbeat, SyncGroup and LeaveGroup from a member that it has removed.
    UnknownMember,
    /// A classic group refuses a heartbeat from another generation with ILLEGAL_GENERATION.
    HeartbeatOfOldGeneration,
    /// A heartbeat gets REBALANCE_IN_PROGRESS during a rebalance, so that the member gives up its partitions before
    /// others get them.
    HeartbeatDuringRebalance,
    /// A classic group refuses SyncGroup from another generation with ILLEGAL_GENERATION.
    SyncOfOldGeneration,
    /// A classic group refuses SyncGroup once the next rebalance has begun.
    SyncDuringRebalance,
    /// A classic group refuses JoinGroup and SyncGroup with a protocol that its other members do not use.
    InconsistentProtocol,
    /// A classic group starts its next generation only when all members have rejoined, or the rebalance timeout is
    /// over.
    RebalanceAwaitsMembers,
    /// A classic group discards an assignment if another rebalance has begun while it was being written.
    AssignmentOfOldGeneration,
    /// A classic group hands out no assignment whose write has failed, and rebalances again.
    UnstoredAssignment,
    /// A classic group rebalances if a static member is replaced while the leader computes the assignment, or if that
    /// changes the assignor.
    StaticRejoinNeedsRebalance,
    /// A static member of a classic group keeps its old member id if the write of the new one fails.
    UnstoredStaticRejoin,
    /// An offset commit is refused for a partition that is not in the broker's metadata, such as one of a deleted
    /// topic.
    CommitToUnknownPartition,
    /// An offset commit with a generation is refused if its group no longer exists.
    CommitToMissingGroup,
    /// An offset commit from outside a group is refused while the group has members.
    StandaloneCommitToActiveGroup,
    /// A classic group refuses OffsetCommit from a member that it has removed.
    CommitOfUnknownMember,
    /// A classic group refuses OffsetCommit from another generation with ILLEGAL_GENERATION.
    CommitOfOldGeneration,
    /// A classic group refuses OffsetCommit of a new generation until that generation's assignment is stored.
    CommitBeforeAssignment,
    /// A classic group refuses TxnOffsetCommit for a member that it has removed (KIP-447).
    TxnCommitOfUnknownMember,
    /// A classic group refuses TxnOffsetCommit from another generation (KIP-447).
    TxnCommitOfOldGeneration,
    /// An OffsetFetch that requires stable offsets gets UNSTABLE_OFFSET_COMMIT while an open transaction has an offset
    /// for the partition (KIP-447).
    UnstableOffset,
    /// An OffsetFetch that requires stable offsets waits until the coordinator's earlier writes are replicated.
    StableFetchAwaitsWrites,
    /// An abort marker discards the offsets that its transaction has committed.
    AbortedOffsets,
    /// A commit marker does not replace an offset that was written after the transaction's own.
    OvertakenTxnOffset,
    /// No offset of a classic group expires while the group rebalances (KAFKA-13636).
    ExpiryDuringRebalance,
    /// An offset does not expire while a member of its group subscribes to its topic (KIP-211).
    ExpiryOfSubscribedTopic,
    /// The retention of a classic group's offsets counts from the time at which the group became empty (KIP-211).
    ExpiryInRecentlyEmptiedGroup,
    /// An offset does not expire while an open transaction has a newer one for its partition.
    ExpiryOfPendingOffset,
    /// A group without offsets does not expire while it has members.
    ExpiryOfActiveGroup,
    /// An empty group does not expire while an open transaction has offsets for it (KAFKA-19163).
    ExpiryOfGroupInTransaction,
    /// DeleteGroups gets NON_EMPTY_GROUP while the group has members.
    DeletionOfActiveGroup,
    /// OffsetDelete is refused for a topic that a member of the group may be reading (KIP-496).
    DeletionOfOffsetInUse,
    /// The committed and pending offsets of a deleted topic are deleted, so that they do not apply to a new topic with
    /// its name.
    OffsetsOfDeletedTopic,
    /// A consumer group refuses a heartbeat with an outdated member epoch with FENCED_MEMBER_EPOCH (KIP-848).
    FencedMemberEpoch,
    /// A consumer group accepts a member's previous epoch only if the member reports no partition outside its
    /// assignment (KIP-848).
    PreviousEpochWithOtherPartitions,
    /// A consumer group refuses a heartbeat from a member that it has removed with UNKNOWN_MEMBER_ID.
    HeartbeatOfRemovedConsumer,
    /// A consumer group refuses a new member whose `group.instance.id` belongs to a member that has not left (KIP-848).
    UnreleasedInstance,
    /// A consumer group refuses a member whose `group.instance.id` a newer member has taken.
    FencedConsumerInstance,
    /// A member of a consumer group keeps its epoch, and gets no new partitions, until it has revoked those outside its
    /// target (KIP-848).
    RevocationBeforeNewEpoch,
    /// The partitions of a topic from which a member unsubscribes stay reserved until the member has revoked them.
    RevocationOfUnsubscribedTopic,
    /// A consumer group treats a partition as owned until its member's heartbeat no longer lists it (KIP-848).
    UnconfirmedRevocation,
    /// A consumer group does not assign a partition that another member still owns (KIP-848).
    UnreleasedPartition,
    /// A consumer group refuses a record that gives a partition a second owner without a higher epoch.
    SecondOwner,
    /// A consumer group refuses an offset commit for a member that it has removed.
    CommitOfRemovedConsumer,
    /// A consumer group refuses OffsetCommit with another member epoch, unless the member has owned the partitions
    /// since that epoch (KIP-1251).
    CommitOfStaleEpoch,
    /// A consumer group refuses TxnOffsetCommit with another member epoch, unless the member has owned the partitions
    /// since that epoch (KIP-1251).
    TxnCommitOfStaleEpoch,
    /// A consumer group refuses OffsetFetch from a removed member, or with another member epoch (KIP-848).
    OffsetFetchOfStaleMember,
    /// A consumer group refuses Heartbeat and SyncGroup from a classic member whose generation is not its member epoch.
    ClassicMemberOfOldEpoch,
    /// A consumer group tells a classic member to rejoin when its assignment is out of date.
    ClassicMemberMustRejoin,
    /// A classic group is not converted to a consumer group if it has another protocol type, or its assignments have
    /// user data.
    UnsafeUpgrade,
    /// A consumer group that becomes a classic group rebalances, unless its assignment is still valid.
    RebalanceAfterDowngrade,
}
