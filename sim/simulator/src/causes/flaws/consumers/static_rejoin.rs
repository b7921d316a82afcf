//! The known flaw `static-rejoin`: a partition has no consumer.

use crate::causes::flaws::prelude::*;

pub const FLAW: Known = Known {
    name: "static-rejoin",
    source: "KIP-345",
    about: "A static member that restarts gets its old assignment without a rebalance. Partitions that it had given up \
        for other members are then left without a consumer. So are the partitions of topics that it has newly \
        subscribed to.",
    end: End::Never,
    subject: Subject::Coordinators,
    violates: &["group-converges", "consumer-progress"],
    evidence: Evidence::SWITCH,
    without: |case| with_rule(case, "static-rejoin", "rebalances"),
};

pub const DETAILS: Details = Details {
    consequence: "a partition has no consumer",
    needs: "a static member that restarts",
    clusters: "from 2.3; for a revoked partition from 2.4",
    description: "A static member that restarts gets its old assignment back without a rebalance. A partition that it \
        had revoked for another member then has no owner. The same is true of a topic that it subscribes to only since \
        the restart. This concerns the classic group protocol.",
    source: "in a stable group, `GroupMetadataManager.updateStaticMemberThenRebalanceOrCompleteJoin` starts a \
        rebalance only if the name of the selected protocol changes. It does not compare subscriptions or owned \
        partitions.",
    scenarios: &["groups/static-restart-orphans-partition"],
    prevention: "any rebalance assigns the partition again, for example one from `enforceRebalance()`.",
    test: "`--rule static-rejoin=rebalances`.",
    real_remark: None,
};
