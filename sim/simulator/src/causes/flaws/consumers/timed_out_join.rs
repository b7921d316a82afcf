//! The known flaw `timed-out-join`: partitions stay with a dead member.

use crate::causes::flaws::prelude::*;
use crate::causes::flaws::shared::untimed_members::is_untimed;

pub const FLAW: Known = Known {
    name: "timed-out-join",
    source: "KIP-848",
    about: "If the append times out with which a classic member joins a consumer group, the member stays in the group \
        without a session timer. It never expires unless it joins again.",
    end: End::Never,
    subject: Subject::Coordinators,
    violates: &["derived-state", "group-converges", "consumer-progress"],
    evidence: Evidence::marked(
        &[],
        "At {millis} ms the join of {member} to group {group} timed out at {node}.",
    )
    .only_if(is_untimed)
    .explaining(&["derived-state"]),
    without: with_long_commit_timeout,
};

pub const DETAILS: Details = Details {
    consequence: "partitions stay with a dead member",
    needs: "a slow append to `__consumer_offsets`, and a crash of the member",
    clusters: "a group with both protocols",
    description: "A classic member joins a consumer group, and its records are not committed within \
        `offsets.commit.timeout.ms`. They stay in the log, so the member is in the group, but it has no session timer. \
        If it does not join again, its partitions have no consumer until the coordinator changes.",
    source: "`GroupMetadataManager.classicGroupJoinToConsumerGroup` schedules the timeouts only if `appendFuture` \
        succeeds (4.3.0).",
    scenarios: &["consumer-protocol/join-times-out"],
    prevention: "move the leadership of the group's partition of `__consumer_offsets`.",
    test: "the plan with an `offsets.commit.timeout.ms` of an hour. In the failing run, the join of the member without \
        a timer must have failed.",
    real_remark: None,
};

/// Keeps the appends of group coordinators from timing out, if a consumer has a `group.protocol`.
fn with_long_commit_timeout(case: &Case) -> Option<Case> {
    with_classic_protocol(case)?;
    let mut plan = case.plan.clone();
    plan.cluster.settings.replace("offsets.commit.timeout.ms", "3600000");
    case.with_other_plan(plan)
}
