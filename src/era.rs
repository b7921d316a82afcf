//! Kafka releases, and the behaviour of each release. An *era* is a release together with its release-specific
//! behaviours. All comparisons of Kafka versions are in this file.
//!
//! A behaviour that differs between releases is declared as data, in one of two forms. This file looks up both:
//!
//! - A *rule* ([`crate::rules`]) is an enum. Each of its variants names the ranges of releases that behave that way.
//! - A *table* is a list of pairs: a release, and the value that applies from that release on. Tables hold only data,
//!   such as API versions.
//!
//! Patch releases can differ: 2.8.0 has a bug that 2.8.1 fixes. A range can therefore be limited to one release branch.
//!
//! Left out: the features that an operator sets separately (`eligible.leader.replicas.version`, `group.version`,
//! `transaction.version`).

use crate::rules::Rules;
use std::cmp::Ordering;
use std::fmt;

/// A release of Apache Kafka. `0.10.2.1` has four numbers, `2.8.1` three; they compare in order of version.
#[derive(Copy, Clone, PartialEq, Eq, Hash)]
pub struct Release {
    major: u8,
    minor: u8,
    patch: u8,
    fix: u8,
}

// Releases are compared as a single integer for speed, because every request looks up its API version by release.
impl Ord for Release {
    #[inline]
    fn cmp(&self, other: &Release) -> Ordering {
        let number = |of: &Release| u32::from_be_bytes([of.major, of.minor, of.patch, of.fix]);
        number(self).cmp(&number(other))
    }
}

impl PartialOrd for Release {
    #[inline]
    fn partial_cmp(&self, other: &Release) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// A half-open range of releases: from the first, up to but not including the second.
pub type ReleaseRange = (Release, Release);

impl Release {
    /// A value that sorts before every release.
    pub const FIRST: Release = Release { major: 0, minor: 0, patch: 0, fix: 0 };
    /// A value that sorts after every release. It ends a range that includes the newest release.
    pub const NEXT: Release = Release { major: u8::MAX, minor: 0, patch: 0, fix: 0 };

    /// Creates a Kafka version number of 1.0.0 or later from its three parts.
    pub const fn new(major: u8, minor: u8, patch: u8) -> Release {
        Release { major, minor, patch, fix: 0 }
    }

    /// Creates a Kafka version number below 1.0: `new_0(10, 2, 1)` is 0.10.2.1.
    pub const fn new_0(minor: u8, patch: u8, fix: u8) -> Release {
        Release { major: 0, minor, patch, fix }
    }

    /// Returns whether this release is in one of the ranges.
    #[inline]
    pub fn is_in(self, ranges: &[ReleaseRange]) -> bool {
        ranges.iter().any(|(from, until)| *from <= self && self < *until)
    }

    /// Looks up the value for this release in a table of (release, value) pairs that is sorted by release. Each value
    /// applies from its release until the release of the next pair.
    #[inline]
    pub fn look_up<T>(self, table: &[(Release, T)]) -> Option<&T> {
        table.iter().rev().find(|(since, _)| *since <= self).map(|(_, value)| value)
    }

    /// Returns the minor version that this release belongs to, such as `0.10.2` or `2.8`.
    pub fn line(self) -> String {
        if self.major == 0 {
            format!("0.{}.{}", self.minor, self.patch)
        } else {
            format!("{}.{}", self.major, self.minor)
        }
    }

    /// Parses a minor version of Kafka into the range of its patch releases. For example, `2.8` gives the range from
    /// 2.8.0 up to but not including 2.9.0. Kafka need not have published that version. Returns `None` only if the text
    /// is not formatted as a minor version.
    pub fn line_range(line: &str) -> Option<ReleaseRange> {
        let numbers: Vec<u8> = line.split('.').map(str::parse).collect::<Result<_, _>>().ok()?;
        match numbers[..] {
            [0, minor, patch] => {
                Some((Release::new_0(minor, patch, 0), Release::new_0(minor, patch.checked_add(1)?, 0)))
            }
            [major, minor] if major > 0 => {
                Some((Release::new(major, minor, 0), Release::new(major, minor.checked_add(1)?, 0)))
            }
            _ => None,
        }
    }

