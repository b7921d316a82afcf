//! The known flaw `stopped-follower`: a replica stays out of the ISR.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "stopped-follower",
    source: "KAFKA-13972",
    about: "If a broker registers a new ZooKeeper session before the controller has noticed the loss of the old \
        session, the controller sends it StopReplica and then LeaderAndIsr. For a replica outside the ISR, the leader \
        epoch does not change. The broker therefore obeys StopReplica but ignores LeaderAndIsr, and the replica never \
        fetches again.",
    end: End::KRaft,
    subject: Subject::Storing,
    violates: &["isr-refills"],
    evidence: Evidence::SWITCH,
    without: |case| with_rule_reverted(case, "stop-replica", "older-epoch", "leader-epoch"),
};

pub const DETAILS: Details = Details {
    consequence: "a replica stays out of the ISR",
    needs: "an expired session, a slow controller",
    clusters: "ZooKeeper, from 3.4.1",
    description: "A broker loses its ZooKeeper session and registers again before the controller has noticed. The \
        controller handles that as a restart, and sends StopReplica and then LeaderAndIsr. For a replica outside the \
        ISR both carry the leader epoch that the broker already has. The broker stops the fetcher and ignores the \
        LeaderAndIsr, so the replica never catches up.",
    source: "`ZkReplicaStateMachine.doRemoveReplicasFromIsr` raises the leader epoch only if the replica is in the \
        ISR. Since KAFKA-13972, `ReplicaManager.stopReplicas` accepts an equal epoch, while `becomeLeaderOrFollower` \
        demands a higher one from a ZooKeeper controller. Releases 2.2 to 2.5 fail in the same way, and there the \
        cause is the rule `stop-replica`.",
    scenarios: &["isr/stopped-follower"],
    prevention: "KRaft. A leader election of the partition or a restart of the broker restarts the fetcher.",
    test: "`--rule stop-replica=leader-epoch`.",
    real_remark: None,
};
