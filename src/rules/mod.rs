//! The behaviours that differ between Kafka releases. Each such behaviour is called a rule, and has its own file in the
//! folder of the Kafka component that it belongs to.
//!
//! A rule is an enum with one variant for each way in which Kafka has behaved. Each variant lists the releases that
//! have it, and the KIP or KAFKA number that introduced it. A pure function next to the enum returns what the component
//! must do; the caller then does it. Only these files `match` on a rule's variants, and only `era.rs` compares
//! releases.
//!
//! A scenario may override a single rule (`"rules": {"truncation": "to-epoch-end"}`). Some rules have a second, more
//! descriptive name: see [`plain_name`].
//!
//! What is only data stays in a table beside its use: API and record versions, the definitions of settings, and the
//! names and wording of errors.
//!
//! [`crate::fixes`] lists every known broker and client fix, each with the rules that model it.

use crate::era::{Release, ReleaseRange};

/// Declares an enum for one behaviour that differs between Kafka releases, and implements [`Rule`] for it. The
/// declaration gives the behaviour's description and category. Each variant has a name, a KIP or KAFKA number, and the
/// ranges of releases that behave that way.
macro_rules! rule {
    ($(#[doc = $doc:literal])* $rule:ident($rule_name:literal, $subject:ident) {
        $($(#[doc = $value_doc:literal])* $value:ident($name:literal, $source:literal, [$($range:expr),* $(,)?])),* $(,)?
    }) => {
        $(#[doc = $doc])*
        #[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        pub enum $rule { $($(#[doc = $value_doc])* $value,)* }

        impl $rule {
            /// The description of each variant, in the order of the variants.
            pub(in crate::rules) const DESCRIPTIONS: &'static [$crate::rules::RuleValue] = &[$(
                $crate::rules::RuleValue {
                    name: $name,
                    source: $source,
                    about: concat!($($value_doc),*),
                    ranges: &[$($range),*],
                },
            )*];
        }

        impl $crate::rules::Rule for $rule {
            const NAME: &'static str = $rule_name;
            const ABOUT: &'static str = concat!($($doc),*);
            const SUBJECT: $crate::rules::Subject = $crate::rules::Subject::$subject;
            const VALUES: &'static [(Self, $crate::rules::RuleValue)] =
                &[$(($rule::$value, $rule::DESCRIPTIONS[$rule::$value as usize]),)*];

            #[inline]
            fn value(self) -> &'static $crate::rules::RuleValue {
                &$rule::DESCRIPTIONS[self as usize]
            }
        }

        impl std::fmt::Display for $rule {
            #[inline]
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.pad($crate::rules::Rule::name(*self))
            }
        }
    };
}

pub mod broker;
pub mod client;
pub mod controller;
pub mod group;
pub mod leader;
mod list;
pub mod log;
pub mod planted;
pub mod quorum;
pub mod replica;
pub mod share;
pub mod transaction;

pub use list::{MISSING_CHECK, Rules, is_minor};

/// Describes one way in which Kafka has behaved, such as truncating a log to the end of a leader epoch. Lists the
/// releases that behave that way.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct RuleValue {
    /// The name of this Kafka behaviour in scenario files and in reports, such as `to-epoch-end`.
    pub name: &'static str,
    /// The KIP or KAFKA number that introduced this behaviour, or that ended it ("before KIP-101").
    pub source: &'static str,
    /// A sentence that describes this behaviour of Kafka, for reports and documentation.
    pub about: &'static str,
    /// The releases that have this behaviour. Empty for a design that was never released.
    pub ranges: &'static [ReleaseRange],
}

impl RuleValue {
    /// Returns the KIP or KAFKA number that introduced this behaviour into Kafka, taken from the field `source`.
    /// Returns `None` if that field does not start with such a number. Examples are behaviours that Kafka had from the
    /// start, and designs that were never released.
    pub fn brought_by(&self) -> Option<&'static str> {
        ["KIP-", "KAFKA-"].iter().any(|kind| self.source.starts_with(kind)).then_some(self.source)
    }
}