    /// Parses a Kafka version into a range of releases. A minor version such as `2.8` gives all its patch releases (see
    /// [`Release::line_range`]). A full version such as `4.2.2` gives only that release.
    pub fn range(text: &str) -> Option<ReleaseRange> {
        let one = || {
            let release = *RELEASES.iter().find(|release| release.to_string() == text)?;
            Some((release, Release { fix: release.fix.checked_add(1)?, ..release }))
        };
        Release::line_range(text).or_else(one)
    }

    /// Parses a release such as `2.8.1`. A minor version such as `2.8` means its last patch release.
    pub fn parse(text: &str) -> Option<Release> {
        let minor = text.split('.').nth(1).and_then(|minor| minor.parse().ok());
        RELEASES.iter().copied().filter(|release| Some(release.minor) == minor).find(|release| {
            release.to_string() == text || (release.line() == text && release.is_last_of_its_line())
        })
    }

    /// Parses a full version number, whether or not Kafka has published that release.
    pub fn numbered(text: &str) -> Option<Release> {
        let numbers: Vec<u8> = text.split('.').map(str::parse).collect::<Result<_, _>>().ok()?;
        match numbers[..] {
            [0, minor, patch, fix] => Some(Release::new_0(minor, patch, fix)),
            [major, minor, patch] if major > 0 => Some(Release::new(major, minor, patch)),
            _ => None,
        }
    }

    /// Returns whether this release contains a Kafka code change that may have been backported. `first_in` lists the
    /// first release with the change on each branch, such as 2.8.1 and 3.0.0. A branch that is not listed has the
    /// change only if it is newer than all listed branches.
    pub fn has_change(self, first_in: &[Release]) -> bool {
        match first_in.iter().find(|first| first.same_line(self)) {
            Some(first) => *first <= self,
            None => first_in.iter().max().is_some_and(|last| *last < self),
        }
    }

    /// Returns the oldest of `releases` that is newer than this release.
    pub fn next_of(self, releases: &[Release]) -> Option<Release> {
        releases.iter().copied().filter(|release| self < *release).min()
    }

    /// Returns whether a change from this release to `other` is an upgrade. Behaviour must depend on rules instead.
    pub fn is_older_than(self, other: Release) -> bool {
        self < other
    }

    /// Returns whether two ranges of releases are adjacent, which means that Kafka published no release between them.
    pub fn follow_each_other(one: ReleaseRange, next: ReleaseRange) -> bool {
        !RELEASES.iter().any(|release| release.is_in(&[(one.1, next.0)]))
    }

    /// Returns whether this release can run with ZooKeeper.
    pub fn has_zookeeper(self) -> bool {
        self.is_in(ZOOKEEPER)
    }

    fn same_line(self, other: Release) -> bool {
        (self.major, self.minor) == (other.major, other.minor)
            && (self.major > 0 || self.patch == other.patch)
    }

    fn is_last_of_its_line(self) -> bool {
        !RELEASES.iter().any(|other| self < *other && self.same_line(*other))
    }
}

impl fmt::Display for Release {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Release { major: 0, minor, patch, fix } => f.pad(&format!("0.{minor}.{patch}.{fix}")),
            Release { major, minor, patch, .. } => f.pad(&format!("{major}.{minor}.{patch}")),
        }
    }
}

