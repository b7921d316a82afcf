//! A list of every known bug fix in Kafka's brokers and Java clients since 0.10.2. The list says what each fix changed,
//! how severe the bug was, and whether the simulator models the fix.
//!
//! The data is in `brokers.tsv` and `clients.tsv`, with one line for each change of behaviour. The columns are:
//!
//! 1. the Apache issue number, or `PR` and the number of a pull request;
//! 2. the first release of each branch that has the fix (a later `x.y.0` release that has the fix may be omitted);
//! 3. the first release of each branch that has the bug; empty if the bug was always there, or its origin is unknown;
//! 4. the component;
//! 5. the severity ([`Weight`], 1 to 3);
//! 6. how the simulator models the fix. This is one of:
//!    - the names of rules;
//!    - `settings`, if the fix changed the default of a setting;
//!    - `code`, if the simulator models the difference between releases without a rule;
//!    - `-` and a reason ([`WhyNot`]), if the simulator does not model the fix;
//! 7. the behaviour before the fix;
//! 8. the behaviour after the fix;
//! 9. the location in Kafka's source;
//! 10. an optional mark: `kraft` if only KRaft clusters have the bug although all clusters have the component,
//!     `consumer-protocol` if only groups with that protocol have it, or
//!     `price` if the change makes something worse or breaks something that worked.

use crate::era::{Era, Release};
use std::sync::LazyLock;

/// A change in Kafka's behaviour from one release to the next.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Fix {
    /// The issue or pull request, such as `KAFKA-12257` or `PR 2596`.
    pub number: String,
    /// The first release of each branch that has the fix.
    pub first_in: Vec<Release>,
    /// The first release of each branch that has the bug. Empty if the bug was always there, or if its origin is
    /// unknown.
    pub introduced: Vec<Release>,
    /// Whether the brokers or the clients must be upgraded to get the fix.
    pub side: Side,
    /// The broker or client component that the fix changes.
    pub part: &'static str,
    /// The severity of the bug.
    pub weight: Weight,
    /// How the simulator models this Kafka bug fix, if at all.
    pub here: Here,
    /// How Kafka behaves without this bug fix.
    pub before: &'static str,
    /// How Kafka behaves with this bug fix.
    pub after: &'static str,
    /// The location of the fix in Kafka's source.
    pub place: &'static str,
    /// The last column of `brokers.tsv` or `clients.tsv`.
    mark: &'static str,
}

/// Whether a Kafka bug fix is in the brokers or in the clients.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Side {
    /// The Kafka bug fix is in the brokers or controllers.
    Broker,
    /// The Kafka bug fix is in the producers, consumers or admin tools.
    Client,
}

/// The severity of the bug that a fix addresses.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Weight {
    /// The highest severity: the Kafka bug changes the outcome of an incident in a cluster.
    Outcome = 1,
    /// The medium severity: the Kafka bug causes a pause, a flood of requests, or a misleading response.
    Nuisance = 2,
    /// The lowest severity: the Kafka bug is rarely encountered.
    Rare = 3,
}

/// How the simulator models a Kafka bug fix.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Here {
    /// The simulator models the Kafka bug fix with the rules that have these names. A rule is a switch that selects the
    /// behaviour before or after the fix, depending on the Kafka release.
    Rules(Vec<&'static str>),
    /// The simulator models the fix as a setting whose default differs by release.
    Settings,
    /// The simulator models the Kafka bug fix with a direct check of the release, not with a named switch (a `rule!`).
    /// A scenario therefore cannot turn the fix on or off independently of the release.
    Code,
    /// The simulator does not model the Kafka bug fix, for this reason.
    Left(WhyNot),
}

macro_rules! reasons {
    ($($reason:ident($name:literal): $text:literal,)*) => {
        /// The reason why the simulator does not model a Kafka bug fix.
        #[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        pub enum WhyNot { $(#[doc = $text] $reason,)* }

        impl WhyNot {
            /// All reasons why the simulator does not model a Kafka bug fix.
            pub const ALL: &'static [WhyNot] = &[$(WhyNot::$reason,)*];

            /// Returns the short name that `brokers.tsv` and `clients.tsv` use for this reason not to model a fix.
            pub fn name(self) -> &'static str {
                match self { $(WhyNot::$reason => $name,)* }
            }

            /// Returns a sentence that tells users why the simulator does not model a Kafka bug fix.
            pub fn text(self) -> &'static str {
                match self { $(WhyNot::$reason => $text,)* }
            }
        }
    };
}

