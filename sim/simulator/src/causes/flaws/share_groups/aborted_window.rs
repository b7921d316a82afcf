//! The known flaw `aborted-window`: a share group stops in a partition.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "aborted-window",
    source: "KIP-932",
    about: "With read_committed, a leader archives aborted records without moving the start offset. If they fill the \
        limit of in-flight records, the share-partition delivers nothing more.",
    end: End::Never,
    subject: Subject::ShareGroups,
    violates: &["share-progress"],
    evidence: Evidence::SWITCH,
    without: |case| with_share_rule(case, "aborted-window", "at-once"),
};

pub const DETAILS: Details = Details {
    consequence: "a share group stops in a partition",
    needs: "`read_committed`, and a large aborted transaction",
    clusters: "from 4.1",
    description: "With `read_committed`, a leader archives aborted records in memory, but moves the start offset only \
        after a write. If consecutive aborted records reach `group.share.partition.max.record.locks`, no member has \
        anything to acknowledge, and the partition stops. Loading it again does not help.",
    source: "`SharePartition.archiveRecords` neither writes nor moves the start offset.",
    scenarios: &["share-groups/big-abort"],
    prevention: "keep transactions smaller than the limit. To recover, reset the offset of the group past them.",
    test: "`--rule aborted-window=at-once`.",
    real_remark: None,
};