impl fmt::Debug for Release {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// Every Kafka release since 0.10.2, in version order (3.3.0 was published but never announced).
pub const RELEASES: &[Release] = &[
    Release::new_0(10, 2, 0),
    Release::new_0(10, 2, 1),
    Release::new_0(10, 2, 2),
    Release::new_0(11, 0, 0),
    Release::new_0(11, 0, 1),
    Release::new_0(11, 0, 2),
    Release::new_0(11, 0, 3),
    Release::new(1, 0, 0),
    Release::new(1, 0, 1),
    Release::new(1, 0, 2),
    Release::new(1, 1, 0),
    Release::new(1, 1, 1),
    Release::new(2, 0, 0),
    Release::new(2, 0, 1),
    Release::new(2, 1, 0),
    Release::new(2, 1, 1),
    Release::new(2, 2, 0),
    Release::new(2, 2, 1),
    Release::new(2, 2, 2),
    Release::new(2, 3, 0),
    Release::new(2, 3, 1),
    Release::new(2, 4, 0),
    Release::new(2, 4, 1),
    Release::new(2, 5, 0),
    Release::new(2, 5, 1),
    Release::new(2, 6, 0),
    Release::new(2, 6, 1),
    Release::new(2, 6, 2),
    Release::new(2, 6, 3),
    Release::new(2, 7, 0),
    Release::new(2, 7, 1),
    Release::new(2, 7, 2),
    Release::new(2, 8, 0),
    Release::new(2, 8, 1),
    Release::new(2, 8, 2),
    Release::new(3, 0, 0),
    Release::new(3, 0, 1),
    Release::new(3, 0, 2),
    Release::new(3, 1, 0),
    Release::new(3, 1, 1),
    Release::new(3, 1, 2),
    Release::new(3, 2, 0),
    Release::new(3, 2, 1),
    Release::new(3, 2, 2),
    Release::new(3, 2, 3),
    Release::new(3, 3, 0),
    Release::new(3, 3, 1),
    Release::new(3, 3, 2),
    Release::new(3, 4, 0),
    Release::new(3, 4, 1),
    Release::new(3, 5, 0),
    Release::new(3, 5, 1),
    Release::new(3, 5, 2),
    Release::new(3, 6, 0),
    Release::new(3, 6, 1),
    Release::new(3, 6, 2),
    Release::new(3, 7, 0),
    Release::new(3, 7, 1),
    Release::new(3, 7, 2),
    Release::new(3, 8, 0),
    Release::new(3, 8, 1),
    Release::new(3, 9, 0),
    Release::new(3, 9, 1),
    Release::new(3, 9, 2),
    Release::new(4, 0, 0),
    Release::new(4, 0, 1),
    Release::new(4, 0, 2),
    Release::new(4, 1, 0),
    Release::new(4, 1, 1),
    Release::new(4, 1, 2),
    Release::new(4, 2, 0),
    Release::new(4, 2, 1),
    Release::new(4, 2, 2),
    Release::new(4, 3, 0),
    Release::new(4, 3, 1),
    Release::new(4, 3, 2),
    Release::new(4, 4, 0),
];

/// Releases that still have a ZooKeeper mode.
const ZOOKEEPER: &[ReleaseRange] = &[(Release::FIRST, Release::new(4, 0, 0))];

/// The Kafka version that a simulated broker or client runs: a release, and the behaviours to simulate.
///
/// Each behaviour that differs between Kafka releases has a switch, called a rule. By default every switch selects the
/// behaviour of this release, but each can be overridden.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Era {
    /// The Kafka release.
    pub release: Release,
    /// The switches (rules) for the behaviours that differ between Kafka releases, as they are set for this broker or
    /// client.
    pub rules: Rules,
}

/// The error for a string that is not the name of a supported release.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UnknownRelease {
    /// The string that could not be parsed.
    pub given: String,
    /// The reason why the string is not a release.
    pub why: WhyUnknown,
}

/// The reason why a string is not the name of a supported release.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum WhyUnknown {
    /// The version is older than the oldest supported release.
    BeforeTheFirst,
    /// Kafka has this minor version (such as 2.8), but never published the requested patch release of it. The first
    /// field is the minor version, and the second lists its published releases.
    NotOfItsLine(String, Vec<Release>),
    /// The string is not a Kafka version.
    NoVersion,
}

impl WhyUnknown {
    fn of(given: &str) -> WhyUnknown {
        let numbers = |text: &str| -> Option<Vec<u32>> {
            text.split('.').map(|number| number.parse().ok()).collect::<Option<Vec<u32>>>()
        };
        let Some(version) = numbers(given) else { return WhyUnknown::NoVersion };
        let of_line = |release: &&Release| given.starts_with(&(release.line() + "."));
        let line: Vec<Release> = RELEASES.iter().filter(of_line).copied().collect();
        if let Some(first) = line.first() {
            return WhyUnknown::NotOfItsLine(first.line(), line.clone());
        }
        let first = numbers(&RELEASES[0].to_string()).expect("a release name consists of numbers");
        match version < first && !first.starts_with(&version) {
            true => WhyUnknown::BeforeTheFirst,
            false => WhyUnknown::NoVersion,
        }
    }
}

impl Era {
    /// Returns the given Kafka release with all its default behaviours, none of them overridden.
    pub fn of(release: Release) -> Era {
        Era { release, rules: Rules::of(release) }
    }