/// Declares the subjects, such as replication, that group the behaviours that differ between Kafka releases. Each
/// subject has a heading.
macro_rules! subjects {
    ($($subject:ident: $heading:literal,)*) => {
        /// A category, such as replication, in the list of behaviours that differ between Kafka releases. The list
        /// shows the categories in the order of this enum's variants.
        #[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        pub enum Subject { $(#[doc = $heading] $subject,)* }

        impl Subject {
            /// All subjects that group the behaviours that differ between Kafka releases, in the order in which they
            /// are listed.
            pub const ALL: &'static [Subject] = &[$(Subject::$subject,)*];

            /// Returns the heading of this subject in the list of behaviours that differ between Kafka releases.
            pub fn heading(self) -> &'static str {
                match self { $(Subject::$subject => $heading,)* }
            }
        }
    };
}

subjects! {
    Copying: "Follower replication and log truncation",
    Committing: "The high watermark and the ISR",
    Answering: "How a leader responds to requests",
    Storing: "Broker startup, shutdown and storage",
    Controlling: "The controller",
    Electing: "The KRaft quorum: elections and replication",
    Clients: "Client metadata and connections",
    Producing: "Producers: batching, retries and idempotence",
    Compacting: "Compacted topics",
    Members: "Consumer groups: members",
    Coordinators: "Consumer groups: the coordinator",
    Transactions: "Transactions",
    ShareGroups: "Share groups",
    Administering: "Admin tools and admin requests",
    RealClients: "Requests that only real clients send",
    Planted: "Deliberately injected bugs that the checkers must detect",
}

/// A behaviour that differs between Kafka releases, with its name, its description and its possible values.
pub trait Rule: Copy + Eq + 'static {
    /// The name by which scenario files and reports refer to this release-specific Kafka behaviour, such as
    /// `truncation`.
    const NAME: &'static str;
    /// A sentence that describes this behaviour, which differs between Kafka releases.
    const ABOUT: &'static str;
    /// The subject, such as replication, under which this release-specific Kafka behaviour is listed.
    const SUBJECT: Subject;
    /// All alternatives for this release-specific Kafka behaviour, oldest first.
    const VALUES: &'static [(Self, RuleValue)];

    /// Returns the name of this Kafka behaviour in scenario files and in reports, such as `to-epoch-end`.
    fn name(self) -> &'static str {
        self.value().name
    }

    /// Returns this Kafka behaviour's name, description and KIP or KAFKA number, and the releases that have it.
    fn value(self) -> &'static RuleValue {
        let found = Self::VALUES.iter().find(|(value, _)| *value == self);
        &found.expect("every value of a rule is listed").1
    }

    /// Returns the behaviour that the given Kafka release has.
    fn of(release: Release) -> Self {
        let found = Self::VALUES.iter().find(|(_, value)| release.is_in(value.ranges));
        found.expect("the ranges of a rule cover every release").0
    }

    /// Returns the Kafka behaviour with the given name, such as `to-epoch-end`, if this enum has one.
    fn parse(name: &str) -> Option<Self> {
        Self::VALUES.iter().find(|(_, value)| value.name == name).map(|(rule, _)| *rule)
    }
}

/// The description of a behaviour that differs between Kafka releases (a rule). It is used by `trial eras --list`, in
/// error messages and in the scenario schema.
#[derive(Clone, Debug)]
pub struct RuleInfo {
    /// The name of the behaviour that differs between Kafka releases, such as `truncation`.
    pub name: &'static str,
    /// A sentence that describes this behaviour, which differs between Kafka releases.
    pub about: &'static str,
    /// The subject, such as replication, under which this release-specific Kafka behaviour is listed.
    pub subject: Subject,
    /// All alternatives for this release-specific Kafka behaviour, oldest first.
    pub values: Vec<RuleValue>,
}

impl RuleInfo {
    /// Describes the release-specific Kafka behaviour `R` and all its alternatives.
    pub fn of<R: Rule>() -> RuleInfo {
        let values = R::VALUES.iter().map(|(_, value)| *value).collect();
        RuleInfo { name: R::NAME, about: R::ABOUT.trim_start(), subject: R::SUBJECT, values }
    }
}

