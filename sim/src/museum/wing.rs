//! The wings of the museum: what befalls replicas, clients, clusters with a quorum of controllers, and transactions. Each has its own profiles,
//! the rules that can make a difference there, and so its own rungs of the ladder, and its own counts.

use crate::explore::profile::Profile;
use crate::scenario::eras::{can_run, with_zookeeper};
use kafka::era::{Era, Release};
use kafka::rules::{RuleInfo, Rules, Subject, quorum};
use serde::{Deserialize, Serialize};
use std::fmt;

/// A wing.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Default, Debug, Serialize, Deserialize)]
#[cfg_attr(not(target_family = "wasm"), derive(clap::ValueEnum))]
#[serde(rename_all = "lowercase")]
pub enum Wing {
    /// Brokers, controllers, disks, and those who read from them.
    #[default]
    Replication,
    /// Consumer groups, and producers that number their records.
    Clients,
    /// Clusters without ZooKeeper: their controllers, brokers and disks.
    Quorum,
    /// Transactions, with ZooKeeper and without.
    Transactions,
}

impl Wing {
    /// All of them.
    pub const ALL: [Wing; 4] = [Wing::Replication, Wing::Clients, Wing::Quorum, Wing::Transactions];

    /// Its name.
    pub fn name(self) -> &'static str {
        match self {
            Wing::Replication => "replication",
            Wing::Clients => "clients",
            Wing::Quorum => "quorum",
            Wing::Transactions => "transactions",
        }
    }

    /// The profiles that are used.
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

    /// The releases that are explored here, in the ladder's order.
    pub fn releases(self) -> Vec<Release> {
        match self {
            Wing::Replication | Wing::Clients => with_zookeeper().collect(),
            Wing::Quorum => can_run().filter(|release| Era::of(*release).has_quorum()).collect(),
            Wing::Transactions => can_run()
                .filter(|release| release.is_in(&[(Release::new_0(11, 0, 0), Release::NEXT)]))
                .collect(),
        }
    }

    /// Whether a rule is ever asked in a plan: none of their topics is compacted, two wings always have ZooKeeper, and one has no
    /// transactions.
    pub(super) fn can_ask(self, rule: &RuleInfo) -> bool {
        let is_of_quorum = quorum::names().contains(&rule.name);
        let is_possible = match rule.subject {
            Subject::Compacting => false,
            Subject::Transactions => self != Wing::Quorum,
            _ => true,
        };
        is_possible && (!is_of_quorum || matches!(self, Wing::Quorum | Wing::Transactions))
    }

    /// The wing in which a rule makes rungs.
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

    /// Whether releases that differ in the rule of this name are explored separately here.
    #[deprecated(since = "0.1.1", note = "use `rungs` or `rung_of`")]
    pub fn has_rungs_by(self, rule: &str) -> bool {
        Rules::list().iter().any(|known| known.name == rule && self.separates_releases_by(known))
    }

    /// Whether releases that differ in this rule are explored separately here.
    fn separates_releases_by(self, rule: &RuleInfo) -> bool {
        // What befalls replicas does so without ZooKeeper, too.
        let own = if self == Wing::Quorum { Wing::Replication } else { self };
        self.can_ask(rule) && Wing::by(rule.subject) == own
    }

    /// What the rules that make rungs here say in a release.
    pub(super) fn asked(self, release: Release) -> Vec<(&'static str, &'static str)> {
        let rules = Rules::list().into_iter().zip(Rules::of(release).values());
        rules.filter(|(rule, _)| self.separates_releases_by(rule)).map(|(_, value)| value).collect()
    }

    /// Releases that follow each other and have the same rules, as far as they make rungs.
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

    /// The rungs of the ladder: of releases that follow each other and have the same rules, the last.
    pub fn rungs(self) -> Vec<Release> {
        self.alike().into_iter().filter_map(|releases| releases.last().copied()).collect()
    }

    /// The rung on which a release stands; none if it is not explored here.
    pub fn rung_of(self, release: Release) -> Option<Release> {
        let alike = self.alike();
        alike.iter().find(|releases| releases.contains(&release))?.last().copied()
    }

    /// The newest release that is explored here.
    pub fn newest(self) -> Release {
        *self.releases().last().expect("there are releases")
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
    fn every_release_stands_on_a_rung() {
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
