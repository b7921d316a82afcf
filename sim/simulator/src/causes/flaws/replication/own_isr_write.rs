//! The known flaw `own-isr-write`: the ISR stops changing.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "own-isr-write",
    source: "KIP-497",
    about: "If the response to the controller's ISR write is lost, the controller writes again, fails the version \
        check against its own write, and rejects the change. The leader keeps the change pending, and its ISR stops \
        changing.",
    end: End::KRaft,
    subject: Subject::Controlling,
    violates: &["isr-refills", "isr-shrinks"],
    evidence: Evidence::SWITCH,
    without: |case| with_rule(case, "own-isr-write", "recognised"),
};

pub const DETAILS: Details = Details {
    consequence: "the ISR stops changing",
    needs: "a lost connection to ZooKeeper",
    clusters: "ZooKeeper, from 2.7",
    description: "The controller writes an ISR change to ZooKeeper and loses the connection before the response. It \
        repeats the write, which fails on the version that its first write has created, and rejects the change. The \
        leader keeps the change pending, and makes no other change until the next election.",
    source: "`KafkaZkClient.updateLeaderAndIsr` does not read the znode after `BADVERSION`, and `KafkaController` \
        returns `INVALID_UPDATE_VERSION`. For that error, `Partition.handleAlterPartitionError` neither retries nor \
        resets the pending state.",
    scenarios: &["isr/isr-write-retry-fails"],
    prevention: "KRaft. A leader election of the partition clears the pending change.",
    test: "`--rule own-isr-write=recognised`.",
    real_remark: None,
};
