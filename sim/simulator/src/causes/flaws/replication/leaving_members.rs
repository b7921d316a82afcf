//! The known flaw `leaving-members`: acknowledged records are lost.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "leaving-members",
    source: "KAFKA-9672",
    about: "When a reassignment completes, the leader stops tracking the old replicas while they are still in the ISR. \
        The high watermark then passes records that the old replicas lack, and an old replica may be elected.",
    end: End::KRaft,
    subject: Subject::Committing,
    violates: &["candidate-completeness", "quorum-superset"],
    evidence: Evidence::SWITCH,
    without: |case| with_rule(case, "leaving-members", "awaited"),
};

pub const DETAILS: Details = Details {
    consequence: "acknowledged records are lost",
    needs: "a crash at the end of a reassignment",
    clusters: "ZooKeeper",
    description: "At the end of a reassignment the controller first sends the new replicas to the leader, and then \
        removes the old ones from the ISR. In between, the leader does not wait for the old replicas. If the new ones \
        fail then, an old one is elected without the newest records.",
    source: "steps B3 and B4 of `KafkaController.onPartitionReassignment`. `Partition.updateAssignmentAndIsr` drops \
        unassigned replicas from `remoteReplicasMap`, and `maybeIncrementLeaderHW` looks at that map only. KAFKA-9672 \
        reports an ISR that is a superset of the replicas.",
    scenarios: &["isr/reassignment-ignores-old-replicas"],
    prevention: "KRaft, which changes the replicas and the ISR in one record.",
    test: "`--rule leaving-members=awaited`.",
    real_remark: None,
};
