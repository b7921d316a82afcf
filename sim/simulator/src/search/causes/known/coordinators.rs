//! The entries of the known flaws that concern a failed append of a coordinator, or the fields of a heartbeat.

use super::{End, Known};
use crate::search::causes::evidence::Evidence;
use crate::search::causes::prevention::{
    with_classic_protocol, with_local_patterns, with_long_commit_timeout, without_size_limits,
};
use kafka::rules::Subject;

pub(super) const REVERTED_LEAVE: Known = Known {
    name: "reverted-leave",
    source: "KIP-848",
    about: "A coordinator cancels the session timer of a leaving member before it appends the records. If the \
         append fails, the member stays in the group with its partitions, and never expires.",
    end: End::Never,
    subject: Subject::Coordinators,
    violates: &["derived-state", "group-converges", "consumer-progress"],
    evidence: Evidence::LeaveReverted,
    without: without_size_limits,
};

pub(super) const REFUSED_COMPLETION: Known = Known {
    name: "refused-completion",
    source: "KIP-98",
    about: "If the append that completes a transaction fails with an unexpected error, the coordinator does not \
         repeat it. The producer cannot write in another transaction until the coordinator changes.",
    end: End::Never,
    subject: Subject::Transactions,
    violates: &["operations-finish"],
    evidence: Evidence::CompletionRefused,
    without: without_size_limits,
};

pub(super) const OFFERED_PARTITION: Known = Known {
    name: "offered-partition",
    source: "KIP-848",
    about: "After a failed heartbeat, a member reports its partitions without those that it is about to take. The \
         coordinator can then give one of these to another member, and both own it.",
    end: End::Never,
    subject: Subject::Coordinators,
    violates: &["single-owner"],
    evidence: Evidence::WithdrawnOfferTaken,
    without: with_classic_protocol,
};

pub(super) const KEPT_PATTERN: Known = Known {
    name: "kept-pattern",
    source: "KIP-848",
    about: "A member that joins again with topic names does not clear its former pattern. The coordinator goes on \
         assigning the matching topics to that member, which does not read them.",
    end: End::Never,
    subject: Subject::Coordinators,
    violates: &["group-converges", "consumer-progress"],
    evidence: Evidence::PatternKept,
    without: with_local_patterns,
};

pub(super) const TIMED_OUT_JOIN: Known = Known {
    name: "timed-out-join",
    source: "KIP-848",
    about: "If the append times out with which a classic member joins a consumer group, the member stays in the \
         group without a session timer. It never expires unless it joins again.",
    end: End::Never,
    subject: Subject::Coordinators,
    violates: &["derived-state", "group-converges", "consumer-progress"],
    evidence: Evidence::JoinTimedOut,
    without: with_long_commit_timeout,
};
