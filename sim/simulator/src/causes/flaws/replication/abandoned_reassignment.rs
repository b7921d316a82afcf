//! The known flaw `abandoned-reassignment`: acknowledged records are lost.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "abandoned-reassignment",
    source: "KIP-455",
    about: "When a reassignment is cancelled or replaced, the controller deletes the replicas that it was adding, even \
        those in the ISR. Fewer than `min.insync.replicas` copies of an acknowledged record can remain, and with \
        ZooKeeper none.",
    end: End::Never,
    subject: Subject::Controlling,
    violates: OF_A_MISSING_RECORD,
    evidence: Evidence::marked(
        &[Part::Partition, Part::Topic],
        "At {millis} ms {node} agreed to delete an in-sync replica that a reassignment had added to {partition}.",
    )
    .only_if(had_missing_record),
    without: |case| with_rule(case, "abandoned-reassignment", "refuses"),
};

pub const DETAILS: Details = Details {
    consequence: "acknowledged records are lost",
    needs: "a cancelled or replaced reassignment",
    clusters: "from 2.4",
    description: "A new replica joins the ISR while its reassignment waits for others, and acknowledges records that \
        an original replica lacks. A cancellation deletes it at once, and with ZooKeeper so does a new reassignment \
        without it. One power failure can then remove the last copy. With ZooKeeper, even the last member of the ISR \
        is deleted. It stays in the ISR, and is elected with an empty log if it is assigned again.",
    source: "`KafkaController.updateCurrentReassignment` calls `stopRemovedReplicasOfReassignedPartition` without \
        reading the ISR, and `ZkReplicaStateMachine.doRemoveReplicasFromIsr` leaves an ISR of one member unchanged. \
        With KRaft, `PartitionReassignmentRevert` checks only that the ISR does not become empty.",
    scenarios: &["isr/cancelled-reassignment"],
    prevention: "cancel or replace a reassignment only while `min.insync.replicas` original replicas are in the ISR.",
    test: "`--rule abandoned-reassignment=refuses`. In the failing run, the deleted replica must have had the record.",
    real_remark: None,
};

/// Returns whether the abandoned replica had the record that a violation misses. A broker that has not received its
/// StopReplica request still has the record.
fn had_missing_record(mark: &Mark, violation: &Finding, world: &World) -> bool {
    if !FLAW.violates.contains(&violation.property) {
        return true;
    }
    let Some(log) = world.checks.history.get(violation.partition()) else { return false };
    let Some(node) = mark.subject.broker.and_then(|broker| world.nodes.broker_node(broker)) else {
        return false;
    };
    let offset = violation.offset();
    log.cut_at(node, offset).any(|drop| drop.at >= mark.at)
        || log.replica(node).is_some_and(|seen| offset < seen.end)
}
