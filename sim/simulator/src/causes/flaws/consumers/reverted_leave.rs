//! The known flaw `reverted-leave`: partitions stay with a member that has left.

use crate::causes::flaws::prelude::*;
use crate::causes::flaws::shared::untimed_members::is_untimed;

pub const FLAW: Known = Known {
    name: "reverted-leave",
    source: "KIP-848",
    about: "A coordinator cancels the session timer of a leaving member before it appends the records. If the append \
        fails, the member stays in the group with its partitions, and never expires.",
    end: End::Never,
    subject: Subject::Coordinators,
    violates: &["derived-state", "group-converges", "consumer-progress"],
    evidence: Evidence::marked(
        &[],
        "At {millis} ms {node} could not append the removal of {member} from group {group}.",
    )
    .only_if(is_untimed)
    .explaining(&["derived-state"]),
    without: without_size_limits,
};

pub const DETAILS: Details = Details {
    consequence: "partitions stay with a member that has left",
    needs: "a failed append to `__consumer_offsets`, so far only with a tiny `max.message.bytes`",
    clusters: "`group.protocol=consumer`, or a share group",
    description: "A coordinator cancels the timers of a leaving member before it appends the member's tombstones. If \
        the append fails, it restores the member, but not the timers. The member keeps its partitions until the \
        coordinator changes.",
    source: "`GroupMetadataManager.consumerGroupFenceMembers` calls `cancelTimers` before it returns its records \
        (4.3.0).",
    scenarios: &["consumer-protocol/leave-is-reverted"],
    prevention: "move the leadership of the group's partition of `__consumer_offsets`.",
    test: "the plan without its changes of `max.message.bytes`. In the failing run, a member of the group must have \
        lost its session timer while its removal failed.",
    real_remark: None,
};
