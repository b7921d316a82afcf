//! The known flaw `metadata-in-page-cache`: committed metadata is lost.
//!
//! No node can mark it. A controller without its directory does not know that it has had one.

use crate::causes::flaws::prelude::*;
use crate::causes::flaws::shared::metadata_loss::{is_blank, metadata_lost};
use crate::language::grammar::cluster::JournalWord;

pub const FLAW: Known = Known {
    name: "metadata-in-page-cache",
    source: "KIP-595",
    about: "A new controller does not flush the directory entry of its metadata log. A power failure soon after the \
        first start can then lose the log and the controller's vote. This happens only on a file system that loses \
        unflushed directory entries. Trial's model of ext4 and XFS keeps them. The flaw was not reproduced on real \
        brokers.",
    end: End::Never,
    subject: Subject::Electing,
    violates: &[
        "committed-metadata",
        "one-quorum-leader",
        "metadata-arrives",
        "isr-refills",
        "leader-arrives",
    ],
    evidence: Evidence::replayed_for_any_failure(directory_lost).explaining(&[
        "committed-metadata",
        "one-quorum-leader",
        "leader-arrives",
        "metadata-arrives",
    ]),
    without: metadata_written_back,
};

pub const DETAILS: Details = Details {
    consequence: "committed metadata is lost",
    needs: "a power failure, a strict file system",
    clusters: "KRaft, just after creation",
    description: "Trial can report two leaders of the quorum in one epoch, or lost metadata, after a power failure. \
        That is not a flaw in the election protocol, and it has two conditions. First, the file system keeps a new \
        directory only if its parent directory was flushed (`\"disks\": { \"journal\": \"strict\" }`). POSIX allows \
        that. Trial's default, which models the ordered journals of ext4 and XFS, never shows the failure. `trial \
        explore` uses a strict file system for a third of the plans with power failures. Second, controllers lose \
        power after their very first start, before the operating system has written the directory back. In Trial that \
        takes 30 s, and a story starts 5 s after the cluster was created. Such a controller loses the directory \
        `__cluster_metadata-0` with its log and its `quorum-state` file. It restarts in epoch 0 and votes again, as in \
        `forgotten-vote`.",
    source: "`KafkaRaftManager.createLogDirectory` and `UnifiedLog.create` call `Files.createDirectories` without \
        flushing the parent. `LocalLog.flush` and `FileQuorumStateStore` flush the files and `__cluster_metadata-0` \
        itself, but not its entry in the log directory. Anything else that flushes the log directory ends the risk: \
        `kafka-storage.sh format` does so for the initial voters of a dynamic quorum, when it writes \
        `meta.properties`.",
    scenarios: &["quorum/metadata-directory-lost"],
    prevention: "a file system with an ordered journal, or `sync` after the first start.",
    test: "controllers write back their page cache before they lose power. The file system must be strict, and a \
        controller must have restarted without its metadata log and its epoch in the run.",
    real_remark: Some("It is not known to happen on any real file system."),
};

/// Makes the controllers of a KRaft quorum flush the page cache before each power
/// loss. This change would also hide a bug in which a controller acknowledges records that it has not flushed.
fn metadata_written_back(case: &Case) -> Option<Case> {
    written_back_by(case, true)
}

/// Searches the failing run for a controller that lost the unflushed directory entry of its metadata log.
fn directory_lost(run: &Run<'_>) -> Option<String> {
    if run.case.plan.cluster.disks.journal == JournalWord::Strict {
        metadata_lost(run, is_blank)
    } else {
        None
    }
}