/// The reason why a scenario's override of a release-specific Kafka behaviour is invalid.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum UnknownRule {
    /// The given name is not that of any behaviour that differs between Kafka releases (a rule).
    Rule(String),
    /// The scenario overrides a known release-specific Kafka behaviour, but sets it to an unknown value.
    Value {
        /// The name of the rule that the scenario tried to override.
        rule: &'static str,
        /// The unknown value to which the scenario tried to set a release-specific Kafka behaviour.
        given: String,
    },
}

/// The rules (behaviours that differ between Kafka releases) that have two names, as (original name, more descriptive
/// alias).
const PLAIN_NAMES: &[(&str, &str)] = &[
    ("barred-follower", "wait-for-ineligible-follower"),
    ("commit-news", "metadata-high-watermark-propagation"),
    ("earlier-start", "transaction-start-time-regression"),
    ("ended-meanwhile", "transaction-ended-during-verification"),
    ("fixed-voters", "static-voters-upgrade"),
    ("former-life", "quick-broker-restart"),
    ("joined-when", "rejoin-completion"),
    ("lone-coordinator", "standalone-coordinator-lookup"),
    ("marker-only", "producer-known-only-from-marker"),
    ("missed-deletion", "missed-controller-znode-deletion"),
    ("moving-epoch", "leader-epoch-during-reassignment"),
    ("overtaken-metadata", "new-topic-during-metadata-request"),
    ("passed-over", "empty-poll-after-aborted-records"),
    ("raising-fetch", "high-watermark-in-fetch-response"),
    ("resigned-moves", "reassignments-after-resignation"),
    ("rolled-producers", "producer-snapshot-at-roll"),
    ("silent-application", "poll-interval-exceeded"),
    ("unheard-answer", "fetch-session-after-ignored-response"),
    ("unread-settings", "leader-and-isr-after-session-expiry"),
    ("unstored-join", "join-rebalance-in-progress"),
];

/// Some rules (behaviours that differ between Kafka releases) have a more descriptive alias for their [`Rule::NAME`].
/// Returns the alias of the rule named `rule`, if it has one. Users may type either name. The simulator always prints
/// the original name, because other programs parse its output.
pub fn plain_name(rule: &str) -> Option<&'static str> {
    PLAIN_NAMES.iter().find(|(original, _)| *original == rule).map(|(_, plain)| *plain)
}

/// Converts the alias of a rule to its [`Rule::NAME`]. Returns any other text unchanged.
pub fn original_name(rule: &str) -> &str {
    PLAIN_NAMES.iter().find(|(_, plain)| *plain == rule).map_or(rule, |(original, _)| *original)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::era::RELEASES;

    #[test]
    fn every_release_has_exactly_one_value_of_every_rule() {
        for release in RELEASES {
            let rules = Rules::of(*release);
            for info in Rules::list() {
                let true_ones = info.values.iter().filter(|value| release.is_in(value.ranges)).count();
                assert_eq!(true_ones, 1, "{} in {release}", info.name);
            }
            assert_eq!(rules.values().len(), Rules::list().len());
        }
    }

    #[test]
    fn every_plain_name_is_unique_and_belongs_to_a_rule() {
        let is_rule = |name: &str| Rules::list().iter().any(|info| info.name == name);
        for (original, plain) in PLAIN_NAMES.iter().copied() {
            assert!(is_rule(original) && !is_rule(plain), "{original}");
            assert_eq!((plain_name(original), original_name(plain)), (Some(plain), original));
        }
        assert_eq!((plain_name("truncation"), original_name("truncation")), (None, "truncation"));
    }

    #[test]
    fn an_override_needs_a_known_rule_name_and_value_name() {
        let mut rules = Rules::of(RELEASES[0]);
        assert_eq!(rules.set("truncation", "to-epoch-end"), Ok(()));
        assert_eq!(rules.truncation, replica::truncation::Truncation::ToEpochEnd);
        assert!(matches!(rules.set("truncation", "whatever"), Err(UnknownRule::Value { .. })));
        assert!(matches!(rules.set("truncatio", "on-fetch"), Err(UnknownRule::Rule(_))));
        assert!(matches!(rules.set(MISSING_CHECK, "second-vote"), Err(UnknownRule::Value { .. })));
    }
}
