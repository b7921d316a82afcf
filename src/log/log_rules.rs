//! The behaviours of a partition's log that differ between Kafka releases. Most of them are selected by a *rule*: a
//! named simulator setting that defaults to the behaviour of the simulated release, and that a scenario can override.

use super::batch::MessageFormat;
use crate::era::{Era, Release};
use crate::hash_order::HashOrder;
use crate::rules::broker::directory_flush::DirectoryFlush;
use crate::rules::broker::empty_segment::EmptySegment;
use crate::rules::broker::index_entry::IndexEntry;
use crate::rules::broker::lost_segments::LostSegments;
use crate::rules::broker::producer_snapshot::ProducerSnapshot;
use crate::rules::broker::recovered_epochs::RecoveredEpochs;
use crate::rules::broker::recovered_point::RecoveredPoint;
use crate::rules::broker::rolled_producers::RolledProducers;
use crate::rules::broker::short_snapshot::ShortSnapshot;
use crate::rules::broker::trimmed_epochs::TrimmedEpochs;
use crate::rules::client::first_sequence::FirstSequence;
use crate::rules::client::producer_memory::ProducerMemory;
use crate::rules::client::remembered_batches::RememberedBatches;
use crate::rules::leader::empty_transaction::EmptyTransaction;
use crate::rules::leader::forgotten_batch::ForgottenBatch;
use crate::rules::leader::marker_memory::MarkerMemory;
use crate::rules::log::cleanable_end::CleanableEnd;
use crate::rules::log::cleanable_start::CleanableStart;
use crate::rules::log::cleaned_aborts::CleanedAborts;
use crate::rules::log::cleaned_transactions::CleanedTransactions;
use crate::rules::log::compacted_start::CompactedStart;
use crate::rules::log::last_batch::LastBatch;
use crate::rules::log::log_size::LogSize;
use crate::rules::log::marker_key::MarkerKey;
use crate::rules::log::retention_bound::RetentionBound;
use crate::rules::log::retention_order::RetentionOrder;
use crate::rules::log::tombstone_expiry::TombstoneExpiry;
use crate::rules::planted::Planted;
use crate::rules::replica::epoch_entries::EpochEntries;
use crate::rules::replica::follower_sequences::FollowerSequences;
use crate::rules::replica::truncation;
use crate::rules::transaction::marker_only::MarkerOnly;
use std::sync::LazyLock;

/// The settings that make a log behave as it does in a particular Kafka release. A *rule* is a named simulator setting
/// for one such behaviour ([`crate::rules`]).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct LogRules {
    /// Whether the log has a leader epoch cache, and stores a leader epoch in every batch (KIP-101). This is true from
    /// Kafka 0.11 on. It is also true if a scenario makes an older release truncate by leader epoch (the simulator's
    /// rule `truncation`).
    pub epoch_cache: bool,
    /// The message format that a leader uses for the records that it appends.
    pub format: MessageFormat,
    /// What a replica's leader epoch cache does with a new entry that conflicts with its existing entries (rule
    /// `epoch-entries`).
    pub epoch_entries: EpochEntries,
    /// Whether a broker flushes a directory after it has created or renamed files in it (rule `directory-flush`).
    pub directory_flush: DirectoryFlush,
    /// Whether an entry of the offset index holds the first or the last offset of an append. This depends on the Kafka
    /// release (rule `index-entry`).
    pub index_entry: IndexEntry,
    /// The offset at which a broker sets a log's recovery point after loading the log at startup. The log counts as
    /// flushed up to that offset. This depends on the Kafka release (rule `recovered-point`).
    pub recovered_point: RecoveredPoint,
    /// Which leader epochs a broker adds to the leader epoch cache during log recovery (rule `recovered-epochs`).
    pub recovered_epochs: RecoveredEpochs,
    /// How many recent batches of an idempotent producer a leader remembers to detect duplicates (rule
    /// `remembered-batches`).
    pub remembered_batches: RememberedBatches,
    /// How long a leader keeps the state of an idempotent producer whose records were deleted (rule `producer-memory`).
    pub producer_memory: ProducerMemory,
    /// The sequence numbers that a leader accepts in a batch from an idempotent producer for which it has no state.
    /// This depends on the Kafka release (rule `first-sequence`).
    pub first_sequence: FirstSequence,
    /// The error that a leader returns for an out-of-order sequence number, if its state for the producer has only a
    /// transaction marker and no batch. This depends on the Kafka release (rule `producer-known-only-from-marker`).
    pub marker_only: MarkerOnly,
    /// Whether a broker stores the offset and the timestamp of a transaction marker in its state for the producer. This
    /// depends on the Kafka release (rule `marker-memory`). The marker's producer and coordinator epochs are always
    /// stored.
    pub marker_memory: MarkerMemory,
    /// How a leader treats a transaction marker for a transaction that has no records in the partition (rule
    /// `empty-transaction`).
    pub empty_transaction: EmptyTransaction,
    /// Whether a log restarts at offset 0 or at its checkpointed log start offset after its segment files were lost.
    /// This depends on the Kafka release (rule `lost-segments`).
    pub lost_segments: LostSegments,
    /// What a broker does when it has to roll a log segment that is still empty (rule `empty-segment`).
    pub empty_segment: EmptySegment,
    /// What a broker does when it loads an incomplete producer snapshot file (rule `short-snapshot`).
    pub short_snapshot: ShortSnapshot,
    /// Whether the producer state snapshot that a broker writes at a segment roll already includes the first batch of
    /// the new segment. This depends on the Kafka release (rule `rolled-producers`).
    pub rolled_producers: RolledProducers,
    /// Whether a broker flushes `leader-epoch-checkpoint` after it truncates the start or the end of the leader epoch
    /// cache. This depends on the Kafka release (rule `trimmed-epochs`).
    pub trimmed_epochs: TrimmedEpochs,
    /// The error that a leader returns if an idempotent producer resends a batch that is older than the few batches
    /// retained for duplicate detection. This depends on the Kafka release (rule `forgotten-batch`).
    pub forgotten_batch: ForgottenBatch,
    /// Whether a broker flushes a producer state snapshot after writing it (rule `producer-snapshot`).
    pub producer_snapshot: ProducerSnapshot,
    /// The order in which producers are written to a snapshot file.
    pub snapshot_order: HashOrder,
    /// What a follower does with a fetched batch whose sequence number is out of order for its producer (rule
    /// `follower-sequences`).
    pub follower_sequences: FollowerSequences,
    /// The bug, if any, that is deliberately injected into the brokers, the controller or the clients. It tests that
    /// the simulator's checks detect it.
    pub planted: Planted,
}

