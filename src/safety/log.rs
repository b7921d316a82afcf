//! The safety checks of a partition's log: appends, producer state, recovery, retention and compaction.

super::safety_checks! {
    LogCheck in Log:

    /// A leader does not append a batch that matches one of the producer's last five batches, and responds with the
    /// original offsets (KIP-98).
    DuplicateBatch,
    /// A leader rejects a batch whose producer epoch is older than the newest one in the partition (KIP-98).
    StaleProducerEpoch,
    /// A leader rejects a batch whose sequence number does not follow that of the producer's last batch (KIP-98).
    OutOfOrderSequence,
    /// A leader rejects a known producer's first batch of a new epoch unless its sequence number is 0.
    FirstSequenceOfEpoch,
    /// A leader rejects a non-transactional batch from a producer that has an open transaction in the partition.
    PlainBatchInTransaction,
    /// A leader rejects a transaction marker whose producer epoch is older than the newest one in the partition.
    StaleMarkerEpoch,
    /// A leader rejects a transaction marker whose coordinator epoch is older than that of the producer's last marker
    /// (KIP-98).
    StaleCoordinatorEpoch,
    /// A broker does not expire the state of an idle producer that has an open transaction.
    OpenTransactionKeepsProducer,
    /// A broker keeps a producer's state when the log start offset passes all its records (KIP-360).
    ProducerOutlivesRecords,
    /// A broker deletes the producer snapshots beyond the log end offset before it rebuilds the producer state.
    SnapshotBeyondLogEnd,
    /// A broker deletes a producer snapshot that is incomplete or fails its checksum, and uses an older one or the log.
    CorruptSnapshot,
    /// A transaction holds back the last stable offset until its marker is below the high watermark.
    UnreplicatedMarker,
    /// A broker lists the aborted transactions in a `read_committed` Fetch response, so that the consumer skips their
    /// records (KIP-98).
    AbortedTransactionsListed,
    /// A new entry in the leader epoch cache replaces the entries whose epoch or start offset is not lower
    /// (KAFKA-7415).
    ConflictingEpochEntry,
    /// A truncation removes the leader epochs that start at or after the new log end offset (KIP-101).
    EpochsAfterTruncation,
    /// A broker rebuilds the producer state after a truncation, so that the retry of a removed batch is no duplicate.
    ProducersAfterTruncation,
    /// A replica that empties its log also discards its producer state and snapshots.
    ProducersAfterFullTruncation,
    /// A truncation removes the aborted transactions from the transaction index whose markers it removes.
    AbortsAfterTruncation,
    /// A truncation lowers the recovery point to the new log end offset, so that later appends do not count as flushed.
    RecoveryPointAfterTruncation,
    /// A truncation lowers the high watermark to the new log end offset.
    HighWatermarkAfterTruncation,
    /// A truncation lowers the log cleaner's first dirty offset to the start of the active segment.
    CleanerCheckpointAfterTruncation,
    /// A broker writes the checkpoints of recovery points and cleaner offsets right after a truncation.
    CheckpointsAfterTruncation,
    /// A truncation below the active segment aborts the compaction of that log.
    CleaningAbortedByTruncation,
    /// A follower does not append a fetched batch that fails its checksum.
    CorruptFetchedBatch,
    /// A follower does not append a fetched batch that starts below its log end offset.
    FetchedBatchBelowLogEnd,
    /// A follower does not raise its log start offset above its high watermark.
    StartAboveHighWatermark,
    /// A broker starts a new segment, in an append or a compaction, before an offset exceeds the 32 bits of an index
    /// entry.
    OffsetOverflow,
    /// A read or a lookup by timestamp returns no record below the log start offset, although its segment still exists
    /// (KIP-107).
    DeletedRecordsHidden,
    /// After an unclean shutdown, a broker validates the segments from the recovery point on and rebuilds their
    /// indexes.
    RecoveryAfterUncleanShutdown,
    /// Log recovery treats a batch that fails its checksum as the end of the valid log.
    ChecksumInRecovery,
    /// Log recovery truncates a segment at its first incomplete or invalid batch.
    InvalidSegmentEnd,
    /// Log recovery deletes all segments after one that it has truncated, so that the log has no gap.
    SegmentsAfterInvalidBatch,
    /// A broker recovers a segment whose index is missing or corrupt, even after a clean shutdown.
    CorruptIndex,
    /// Log recovery adds the leader epochs of the recovered batches that the leader epoch cache lacks.
    EpochOfRecoveredBatch,
    /// A broker that loads a log removes the leader epochs that start at or after the log end offset.
    EpochsAfterRecovery,
    /// Log recovery rebuilds the producer state and the transaction indexes from a snapshot that precedes the recovered
    /// segments.
    SnapshotOfRecoveredSegment,
    /// A broker empties a loaded log that ends below its checkpointed log start offset, and restarts it at that offset.
    LogEndBelowStart,
    /// A broker limits a checkpointed high watermark to the end of the log that it has loaded.
    HighWatermarkAfterRestart,
    /// A starting broker deletes the clean shutdown file before it loads the logs, so that its next crash leads to a
    /// recovery.
    CleanShutdownFileRemoved,
    /// A broker does not start with a log directory whose `meta.properties` names another broker.
    ForeignLogDirectory,
    /// A broker rewrites its checkpoints after it deletes a replica, so that a new log of the same name does not
    /// inherit its offsets.
    CheckpointsAfterDeletion,
    /// Retention keeps an expired segment that ends above the high watermark (KAFKA-5634).
    RetentionAboveHighWatermark,
    /// The log cleaner leaves out the segments that have records newer than `min.compaction.lag.ms` (KIP-58).
    MinimumCompactionLag,
    /// The log cleaner leaves out the segments that reach above the high watermark (KAFKA-13194).
    CleaningAboveHighWatermark,
    /// The log cleaner leaves out the segments from the first unstable offset on, because their transactions may still
    /// abort.
    CleaningInOpenTransaction,
    /// The log cleaner starts at the log start offset if its checkpoint is outside the log.
    InvalidCleanerCheckpoint,
    /// The log cleaner keeps aborted records out of its offset map, so that they do not replace committed ones.
    AbortedRecordReplacesNothing,
    /// The log cleaner copies an aborted transaction to the new transaction index if it has read a batch of that
    /// transaction.
    AbortsOfCleanedSegment,
    /// The log cleaner keeps a transaction marker while the log has a batch of that transaction.
    MarkerOutlivesRecords,
    /// The log cleaner keeps a marker for `delete.retention.ms` after the last batch of its transaction is gone.
    MarkerRetention,
    /// The log cleaner keeps a transaction marker even if a later record has the same bytes as its key.
    MarkerKeyNotCompared,
    /// The log cleaner keeps a tombstone for `delete.retention.ms`, so that a slow consumer sees the deletion.
    TombstoneRetention,
    /// The log cleaner keeps an expired tombstone that its offset map does not cover, because older records of that key
    /// may remain.
    RecordBeyondOffsetMap,
    /// The log cleaner keeps the header of a producer's last batch, so that its epoch and sequence number can be
    /// rebuilt from the log.
    LastBatchOfProducer,
    /// The log cleaner keeps the header of the last batch below the high watermark, so that a follower reaches that
    /// offset (KAFKA-20452).
    LastCleanedBatch,
    /// A starting broker completes the replacement of segments whose cleaned segment has the suffix `.swap`.
    InterruptedSwap,
    /// A starting broker discards the `.swap` files of a cleaned segment if some of its files still have the suffix
    /// `.cleaned`.
    IncompleteSwap,
    /// A broker truncates the future log of a moving replica to the batches that the current log still has (KIP-113).
    FutureLogTruncated,
    /// A broker discards a future log whose topic id differs from that of the current log.
    FutureLogOfDeletedTopic,
    /// A future log replaces the current log only when both end at the same offset (KIP-113).
    MoveWaitsForCopy,
    /// A future log replaces the current log only after the cluster metadata has assigned the replica to its directory
    /// (KIP-858).
    MoveWaitsForAssignment,
}
