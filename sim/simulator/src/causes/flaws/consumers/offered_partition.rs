//! The known flaw `offered-partition`: two members own one partition.
//!
//! No node can mark it. The coordinator does not know that the member will take the partition, and the member does not
//! know that the offer is withdrawn.

use crate::causes::flaws::prelude::*;
use crate::causes::flaws::shared::groups::membership_of;
use kafka::collections::SortedMap;
use kafka::command::Delivery;
use kafka::consumer::membership::{MemberState, Membership, RebalanceEvent};
use kafka::ids::{NodeId, TopicPartition};

pub const FLAW: Known = Known {
    name: "offered-partition",
    source: "KIP-848",
    about: "After a failed heartbeat, a member reports its partitions without those that it is about to take. The \
        coordinator can then give one of these to another member, and both own it.",
    end: End::Never,
    subject: Subject::Coordinators,
    violates: &["single-owner"],
    evidence: Evidence::replayed(withdrawn_offer_taken).explaining(&["single-owner"]),
    without: with_classic_protocol,
};

pub const DETAILS: Details = Details {
    consequence: "two members own one partition",
    needs: "a failed heartbeat during a rebalance",
    clusters: "`group.protocol=consumer`",
    description: "A member has been offered a partition, but its application has not polled since. After a failed \
        heartbeat, the member reports only the partitions that it already owns. The coordinator counts the offered one \
        as revoked, and gives it to another member. If the first member polls before the response arrives, it takes \
        the partition too, and keeps it until a later `poll`.",
    source: "`CurrentAssignmentBuilder.ownsRevokedPartitions` looks only at the reported partitions (4.3.0).",
    scenarios: &["consumer-protocol/offered-partition-has-two-owners"],
    prevention: "use `group.protocol=classic`, or do not rely on the rebalance listener for mutual exclusion.",
    test: "the plan with the classic protocol. In the failing run, a member must have taken the partition after its \
        coordinator had raised its epoch without that partition.",
    real_remark: None,
};

/// Searches the failing run for a member that has the partition from an assignment which its coordinator had already
/// replaced. A coordinator that does not wait for a revocation replaces the assignment after the member has taken it.
fn withdrawn_offer_taken(run: &Run<'_>, violation: &Finding) -> Option<String> {
    let partition = violation.partition();
    let mut took_late = SortedMap::<NodeId, bool>::new();
    // The epoch in which each member began to reconcile. It may learn the next one before its listener is called.
    let mut offered_in = SortedMap::<NodeId, i32>::new();
    let end = run.watch(|world| {
        for (node, delivery) in world.deliveries() {
            if let Delivery::Rebalanced(RebalanceEvent::Assigned(added)) = delivery
                && added.contains(&partition)
                && let Some(membership) = membership_of(world, *node)
            {
                let (_, current) = membership.generation();
                let epoch = offered_in.get(node).copied().unwrap_or(current);
                took_late.insert(*node, is_withdrawn(world, membership, epoch, partition));
            }
        }
        for node in (0..).map(NodeId).take(world.nodes.slots.len()) {
            if let Some(membership) = membership_of(world, node)
                && membership.member_state() == Some(MemberState::Reconciling)
            {
                let (_, epoch) = membership.generation();
                offered_in.entry(node).or_insert(epoch);
            } else {
                offered_in.remove(&node);
            }
        }
    })?;
    let is_owner =
        |node: NodeId| membership_of(&end, node).is_some_and(|member| member.assigned().contains(&partition));
    let (node, _) = took_late.iter().find(|(node, is_late)| **is_late && is_owner(**node))?;
    let name = end.nodes.name(*node);
    Some(format!("{name} took {partition} after its coordinator had counted that partition as revoked."))
}

/// Returns whether a coordinator has a member in a later epoch than `epoch`, and without a partition.
fn is_withdrawn(world: &World, membership: &Membership, epoch: i32, partition: TopicPartition) -> bool {
    let (id, _) = membership.generation();
    world.nodes.brokers().any(|(_, broker)| {
        let known =
            broker.groups().consumer_group(membership.group()).and_then(|group| group.members.get(id));
        known.is_some_and(|known| {
            let taken = broker.groups().topics().named(known.assignment.taken());
            known.assignment.epoch > epoch && !taken.contains(&partition)
        })
    })
}
