//! The known flaw `restored-records`: a replica stays out of the ISR, or diverges.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "restored-records",
    source: "KAFKA-7415",
    about: "A crash soon after DeleteRecords restores the deleted records, but not their leader epochs. If that broker \
        leads again, it misses a follower's divergence at those offsets.",
    end: End::Never,
    subject: Subject::Storing,
    violates: &["isr-refills", "epoch-monotone"],
    evidence: Evidence::SWITCH,
    without: |case| with_rule(case, "restored-records", "at-once"),
};

pub const DETAILS: Details = Details {
    consequence: "a replica stays out of the ISR, or diverges",
    needs: "a crash soon after DeleteRecords",
    clusters: "from 2.0.1",
    description: "A leader crashes after DeleteRecords and becomes the leader again. The crash restores the deleted \
        records, but not their leader epochs, so the leader misses a follower's divergence at those offsets. The \
        follower marks the partition as failed, or keeps its uncommitted records at the deleted offsets, which Trial \
        does not report.",
    source: "for an epoch before its first entry, `LeaderEpochFileCache.endOffsetFor` returns that entry's start \
        offset.",
    scenarios: &["replication/leader-crash-after-delete-records"],
    prevention: "a lower `log.flush.start.offset.checkpoint.interval.ms` shortens the time in which a crash has this \
        effect.",
    test: "`--rule restored-records=at-once`.",
    real_remark: None,
};
