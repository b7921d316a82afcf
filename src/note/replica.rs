//! The events that a broker reports to the simulator about one replica of one partition.

use super::value::{AsValue, Naming, Value};
use super::{Decided, notes};
use crate::error::ErrorCode;
use crate::ids::{BrokerId, LeaderEpoch, NodeId, Offset};
use crate::log::RemovedRecord;
use crate::log::batch::{RecordBatch, RecordSet};
use crate::log::segment::RollReason;
use crate::messages::offsets_for_leader_epoch::EpochEndOffset;
use crate::time::Micros;

notes! {
    /// An event that a broker reports to the simulator about one replica.
    ReplicaNote {
        /// The replica became the leader.
        BecameLeader {
            /// The new leader epoch.
            epoch: LeaderEpoch,
            /// The ISR that the controller sent.
            isr: Vec<BrokerId>,
            /// The replica's log end offset, which is the start offset of the new epoch.
            log_end_offset: Offset,
            /// The replica's high watermark.
            high_watermark: Offset,
        },
        /// The replica became a follower.
        BecameFollower {
            /// The leader's epoch.
            epoch: LeaderEpoch,
            /// The leader; [`BrokerId::NONE`] if there is none.
            leader: BrokerId,
            /// The replica's log end offset.
            log_end_offset: Offset,
            /// The replica's high watermark.
            high_watermark: Offset,
        },
        /// The controller sent a follower a partition state with an unchanged leader. The follower kept fetching, and
        /// skipped the steps of becoming a follower, including log truncation.
        KeptFollowing {
            /// The leader's new epoch.
            epoch: LeaderEpoch,
            /// The partition leader, which is the same broker as before.
            leader: BrokerId,
            /// The condition under which a follower whose leader is unchanged skips the steps of becoming a follower.
            /// The condition depends on the Kafka release (rule `same-leader`).
            decided: Decided,
        },
        /// The replica rejected a LeaderAndIsr or StopReplica request from the controller.
        ControlRefused {
            /// The leader epoch in the request.
            epoch: LeaderEpoch,
            /// The error that the replica returned.
            error: ErrorCode,
        },
        /// The controller sent the replica a partition state without a leader, or with a leader that is not known to be
        /// alive. The broker only logs this.
        LeaderUnavailable {
            /// The leader epoch in the request.
            epoch: LeaderEpoch,
            /// The leader; [`BrokerId::NONE`] for none.
            leader: BrokerId,
        },
        /// The leader appended a producer's records.
        AppendedAsLeader {
            /// The records, as written to the log.
            records: RecordSet,
            /// The node that sent the records.
            from: NodeId,
        },
        /// The follower appended the records that it fetched.
        AppendedAsFollower {
            /// The appended batches.
            batches: Vec<RecordBatch>,
            /// The leader that the batches were fetched from.
            leader: BrokerId,
        },
        /// The replica's high watermark advanced.
        HighWatermarkAdvanced {
            /// The previous high watermark.
            from: Offset,
            /// The new high watermark.
            to: Offset,
            /// The ISR; empty on a follower.
            isr: Vec<BrokerId>,
            /// The ISR members that are no longer in the partition's replica assignment. The leader ignored them when
            /// it advanced the high watermark.
            forgotten: Vec<BrokerId>,
            /// Set if the leader advanced the high watermark without waiting for ISR members that a reassignment has
            /// removed from the replica set. The value identifies this behaviour of Kafka (rule
            /// `leaving-members`).
            decided: Option<Decided>,
        },
        /// The replica's log start offset advanced. The records below it are deleted.
        LogStartRaised {
            /// The previous log start offset.
            from: Offset,
            /// The new log start offset.
            to: Offset,
            /// The leader that sent the new log start offset; [`BrokerId::NONE`] if an operator requested the deletion.
            leader: BrokerId,
            /// Set only if DeleteRecords deleted records although the topic's `cleanup.policy` forbids it. The value
            /// identifies the cause: some Kafka releases check the policy only after the deletion (rule
            /// `deletion-policy`).
            decided: Option<Decided>,
        },
        /// The leader rejected a DeleteRecords request.
        DeletionRefused {
            /// The offset below which records were to be deleted.
            before: Offset,
            /// The error that the leader returned.
            error: ErrorCode,
        },
        /// The replica deleted segments below its log start offset.
        SegmentsDeleted {
            /// The number of deleted segments.
            count: usize,
            /// The base offset of the first remaining segment.
            first: Offset,
        },
        /// The log rolled a new active segment, either during an append or during a retention check.
        SegmentRolled {
            /// The base offset of the new segment.
            base: Offset,
            /// Why the previous segment was closed.
            reason: RollReason,
        },
        /// The replica deleted segments that are older than `retention.ms`.
        DeletedByTime {
            /// The number of deleted segments.
            count: usize,
            /// The previous log start offset.
            from: Offset,
            /// The base offset of the first remaining segment.
            to: Offset,
            /// The age of the newest deleted record: the time on the broker's clock minus the record's timestamp.
            age: Micros,
            /// The topic's `retention.ms`.
            retention: Micros,
        },
        /// The replica deleted segments because its log is larger than `retention.bytes`.
        DeletedBySize {
            /// The number of deleted segments.
            count: usize,
            /// The previous log start offset.
            from: Offset,
            /// The base offset of the first remaining segment.
            to: Offset,
            /// The size of the log in bytes before the deletion.
            size: u64,
            /// The topic's `retention.bytes`.
            retention_bytes: u64,
        },
        /// The log cleaner has built the offset map for a round of compaction.
        CleaningStarted {
            /// The first dirty offset: where the previous round of compaction ended.
            from: Offset,
            /// The offset at which this round of compaction ends.
            to: Offset,
            /// The share of the log's cleanable bytes that no earlier round has compacted, in percent.
            dirty_percent: u64,
        },
        /// The log cleaner has written and flushed the `.cleaned` files of a new segment.
        CleanedSegmentWritten {
            /// The base offset of the new segment.
            base: Offset,
        },
        /// The log cleaner has renamed the files of a new segment from `.cleaned` to `.swap`.
        SwapPrepared {
            /// The base offset of the new segment.
            base: Offset,
        },
        /// A cleaned segment has replaced old segments, whose files now have the suffix `.deleted`.
        Compacted {
            /// The base offset of the cleaned segment.
            from: Offset,
            /// The base offset of the segment after the cleaned segment.
            to: Offset,
            /// The number of old segments that were replaced.
            segments: usize,
            /// The records that compaction removed.
            removed: Vec<RemovedRecord>,
        },
        /// The log cleaner has removed the suffix `.swap` from the files of a new segment.
        SwapCompleted {
            /// The base offset of the new segment.
            base: Offset,
        },
        /// The log cleaner has completed a round of compaction.
        CleaningFinished {
            /// The log's new entry in `cleaner-offset-checkpoint`.
            checkpoint: Offset,
        },
        /// A truncation or the deletion of the replica ended a round of compaction early.
        CleaningAborted,
        /// The log cleaner ended a round of compaction early, because the broker has learned that the topic's
        /// `cleanup.policy` no longer includes `compact`.
        CleaningAbortedByPolicy,
        /// A batch does not fit into the log cleaner's buffer (rule `cleaner-buffer`).
        BatchTooLargeToClean {
            /// The base offset of the batch.
            offset: Offset,
            /// The size of the batch in bytes.
            size: u64,
            /// The size in bytes up to which the buffer may grow.
            limit: u64,
        },
        /// The log cleaner cannot read a batch, and skips the partition until the broker restarts.
        Uncleanable,
        /// The replica fetcher marked the partition as failed. It does not fetch the partition until the controller
        /// sends a new partition state.
        PartitionFailed,
        /// The replica became the leader with a high watermark below its log start offset, and cannot advance the high
        /// watermark (KAFKA-9491).
        HighWatermarkLost,
        /// The leader's periodic check for lagging followers failed at this partition, because an ISR member is not in
        /// the partition's replica assignment.
        LagCheckFailed,
        /// The broker could not create the replica's log, because its ZooKeeper session expired while it was reading
        /// the topic's configuration.
        SettingsUnread,
        /// The fetcher thread that replicates this partition has died, so the follower no longer fetches the partition.
        FetcherEnded {
            /// The leader that the thread fetched from.
            leader: BrokerId,
            /// Whether a follower's failure to append fetched records kills its whole fetcher thread. This depends on
            /// the Kafka release (rule `failed-append`).
            decided: Decided,
        },
        /// The follower requested the end offset of a leader epoch from its leader (OffsetsForLeaderEpoch).
        AskedEpochEnd {
            /// The leader that the request was sent to.
            leader: BrokerId,
            /// The leader epoch whose end offset was requested.
            epoch: LeaderEpoch,
        },
        /// The follower received its leader's OffsetsForLeaderEpoch response.
        ToldEpochEnd {
            /// The leader that responded.
            leader: BrokerId,
            /// The leader epoch whose end offset was requested.
            asked: LeaderEpoch,
            /// The epoch and end offset in the response, or its error.
            answer: Result<EpochEndOffset, ErrorCode>,
        },
        /// The replica truncated its log, or found nothing to truncate (`from` equals `to`).
        Truncated {
            /// The previous log end offset.
            from: Offset,
            /// The new log end offset.
            to: Offset,
            /// The removed batches, oldest first.
            dropped: Vec<RecordBatch>,
            /// The release-dependent behaviour that determined how the replica truncated its log, for example the
            /// rule `truncation`.
            decided: Decided,
        },
        /// The leader changes its ISR, or proposes a change to the controller.
        IsrProposed {
            /// The current ISR.
            from: Vec<BrokerId>,
            /// The proposed ISR.
            to: Vec<BrokerId>,
            /// Whether the leader or the controller writes the ISR change, which depends on the Kafka release (rule
            /// `isr-writer`).
            decided: Decided,
        },
        /// The ISR lost members.
        IsrShrunk {
            /// The previous ISR.
            from: Vec<BrokerId>,
            /// The new ISR.
            to: Vec<BrokerId>,
            /// Whether the leader has proposed the change. Otherwise the controller has made it.
            is_own: bool,
        },
        /// The ISR gained members.
        IsrExpanded {
            /// The previous ISR.
            from: Vec<BrokerId>,
            /// The new ISR.
            to: Vec<BrokerId>,
            /// Whether the leader has proposed the change. Otherwise the controller has made it.
            is_own: bool,
            /// The condition that a follower must meet to join the ISR, which depends on the Kafka release (rule
            /// `isr-admission`).
            decided: Decided,
        },
        /// The leader's ISR change was rejected ("Cached zkVersion not equal", INVALID_UPDATE_VERSION,
        /// FENCED_LEADER_EPOCH).
        IsrChangeRefused {
            /// The proposed ISR.
            wanted: Vec<BrokerId>,
            /// The error with which the change was rejected.
            error: ErrorCode,
        },
        /// The replica rejected a Produce request.
        ProduceRefused {
            /// The node that sent the request.
            from: NodeId,
            /// The error that the replica returned.
            error: ErrorCode,
        },
        /// An idempotent producer retried a batch that is already in the log. The leader repeats its original response.
        DuplicateProduced {
            /// The node that sent the batch.
            from: NodeId,
            /// The offset of the original batch in the log.
            offset: Offset,
            /// The number of records in the batch.
            records: u64,
            /// The size of the batch.
            bytes: u64,
        },
        /// The replica rejected a Fetch, ListOffsets or OffsetsForLeaderEpoch request.
        ReadRefused {
            /// The node that sent the request.
            from: NodeId,
            /// The follower that sent the request, or [`BrokerId::NONE`] for a client.
            replica: BrokerId,
            /// The requested offset.
            offset: Offset,
            /// The error that the replica returned.
            error: ErrorCode,
        },
        /// The leader responded to a fetch with a diverging epoch.
        FoundDivergence {
            /// The follower whose log diverges.
            replica: BrokerId,
            /// The offset at which the follower's log diverges from the leader's log.
            end_offset: Offset,
            /// Whether the leader wrongly takes the fetch offset of a follower whose log has diverged as that
            /// follower's log end offset. Only some Kafka releases have this bug (rule
            /// `diverging-fetch`).
            decided: Decided,
        },
        /// The leader rejected this follower's fetch.
        FetchRefused {
            /// The leader that rejected the fetch.
            leader: BrokerId,
            /// The fetch offset.
            offset: Offset,
            /// The error in the fetch response.
            error: ErrorCode,
        },
        /// The controller stopped the replica, and may have deleted it.
        Stopped {
            /// Whether the replica's files were deleted.
            deleted: bool,
        },
        /// The replica's log was recovered after an unclean shutdown.
        Recovered {
            /// The offset from which recovery scanned the log.
            from: Offset,
            /// The log end offset after recovery.
            log_end_offset: Offset,
            /// The number of bytes truncated from the end of the log.
            cut_bytes: u64,
        },
        /// A starting broker completed an interrupted compaction: a `.swap` file replaced the segments that it covers.
        SwapRecovered {
            /// The base offset of the cleaned segment.
            base: Offset,
        },
        /// A starting broker deleted the unfinished files of an interrupted compaction, and kept the old segments.
        CleanedSegmentDiscarded {
            /// The base offset of the unfinished segment.
            base: Offset,
        },
        /// A starting KRaft broker found that the replica's log has no `partition.metadata` file.
        TopicIdMissing,
        /// A broker with several log directories created the replica's log.
        LogCreated {
            /// The log directory that the broker chose.
            directory: std::sync::Arc<str>,
        },
        /// The broker left the replica offline instead of creating a log for it, because the log may already exist in
        /// an offline log directory.
        LeftOffline,
        /// The broker created a future log, to move the replica to another log directory.
        MoveStarted {
            /// The log directory to which the replica moves.
            directory: std::sync::Arc<str>,
        },
        /// The broker copied batches to the replica's future log.
        MoveProgressed {
            /// The log end offset of the future log.
            copied_to: Offset,
            /// The log end offset of the current log.
            log_end_offset: Offset,
        },
        /// The future log replaced the replica's log.
        MoveCompleted {
            /// The log directory that contains the replica.
            directory: std::sync::Arc<str>,
        },
        /// The broker abandoned the replica's future log. The replica stays in its log directory.
        MoveAbandoned,
        /// Copying a batch to the replica's future log failed, so the replica's move to another log directory cannot
        /// continue.
        MoveStuck,
        /// The leader began to hold back records, because `leader.replication.throttled.rate` is exceeded.
        LeaderThrottled {
            /// The follower that gets no records.
            follower: BrokerId,
            /// The throttle's rate, in bytes per second.
            rate: u64,
        },
        /// The leader began to delay the fetches of an in-sync follower until they expire, because
        /// `leader.replication.throttled.rate` is exceeded.
        InSyncFetchDelayed {
            /// The follower whose fetches are delayed.
            follower: BrokerId,
            /// The throttle's rate, in bytes per second.
            rate: u64,
        },
        /// The follower began to omit the partition from its fetches, because `follower.replication.throttled.rate` is
        /// exceeded.
        FollowerThrottled {
            /// The throttle's rate, in bytes per second.
            rate: u64,
        },
    }
}

impl AsValue for RollReason {
    fn value(&self, naming: &Naming<'_>) -> Value {
        let name = match *self {
            RollReason::Size(_) => "segment.bytes",
            RollReason::Age { setting, .. } => setting,
            RollReason::FullIndex(_) => "segment.index.bytes",
            RollReason::OffsetOverflow => "offset overflow",
            RollReason::Retention => "retention",
        };
        name.value(naming)
    }
}

impl ReplicaNote {
    /// If this replica event happened because of a behaviour that differs between Kafka releases, returns that
    /// behaviour.
    pub fn decided(&self) -> Option<Decided> {
        match self {
            ReplicaNote::KeptFollowing { decided, .. }
            | ReplicaNote::Truncated { decided, .. }
            | ReplicaNote::IsrProposed { decided, .. }
            | ReplicaNote::IsrExpanded { decided, .. }
            | ReplicaNote::FoundDivergence { decided, .. } => Some(*decided),
            ReplicaNote::FetcherEnded { decided, .. } => Some(*decided),
            ReplicaNote::LogStartRaised { decided, .. }
            | ReplicaNote::HighWatermarkAdvanced { decided, .. } => *decided,
            _ => None,
        }
    }
}
