//! The known flaw `former-directory`: a partition stays without a leader.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "former-directory",
    source: "KIP-858",
    about: "When a replica is assigned from a failed log directory to a working one, the controller does not elect it. \
        Its partition can stay without a leader until the next periodic election.",
    end: End::Never,
    subject: Subject::Controlling,
    violates: &["derived-state"],
    evidence: Evidence::marked(
        &[Part::Partition, Part::Property],
        "At {millis} ms {node} assigned a replica of {partition} to a working directory, and did not elect it.",
    )
    .only_if(|mark, violation, _| mark.subject.broker == violation.subject.broker)
    .explaining(&["derived-state"]),
    without: without_directory_failures,
};

pub const DETAILS: Details = Details {
    consequence: "a partition stays without a leader",
    needs: "a log directory that fails while a replica moves to it",
    clusters: "KRaft, from 3.7",
    description: "The controller has assigned the only electable replica to the target directory of a move, and that \
        directory fails. The broker reports that the replica is still in its working directory. The election that \
        accompanies this assignment still sees the failed one. The next periodic election is up to five minutes later, \
        and there is none with `auto.leader.rebalance.enable=false`.",
    source: "`ReplicationControlManager.handleAssignReplicasToDirs` gives `LeaderAcceptor` the partition's state \
        before the request (4.3.0).",
    scenarios: &["quorum/no-election-after-directory-assignment"],
    prevention: "no setting. A preferred leader election ends the outage, if the replica is the preferred one.",
    test: "the plan without failures of directories. In the failing run, the electable replica must have been assigned \
        away from a failed directory while its partition had no leader.",
    real_remark: Some("`trial confirm` cannot move a replica between directories."),
};
