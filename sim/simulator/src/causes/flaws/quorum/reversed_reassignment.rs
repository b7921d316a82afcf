//! The known flaw `reversed-reassignment`: a reassignment never finishes.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "reversed-reassignment",
    source: "KIP-455",
    about: "A reassignment that reverses an unfinished one lists a replica as both being added and being removed. The \
        KRaft controller then never completes it.",
    end: End::Never,
    subject: Subject::Controlling,
    violates: &["operations-finish"],
    evidence: Evidence::marked(
        &[Part::Partition, Part::Property],
        "At {millis} ms {node} began to remove a replica of {partition} that it still lists as being added.",
    )
    .only_if(is_still_reversed)
    .explaining(&["operations-finish"]),
    without: |case| with_quorum_rule(case, "reassignment-end", "all-are-in-sync"),
};

pub const DETAILS: Details = Details {
    consequence: "a reassignment never finishes",
    needs: "a reassignment that reverses an unfinished one",
    clusters: "KRaft, except 3.8 to 4.2",
    description: "A reassignment that adds no replica keeps the adding replicas of the previous one, even those that \
        it removes. The controller waits until they are in the ISR, from which it first subtracts the removing \
        replicas. The partition keeps all its replicas until an operator intervenes.",
    source: "`ReplicationControlManager.changePartitionReassignment` calls `setTargetAdding` only for a list that is \
        not empty, and `PartitionReassignmentReplicas.maybeCompleteReassignment` waits for that list (4.3.0).",
    scenarios: &["quorum/reassignment-never-finishes", "quorum/reassign-back-without-cancel"],
    prevention: "undo a reassignment with `--cancel`, which also ends one that is stuck.",
    test: "`--rule reassignment-end=all-are-in-sync`. At the end of the failing run, the partition must be adding and \
        removing the same replica.",
    real_remark: None,
};

/// Returns whether the violation is the unfinished reassignment of a partition that adds and removes the same replica.
/// The other unfinished operations of a partition name a node.
fn is_still_reversed(_: &Mark, violation: &Finding, world: &World) -> bool {
    violation.subject.node.is_none() && world.nodes.control_plane().is_reversed(violation.partition())
}