impl LogRules {
    /// Returns the log behaviour of the simulated Kafka release, including any behaviour that the scenario overrides.
    pub fn of(era: &Era) -> LogRules {
        LogRules {
            epoch_cache: truncation::batches_carry_epochs(era),
            format: MessageFormat::of(era),
            epoch_entries: era.rules.epoch_entries,
            directory_flush: era.rules.directory_flush,
            index_entry: era.rules.index_entry,
            recovered_point: era.rules.recovered_point,
            recovered_epochs: era.rules.recovered_epochs,
            remembered_batches: era.rules.remembered_batches,
            producer_memory: era.rules.producer_memory,
            first_sequence: era.rules.first_sequence,
            marker_only: era.rules.marker_only,
            marker_memory: era.rules.marker_memory,
            empty_transaction: era.rules.empty_transaction,
            lost_segments: era.rules.lost_segments,
            empty_segment: era.rules.empty_segment,
            short_snapshot: era.rules.short_snapshot,
            rolled_producers: era.rules.rolled_producers,
            trimmed_epochs: era.rules.trimmed_epochs,
            forgotten_batch: era.rules.forgotten_batch,
            producer_snapshot: era.rules.producer_snapshot,
            snapshot_order: HashOrder::of_snapshots(era),
            follower_sequences: era.rules.follower_sequences,
            planted: era.rules.planted,
        }
    }
}

/// The settings that make retention and compaction behave as they do in a particular Kafka release. They also cover
/// which index entries the log cleaner and the leader write.
#[derive(Copy, Clone, Debug)]
pub(super) struct LifecycleRules {
    pub retention_bound: RetentionBound,
    pub retention_order: RetentionOrder,
    pub log_size: LogSize,
    pub compacted_start: CompactedStart,
    pub tombstone_expiry: TombstoneExpiry,
    pub cleanable_start: CleanableStart,
    pub cleanable_end: CleanableEnd,
    pub last_batch: LastBatch,
    pub cleaned_transactions: CleanedTransactions,
    pub cleaned_aborts: CleanedAborts,
    pub marker_key: MarkerKey,
    pub indexes_each_batch: bool,
    pub indexes_exact_record: bool,
    pub loads_indexes_lazily: bool,
}

impl LifecycleRules {
    pub fn of(era: &Era) -> LifecycleRules {
        LifecycleRules {
            retention_bound: era.rules.retention_bound,
            retention_order: era.rules.retention_order,
            log_size: era.rules.log_size,
            compacted_start: era.rules.compacted_start,
            tombstone_expiry: era.rules.tombstone_expiry,
            cleanable_start: era.rules.cleanable_start,
            cleanable_end: era.rules.cleanable_end,
            last_batch: era.rules.last_batch,
            cleaned_transactions: era.rules.cleaned_transactions,
            cleaned_aborts: era.rules.cleaned_aborts,
            marker_key: era.rules.marker_key,
            indexes_each_batch: era.rules.cleaner_index.indexes_each_batch(),
            indexes_exact_record: era.rules.time_index_entry.is_exact(),
            loads_indexes_lazily: era.rules.index_loading.is_lazy(),
        }
    }
}

impl Default for LifecycleRules {
    /// Returns the retention and compaction behaviour of Kafka 3.9.1. This default is for a log that was created
    /// without a broker's log manager, which would supply the release.
    fn default() -> LifecycleRules {
        static OF_3_9_1: LazyLock<LifecycleRules> =
            LazyLock::new(|| LifecycleRules::of(&Era::of(Release::new(3, 9, 1))));
        *OF_3_9_1
    }
}
