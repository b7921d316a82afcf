//! The entries of the known flaws that need the log cleaner.

use super::{End, Known};
use crate::search::causes::evidence::Evidence;
use crate::search::causes::missed_epoch_start::without_compaction;
use crate::search::causes::missed_tombstone::with_tombstones_kept;
use crate::search::causes::prevention::{with_ordered_journal, with_rule, without_offsets_compaction};
use kafka::rules::Subject;

pub(super) const MISSED_TOMBSTONE: Known = Known {
    name: "missed-tombstone",
    source: "KIP-534",
    about: "The cleaner removes tombstones and transaction markers after delete.retention.ms, even if a \
         replica has not copied them. That replica keeps the deleted value, or ends the transaction \
         differently, and rejoins the ISR.",
    end: End::Never,
    subject: Subject::Compacting,
    violates: &["compacted-replicas-agree"],
    evidence: Evidence::TombstoneMissed,
    without: with_tombstones_kept,
};

pub(super) const MISSED_EPOCH_START: Known = Known {
    name: "missed-epoch-start",
    source: "KIP-101",
    about: "If compaction has removed the first batches of a leader epoch, a follower records too high \
         a start offset for that epoch. When that follower becomes the leader, it lets the previous \
         leader rejoin the ISR with uncommitted records.",
    end: End::Never,
    subject: Subject::Compacting,
    violates: &["log-matching", "prefix-per-epoch"],
    evidence: Evidence::EpochStartMissed,
    without: without_compaction,
};

pub(super) const UNORDERED_SWAP: Known = Known {
    name: "unordered-swap",
    source: "KAFKA-3968",
    about: "The log cleaner does not flush the directory between its renames. A power failure can keep the \
         deletion of an old segment, and undo the rename of its copy. Trial's model of ext4 and XFS prevents \
         this. The flaw was not reproduced on real brokers.",
    end: End::Never,
    subject: Subject::Storing,
    violates: &[
        "acked-durable",
        "leader-completeness",
        "candidate-completeness",
        "compaction-keeps-latest",
        "restart-keeps",
    ],
    evidence: Evidence::ReplacedSegmentLost,
    without: with_ordered_journal,
};

pub(super) const MISSED_UPGRADE: Known = Known {
    name: "missed-upgrade",
    source: "KIP-848",
    about: "A replica of __consumer_offsets misses a group's upgrade and downgrade, and catches up after compaction \
         has removed the upgrade's tombstone. It has records of a consumer group after that of a classic group, and \
         cannot load them as the coordinator.",
    end: End::Never,
    subject: Subject::Coordinators,
    violates: &["coordinator-loads"],
    evidence: Evidence::UpgradeMissed,
    without: without_offsets_compaction,
};

pub(super) const SKIPPED_TOMBSTONE: Known = Known {
    name: "skipped-tombstone",
    source: "KIP-107",
    about: "The cleaner does not apply a tombstone below the log start offset. If a crash soon after DeleteRecords \
         lowers that offset, the tombstone expires, and the value that it had deleted remains.",
    end: End::Never,
    subject: Subject::Compacting,
    violates: &["compaction-keeps-latest"],
    evidence: Evidence::TombstoneSkipped,
    without: |case| with_rule(case, "restored-records", "at-once"),
};
