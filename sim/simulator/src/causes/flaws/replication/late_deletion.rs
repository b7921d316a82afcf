//! The known flaw `late-deletion`: a request for a deleted topic stops a replica of its successor.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "late-deletion",
    source: "KIP-570",
    about: "With ZooKeeper, a StopReplica request for a deletion has neither a topic id nor a leader epoch. If it \
        arrives after the topic was created again, the broker stops its replica of the new topic.",
    end: End::KRaft,
    subject: Subject::Storing,
    violates: &["isr-refills", "high-watermark-arrives", "leader-arrives", "consumers-arrive"],
    evidence: Evidence::marked(
        &[Part::Partition],
        "At {millis} ms {node} obeyed a StopReplica request for the former topic of that name.",
    )
    .only_if(follows_the_deletion)
    .explaining(&["isr-refills", "high-watermark-arrives"]),
    without: without_topic_deletion,
};

pub const DETAILS: Details = Details {
    consequence: "a replica of a new topic stops",
    needs: "a topic that is deleted and created again, a delayed StopReplica request",
    clusters: "ZooKeeper",
    description: "The controller times out a StopReplica request, repeats it on a new connection, and completes the \
        deletion. The topic is created again, and the first request arrives. The replica stops until the next change \
        of its leader.",
    source: "`ReplicaManager.stopReplicas` skips the check of the leader epoch for `LeaderAndIsr.EpochDuringDelete`.",
    scenarios: &["failover/late-stop-of-deleted-topic"],
    prevention: "KRaft, or another name for the new topic. A restart of the broker starts the replica again.",
    test: "the plan without its deletion. In the failing run, a broker must have obeyed such a request after the \
        deletion was complete.",
    real_remark: None,
};

fn follows_the_deletion(mark: &Mark, _: &Finding, world: &World) -> bool {
    let new_topic = mark.subject.partition.and_then(|partition| world.checks.history.deleted.get(partition));
    new_topic.is_some_and(|topic| topic.since < mark.at)
}
