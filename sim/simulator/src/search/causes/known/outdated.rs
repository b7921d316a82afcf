//! The entries of the known flaws in which a coordinator or a controller decides from an outdated state.

use super::{End, Known};
use crate::scenarios::step::Step;
use crate::search::causes::evidence::Evidence;
use crate::search::causes::prevention::{without_static_members, without_steps};
use kafka::rules::Subject;

pub(super) const OUTDATED_INSTANCE: Known = Known {
    name: "outdated-instance",
    source: "KIP-345",
    about: "A coordinator that has been replaced without knowing it still has the former member id of a static \
         member. If the restarted member reaches it, the member is fenced and stops.",
    end: End::Never,
    subject: Subject::Coordinators,
    violates: &["one-member-per-instance"],
    evidence: Evidence::FencedByFormerCoordinator,
    without: without_static_members,
};

pub(super) const OFFLINE_ASSIGNMENT: Known = Known {
    name: "offline-assignment",
    source: "KIP-858",
    about: "If a replica of a partition without a leader is assigned to a failed directory, the controller can elect \
         that replica and remove it from the ISR. The flaw was not reproduced on real brokers.",
    end: End::Never,
    subject: Subject::Controlling,
    violates: &["isr-subset", "derived-state"],
    evidence: Evidence::ElectedByAssignment,
    without: |case| without_steps(case, |step| matches!(step, Step::LogDir(_))),
};
