//! The known flaw `kept-pattern`: a partition has no consumer.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "kept-pattern",
    source: "KIP-848",
    about: "A member that joins again with topic names does not clear its former pattern. The coordinator goes on \
        assigning the matching topics to that member, which does not read them.",
    end: End::Never,
    subject: Subject::Coordinators,
    violates: &["group-converges", "consumer-progress"],
    evidence: Evidence::marked(
        &[Part::Group],
        "At {millis} ms {node} kept the former pattern of member {member} of group {group}.",
    )
    .only_if(is_assigned_by_pattern)
    .explaining(&["consumer-progress"]),
    without: with_local_patterns,
};

pub const DETAILS: Details = Details {
    consequence: "a partition has no consumer",
    needs: "a change from a pattern to topic names",
    clusters: "`group.protocol=consumer`",
    description: "A static member restarts, and subscribes to topic names in place of a `SubscriptionPattern`. Its \
        join has no pattern, which the coordinator takes as unchanged. The member is still assigned the matching \
        topics, but does not read them. The same follows after `unsubscribe()` and `subscribe(topics)`, if the member \
        is static or its leave is lost.",
    source: "`ConsumerHeartbeatRequestManager.HeartbeatState.buildRequestData` sends an empty pattern only if it \
        remembers having sent another (4.3.0).",
    scenarios: &["consumer-protocol/coordinator-keeps-pattern"],
    prevention: "let the member's session expire before it restarts, or give it a new `group.instance.id`.",
    test: "the plan with patterns that the consumers match. In the failing run, a full heartbeat must have omitted the \
        pattern of a member, which is assigned the partition only through that pattern.",
    real_remark: None,
};

/// Lets each consumer match its pattern itself, so that its coordinator gets only the names of topics.
fn with_local_patterns(case: &Case) -> Option<Case> {
    let mut plan = case.plan.clone();
    remove_application_options(&mut plan, |application| application.matches_at_broker = None);
    case.with_other_plan(plan)
}

/// Returns whether a member of the marked group is assigned a partition whose topic it has not named. If the violation
/// is the lack of progress in one partition, it must be that one. A static member may have a new id since the mark.
fn is_assigned_by_pattern(mark: &Mark, violation: &Finding, world: &World) -> bool {
    let Some(name) = &mark.subject.group else { return false };
    let stuck = violation.subject.partition.filter(|_| violation.property == "consumer-progress");
    world.nodes.brokers().any(|(_, broker)| {
        let Some(group) = broker.groups().consumer_group(name) else { return false };
        group.members.values().any(|member| {
            let named = &member.subscription.topics;
            let assigned = broker.groups().topics().named(member.assignment.taken());
            let mut unnamed = assigned.iter().filter(|partition| !named.contains(partition.topic.name()));
            member.subscription.pattern.is_some()
                && !named.is_empty()
                && unnamed.any(|partition| stuck.is_none_or(|stuck| stuck == *partition))
        })
    })
}
