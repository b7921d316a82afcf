//! The categories of the Kafka bug catalogue: replication, clients, KRaft clusters and transactions.
//!
//! Each category has its own trials, which look for its bugs. The category determines which faults the runs inject and
//! which Kafka releases they test.

use kafka::era::{Era, Release};
use kafka::rules::{RuleInfo, Rules, Subject, is_minor, quorum};
use serde::{Deserialize, Serialize};
use simulator::language::check::eras::{can_run, with_zookeeper};
use simulator::trials::profile::Profile;
use std::fmt;
use std::sync::LazyLock;

/// A category of bugs in the catalogue.
#[derive(
    Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Default, Debug, Serialize, Deserialize, clap::ValueEnum,
)]
#[serde(rename_all = "lowercase")]
pub enum BugCategory {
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

impl BugCategory {
    /// All categories of bugs.
    pub const ALL: [BugCategory; 4] =
        [BugCategory::Replication, BugCategory::Clients, BugCategory::Quorum, BugCategory::Transactions];

    /// Returns the name of this category of bugs, as used in the command-line option `--wing`.
    pub fn name(self) -> &'static str {
        match self {
            BugCategory::Replication => "replication",
            BugCategory::Clients => "clients",
            BugCategory::Quorum => "quorum",
            BugCategory::Transactions => "transactions",
        }
    }

    /// Returns the profiles that the trials use for this category of bugs.
    pub fn fault_profiles(self) -> &'static [Profile] {
        match self {
            BugCategory::Replication => {
                &[Profile::Elections, Profile::Durability, Profile::Network, Profile::Everything]
            }
            BugCategory::Clients => &[Profile::Groups, Profile::Clients],
            BugCategory::Quorum => &[Profile::Quorum],
            BugCategory::Transactions => &[Profile::Transactions],
        }
    }

    /// Returns all Kafka releases that this category of bugs covers, oldest first. Trials run in only some of them.
    pub fn releases(self) -> Vec<Release> {
        match self {
            BugCategory::Replication | BugCategory::Clients => with_zookeeper().collect(),
            BugCategory::Quorum => can_run().filter(|release| Era::of(*release).has_quorum()).collect(),
            BugCategory::Transactions => can_run()
                .filter(|release| release.is_in(&[(Release::new_0(11, 0, 0), Release::NEXT)]))
                .collect(),
        }
    }

    /// Returns whether the trials for this category of bugs can exercise a rule. They can exercise every rule, with
    /// these exceptions:
    ///
    /// - Only the category `Replication` exercises log compaction.
    /// - `Replication` and `Clients` always use ZooKeeper, so they exercise no KRaft rule.
    /// - `Quorum` (the KRaft category) exercises no transactions.
    /// - No category counts minor rules, because no bug of the catalogue depends on them.
    pub(super) fn can_ask(self, rule: &RuleInfo) -> bool {
        let is_of_quorum = quorum::names().contains(&rule.name);
        let is_possible = match rule.subject {
            _ if is_minor(rule.name) => false,
            Subject::Compacting => self == BugCategory::Replication,
            Subject::Transactions => self != BugCategory::Quorum,
            Subject::ShareGroups => false,
            _ => true,
        };
        is_possible && (!is_of_quorum || matches!(self, BugCategory::Quorum | BugCategory::Transactions))
    }

    /// Returns the category of bugs, such as replication or transactions, to which a rule belongs.
    pub fn of(rule: &str) -> BugCategory {
        if quorum::names().contains(&rule) {
            return BugCategory::Quorum;
        }
        let info = Rules::list().into_iter().find(|info| info.name == rule);
        info.map_or(BugCategory::Replication, |info| BugCategory::by(info.subject))
    }

    fn by(subject: Subject) -> BugCategory {
        match subject {
            Subject::Transactions => BugCategory::Transactions,
            Subject::Producing | Subject::Members | Subject::Coordinators => BugCategory::Clients,
            _ => BugCategory::Replication,
        }
    }

    /// Returns whether this category of bugs needs separate trials for two Kafka releases that differ in a rule.
    pub(crate) fn separates_releases_by(self, rule: &RuleInfo) -> bool {
        // KRaft clusters use the same partition replication as ZooKeeper clusters. The KRaft bug category (`Quorum`)
        // therefore tests two Kafka releases separately if their replication behaviour differs.
        let own = if self == BugCategory::Quorum { BugCategory::Replication } else { self };
        self.can_ask(rule) && BugCategory::by(rule.subject) == own
    }

    /// Returns the rules of a Kafka release that matter for this category of bugs. Each is a name and a value, such as
    /// `("truncation", "to-epoch-end")`.
    pub(super) fn asked(self, release: Release) -> Vec<(&'static str, &'static str)> {
        let values = Rules::of(release).values();
        self.separating_rules().iter().map(|position| values[*position]).collect()
    }

    /// Returns the positions in [`Rules::list`] of the rules for which [`BugCategory::separates_releases_by`] holds.
    fn separating_rules(self) -> &'static [usize] {
        // The catalogue asks for each release of each bug, and the answer never changes.
        static POSITIONS: LazyLock<Vec<Vec<usize>>> = LazyLock::new(|| {
            let rules = Rules::list();
            let positions = |category: BugCategory| {
                (0..rules.len())
                    .filter(|position| category.separates_releases_by(&rules[*position]))
                    .collect()
            };
            BugCategory::ALL.map(positions).into()
        });
        let index = BugCategory::ALL.iter().position(|category| *category == self);
        &POSITIONS[index.expect("`ALL` has every category")]
    }

    /// Groups consecutive Kafka releases that have no difference in behaviour that matters for this category of bugs.
    fn alike(self) -> Vec<Vec<Release>> {
        let releases = self.releases();
        releases.chunk_by(|one, next| self.asked(*one) == self.asked(*next)).map(<[_]>::to_vec).collect()
    }

    /// Returns the Kafka releases in which trials are run for this category of bugs. If consecutive releases behave
    /// identically, only the newest of them is included.
    pub fn tested_releases(self) -> Vec<Release> {
        self.alike().into_iter().filter_map(|releases| releases.last().copied()).collect()
    }

    /// Returns the Kafka release whose trials also count for `release`. Consecutive releases that behave identically
    /// for this category of bugs are tested only once, in the newest of them. Returns `None` if the category does not
    /// cover `release`.
    pub fn tested_release_of(self, release: Release) -> Option<Release> {
        let alike = self.alike();
        alike.iter().find(|releases| releases.contains(&release))?.last().copied()
    }

    /// Returns the newest Kafka release in which trials look for this category of bugs.
    pub fn newest(self) -> Release {
        *self.releases().last().expect("every bug category has at least one release")
    }
}

impl fmt::Display for BugCategory {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_release_is_represented_by_a_counted_release() {
        for category in BugCategory::ALL {
            let tested = category.tested_releases();
            let releases = category.releases();
            assert!(releases.iter().all(|release| {
                category.tested_release_of(*release).is_some_and(|results| tested.contains(&results))
            }));
            assert_eq!(tested.last(), releases.last());
        }
        assert_eq!(BugCategory::of("pre-vote"), BugCategory::Quorum);
        assert_eq!(BugCategory::Quorum.releases()[0].to_string(), "3.3.1");
    }
}
