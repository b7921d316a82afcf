//! Every known fix of Kafka's brokers and Java clients since 0.10.2: what a release does otherwise than the one before it, how much
//! that matters, and what of it is here.
//!
//! `brokers.tsv` and `clients.tsv` are the data, a line for each behaviour:
//!
//! 1. the number of the issue at Apache, or `PR` and that of a pull request;
//! 2. the first release of each branch that has the fix (a later `.0` that has it from the start may be missing);
//! 3. the releases that brought the flaw, likewise; empty where it was always so, or is not known;
//! 4. the part; 5. the weight ([`Weight`], 1 to 3);
//! 6. what has it here: rules by name, `settings` (a default that changed), `code` (a difference of releases without a rule), or
//!    `-` and a reason ([`WhyNot`]);
//! 7. what happens before the fix; 8. what happens after it; 9. where in Kafka's source;
//! 10. in some lines a mark: `kraft` if only clusters without ZooKeeper have the flaw though its part is in all, `price` if the change
//!     makes something worse, or breaks what has worked.

use crate::era::{Era, Release};
use std::sync::LazyLock;

/// What a release does otherwise than the one before it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Fix {
    /// `KAFKA-12257` or `PR 2596`.
    pub number: String,
    /// The first release of each branch that has it.
    pub first_in: Vec<Release>,
    /// The releases that brought the flaw, likewise; none if it was always there.
    pub introduced: Vec<Release>,
    /// Whose code it is in: whom to upgrade.
    pub side: Side,
    /// The part of a broker or client.
    pub part: &'static str,
    /// How much it matters.
    pub weight: Weight,
    /// What of it is here.
    pub here: Here,
    /// What happens without the fix.
    pub before: &'static str,
    /// What happens with it.
    pub after: &'static str,
    /// Where in Kafka's source.
    pub place: &'static str,
    /// `kraft`, `price`, or nothing.
    mark: &'static str,
}

/// Who has a fix.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Side {
    /// Brokers and controllers.
    Broker,
    /// Producers, consumers, and what operators use.
    Client,
}

/// How much a fix matters.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Weight {
    /// An incident ends otherwise.
    Outcome = 1,
    /// A pause, a storm of requests, or what somebody is told.
    Nuisance = 2,
    /// Rarely met.
    Rare = 3,
}

/// What of a fix is here.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Here {
    /// These rules have both sides.
    Rules(Vec<&'static str>),
    /// A setting's default differs by release.
    Settings,
    /// Something else differs by release.
    Code,
    /// Nothing.
    Left(WhyNot),
}

macro_rules! reasons {
    ($($reason:ident($name:literal): $text:literal,)*) => {
        /// Why a fix makes no difference here.
        #[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        pub enum WhyNot { $(#[doc = $text] $reason,)* }

        impl WhyNot {
            /// All of them.
            pub const ALL: &'static [WhyNot] = &[$(WhyNot::$reason,)*];

            /// Its name in the data.
            pub fn name(self) -> &'static str {
                match self { $(WhyNot::$reason => $name,)* }
            }

            /// As a sentence.
            pub fn text(self) -> &'static str {
                match self { $(WhyNot::$reason => $text,)* }
            }
        }
    };
}

reasons! {
    NotYet("not-yet"): "Not built yet: every release here does as the newest ones do.",
    Threads("threads"): "It takes two threads of a process, and a process here does one thing at a time.",
    Load("load"): "Memory, processor time and very large numbers are not simulated.",
    Buffers("buffers"): "A request leaves its sender whole: there are no buffers that could change while it is sent.",
    Transactions("transactions"): "Of transactions only the main differences are built: here every release does as the newest ones do.",
    NewProtocol("new-protocol"): "The group protocol of KIP-848 is not built yet.",
    Compaction("compaction"): "Logs are not compacted.",
    Retention("retention"): "Records are not deleted by age or size.",
    Directories("directories"): "A broker has one log directory.",
    Commands("commands"): "The command or call does not exist here.",
    Security("security"): "There is no security, and there are no quotas.",
    Addresses("addresses"): "A node is known by its name: there are no addresses to look up.",
    Formats("formats"): "Message formats are not converted or mixed.",
    LiveSettings("live-settings"): "Settings of running brokers are changed without ZooKeeper only.",
    Mixed("mixed"): "No node changes its release during a run.",
    Migration("migration"): "The move from ZooKeeper is left out.",
    NewCoordinator("new-coordinator"): "The group coordinator that 4.0 has brought is not built: here every release has the older one.",
    Ensemble("ensemble"): "There is one ZooKeeper. It never loses its data, and ends a session in one step.",
    NoCause("no-cause"): "No fault and no setting that exists here leads to it in a release that has the flaw.",
}

impl Fix {
    /// All of them: brokers first, by part, weight and number.
    pub fn all() -> &'static [Fix] {
        static ALL: LazyLock<Vec<Fix>> = LazyLock::new(|| {
            let files =
                [(Side::Broker, include_str!("brokers.tsv")), (Side::Client, include_str!("clients.tsv"))];
            let lines = files.iter().flat_map(|(side, text)| text.lines().map(move |line| (*side, line)));
            lines.filter(|(_, line)| !line.starts_with('#')).map(|(side, line)| read(side, line)).collect()
        });
        &ALL
    }

    /// Whether a release behaves as described in `before`.
    pub fn is_flaw_of(&self, release: Release) -> bool {
        let has_part = !self.is_of_quorum() || Era::of(release).has_quorum();
        let has_come = self.introduced.is_empty() || release.has_change(&self.introduced);
        has_part && has_come && !release.has_change(&self.first_in)
    }

    /// Whether it concerns clusters without ZooKeeper alone.
    pub fn is_of_quorum(&self) -> bool {
        matches!(self.part, "kraft-controller" | "raft") || self.mark == "kraft"
    }

    /// Whether the change makes something worse, or breaks what has worked.
    pub fn has_price(&self) -> bool {
        self.mark == "price"
    }

    /// The rules that have it.
    pub fn rules(&self) -> &[&'static str] {
        match &self.here {
            Here::Rules(rules) => rules,
            _ => &[],
        }
    }
}

/// A line of the data. The tests read all of them.
fn read(side: Side, line: &'static str) -> Fix {
    let cells: Vec<&str> = line.split('\t').collect();
    let [number, first_in, introduced, part, weight, here, before, after, place, ref mark @ ..] = cells[..]
    else {
        panic!("nine columns are expected: {line}")
    };
    assert!(matches!(mark, [] | ["kraft" | "price"]), "no mark: {line}");
    let releases = |text: &str| -> Vec<Release> {
        let one = |word| Release::numbered(word).unwrap_or_else(|| panic!("no release: {word}"));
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
            _ => panic!("no weight: {weight}"),
        },
        here: match (here, here.strip_prefix('-')) {
            ("settings", _) => Here::Settings,
            ("code", _) => Here::Code,
            (_, Some(why)) => {
                let known = WhyNot::ALL.iter().find(|reason| reason.name() == why);
                Here::Left(*known.unwrap_or_else(|| panic!("no reason: {why}")))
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
