//! The known flaw `offline-assignment`: a leader is outside its ISR.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "offline-assignment",
    source: "KIP-858",
    about: "If a replica of a partition without a leader is assigned to a failed directory, the controller can elect \
        that replica and remove it from the ISR. The flaw was not reproduced on real brokers.",
    end: End::Never,
    subject: Subject::Controlling,
    violates: &["isr-subset", "derived-state"],
    evidence: Evidence::marked(
        &[Part::Partition],
        "At {millis} ms {node} elected a replica of {partition} that was assigned to a failed directory.",
    )
    .only_if(|_, violation, _| violation.subject.partition.is_some())
    .explaining(&["isr-subset", "derived-state"]),
    without: without_directory_failures,
};

pub const DETAILS: Details = Details {
    consequence: "a leader is outside its ISR",
    needs: "a failed log directory, a delayed AssignReplicasToDirs request",
    clusters: "KRaft, with eligible leader replicas",
    description: "The target directory of a move fails. The partition loses its leader, and its only ISR member \
        returns to its former directory. A late request then assigns that replica to the failed one again. The first \
        resulting record elects the replica, because its former directory is online. The second removes it from the \
        ISR, but keeps it as the leader.",
    source: "`ReplicationControlManager.handleAssignReplicasToDirs` builds both records from the state before the \
        request (4.3.0).",
    scenarios: &["quorum/late-assignment-to-failed-directory"],
    prevention: "no setting.",
    test: "the plan without failures of directories. In the failing run, one assignment must have elected a replica \
        and removed it from the ISR.",
    real_remark: Some("`trial confirm` cannot move a replica between directories."),
};
