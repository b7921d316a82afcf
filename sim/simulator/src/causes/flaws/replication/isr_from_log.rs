//! The known flaw `isr-from-log`: an ISR member lacks committed records.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "isr-from-log",
    source: "KAFKA-13790",
    about: "The response to an ISR change can reach a leader before the matching record in the metadata log does. If \
        the leader has proposed another ISR member by then, that record makes the leader forget the proposal. The \
        leader then commits records without the new member, although the controller may elect that member.",
    end: End::Never,
    subject: Subject::Committing,
    violates: &["quorum-superset"],
    evidence: Evidence::SWITCH,
    without: |case| with_quorum_rule(case, "isr-from-log", "kept"),
};

pub const DETAILS: Details = Details {
    consequence: "an ISR member lacks committed records",
    needs: "two ISR changes in quick succession",
    clusters: "KRaft",
    description: "The response to an AlterPartition request can reach the leader before the record in the metadata log \
        does. If the leader has proposed another member by then, the record makes it forget that proposal. It commits \
        records without the new member, which the controller may elect. This usually lasts a fraction of a second, and \
        records are lost only if the leader fails in that time.",
    source: "`Partition.makeLeader` skips an update only if its partition epoch is lower than the known one. For an \
        equal epoch, `updateAssignmentAndIsr` replaces the pending state with a `CommittedPartitionState`.",
    scenarios: &["quorum/pending-isr-change-lost"],
    prevention: "no setting.",
    test: "`--rule isr-from-log=kept`.",
    real_remark: Some("The forgotten proposal was seen in 3.9.2, but no loss of records."),
};
