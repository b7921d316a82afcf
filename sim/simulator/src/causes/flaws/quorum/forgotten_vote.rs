//! The known flaw `forgotten-vote`: committed metadata is lost.
//!
//! No node can mark it. A controller with an empty disk does not know that it has voted before.

use crate::causes::change::has_quorum;
use crate::causes::flaws::prelude::*;
use crate::causes::flaws::shared::metadata_loss::{is_blank, metadata_lost};
use crate::language::grammar::step::{DiskStep, Fault, Step};

pub const FLAW: Known = Known {
    name: "forgotten-vote",
    source: "KAFKA-14077",
    about: "In a static quorum, a controller with a new, empty disk still counts as the same voter. It has forgotten \
        its vote and its log, and may help to elect a controller that lacks committed metadata.",
    end: End::Never,
    subject: Subject::Electing,
    violates: &["committed-metadata", "one-quorum-leader"],
    evidence: Evidence::replayed_for_any_failure(disk_replaced)
        .explaining(&["committed-metadata", "one-quorum-leader"]),
    without: without_controller_disk_wipes,
};

pub const DETAILS: Details = Details {
    consequence: "committed metadata is lost",
    needs: "a controller with an empty disk",
    clusters: "KRaft, static voters",
    description: "A controller that is formatted again with an empty disk still counts as the same voter. It has \
        forgotten its vote and its log, so it can help to elect a controller that lacks committed metadata, or a \
        second leader in one epoch. Raft assumes that voters keep their disks: this is a known limit of a static \
        quorum.",
    source: "`VoterSet.VoterNode.isVoter` compares only the node id if the voter has no directory id, as in \
        `controller.quorum.voters`.",
    scenarios: &["quorum/static-voter-loses-its-disk"],
    prevention: "a dynamic quorum (KIP-853, `kraft.version` 1), as in `quorum/dynamic-voter-loses-its-disk`. With a \
        static one, replace a disk only while all other controllers are running and have caught up.",
    test: "controllers keep their disks. A controller must have restarted without committed metadata in the run.",
    real_remark: None,
};

/// Returns a copy of the test case in which no controller's disk is wiped.
///
/// A wipe makes the controller fetch the whole metadata log again. Removing the wipe therefore also hides unrelated
/// failures that depend on that fetch.
fn without_controller_disk_wipes(case: &Case) -> Option<Case> {
    let has_quorum = has_quorum(case);
    let is_replaced = |disk: &DiskStep| has_quorum && disk.fault == Fault::Wipe && is_controller(&disk.at);
    without_steps(case, |step| matches!(step, Step::Disk(disk) if is_replaced(disk)))
}

/// Searches the failing run for a controller that restarted with a new disk, and still counts as a voter because the
/// quorum is static.
fn disk_replaced(run: &Run<'_>) -> Option<String> {
    // A voter that loses metadata although it has kept its disk would be another cause.
    if metadata_lost(run, |raft| !is_blank(raft)).is_some() {
        return None;
    }
    metadata_lost(run, |raft| is_blank(raft) && !raft.config().has_dynamic_voters())
}
