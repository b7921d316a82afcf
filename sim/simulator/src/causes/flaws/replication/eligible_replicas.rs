//! The known flaw `eligible-replicas`: acknowledged records are lost.

use crate::causes::flaws::prelude::*;
use crate::history::observation::empty_isr::EmptyIsr;
use kafka::ids::BrokerId;

const OF_PROGRESS: &[&str] = &["leader-arrives", "isr-refills"];

pub const FLAW: Known = Known {
    name: "eligible-replicas",
    source: "KIP-966",
    about: "A replica that was in sync remains an eligible leader replica when its partition is reassigned to other \
        brokers. It then prevents the election of the last known leader. If the partition is reassigned back, that \
        replica can be elected without the records.",
    end: End::Never,
    subject: Subject::Controlling,
    violates: &[
        "acked-durable",
        "leader-completeness",
        "candidate-completeness",
        "eligible-completeness",
        "leader-arrives",
        "isr-refills",
    ],
    evidence: Evidence::marked(
        &[Part::Log, Part::Topic, Part::Property],
        "At {millis} ms {node} removed broker-{broker} from the replicas of {partition}, but kept it eligible.",
    )
    .only_if(still_blocks_election)
    .explaining(OF_PROGRESS)
    .optional(),
    without: |case| with_quorum_rule(case, "eligible-replicas", "assigned"),
};

pub const DETAILS: Details = Details {
    consequence: "acknowledged records are lost",
    needs: "a reassignment and its reversal",
    clusters: "with eligible leader replicas, by default from 4.1",
    description: "A reassignment that leaves the ISR below `min.insync.replicas` makes the removed replicas eligible, \
        although they delete their logs. If the partition is moved back, and the ISR is empty before such a broker has \
        caught up, that broker is elected without the records. Clean shutdowns are enough, as in \
        `quorum/eligible-replica-added-again`. A removed replica also keeps the last known leader from being elected, \
        so the partition can stay offline while all brokers run (`quorum/removed-replica-blocks-election`).",
    source: "`PartitionChangeBuilder.maybePopulateTargetElr` adds the old ISR to the ELR, and does not filter it by \
        the assigned replicas. `isValidNewLeader` accepts a member of the ELR when the ISR is empty.",
    scenarios: &["quorum/empty-eligible-replica-elected"],
    prevention: "let a reassignment end only while `min.insync.replicas` of the remaining replicas are in sync. Do not \
        add a broker to a partition whose ELR lists it.",
    test: "`--rule eligible-replicas=assigned`.",
    real_remark: None,
};

/// Returns whether a partition that makes no progress waits only for a removed replica. A lost record needs nothing
/// but the mark.
fn still_blocks_election(_: &Mark, violation: &Finding, world: &World) -> bool {
    if !OF_PROGRESS.contains(&violation.property) {
        return true;
    }
    let nodes = &world.nodes;
    let is_running =
        |broker: &BrokerId| nodes.broker_node(*broker).and_then(|node| nodes.broker(node)).is_some();
    EmptyIsr::of(violation.partition(), nodes, &is_running).is_some_and(|reason| !reason.is_intended())
}
