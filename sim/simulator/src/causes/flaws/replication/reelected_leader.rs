//! The known flaw `reelected-leader`: acknowledged records are lost.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "reelected-leader",
    source: "KAFKA-2721",
    about: "A leader is elected again without having learned that another broker led in between. It still uses the log \
        end offsets that it last saw from its followers, although they have since truncated their logs. Its high \
        watermark therefore passes records that the followers do not have.",
    end: End::Never,
    subject: Subject::Committing,
    violates: &["candidate-completeness", "weak-isr"],
    evidence: Evidence::SWITCH,
    without: |case| with_rule(case, "reelected-leader", "forgets"),
};

pub const DETAILS: Details = Details {
    consequence: "acknowledged records are lost",
    needs: "a leader that misses an election",
    clusters: "all",
    description: "A leader is replaced and elected again, and only learns of the second election. It keeps the log end \
        offsets of its followers, although they have truncated their logs in between. Its high watermark then passes \
        records that the followers do not have.",
    source: "`Partition.makeLeader` sets `isNewLeader = !isLeader`, and `Replica.resetReplicaState` keeps the log end \
        offset unless that is true. With KRaft, `MetadataLoader.handleCommit` publishes all batches that it reads \
        together as one delta.",
    scenarios: &["isr/reelected-leader-stale-offsets", "quorum/missed-election"],
    prevention: "no setting. The old leader must stay in the ISR while it is replaced, as in a preferred leader \
        election, and be elected again before it learns of the replacement.",
    test: "`--rule reelected-leader=forgets`.",
    real_remark: None,
};