reasons! {
    NotYet("not-yet"): "Not implemented yet: every simulated release behaves like the newest ones.",
    Threads("threads"): "The bug needs two threads in one process, and simulated processes are single-threaded.",
    Load("load"): "Memory, CPU time and very large counts are not simulated.",
    Buffers("buffers"): "The bug needs a buffer that changes while a request is being sent, but the simulator sends \
         each request in one step.",
    Transactions("transactions"): "Only the main changes to transactions are simulated. This bug is not: every release behaves \
         like the newest ones.",
    NewProtocol("new-protocol"): "The consumer with group.protocol=consumer is simulated from 4.0 on, and without this bug.",
    Compaction("compaction"): "Log compaction is simulated without this bug: every release behaves like the newest ones.",
    Retention("retention"): "Retention is simulated without this bug: every release behaves like the newest ones.",
    Directories("directories"): "Brokers with several log directories are simulated without this bug: every release behaves \
         like the newest ones.",
    Commands("commands"): "The simulator does not have this command or API call.",
    Security("security"): "Brokers and controllers do not authenticate or authorize each other.",
    Addresses("addresses"): "The simulator has no ports, and every simulated address is well-formed.",
    Formats("formats"): "The simulator does not convert or mix message formats.",
    LiveSettings("live-settings"): "Dynamic broker settings are simulated only for KRaft clusters.",
    Mixed("mixed"): "A simulated node cannot change its release during a run.",
    Migration("migration"): "The migration from ZooKeeper to KRaft is not simulated.",
    NewCoordinator("new-coordinator"): "The group coordinator of 4.0 is simulated without this bug: every release behaves like the newest ones.",
    Ensemble("ensemble"): "ZooKeeper is simulated as one server, which never loses data and expires a session in one step.",
    NoCause("no-cause"): "No fault or setting that the simulator supports triggers the bug in an affected release.",
}

impl Fix {
    /// Returns all known Kafka fixes. Broker fixes come before client fixes, each sorted by component, severity and
    /// issue number.
    pub fn all() -> &'static [Fix] {
        static ALL: LazyLock<Vec<Fix>> = LazyLock::new(|| {
            let files =
                [(Side::Broker, include_str!("brokers.tsv")), (Side::Client, include_str!("clients.tsv"))];
            let lines = files.iter().flat_map(|(side, text)| text.lines().map(move |line| (*side, line)));
            lines
                .filter(|(_, line)| !line.starts_with('#'))
                .map(|(side, line)| parse_line(side, line))
                .collect()
        });
        &ALL
    }

    /// Returns whether `release` has the Kafka bug that this fix corrects. The field `before` describes the bug.
    pub fn is_flaw_of(&self, release: Release) -> bool {
        let has_part = !self.is_of_quorum() || Era::of(release).has_quorum();
        let has_come = self.introduced.is_empty() || release.has_change(&self.introduced);
        has_part && has_come && !release.has_change(&self.first_in)
    }

    /// Returns whether this Kafka bug fix affects only KRaft clusters.
    pub fn is_of_quorum(&self) -> bool {
        matches!(self.part, "kraft-controller" | "raft")
            || self.mark == "kraft"
            || self.needs_consumer_protocol()
    }

    /// Returns whether this change in brokers affects only groups with `group.protocol=consumer`.
    pub fn needs_consumer_protocol(&self) -> bool {
        self.mark == "consumer-protocol"
    }

    /// Returns whether this Kafka bug fix has a known drawback: it makes something else worse, or breaks something that
    /// worked.
    pub fn has_price(&self) -> bool {
        self.mark == "price"
    }

    /// Returns the names of the release-specific behaviours (rules) with which the simulator models this Kafka bug fix.
    pub fn rules(&self) -> &[&'static str] {
        match &self.here {
            Here::Rules(rules) => rules,
            _ => &[],
        }
    }
}

/// Parses one line of a `.tsv` file. Panics on a malformed line: the tests parse every line.
fn parse_line(side: Side, line: &'static str) -> Fix {
    let cells: Vec<&str> = line.split('\t').collect();
    let [number, first_in, introduced, part, weight, here, before, after, place, ref mark @ ..] = cells[..]
    else {
        panic!("a line in the list of fixes must have at least nine columns: {line}")
    };
    assert!(matches!(mark, [] | ["kraft" | "consumer-protocol" | "price"]), "unknown mark: {line}");
    let releases = |text: &str| -> Vec<Release> {
        let one = |word| Release::numbered(word).unwrap_or_else(|| panic!("not a release number: {word}"));
        text.split_whitespace().map(one).collect()
    };
    Fix {
        number: if number.starts_with("PR") { number.to_owned() } else { format!("KAFKA-{number}") },
        first_in: releases(first_in),
        introduced: releases(introduced),
        side,
        part,
        weight: match weight {
            "1" => Weight::Outcome,
            "2" => Weight::Nuisance,
            "3" => Weight::Rare,
            _ => panic!("the weight must be 1, 2 or 3: {weight}"),
        },
        here: match (here, here.strip_prefix('-')) {
            ("settings", _) => Here::Settings,
            ("code", _) => Here::Code,
            (_, Some(why)) => {
                let known = WhyNot::ALL.iter().find(|reason| reason.name() == why);
                Here::Left(*known.unwrap_or_else(|| panic!("unknown reason for leaving a fix out: {why}")))
            }
            (rules, None) => Here::Rules(rules.split(',').collect()),
        },
        before,
        after,
        place,
        mark: mark.first().copied().unwrap_or_default(),
    }
}

#[cfg(test)]
mod tests;
