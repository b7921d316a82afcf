//! The known flaw `failed-upgrade`: a consumer fails instead of joining its group.

use crate::causes::flaws::prelude::*;
use crate::causes::flaws::shared::groups::is_ended_by_server_error;

pub const FLAW: Known = Known {
    name: "failed-upgrade",
    source: "KIP-848",
    about: "The upgrade of a classic group fails if the group is in its first rebalance, or owns a partition that its \
        topic lacks. The coordinator answers UNKNOWN_SERVER_ERROR, which ends the joining consumer.",
    end: End::Never,
    subject: Subject::Coordinators,
    violates: &["expected-errors", "members-join"],
    evidence: Evidence::marked(&[], "At {millis} ms {node} failed to upgrade the classic group {group}.")
        .only_if(|mark, violation, world| match violation.property {
            "expected-errors" => mark.event == violation.event,
            _ => is_ended_by_server_error(mark, violation, world),
        })
        .explaining(&["expected-errors", "members-join"]),
    without: with_default_classic_group,
};

pub const DETAILS: Details = Details {
    consequence: "a consumer fails instead of joining its group",
    needs: "consumers of both protocols that start together, or a recreated topic",
    clusters: "`group.protocol=consumer`",
    description: "The first member with the consumer protocol upgrades a classic group. The coordinator throws an \
        exception if that group has not chosen its assignor yet. The uniform assignor throws one if a member still \
        owns a partition of a topic that was recreated with fewer partitions. A retry would succeed after the group's \
        rebalance, but the consumer treats the error as fatal.",
    source: "`ConsumerGroup.fromClassicGroup` calls `protocolName().get()` on an empty value. It also keeps each \
        member's partitions without comparing them with the size of their topic (4.3.1).",
    scenarios: &["consumer-protocol/upgrade-during-first-rebalance"],
    prevention: "start the first consumer with `group.protocol=consumer` while its group is stable or empty.",
    test: "the plan with the classic protocol. In the failing run, an upgrade of that group must have failed.",
    real_remark: None,
};

/// Gives all consumers the classic protocol with its default assignors. A group would refuse a converted consumer that
/// shares no assignor with the other members.
fn with_default_classic_group(case: &Case) -> Option<Case> {
    let mut classic = with_classic_protocol(case)?;
    let cluster = &mut classic.plan.cluster;
    let clients = cluster.clients.0.iter_mut().map(|(_, spec)| spec);
    for spec in clients.chain([&mut cluster.consumers]) {
        spec.settings.0.retain(|(name, _)| name != "partition.assignment.strategy");
        spec.assignor = None;
    }
    Some(classic)
}
