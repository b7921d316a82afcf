//! The profiles, which select the faults and the workload of plans. There are few, and none is tuned to find one bug.
//! The table of faults has their weights.

use crate::language::syntax::problem::{Problem, list, near};
use kafka::config::{ConfigKind, default_of};
use kafka::era::Era;
use std::fmt;

macro_rules! profiles {
    ($($(#[$default:meta])? $profile:ident $name:literal $about:literal,)*) => {
        /// The kinds of fault and the workload with which trials test one area of Kafka.
        #[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
        pub enum Profile {
            $(#[doc = $about] $(#[$default])? $profile,)*
        }

        impl Profile {
            pub const ALL: [Profile; 11] = [$(Profile::$profile,)*];

            /// The name of the profile on the command line.
            pub fn name(self) -> &'static str {
                [$($name,)*][self as usize]
            }

            /// A one-line description of the faults that this profile injects.
            pub fn about(self) -> &'static str {
                [$($about,)*][self as usize]
            }
        }
    };
}

profiles! {
    Elections "elections" "brokers are killed, sessions expire, controller requests are delayed",
    Durability "durability" "machines lose power, disks fail",
    Network "network" "network links are partitioned, slowed down or reset",
    #[default]
    Everything "everything" "all faults of the profiles elections, durability and network",
    Groups "groups" "group members are killed, are slow, leave and rejoin; the group coordinator changes",
    Clients "clients" "producers with varied settings are killed and lose their connections",
    Quorum "quorum" "KRaft controllers are killed, are paused or lose their disks",
    Transactions "transactions" "producers commit and abort transactions and fence each other; coordinators change",
    Log "log" "records expire or are compacted; replicas have long outages, brokers crash during compaction",
    Load "load" "small machines are overloaded; quotas and throttles apply; brokers crash or are cut off",
    Share "share" "members of share groups fail or are slow; leaders and share coordinators change",
}

impl Profile {
    /// Returns the profile with this name.
    ///
    /// # Errors
    /// If there is no such profile.
    pub fn read(text: &str) -> Result<Profile, Problem> {
        Profile::ALL.into_iter().find(|profile| profile.name() == text).ok_or_else(|| {
            let names = Profile::ALL.map(Profile::name);
            let problem = Problem::new(format!("there is no profile `{text}`"));
            let problem = match near(text, names) {
                Some(near) => problem.help(format!("did you mean `{near}`?")),
                None => problem,
            };
            problem.help(format!("expected one of {}", list(&names)))
        })
    }

    /// Returns whether the profile depends on the settings and the traffic that its plans generate. Its faults alone
    /// then do not test its area of Kafka.
    pub fn needs_own_workload(self) -> bool {
        matches!(self, Profile::Log | Profile::Load | Profile::Share)
    }

    /// Checks that a release has the features that this profile needs.
    ///
    /// # Errors
    /// If the profile needs transactions or KRaft and the release lacks them.
    pub fn check(self, era: &Era) -> Result<(), Problem> {
        if self == Profile::Transactions && !has_transactions(era) {
            return Err(Problem::new(format!(
                "Kafka {era} has no transactions, which the profile `transactions` needs"
            ))
            .help("use release 0.11 or later, for example `--era 2.8`"));
        }
        if self == Profile::Share && kafka::messages::ApiKey::ShareFetch.newest_version(era.release).is_none()
        {
            return Err(Problem::new(format!(
                "Kafka {era} has no share groups, which the profile `share` needs"
            ))
            .help("use release 4.1 or later, for example `--era 4.4`"));
        }
        if self == Profile::Share && !era.rules.group_coordinator.is_new() {
            return Err(Problem::new(
                "the profile `share` needs the group coordinator of Kafka 4.0 and later",
            )
            .help("remove the `--rule` that selects the former one"));
        }
        if self != Profile::Quorum || era.has_quorum() {
            return Ok(());
        }
        Err(Problem::new(format!(
            "Kafka {era} has no KRaft controller quorum, which the profile `quorum` needs"
        ))
        .help("use release 3.3.1 or later, for example `--era 4.4`"))
    }

    /// Returns how often this profile may exceed Kafka's durability guarantee, by cutting the power of
    /// `min.insync.replicas` or more brokers. `Some(n)` means in one trial out of n, and `None` means never. Records
    /// lost in those runs are reported, but do not fail the trial.
    pub fn beyond_the_contract(self) -> Option<u64> {
        (self == Profile::Durability).then_some(5)
    }
}

/// Returns whether a release supports transactions.
pub(super) fn has_transactions(era: &Era) -> bool {
    default_of(ConfigKind::Producer, era, "transactional.id").is_some()
}

impl fmt::Display for Profile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}
