//! The rules that select the release-specific behaviour of a partition's log.

use super::batch::MessageFormat;
use crate::era::Era;
use crate::hash_order::HashOrder;
use crate::rules::directory_flush::DirectoryFlush;
use crate::rules::empty_segment::EmptySegment;
use crate::rules::empty_transaction::EmptyTransaction;
use crate::rules::epoch_entries::EpochEntries;
use crate::rules::first_sequence::FirstSequence;
use crate::rules::follower_sequences::FollowerSequences;
use crate::rules::forgotten_batch::ForgottenBatch;
use crate::rules::index_entry::IndexEntry;
use crate::rules::lost_segments::LostSegments;
use crate::rules::marker_memory::MarkerMemory;
use crate::rules::marker_only::MarkerOnly;
use crate::rules::planted::Planted;
use crate::rules::producer_memory::ProducerMemory;
use crate::rules::producer_snapshot::ProducerSnapshot;
use crate::rules::recovered_epochs::RecoveredEpochs;
use crate::rules::recovered_point::RecoveredPoint;
use crate::rules::remembered_batches::RememberedBatches;
use crate::rules::rolled_producers::RolledProducers;
use crate::rules::short_snapshot::ShortSnapshot;
use crate::rules::trimmed_epochs::TrimmedEpochs;
use crate::rules::truncation;

/// The release-specific behaviour of a log.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct LogRules {
    /// Whether the log has a leader epoch cache, and an epoch in every batch (KIP-101). True from 0.11 on, and in older
    /// releases only if the rule `truncation` is overridden with a value that needs leader epochs.
    pub epoch_cache: bool,
    /// The message format in which leaders append.
    pub format: MessageFormat,
    /// Rule `epoch-entries`.
    pub epoch_entries: EpochEntries,
    /// Rule `directory-flush`.
    pub directory_flush: DirectoryFlush,
    /// Rule `index-entry`.
    pub index_entry: IndexEntry,
    /// Rule `recovered-point`.
    pub recovered_point: RecoveredPoint,
    /// Rule `recovered-epochs`.
    pub recovered_epochs: RecoveredEpochs,
    /// Rule `remembered-batches`.
    pub remembered_batches: RememberedBatches,
    /// Rule `producer-memory`.
    pub producer_memory: ProducerMemory,
    /// Rule `first-sequence`.
    pub first_sequence: FirstSequence,
    /// Rule `producer-known-only-from-marker`: the error for an out-of-order batch from a producer whose only state is
    /// a transaction marker.
    pub marker_only: MarkerOnly,
    /// Rule `marker-memory`.
    pub marker_memory: MarkerMemory,
    /// Rule `empty-transaction`.
    pub empty_transaction: EmptyTransaction,
    /// Rule `lost-segments`.
    pub lost_segments: LostSegments,
    /// Rule `empty-segment`.
    pub empty_segment: EmptySegment,
    /// Rule `short-snapshot`.
    pub short_snapshot: ShortSnapshot,
    /// Rule `rolled-producers`.
    pub rolled_producers: RolledProducers,
    /// Rule `trimmed-epochs`.
    pub trimmed_epochs: TrimmedEpochs,
    /// Rule `forgotten-batch`.
    pub forgotten_batch: ForgottenBatch,
    /// Rule `producer-snapshot`.
    pub producer_snapshot: ProducerSnapshot,
    /// The order in which producers are written to a snapshot file.
    pub snapshot_order: HashOrder,
    /// Rule `follower-sequences`.
    pub follower_sequences: FollowerSequences,
    /// Rule `planted`.
    pub planted: Planted,
}

impl LogRules {
    /// Returns the release-specific behaviour of a log in this release.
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
