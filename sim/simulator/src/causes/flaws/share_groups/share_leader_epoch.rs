//! The known flaw `share-leader-epoch`: a share group stops in a partition.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "share-leader-epoch",
    source: "KIP-932",
    about: "A share-partition keeps the leader epoch with which it was loaded. If the epoch rises under the same \
        leader and its next record is then deleted, every fetch fails with FENCED_LEADER_EPOCH.",
    end: End::Never,
    subject: Subject::ShareGroups,
    violates: &["share-progress"],
    evidence: Evidence::SWITCH,
    without: |case| with_share_rule(case, "share-leader-epoch", "current"),
};

pub const DETAILS: Details = Details {
    consequence: "a share group stops in a partition",
    needs: "a reassignment, then deleted records",
    clusters: "from 4.1",
    description: "A share-partition keeps the leader epoch with which it was loaded. Removing a replica raises the \
        epoch under the same leader. If retention or DeleteRecords then removes the next record of the group, the \
        lookup of the log start offset fails with FENCED_LEADER_EPOCH at every fetch.",
    source: "`ShareFetchUtils.processFetchResponse` passes `SharePartition.leaderEpoch` to \
        `offsetForEarliestTimestamp`.",
    scenarios: &["share-groups/stale-leader-epoch"],
    prevention: "none. To recover, close all members or move the leadership.",
    test: "`--rule share-leader-epoch=current`.",
    real_remark: None,
};
