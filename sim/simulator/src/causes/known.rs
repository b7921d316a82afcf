//! What Trial knows about a flaw of Kafka. [`super::flaws`] has the list.
//!
//! To find out whether a flaw caused a failure, [`super::search`] reruns the test case with the flaw prevented, in one
//! of two ways:
//!
//! - A rule switches one Kafka behaviour to an unreleased fix, or to the behaviour of an older release.
//! - The scenario is edited. The failing run must then contain [`Evidence`] of the flaw.
//!
//! A change may prevent unrelated failures too, so it must be as small as possible.

use super::case::Case;
use super::change::has_quorum;
use super::evidence::{Evidence, Shown};
use super::replay::Run;
use super::scope::Scope;
use crate::checkers::PROPERTIES;
use crate::checkers::findings::PropertyKind;
use kafka::era::Release;
use kafka::rules::Subject;
use std::fmt;

/// The page of the manual that has a section for every known Kafka bug.
const KNOWN_FLAWS_PAGE: &str = "docs/reference/known-flaws.md";

/// A design flaw or bug that even the newest Kafka release has. Some clusters, such as KRaft clusters, may be free of
/// it; [`Known::end`] says which.
#[derive(Copy, Clone)]
pub struct Known {
    /// The identifier of the known Kafka bug, such as `page-cache`.
    pub name: &'static str,
    /// The KIP or KAFKA number of the change that introduced or fixed the code, or of a report of the bug.
    pub source: &'static str,
    /// A short description of the Kafka bug.
    pub about: &'static str,
    /// Which clusters do not have this Kafka bug, for example KRaft clusters.
    pub end: End,
    /// The component of Kafka that has the bug.
    pub(super) subject: Subject,
    /// The properties that the flaw usually violates. A failure of one of them is tested for this flaw first.
    pub violates: &'static [&'static str],
    /// The evidence that a failing run must contain before this Kafka bug is reported as the cause.
    pub(super) evidence: Evidence,
    /// Returns a copy of a test case, changed to prevent this Kafka bug. Returns `None` if the bug does not apply.
    pub(super) without: fn(&Case) -> Option<Case>,
}

/// What is known about a flaw beyond its summary. The manual's page of known flaws is generated from it.
pub struct Details {
    /// The harm, in a few words.
    pub consequence: &'static str,
    /// The fault or the operation that starts the flaw.
    pub needs: &'static str,
    /// The releases and the kinds of cluster that have the flaw.
    pub clusters: &'static str,
    /// How the flaw leads to its harm.
    pub description: &'static str,
    /// Where the flaw is in Kafka's source.
    pub source: &'static str,
    /// The stories that show the flaw. A test requires that the failure of the first is attributed to it.
    pub scenarios: &'static [&'static str],
    /// How an operator or an application avoids the flaw.
    pub prevention: &'static str,
    /// The change and the evidence with which Trial tests whether the flaw is the cause of a failure.
    pub test: &'static str,
    /// What is known about the flaw in real Kafka, apart from whether `trial confirm` has confirmed it.
    pub real_remark: Option<&'static str>,
}

/// Which clusters are free of a known Kafka bug: none, all KRaft clusters, or only newer KRaft clusters.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum End {
    /// The newest simulated Kafka release still has the bug.
    Never,
    /// KRaft clusters do not have this Kafka bug.
    KRaft,
    /// KRaft clusters that are created with this release or a later one do not have this Kafka bug.
    In(Release),
}

impl fmt::Display for End {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            End::Never => f.pad("never"),
            End::KRaft => f.pad("KRaft"),
            End::In(release) => release.fmt(f),
        }
    }
}

impl Known {
    /// Searches a failing run for evidence that this bug was triggered. Returns:
    ///
    /// - `Some(Some(shown))` if the evidence was found;
    /// - `None` if no evidence was found, so the bug must not be reported as the cause;
    /// - `Some(None)` if no evidence is needed, because the simulator has a switch that turns the bug off.
    pub fn evidence_in(&self, run: &Run<'_>) -> Option<Option<Shown>> {
        let shown = self.evidence.find(self.name, self.violates, run);
        // An edit of the scenario can hide any failure, so it always needs evidence.
        let edits_plan = || self.prevented_in(run.case).is_some_and(|fixed| fixed.plan != run.case.plan);
        (shown.is_some() || !self.evidence.is_required && !edits_plan()).then_some(shown)
    }

    /// Returns whether the flaw can be the cause of this failure. A flaw that only stops progress can prepare the
    /// violation of a safety property, for example by keeping an ISR small. It is never the reason for it.
    ///
    /// The switch of a flaw can hide an unrelated violation with every seed, for example by delaying a record. A flaw
    /// without evidence must therefore concern the same part of Kafka as the failure, or one of its usual properties
    /// must be among those that the run has `violated`.
    pub fn can_cause(&self, failure: &str, violated: &[&str]) -> bool {
        let is_safety =
            |name: &str| PROPERTIES.iter().any(|it| it.name == name && it.kind != PropertyKind::Liveness);
        let scope = Scope::of(failure);
        let is_related = |name: &str| {
            self.evidence.is_required
                || violated.contains(&name)
                || scope != Scope::Everything && scope == Scope::of(name)
        };
        !is_safety(failure) || self.violates.iter().any(|name| is_safety(name) && is_related(name))
    }

    /// Returns a copy of the test case, changed to prevent this Kafka bug. Returns `None` if the bug does not apply.
    pub(crate) fn prevented_in(&self, case: &Case) -> Option<Case> {
        let is_elsewhere = self.end == End::KRaft && has_quorum(case);
        if is_elsewhere { None } else { (self.without)(case) }
    }

    /// Returns the link to the section of Trial's manual that describes this known Kafka bug.
    pub fn link(&self) -> String {
        format!("{KNOWN_FLAWS_PAGE}#{}", self.name)
    }

    /// Returns sentences that describe the known Kafka bug, say which clusters do not have it, and link to its
    /// evidence.
    pub fn sentences(&self) -> Vec<String> {
        let affected_releases = match self.end {
            End::Never => "The newest release that Trial simulates has this flaw.".to_owned(),
            End::KRaft => "Clusters with KRaft do not have this flaw.".to_owned(),
            End::In(release) => {
                format!("In Kafka {release} and later, newly created KRaft clusters do not have this flaw.")
            }
        };
        let Known { name, source, about, .. } = self;
        vec![
            format!("Known flaw {name} ({source}): {about} {affected_releases}"),
            format!("Explanation and evidence: {}", self.link()),
        ]
    }
}

impl PartialEq for Known {
    fn eq(&self, other: &Known) -> bool {
        self.name == other.name
    }
}

impl Eq for Known {}

impl fmt::Debug for Known {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}
