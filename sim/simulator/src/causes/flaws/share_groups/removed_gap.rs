//! The known flaw `removed-gap`: a share group stops in a partition.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "removed-gap",
    source: "KIP-932",
    about: "A new leader fetches the records that its stored state lacks. If compaction has removed them, the start \
        offset never passes them. Deliveries stop at once, or at the limit of record locks.",
    end: End::Never,
    subject: Subject::ShareGroups,
    violates: &["share-progress"],
    evidence: Evidence::SWITCH,
    without: |case| with_share_rule(case, "removed-gap", "skipped"),
};

pub const DETAILS: Details = Details {
    consequence: "a share group stops in a partition",
    needs: "a compacted topic and a change of leader",
    clusters: "from 4.1",
    description: "A first delivery is not stored, so a new leader finds a gap in the stored state and fetches from \
        there. If compaction has removed those records, and the read returns only finished ones, the fetch acquires \
        nothing. Every later fetch starts at the gap again, and returns at once. If it acquires later records, the \
        start offset stays in the gap, and deliveries stop at the limit of record locks.",
    source: "`SharePartition.acquire` moves `persisterReadResultGapWindow` only if it has acquired a record, and \
        `nextFetchOffset` returns the start of that window. `canMoveStartOffset` is false while no batch contains the \
        start offset.",
    scenarios: &["share-groups/compacted-gap"],
    prevention: "none. To recover, reset the offsets of the group.",
    test: "`--rule removed-gap=skipped`.",
    real_remark: None,
};
