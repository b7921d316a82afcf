//! The known flaw `outdated-instance`: a static member stops.
//!
//! No node can mark it. The coordinator does not know that it has been replaced.

use crate::base::nodes::Process;
use crate::causes::flaws::prelude::*;
use crate::history::observation::tap::{Content, Message};
use kafka::broker::replica::view::Role;
use kafka::error::ErrorCode;
use kafka::ids::TopicPartition;
use std::sync::mpsc::channel;

pub const FLAW: Known = Known {
    name: "outdated-instance",
    source: "KIP-345",
    about: "A coordinator that has been replaced without knowing it still has the former member id of a static member. \
        If the restarted member reaches it, the member is fenced and stops.",
    end: End::Never,
    subject: Subject::Coordinators,
    violates: &["one-member-per-instance"],
    evidence: Evidence::replayed(fenced_by_former_coordinator).explaining(&["one-member-per-instance"]),
    without: without_static_members,
};

pub const DETAILS: Details = Details {
    consequence: "a static member stops",
    needs: "a coordinator that misses its replacement, a restart of the member",
    clusters: "from 2.3",
    description: "A static member restarts, and gets a new member id from a new coordinator. It later finds the former \
        coordinator, which cannot reach the controller and still has the old id. That broker answers \
        FENCED_INSTANCE_ID, and `poll` throws although no other process has the instance id.",
    source: "`ClassicGroup.validateMember` throws from the state in memory, for JoinGroup, SyncGroup and Heartbeat, \
        before anything is written (4.3.0).",
    scenarios: &["groups/former-coordinator-fences-static-member"],
    prevention: "restart an application that ends with FencedInstanceIdException.",
    test: "the plan without `group.instance.id`. In the failing run, the error must come from a broker that the \
        controller had replaced as the coordinator.",
    real_remark: None,
};

/// Makes all members dynamic. A coordinator that does not know such a member lets it join again.
fn without_static_members(case: &Case) -> Option<Case> {
    let mut plan = case.plan.clone();
    for (_, client) in &mut plan.cluster.clients.0 {
        client.settings.0.retain(|(name, _)| name != "group.instance.id");
    }
    case.with_other_plan(plan)
}

/// Returns evidence if the last broker that fenced the static member no longer coordinated its group.
fn fenced_by_former_coordinator(run: &Run<'_>, violation: &Finding) -> Option<String> {
    let partition = violation.partition();
    let (tap, messages) = channel();
    let mut evidence = None;
    run.watch(|world| {
        world.checks.tap.open(&tap);
        for message in messages.try_iter() {
            let member = world.nodes.name(message.exchange.client);
            if let Content::Response(response) = &message.content
                && response.first_error(None) == Some(ErrorCode::FENCED_INSTANCE_ID)
                && violation.subject.node == Some(message.exchange.client)
            {
                evidence = is_of_former_leader(&message, partition, world).then(|| {
                    let name = world.nodes.name(message.exchange.server);
                    format!("{name} fenced {member} after it had lost the leadership of {partition}.")
                });
            }
        }
    })?;
    evidence
}

/// Returns whether the server of a message acts as a partition's leader, although the controller has replaced it.
fn is_of_former_leader(message: &Message, partition: TopicPartition, world: &World) -> bool {
    let Process::Broker(broker) = &*message.server else { return false };
    let Some((state, _)) = world.nodes.control_plane().partition_state(partition) else { return false };
    broker
        .replica(partition)
        .is_some_and(|view| view.role == Role::Leader && view.leader_epoch < state.leader_epoch)
}
