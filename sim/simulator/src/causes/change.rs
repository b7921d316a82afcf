//! Lists the behaviours of Kafka that change in releases after the one on which a test case fails. To find which change
//! fixes the failure, the test case is rerun with the newer behaviours.

use super::case::Case;
use crate::language::check::eras::{self, Override, can_run};
use kafka::era::{Era, Release};
use kafka::rules::{RuleInfo, RuleValue, Rules, Subject, is_minor, quorum};
use std::fmt;
use std::sync::LazyLock;

/// A change in one behaviour of Kafka, between the release on which a test case fails and a later release.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Change {
    /// The name of the Kafka behaviour (a release-dependent rule) that changes in a later release.
    pub rule: &'static str,
    /// The name of the old behaviour, which Kafka has in the release where the test case fails.
    pub from: &'static str,
    /// The name of the new behaviour, which the later Kafka release has.
    pub to: &'static str,
    /// The KIP or KAFKA issue that changed the behaviour.
    pub source: &'static str,
    /// The first simulated Kafka release that has the new behaviour. Only releases after the one in which the test case
    /// fails are considered.
    pub since: Release,
}

impl Change {
    /// Returns an override that makes a run use the behaviour of the later Kafka release.
    pub fn as_override(&self) -> Override {
        (self.rule.to_owned(), self.to.to_owned())
    }

    /// Returns the part of Kafka whose behaviour changes in the later release.
    pub(super) fn subject(&self) -> Subject {
        info(self.rule).subject
    }

    /// Returns a sentence that describes which behaviour of Kafka changes in the later release.
    pub fn question(&self) -> &'static str {
        info(self.rule).about.trim()
    }

    /// Returns whether the behaviour that changes in the later release concerns transactions or producing.
    pub(super) fn is_about_writing(&self) -> bool {
        matches!(self.subject(), Subject::Transactions | Subject::Producing)
    }

    /// Returns the description of the new behaviour, which the later Kafka release has.
    pub fn value(&self) -> RuleValue {
        value_of(self.rule, self.to)
    }

    /// Returns the description of the old behaviour, which Kafka has in the release where the test case fails.
    pub fn value_before(&self) -> RuleValue {
        value_of(self.rule, self.from)
    }
}

/// Looks up how Kafka behaves in some of its releases. `rule` names a behaviour that differs between releases, and
/// `name` selects one of its possible values.
///
/// # Panics
/// If the behaviour or the value does not exist.
pub fn value_of(rule: &str, name: &str) -> RuleValue {
    *info(rule).values.iter().find(|value| value.name == name).expect("the rule has a value with this name")
}

fn info(rule: &str) -> &'static RuleInfo {
    static ALL: LazyLock<Vec<RuleInfo>> = LazyLock::new(Rules::list);
    ALL.iter().find(|info| info.name == rule).expect("a rule with this name exists")
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {} ({}, {})", self.rule, self.to, self.source, self.since)
    }
}

/// Lists, in release order, the changes of Kafka's behaviour in the releases after the one that the test case runs on.
/// The changes of minor rules ([`is_minor`]) are left out.
pub fn later(case: &Case) -> Vec<Change> {
    later_changes_of(case, |rule| !is_minor(rule))
}

/// Lists, in release order, the changes of minor rules that [`later`] leaves out.
pub(super) fn later_minor(case: &Case) -> Vec<Change> {
    later_changes_of(case, is_minor)
}

fn later_changes_of(case: &Case, is_wanted: fn(&str) -> bool) -> Vec<Change> {
    let own = rules_of(case).values();
    let mut changes: Vec<Change> = Vec::new();
    let never_asked = if has_quorum(case) { Vec::new() } else { quorum::names() };
    for release in later_releases(case) {
        for ((rule, from), (_, to)) in own.iter().zip(Rules::of(release).values()) {
            if *from == to
                || !is_wanted(rule)
                || never_asked.contains(rule)
                || changes.iter().any(|known| (known.rule, known.to) == (*rule, to))
            {
                continue;
            }
            let mut change = Change { rule, from, to, source: "", since: release };
            change.source = change.value().source;
            changes.push(change);
        }
    }
    changes
}

/// Returns how Kafka behaves in a test case: the behaviours of its release, except those that the scenario or the test
/// case overrides.
pub fn rules_of(case: &Case) -> Rules {
    let mut rules = Rules::of(case.release);
    for (rule, value) in case.plan.rules.0.iter().chain(&case.rules) {
        rules.set(rule, value).expect("rule overrides were validated earlier");
    }
    rules
}

/// Returns whether the test case uses a KRaft metadata quorum.
pub(super) fn has_quorum(case: &Case) -> bool {
    eras::has_quorum(&case.plan, &Era::of(case.release))
}

/// Returns the test case's release and all later ones, in order. For a ZooKeeper cluster, only releases that support
/// ZooKeeper.
pub fn later_releases(case: &Case) -> impl Iterator<Item = Release> + Clone + use<> {
    let (from, has_quorum) = (case.release, has_quorum(case));
    let later = can_run().skip_while(move |release| *release != from);
    later.filter(move |release| has_quorum || Era::of(*release).has_zookeeper())
}

/// Returns the test case in a later release, with the rules of its own. Returns `None` for a cluster with several
/// releases, because a scenario's rules apply to all nodes.
pub(super) fn with_requests_of(case: &Case, release: Release) -> Option<Case> {
    if !case.plan.cluster.eras.is_empty() {
        return None;
    }
    let of_release = Rules::of(release).values();
    let own = rules_of(case).values().into_iter().filter(|value| !of_release.contains(value));
    let mut later = case.in_release(release);
    later.plan.rules.0 = own.map(|(rule, value)| (rule.to_owned(), value.to_owned())).collect();
    Some(later)
}

/// Converts behaviour changes of later Kafka releases into overrides that a run can apply.
pub fn overrides(changes: &[Change]) -> Vec<Override> {
    changes.iter().map(Change::as_override).collect()
}

/// Returns the Kafka behaviour changes in `changes` that still apply in the newest release able to run the test case.
pub fn up_to_date(case: &Case, changes: &[Change]) -> Vec<Change> {
    let newest = later_releases(case).last().expect("at least one release can run the test case");
    let values = Rules::of(newest).values();
    changes.iter().filter(|change| values.contains(&(change.rule, change.to))).cloned().collect()
}

/// Divides changes into groups of at most `largest`, which are tried together. Two changes of one rule are in different
/// groups, because the later one would hide the other.
pub fn in_groups(changes: &[Change], largest: usize) -> Vec<&[Change]> {
    let mut groups = Vec::new();
    let mut start = 0;
    for (index, change) in changes.iter().enumerate() {
        let group = &changes[start..index];
        if group.len() == largest || group.iter().any(|other| other.rule == change.rule) {
            groups.push(group);
            start = index;
        }
    }
    groups.extend(Some(&changes[start..]).filter(|rest| !rest.is_empty()));
    groups
}
