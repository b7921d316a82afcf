//! The known flaw `start-inside-batch`: a replica stays out of the ISR.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "start-inside-batch",
    source: "KAFKA-6975",
    about: "DeleteRecords puts a leader's log start offset inside a batch. A follower that has diverged truncates to \
        that offset, cannot append the batch, and stays out of the ISR.",
    end: End::Never,
    subject: Subject::Copying,
    violates: &["isr-refills"],
    evidence: Evidence::SWITCH,
    without: |case| with_rule(case, "start-inside-batch", "empties-log"),
};

pub const DETAILS: Details = Details {
    consequence: "a replica stays out of the ISR",
    needs: "DeleteRecords inside a batch, a diverged follower",
    clusters: "from 2.0.1",
    description: "DeleteRecords puts the leader's log start offset inside a batch, and a follower has diverged below \
        it. The follower truncates to that offset, cannot append the leader's batch, and marks the partition as \
        failed.",
    source: "`LocalLog.truncateTo` sets the log end offset to an offset inside a removed batch. \
        `Partition.appendRecordsToFollowerOrFutureReplica` recovers only if the log start offset equals the log end \
        offset.",
    scenarios: &["replication/delete-records-inside-batch"],
    prevention: "delete only up to the first offset of a batch. A restart of the follower helps only if its truncation \
        has removed a batch that spans the offset. A new leader epoch does not help.",
    test: "`--rule start-inside-batch=empties-log`.",
    real_remark: None,
};
