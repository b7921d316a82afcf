//! The entries of the known flaws in which a group does not continue at its committed offset.

use super::{End, Known};
use crate::search::causes::evidence::Evidence;
use crate::search::causes::prevention::{with_committed_epochs, without_offset_expiry};
use kafka::rules::Subject;

pub(super) const UNSUBSCRIBED_EXPIRY: Known = Known {
    name: "unsubscribed-expiry",
    source: "KIP-496",
    about: "An offset expires offsets.retention.minutes after its commit, as soon as no member subscribes to its \
         topic. An idle partition can lose its offset in a short restart of its only subscriber.",
    end: End::Never,
    subject: Subject::Coordinators,
    violates: &["at-least-once", "exactly-one-result"],
    evidence: Evidence::UnsubscribedOffsetExpired,
    without: without_offset_expiry,
};

pub(super) const OFFSET_WITHOUT_EPOCH: Known = Known {
    name: "offset-without-epoch",
    source: "KIP-320",
    about: "If an application commits an offset without its leader epoch, the next member can fetch from a former \
         leader whose log ends before that offset. Its position is reset, and it commits results a second time.",
    end: End::Never,
    subject: Subject::Members,
    violates: &["exactly-one-result"],
    evidence: Evidence::ResetByFormerLeader,
    without: with_committed_epochs,
};
