//! The categories of the Kafka bug catalogue: replication, clients, KRaft clusters and transactions.
//!
//! Each category has its own random test runs, which look for its bugs. The category determines which faults the runs
//! inject and which Kafka releases they test.

use crate::scenarios::eras::{can_run, with_zookeeper};
use crate::search::explore::profile::Profile;
use kafka::era::{Era, Release};
use kafka::rules::{RuleInfo, Rules, Subject, quorum};
use serde::{Deserialize, Serialize};
use std::fmt;

/// A category of bugs in the catalogue.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Default, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "cli", derive(clap::ValueEnum))]
#[serde(rename_all = "lowercase")]
pub enum Wing {
    /// Bugs in replication: brokers, controllers, disks, and the consumers that read from them.
    #[default]
    Replication,
    /// Bugs in consumer groups and idempotent producers.
    Clients,
    /// Bugs in KRaft clusters: their controllers, brokers and disks.
    Quorum,
    /// Bugs in transactions, with ZooKeeper or KRaft.
    Transactions,
}

impl Wing {
    /// All categories of bugs.
    pub const ALL: [Wing; 4] = [Wing::Replication, Wing::Clients, Wing::Quorum, Wing::Transactions];

    /// Returns the name of this category of bugs, as used in the command-line option `--wing`.
    pub fn name(self) -> &'static str {
        match self {
            Wing::Replication => "replication",
            Wing::Clients => "clients",
            Wing::Quorum => "quorum",
            Wing::Transactions => "transactions",
        }
    }

    /// Returns the fault profiles (sets of faults to inject) that the random test runs use for this category of bugs.
    pub fn profiles(self) -> &'static [Profile] {
        match self {
            Wing::Replication => {
                &[Profile::Elections, Profile::Durability, Profile::Network, Profile::Everything]
            }
            Wing::Clients => &[Profile::Groups, Profile::Clients],
            Wing::Quorum => &[Profile::Quorum],
            Wing::Transactions => &[Profile::Transactions],
        }
    }

    /// Returns all Kafka releases that this category of bugs covers, oldest first. [`Wing::rungs`] returns the subset
    /// in which random tests are run.
    pub fn releases(self) -> Vec<Release> {
        match self {
            Wing::Replication | Wing::Clients => with_zookeeper().collect(),
            Wing::Quorum => can_run().filter(|release| Era::of(*release).has_quorum()).collect(),
            Wing::Transactions => can_run()
                .filter(|release| release.is_in(&[(Release::new_0(11, 0, 0), Release::NEXT)]))
                .collect(),
        }
    }

    /// Returns whether the random test runs for this category of bugs can exercise the Kafka behaviour `rule`. They can
    /// exercise every behaviour, with these exceptions:
    ///
    /// - Only the category `Replication` exercises log compaction.
    /// - `Replication` and `Clients` always use ZooKeeper, so they exercise no KRaft behaviour.
    /// - `Quorum` (the KRaft category) exercises no transactions.
    pub(super) fn can_ask(self, rule: &RuleInfo) -> bool {
        let is_of_quorum = quorum::names().contains(&rule.name);
        let is_possible = match rule.subject {
            Subject::Compacting => self == Wing::Replication,
            Subject::Transactions => self != Wing::Quorum,
            _ => true,
        };
        is_possible && (!is_of_quorum || matches!(self, Wing::Quorum | Wing::Transactions))
    }

    /// Returns the category of bugs, such as replication or transactions, to which the Kafka behaviour named `rule`
    /// belongs.
    pub fn of(rule: &str) -> Wing {
        if quorum::names().contains(&rule) {
            return Wing::Quorum;
        }
        let info = Rules::list().into_iter().find(|info| info.name == rule);
        info.map_or(Wing::Replication, |info| Wing::by(info.subject))
    }

    fn by(subject: Subject) -> Wing {
        match subject {
            Subject::Transactions => Wing::Transactions,
            Subject::Producing | Subject::Members | Subject::Coordinators => Wing::Clients,
            _ => Wing::Replication,
        }
    }

    /// Returns whether this category of bugs needs separate test runs for two Kafka releases that differ in the
    /// behaviour named `rule`.
    #[deprecated(
        since = "0.1.1",
        note = "use `rungs()` or `rung_of(release)`. `rungs()` lists the Kafka releases in which random tests run. \
                `rung_of(release)` returns the one that behaves like `release`."
    )]
    pub fn has_rungs_by(self, rule: &str) -> bool {
        Rules::list().iter().any(|known| known.name == rule && self.separates_releases_by(known))
    }

    /// Returns whether this category of bugs needs separate test runs for two Kafka releases that differ in the
    /// behaviour `rule`.
    fn separates_releases_by(self, rule: &RuleInfo) -> bool {
        // KRaft clusters use the same partition replication as ZooKeeper clusters. The KRaft bug category (`Quorum`)
        // therefore tests two Kafka releases separately if their replication behaviour differs.
        let own = if self == Wing::Quorum { Wing::Replication } else { self };
        self.can_ask(rule) && Wing::by(rule.subject) == own
    }

    /// Returns the behaviours of a Kafka release that matter for this category of bugs. Each is a name and a value,
    /// such as `("truncation", "to-epoch-end")`.
    pub(super) fn asked(self, release: Release) -> Vec<(&'static str, &'static str)> {
        let rules = Rules::list().into_iter().zip(Rules::of(release).values());
        rules.filter(|(rule, _)| self.separates_releases_by(rule)).map(|(_, value)| value).collect()
    }

    /// Groups consecutive Kafka releases that have no difference in behaviour that matters for this category of bugs.
    fn alike(self) -> Vec<Vec<Release>> {
        let mut alike: Vec<Vec<Release>> = Vec::new();
        for release in self.releases() {
            match alike.last_mut() {
                Some(last) if self.asked(last[0]) == self.asked(release) => last.push(release),
                _ => alike.push(vec![release]),
            }
        }
        alike
    }

    /// Returns the Kafka releases in which random tests are run for this category of bugs. If consecutive releases
    /// behave identically, only the newest of them is included.
    pub fn rungs(self) -> Vec<Release> {
        self.alike().into_iter().filter_map(|releases| releases.last().copied()).collect()
    }

    /// Returns the Kafka release whose random test runs also count for `release`. Consecutive releases that behave
    /// identically for this category of bugs are tested only once, in the newest of them. Returns `None` if the
    /// category does not cover `release`.
    pub fn rung_of(self, release: Release) -> Option<Release> {
        let alike = self.alike();
        alike.iter().find(|releases| releases.contains(&release))?.last().copied()
    }

    /// Returns the newest Kafka release in which random test runs look for this category of bugs.
    pub fn newest(self) -> Release {
        *self.releases().last().expect("every bug category has at least one release")
    }
}

impl fmt::Display for Wing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_release_is_represented_by_a_counted_release() {
        for wing in Wing::ALL {
            let rungs = wing.rungs();
            let releases = wing.releases();
            assert!(
                releases
                    .iter()
                    .all(|release| wing.rung_of(*release).is_some_and(|rung| rungs.contains(&rung)))
            );
            assert_eq!(rungs.last(), releases.last());
        }
        assert_eq!(Wing::of("pre-vote"), Wing::Quorum);
        assert_eq!(Wing::Quorum.releases()[0].to_string(), "3.3.1");
    }
}
