//! The known flaw `empty-group-expiry`: a consumer skips records, or reads them again.

use crate::causes::flaws::prelude::*;
use crate::causes::flaws::shared::groups::follows_from_expiry;

pub const FLAW: Known = Known {
    name: "empty-group-expiry",
    source: "KIP-848",
    about: "The offsets of a consumer group expire offsets.retention.minutes after their commit, as soon as the group \
        is empty. A group whose partition was idle for that long can lose its offset in a short restart.",
    end: End::Never,
    subject: Subject::Coordinators,
    violates: &["at-least-once", "exactly-one-result"],
    evidence: Evidence::marked(
        &[Part::Partition, Part::Group],
        "Group {group} had no members, and lost its offset {offset} of {partition} at {millis} ms.",
    )
    .only_if(follows_from_expiry)
    .explaining(&["at-least-once", "exactly-one-result"]),
    without: |case| with_group_rule(case, "empty-group-expiry", "after-members"),
};

pub const DETAILS: Details = Details {
    consequence: "a consumer skips records, or reads them again",
    needs: "an idle partition, a restart of all members",
    clusters: "`group.protocol=consumer`",
    description: "The offsets of a classic group expire `offsets.retention.minutes` after its last member has left. \
        Those of a consumer group expire that long after their commit, at the first check that finds the group empty. \
        A member that commits only after new records can therefore lose the offset of an idle partition in a short \
        restart, and starts at `auto.offset.reset`.",
    source: "`ConsumerGroup.offsetExpirationCondition` always uses the commit timestamp.",
    scenarios: &["consumer-protocol/idle-offset-expires"],
    prevention: "commit periodically, as `enable.auto.commit` does, or restart the members one at a time.",
    test: "`--rule empty-group-expiry=after-members`.",
    real_remark: None,
};
