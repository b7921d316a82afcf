//! The known flaw `downgraded-group`: a partition has no consumer.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "downgraded-group",
    source: "KIP-848",
    about: "A consumer group that becomes a classic group is stored as stable. If the coordinator changes before the \
        members have rejoined, the partitions of the member that left have no consumer.",
    end: End::Never,
    subject: Subject::Coordinators,
    violates: &["group-converges", "consumer-progress"],
    evidence: Evidence::SWITCH,
    without: |case| with_group_rule(case, "downgraded-group", "next-generation"),
};

pub const DETAILS: Details = Details {
    consequence: "a partition has no consumer",
    needs: "a downgrade of a group, then a new coordinator",
    clusters: "`group.protocol=consumer`",
    description: "When the last member with the consumer protocol leaves a mixed group, the coordinator stores a \
        stable classic group of the other members, and starts a rebalance only in its memory. If another coordinator \
        loads the group before they have rejoined, it accepts their heartbeats. The partitions of the member that left \
        then have no consumer.",
    source: "`GroupMetadataManager.convertToClassicGroup` calls `prepareRebalance` after it has created the group's \
        record, with the group epoch as the generation.",
    scenarios: &["consumer-protocol/downgrade-loses-rebalance"],
    prevention: "any rebalance assigns the partitions again. Do not restart brokers while a group is downgraded.",
    test: "`--rule downgraded-group=next-generation`.",
    real_remark: None,
};
