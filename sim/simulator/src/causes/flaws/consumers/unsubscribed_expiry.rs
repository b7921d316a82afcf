//! The known flaw `unsubscribed-expiry`: a consumer skips records, or reads them again.

use crate::causes::flaws::prelude::*;
use crate::causes::flaws::shared::groups::follows_from_expiry;

pub const FLAW: Known = Known {
    name: "unsubscribed-expiry",
    source: "KIP-496",
    about: "An offset expires offsets.retention.minutes after its commit, as soon as no member subscribes to its \
        topic. An idle partition can lose its offset in a short restart of its only subscriber.",
    end: End::Never,
    subject: Subject::Coordinators,
    violates: &["at-least-once", "exactly-one-result"],
    evidence: Evidence::marked(
        &[Part::Partition, Part::Group],
        "Group {group} had no subscriber of the topic, and lost its offset {offset} of {partition} at {millis} ms.",
    )
    .only_if(follows_from_expiry)
    .explaining(&["at-least-once", "exactly-one-result"]),
    without: without_offset_expiry,
};

pub const DETAILS: Details = Details {
    consequence: "a consumer skips records, or reads them again",
    needs: "an idle partition, a restart of its topic's only subscriber",
    clusters: "from 2.4",
    description: "In a group whose members read different topics, an old offset expires at the first check that finds \
        no subscriber of its topic. The time counts from the commit, not from the subscriber's departure. Kafka \
        documents this rule, but a short restart is enough for it.",
    source: "`OffsetMetadataManager.cleanupExpiredOffsets` keeps an old offset only while `isSubscribedToTopic` holds \
        (4.3.0).",
    scenarios: &["groups/only-subscriber-restarts"],
    prevention: "commit periodically, as `enable.auto.commit` does. With the classic protocol, a separate group for \
        each subscription also helps.",
    test: "the plan with a retention of ten years. In the failing run, the offset must have expired while its group \
        had members.",
    real_remark: None,
};

/// Keeps committed offsets for ten years, if the plan sets their retention.
fn without_offset_expiry(case: &Case) -> Option<Case> {
    const RETENTION: &str = "offsets.retention.minutes";
    case.plan.cluster.settings.get(RETENTION)?;
    let mut plan = case.plan.clone();
    plan.cluster.settings.replace(RETENTION, "5256000");
    case.with_other_plan(plan)
}
