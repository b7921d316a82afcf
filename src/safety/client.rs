//! The safety checks of producers and consumers.

super::safety_checks! {
    ClientCheck in Client:

    /// A client ignores the metadata of a partition if it has already seen a newer leader epoch (KIP-320).
    MetadataWithOldEpoch,
    /// A consumer stops using its cached leader when an offset lookup shows a newer leader epoch (KIP-320).
    LeaderOlderThanSeenEpoch,
    /// A client ignores the leader that an error response names if it has already seen a newer leader epoch (KIP-951).
    LeaderHintWithOldEpoch,
    /// A client forgets the leader epochs of a topic when the topic id changes (KAFKA-12257).
    EpochsOfDeletedTopic,
    /// With one request in flight per connection, a producer sends no batch of a partition while another is in flight,
    /// even to a new leader (KAFKA-3197).
    MutedPartition,
    /// An idempotent producer queues a batch for a retry behind the batches with lower sequence numbers.
    RetryInSequenceOrder,
    /// A transactional producer sends no batch to a partition that the coordinator has not added to the transaction
    /// (KIP-98).
    BatchBeforeAddPartitions,
    /// An idempotent producer retries a batch with the same sequence number, so that the leader can detect a duplicate
    /// (KIP-98).
    RetryKeepsSequence,
    /// An idempotent producer that splits a batch gives the parts the sequence numbers of that batch.
    SplitKeepsSequences,
    /// After an epoch bump, an idempotent producer starts the sequence numbers of every other partition at 0 too
    /// (KAFKA-12152).
    SequencesOfNewEpoch,
    /// An idempotent producer retries a batch only when no batch with a lower sequence number is in flight.
    RetryBehindEarlierBatch,
    /// An idempotent producer sends no new batch to a partition while it does not know whether an expired batch was
    /// appended.
    BatchBehindUnresolved,
    /// After an epoch bump, an idempotent producer sends no new batch to a partition that has batches of the old epoch
    /// in flight.
    BatchBehindOldEpoch,
    /// An idempotent producer bumps its epoch after a batch has failed, so that its sequence numbers leave no gap
    /// (KIP-360).
    EpochAfterFailedBatch,
    /// A transactional producer lowers the sequence numbers of later batches when a leader has refused a batch for
    /// good.
    SequencesAfterFailedBatch,
    /// After a batch has expired, an idempotent producer waits for the partition's other batches before it decides to
    /// bump its epoch.
    ResolutionBeforeResponses,
    /// A producer that cannot tell whether an expired batch was appended bumps its epoch instead of going on with its
    /// sequence numbers (KIP-360).
    EpochAfterExpiredBatch,
    /// An idempotent producer gets a new producer id when its epoch cannot be bumped any more (KIP-360).
    ExhaustedEpoch,
    /// After OUT_OF_ORDER_SEQUENCE_NUMBER, a producer keeps its epoch and retries if an earlier batch is not
    /// acknowledged yet.
    GapBehindEarlierBatch,
    /// A transactional producer that its coordinator has fenced fails all later calls (KIP-98).
    FencedProducer,
    /// A transaction in which a batch has failed can only be aborted (KIP-98).
    FailedBatchInTransaction,
    /// A transaction in which `send()` has failed before its record was queued can only be aborted (KAFKA-9279).
    RefusedSendInTransaction,
    /// A producer bumps its epoch after it aborts because of a failed batch, which keeps that batch out of the next
    /// transaction (KIP-360).
    EpochAfterAbort,
    /// A producer fails its unsent batches when their transaction is aborted or can only be aborted.
    UnsentBatchOfAbort,
    /// A producer sends EndTxn only when every batch of the transaction is acknowledged or has failed (KIP-98).
    EndBeforeBatches,
    /// A producer in an error state drops its queued coordinator requests, such as the EndTxn of a commit whose last
    /// batch has failed.
    RequestAfterError,
    /// After an abortable error, a producer refuses every transactional call but the abort. After a fatal error, it
    /// refuses all.
    CallAfterError,
    /// After a commit or abort has timed out, a producer refuses every transactional call but a repetition, because the
    /// outcome is open.
    OtherCallAfterTimeout,
    /// A producer bumps its epoch when it changes to `transaction.version` 2, which keeps delayed batches out of the
    /// next transaction (KIP-890).
    EpochAfterUpgrade,
    /// A `read_committed` consumer skips the records of aborted transactions (KIP-98).
    AbortedRecords,
    /// A consumer does not return transaction markers to its application (KIP-98).
    ControlRecords,
    /// A consumer discards fetched records if its position has changed since it sent the request.
    FetchAtFormerPosition,
    /// A consumer does not return a batch that fails its CRC check (`check.crcs`).
    CorruptBatch,
    /// After OFFSET_OUT_OF_RANGE from a follower, a consumer asks the leader before it resets its position (KIP-392).
    OutOfRangeOnFollower,
    /// A consumer ignores OFFSET_OUT_OF_RANGE if its position has changed since it sent the request.
    OutOfRangeAtFormerPosition,
    /// After a leader change, a consumer stops fetching until the new leader has validated its position (KIP-320).
    PositionAfterLeaderChange,
    /// A consumer whose position lies beyond the end of its epoch in the new leader's log moves back or reports the
    /// truncation (KIP-320).
    TruncatedPosition,
    /// A consumer ignores an OffsetsForLeaderEpoch response if its position or the leader has changed since it sent the
    /// request (KIP-320).
    StaleValidation,
    /// A consumer ignores a ListOffsets response if the application has asked for another reset since the request.
    StaleOffsetLookup,
    /// A group member discards buffered records that do not start at its position.
    BufferAtFormerPosition,
    /// With the consumer protocol, `poll` returns no records of a partition that the member is about to revoke
    /// (KIP-848).
    RecordsOfRevokedPartition,
    /// With `enable.auto.commit`, a member commits its positions before it rejoins its group.
    CommitBeforeRejoin,
    /// An eager member returns no records while it waits for the commit that precedes its rejoin (KAFKA-14196).
    RecordsDuringLastCommit,
    /// With the consumer protocol and `enable.auto.commit`, a member commits its positions before it revokes partitions
    /// (KIP-848).
    CommitBeforeRevocation,
    /// A member discards the buffered records of partitions that it no longer owns.
    BufferOfFormerAssignment,
    /// A member does not commit a position that the partition's new leader has not validated yet (KIP-320).
    CommitOfUnvalidatedPosition,
    /// A classic member sends no offset commit while it is rejoining or has left its group.
    CommitWithoutGeneration,
    /// A member ignores committed offsets that it asked for in an earlier generation.
    OffsetsOfFormerGeneration,
    /// A member does not replace a position with the committed offset that it asked for before it got that position.
    CommittedOffsetAfterSeek,
    /// An eager member revokes all its partitions before it rejoins its group.
    EagerRevocation,
    /// A cooperative member that was removed from its group gives up all its partitions before it rejoins (KIP-429).
    PartitionsOfLostGeneration,
    /// A classic member resets its generation and rejoins when a heartbeat shows that the group has gone on without it.
    RemovedMember,
    /// A static member stops when a heartbeat shows that another process has its `group.instance.id` (KIP-345).
    FencedStaticMember,
    /// Every later `poll` of a static member throws after an asynchronous commit got FENCED_INSTANCE_ID (KIP-345).
    FencedAsyncCommit,
    /// A member rejoins instead of taking an assignment with a topic that it no longer subscribes to.
    AssignmentOfFormerSubscription,
    /// The group leader starts a rebalance if the partitions of a topic have changed since it computed the assignment.
    PartitionsChangedSinceAssignment,
    /// With the consumer protocol, a member that was fenced or has left gives up all its partitions before it joins
    /// again (KIP-848).
    PartitionsOfFencedMember,
    /// With the consumer protocol, a member that has left ignores the epoch and the assignment in a late heartbeat
    /// response (KIP-848).
    HeartbeatResponseAfterLeaving,
    /// The cooperative sticky assignor leaves a partition unassigned until its owner has revoked it (KIP-429).
    TransferBeforeRevocation,
    /// The sticky assignors take a partition from both members that claim it in the same generation (KAFKA-12984).
    DoubleClaim,
    /// If two members claim a partition, the sticky assignors give it to the one with the newer generation.
    ClaimOfOlderGeneration,
}
