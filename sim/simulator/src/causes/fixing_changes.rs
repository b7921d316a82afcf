//! Fixes for a failing test case. A fix can apply individual behaviours of later Kafka releases, prevent known Kafka
//! bugs, or upgrade the cluster to a later release.

use super::case::Case;
use super::change::{Change, overrides};
use super::known::Known;
use super::replaced_settings::upgraded;
use kafka::collections::SharedSort;
use kafka::era::Release;
use std::fmt;
use std::sync::Arc;

/// The message that is printed when Trial cannot find the cause of a test run's failure.
pub const NO_CAUSE: &str = "no cause was found: this may be a bug in Trial";

/// The cause of a failure.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Cause {
    /// The failure is caused by a Kafka behaviour that a later release changes.
    Rule(Change),
    /// Upgrading to this later Kafka release fixes the failure, but Trial cannot tell why: none of the behaviours that
    /// it can switch individually explains the fix. The reason may be a new default setting, for example.
    Release(Release),
    /// The failure is caused by the known Kafka bug or design flaw with this name (see [`Known`]).
    Known(&'static str),
}

impl Cause {
    /// Returns the KIP or KAFKA number for this cause of a failure. If all that is known is the Kafka release that
    /// fixes the failure, returns that release's version.
    pub fn source(&self) -> String {
        match self {
            Cause::Rule(change) => change.source.to_owned(),
            Cause::Release(release) => release.to_string(),
            Cause::Known(name) => known(name).source.to_owned(),
        }
    }

    /// Returns the name of the release-dependent behaviour or known Kafka bug that causes the failure.
    pub fn name(&self) -> &'static str {
        match self {
            Cause::Rule(change) => change.rule,
            Cause::Release(_) => "the release",
            Cause::Known(name) => name,
        }
    }
}

fn known(name: &str) -> &'static Known {
    Known::named(name).expect("the name is in the list of known flaws")
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", self.source(), self.name())
    }
}

/// The changes that prevent the failure of a test case.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct FixingChanges {
    /// The behaviour changes of later Kafka releases that are applied to make the failing test case pass.
    pub rules: Vec<Change>,
    /// The known Kafka bugs that must be prevented to make the failing test case pass.
    pub known: Vec<&'static Known>,
    /// If the fix is an upgrade, the later Kafka release in which the test case passes. The field `rules` then lists
    /// the changes of Kafka's behaviour that explain why the upgrade helps. That list is empty if the upgrade helps for
    /// another reason, such as a new default setting.
    pub release: Option<Release>,
}

impl FixingChanges {
    /// Returns a fix that consists of one behaviour change of a later Kafka release.
    pub fn rule(rule: &Change) -> FixingChanges {
        FixingChanges { rules: vec![rule.clone()], ..FixingChanges::default() }
    }

    /// Returns a fix that consists of all the given behaviour changes of later Kafka releases.
    pub fn rules(rules: &[Change]) -> FixingChanges {
        FixingChanges { rules: rules.to_vec(), ..FixingChanges::default() }
    }

    /// Returns a fix that consists of the prevention of one known Kafka bug.
    pub(super) fn flaw(known: &'static Known) -> FixingChanges {
        FixingChanges { known: vec![known], ..FixingChanges::default() }
    }

    /// Returns a fix that consists of an upgrade to a later release.
    pub(super) fn upgrade(release: Release) -> FixingChanges {
        FixingChanges { release: Some(release), ..FixingChanges::default() }
    }

    /// Returns the test case with this fix applied. Returns `None` if the fix prevents a known Kafka bug that cannot
    /// occur in this test case.
    pub fn applied_to(&self, case: &Case) -> Option<Case> {
        let mut case = case.clone();
        for known in &self.known {
            case = known.prevented_in(&case)?;
        }
        Some(match self.release {
            Some(release) => upgraded(&case, release),
            None => case.with(&overrides(&self.rules)),
        })
    }

    /// Returns the release that the fix upgrades to, if none of its rules explains why that helps.
    pub fn unidentified_release(&self) -> Option<Release> {
        self.release.filter(|_| self.rules.is_empty())
    }

    /// Returns the causes of failure that this fix removes, sorted. Each cause is one of:
    ///
    /// - a behaviour that a later Kafka release changes;
    /// - a known Kafka bug;
    /// - an unidentified difference between this release and a later one.
    pub fn causes(&self) -> Vec<Cause> {
        let mut causes: Vec<Cause> = self.rules.iter().cloned().map(Cause::Rule).collect();
        causes.extend(self.unidentified_release().map(Cause::Release));
        causes.extend(self.known.iter().map(|known| Cause::Known(known.name)));
        causes.shared_sort();
        causes
    }
}

impl fmt::Display for FixingChanges {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let FixingChanges { rules, known, release } = self;
        let mut parts: Vec<String> = rules.iter().map(Change::to_string).collect();
        if let (Some(release), true) = (release, rules.is_empty()) {
            parts.push(format!("an unidentified change in Kafka {release}"));
        }
        for Known { name, source, .. } in known {
            parts.push(format!("avoiding the known Kafka flaw {name} ({source})"));
        }
        f.write_str(&parts.join(" together with "))?;
        match (release, rules.is_empty()) {
            (Some(_), false) => {
                f.write_str(", plus an upgrade to the fixed Kafka release for its newer API versions")
            }
            _ => Ok(()),
        }
    }
}

/// The result of the search for a failure's cause.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Reason {
    /// The cause of the test case's failure was found: applying these changes to the test case prevents the failure.
    MendedBy(FixingChanges),
    /// No cause was found for the failure of the test case. If the failure is about a lost record, the string describes
    /// what removed the record's last copy.
    Unattributed(Option<Arc<str>>),
}

impl Reason {
    /// Returns the changes that prevent the test case's failure, or `None` if no such changes were found.
    pub fn fix(&self) -> Option<&FixingChanges> {
        match self {
            Reason::MendedBy(fix) => Some(fix),
            Reason::Unattributed(_) => None,
        }
    }

    /// Returns the behaviour change of a later Kafka release that fixes the failure, if the fix consists of exactly one
    /// such change.
    pub fn one_rule(&self) -> Option<&Change> {
        match self.fix() {
            Some(FixingChanges { rules, known, release: None }) if known.is_empty() => match &rules[..] {
                [change] => Some(change),
                _ => None,
            },
            _ => None,
        }
    }

    /// Returns the behaviour changes of later Kafka releases that fix the failure. Empty if no fix was found.
    pub fn changes(&self) -> &[Change] {
        self.fix().map_or(&[], |fix| &fix.rules)
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Reason::MendedBy(kafka_changes) => {
                let is_only_known = kafka_changes.rules.is_empty() && kafka_changes.release.is_none();
                match (&kafka_changes.known[..], is_only_known) {
                    ([known], true) => write!(f, "known flaw {} ({})", known.name, known.source)?,
                    _ => write!(f, "fixed by {kafka_changes}")?,
                }
                let mut links = kafka_changes.known.iter().map(|known| known.link());
                links.try_for_each(|documentation_link| write!(f, "; see {documentation_link}"))
            }
            Reason::Unattributed(Some(fault_or_behaviour)) => {
                write!(f, "{NO_CAUSE}; the affected record's last copy was removed by {fault_or_behaviour}")
            }
            Reason::Unattributed(None) => f.write_str(NO_CAUSE),
        }
    }
}