    /// Returns the behaviour of this release with ZooKeeper if its `inter.broker.protocol.version` is that of
    /// `protocol`. The mechanisms that need a newer version from other brokers then stay as they were.
    #[must_use]
    pub fn with_protocol_of(mut self, protocol: &Era) -> Era {
        if protocol.release < self.release && protocol.release.line() != self.release.line() {
            self.rules.truncation = protocol.rules.truncation;
            self.rules.broker_epoch = protocol.rules.broker_epoch;
            self.rules.stop_replica = protocol.rules.stop_replica;
            self.rules.isr_writer = protocol.rules.isr_writer;
            self.rules.producer_id_source = protocol.rules.producer_id_source;
        }
        self
    }

    /// Parses a release such as `2.8.1`. A minor version such as `2.8` or `0.10.2` means its last patch release.
    ///
    /// # Errors
    /// Returns an error if the text is not the name of a supported Kafka release.
    pub fn parse(text: &str) -> Result<Era, UnknownRelease> {
        Release::parse(text)
            .map(Era::of)
            .ok_or_else(|| UnknownRelease { given: text.to_owned(), why: WhyUnknown::of(text) })
    }

    /// Whether this release can run with a quorum of controllers (KRaft).
    pub fn has_quorum(&self) -> bool {
        self.release >= Release::new(3, 3, 1)
    }

    /// Whether this release can run with ZooKeeper.
    pub fn has_zookeeper(&self) -> bool {
        self.release.has_zookeeper()
    }
}

impl fmt::Display for Era {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.release, f)
    }
}

impl fmt::Display for UnknownRelease {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let given = &self.given;
        match &self.why {
            WhyUnknown::BeforeTheFirst => {
                let oldest = RELEASES[0].line();
                write!(f, "`{given}` is older than the oldest supported release, {oldest}")
            }
            WhyUnknown::NotOfItsLine(minor_version, releases) => {
                let releases = releases.iter().map(Release::to_string).collect::<Vec<_>>().join(", ");
                write!(
                    f,
                    "Trial knows no Kafka release {given}; the releases of {minor_version} are {releases}"
                )
            }
            WhyUnknown::NoVersion => write!(f, "Trial knows no Kafka release called `{given}`"),
        }
    }
}

impl std::error::Error for UnknownRelease {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_means_its_last_patch_release() {
        for (given, release) in [
            ("0.10.2", "0.10.2.2"),
            ("2.0", "2.0.1"),
            ("2.8.0", "2.8.0"),
            ("0.11.0", "0.11.0.3"),
            ("4.0", "4.0.2"),
            ("4.2", "4.2.2"),
            ("4.3", "4.3.2"),
            ("4.4", "4.4.0"),
        ] {
            assert_eq!(Era::parse(given).map(|era| era.to_string()).as_deref(), Ok(release));
        }
        assert_eq!(Release::line_range("2.8"), Some((Release::new(2, 8, 0), Release::new(2, 9, 0))));
        assert_eq!(Release::line_range("0.10.2"), Some((Release::new_0(10, 2, 0), Release::new_0(10, 3, 0))));
        for no_line in ["2.8.1", "0.10", "", "x.y", "2.255", "2"] {
            assert_eq!(Release::line_range(no_line), None, "{no_line}");
        }
        assert_eq!(Release::range("2.8"), Release::line_range("2.8"));
        let one = Release::range("4.2.2").expect("a release");
        let those = RELEASES.iter().filter(|release| release.is_in(&[one]));
        assert_eq!(those.collect::<Vec<_>>(), [&Release::new(4, 2, 2)]);
        assert_eq!(Release::range("4.2.9"), None);
        for (given, said) in [
            ("2.8.3", "Trial knows no Kafka release 2.8.3; the releases of 2.8 are 2.8.0, 2.8.1, 2.8.2"),
            (
                "0.10.2.9",
                "Trial knows no Kafka release 0.10.2.9; the releases of 0.10.2 are 0.10.2.0, 0.10.2.1, 0.10.2.2",
            ),
            ("0.10.1", "`0.10.1` is older than the oldest supported release, 0.10.2"),
            ("0.8.2", "`0.8.2` is older than the oldest supported release, 0.10.2"),
            ("0.10", "Trial knows no Kafka release called `0.10`"),
            ("7.7", "Trial knows no Kafka release called `7.7`"),
        ] {
            assert_eq!(Era::parse(given).unwrap_err().to_string(), said);
        }
        for never in ["2.8.7", "7.7", "0.10", "", "2", "0.10.2.9", "2.8.1.0"] {
            assert!(Era::parse(never).is_err(), "{never}");
        }
    }
}
