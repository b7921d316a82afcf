//! Fault profiles. A profile lists the fault kinds that a randomly generated test run may contain, and the weight with
//! which each is chosen. There are few profiles, and none is tuned to find one particular bug.

pub use super::any_profile::AnyProfile;

use crate::scenarios::problem::Problem;
use kafka::config::{ConfigKind, default_of};
use kafka::era::Era;
use std::fmt;

/// A fault profile: the kinds of fault that random test runs inject in order to test one area of Kafka. This enum omits
/// the profiles `log` and `load`; [`AnyProfile`] includes them.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub enum Profile {
    /// A fault profile that causes leader and controller elections. Broker sessions expire, processes are killed or
    /// paused, and controller requests and fetches are delayed.
    Elections,
    /// A fault profile in which machines lose power and disks fail.
    Durability,
    /// A fault profile in which network links are slowed down, delay messages, or are partitioned in one or both
    /// directions.
    Network,
    /// A fault profile that combines the faults of the profiles `elections`, `durability` and `network`.
    #[default]
    Everything,
    /// A fault profile for consumer groups. Members join, leave and process records slowly, and the group coordinator
    /// moves.
    Groups,
    /// A fault profile that varies the producers' settings, and injects faults into clients and their connections.
    Clients,
    /// Faults of the KRaft controller quorum. Needs Kafka 3.3 or later.
    Quorum,
    /// A fault profile that tests transactional producers and `read_committed` consumers. Needs Kafka 0.11 or later.
    Transactions,
}

/// A kind of fault or operator action.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum FaultKind {
    /// A broker is killed, and restarted after a while.
    Kill,
    /// A broker process is paused for a while.
    Pause,
    /// A broker goes through a controlled shutdown and is restarted.
    Shutdown,
    /// ZooKeeper expires the session of a running broker.
    ExpireSession,
    /// The `/controller` znode is deleted, so that another broker may become the controller.
    MoveController,
    /// A preferred leader election is triggered for all partitions.
    ElectPreferred,
    /// A partition is reassigned to other replicas, or its replicas are reordered.
    Reassign,
    /// A fault that holds back requests between the controller and brokers, such as LeaderAndIsr.
    HoldControl,
    /// Fetch requests or responses are held back.
    HoldFetch,
    /// OffsetsForLeaderEpoch requests or responses are held back.
    HoldEpochs,
    /// A fault that holds back a partition leader's ISR updates (AlterPartition or ZooKeeper messages).
    HoldIsr,
    /// Messages from one node to another are delayed.
    Delay,
    /// A fault that drops network messages, and also breaks the connection on which they were sent.
    Drop,
    /// The network is partitioned between two groups of nodes.
    Cut,
    /// The network is partitioned in one direction only.
    CutOneWay,
    /// A broker cannot reach ZooKeeper.
    CutFromZooKeeper,
    /// The latency and jitter of a network link increase for a while.
    SlowLink,
    /// The network connections between two nodes are reset.
    Reset,
    /// A broker's CPU is slowed down.
    SlowCpu,
    /// A machine loses power.
    PowerOff,
    /// A broker's disk is slowed down for a while.
    SlowDisk,
    /// A broker's disk fails or becomes full.
    DiskFails,
    /// The operating system writes unflushed data to disk.
    WrittenBack,
    /// A broker's wall clock jumps forwards or backwards.
    StepClock,
    /// A topic's settings change.
    SetTopic,
    /// The oldest records of a partition are deleted with a DeleteRecords request.
    DeleteRecords,
    /// A consumer group member is killed and then restarted.
    MemberDies,
    /// A consumer group member takes a long time to process each record.
    MemberIsBusy,
    /// A consumer group member does not call `poll` for a while.
    MemberStopsPolling,
    /// A group member leaves or subscribes to fewer topics, and later subscribes again.
    MemberLeaves,
    /// The group coordinator is killed, shut down or paused, or loses its session.
    CoordinatorGoes,
    /// A producer is killed, and restarted.
    ProducerDies,
    /// A client's connection to a broker is reset, partitioned or slowed down.
    ClientLinkFails,
    /// The transaction coordinator is killed, shut down or paused, or loses its session.
    TransactionCoordinatorGoes,
    /// Requests or responses of the transaction protocol are delayed or dropped.
    LateInTransaction,
    /// A producer process is paused for a while.
    ProducerStandsStill,
    /// A KRaft controller is killed and then restarted.
    ControllerDies,
    /// A KRaft controller is paused for a while.
    ControllerStandsStill,
    /// A KRaft controller is partitioned from the other controllers, from brokers, or from both.
    ControllerIsCutOff,
    /// The CPU, the disk or the network links of a KRaft controller are slowed down.
    ControllerIsSlow,
    /// The wall clock of a KRaft controller runs too fast or too slow.
    ControllerClock,
    /// The machine of one KRaft controller loses power, or the machines of a majority of the controllers do.
    ControllerLosesPower,
    /// The disk of a KRaft controller is replaced by an empty one.
    ControllerLosesDisk,
    /// A majority of the KRaft controllers are killed or paused, so the metadata quorum is lost.
    QuorumIsLost,
    /// Messages between a broker and a KRaft controller are held back.
    LateToController,
    /// Messages between KRaft controllers are held back.
    LateInQuorum,
}

/// A group of fault kinds with a similar effect, such as delaying messages. Generated scenarios combine faults of
/// different groups.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Family {
    /// Faults that delay or drop network messages.
    Late,
    /// Faults that may cause the election of a new partition leader or a new controller.
    Change,
    /// Not a fault: a producer writes records.
    Write,
    /// Faults that belong to no other group, such as a slow disk, a clock jump or a killed client.
    Other,
}

/// A fault kind, its name, and its weight in each fault profile. The higher the weight, the more often the profile
/// injects the fault. The order of the weights is: `elections`, `durability`, `network`, `everything`, `groups`,
/// `clients`, `quorum`, `transactions`.
type Row = (FaultKind, &'static str, [u32; 8]);

const TABLE: &[Row] = &[
    (FaultKind::Kill, "kill", [6, 4, 2, 4, 2, 5, 4, 4]),
    (FaultKind::Pause, "pause", [6, 1, 1, 4, 2, 4, 3, 4]),
    (FaultKind::Shutdown, "shutdown", [4, 2, 0, 3, 2, 2, 4, 3]),
    (FaultKind::ExpireSession, "expire-session", [8, 1, 1, 5, 2, 3, 4, 4]),
    (FaultKind::MoveController, "move-controller", [4, 0, 1, 2, 0, 0, 0, 0]),
    (FaultKind::ElectPreferred, "elect-preferred", [9, 1, 1, 5, 2, 5, 4, 6]),
    (FaultKind::Reassign, "reassign", [4, 1, 0, 2, 0, 0, 3, 2]),
    (FaultKind::HoldControl, "hold-control", [5, 0, 2, 3, 0, 0, 0, 0]),
    (FaultKind::HoldFetch, "hold-fetch", [12, 4, 4, 7, 0, 3, 4, 2]),
    (FaultKind::HoldEpochs, "hold-epochs", [4, 0, 1, 2, 0, 0, 0, 0]),
    (FaultKind::HoldIsr, "hold-isr", [3, 0, 1, 2, 0, 0, 3, 0]),
    (FaultKind::Delay, "delay", [3, 0, 5, 3, 2, 5, 2, 2]),
    (FaultKind::Drop, "drop", [0, 0, 2, 1, 0, 6, 0, 0]),
    (FaultKind::Cut, "cut", [2, 0, 6, 2, 1, 2, 2, 1]),
    (FaultKind::CutOneWay, "cut-one-way", [0, 0, 5, 2, 0, 1, 1, 0]),
    (FaultKind::CutFromZooKeeper, "cut-from-zookeeper", [3, 0, 4, 2, 0, 0, 5, 0]),
    (FaultKind::SlowLink, "slow-link", [2, 1, 5, 2, 2, 2, 1, 2]),
    (FaultKind::Reset, "reset", [1, 0, 4, 2, 3, 2, 1, 2]),
    (FaultKind::SlowCpu, "slow-cpu", [1, 0, 1, 1, 1, 1, 1, 1]),
    (FaultKind::PowerOff, "power-off", [0, 10, 0, 4, 0, 0, 3, 0]),
    (FaultKind::SlowDisk, "slow-disk", [0, 2, 0, 1, 0, 0, 0, 0]),
    (FaultKind::DiskFails, "disk-fails", [0, 2, 0, 1, 0, 0, 0, 0]),
    (FaultKind::WrittenBack, "written-back", [0, 3, 0, 1, 0, 0, 0, 0]),
    (FaultKind::StepClock, "step-clock", [0, 1, 0, 1, 0, 0, 0, 0]),
    (FaultKind::SetTopic, "set-topic", [1, 1, 0, 1, 0, 1, 1, 0]),
    (FaultKind::DeleteRecords, "delete-records", [2, 2, 0, 2, 0, 7, 0, 1]),
    (FaultKind::MemberDies, "member-dies", [0, 0, 0, 0, 6, 0, 0, 0]),
    (FaultKind::MemberIsBusy, "member-is-busy", [0, 0, 0, 0, 6, 0, 0, 0]),
    (FaultKind::MemberStopsPolling, "member-stops-polling", [0, 0, 0, 0, 5, 0, 0, 0]),
    (FaultKind::MemberLeaves, "member-leaves", [0, 0, 0, 0, 5, 0, 0, 0]),
    (FaultKind::CoordinatorGoes, "coordinator-goes", [0, 0, 0, 0, 6, 0, 0, 0]),
    (FaultKind::ProducerDies, "producer-dies", [0, 0, 0, 0, 0, 3, 0, 4]),
    (FaultKind::ClientLinkFails, "client-link-fails", [0, 0, 0, 0, 4, 8, 0, 5]),
    (FaultKind::TransactionCoordinatorGoes, "transaction-coordinator-goes", [0, 0, 0, 0, 0, 0, 0, 8]),
    (FaultKind::LateInTransaction, "late-in-transaction", [0, 0, 0, 0, 0, 0, 0, 14]),
    (FaultKind::ProducerStandsStill, "producer-stands-still", [0, 0, 0, 0, 0, 0, 0, 4]),
];

/// The kinds of KRaft controller fault, with how often each fault profile chooses them (relative weights). These faults
/// are generated separately from the other faults.
const OF_CONTROLLERS: &[Row] = &[
    (FaultKind::ControllerDies, "controller-dies", [5, 3, 2, 4, 2, 2, 6, 2]),
    (FaultKind::ControllerStandsStill, "controller-stands-still", [4, 1, 2, 3, 2, 2, 5, 2]),
    (FaultKind::ControllerIsCutOff, "controller-is-cut-off", [3, 0, 6, 4, 1, 1, 6, 1]),
    (FaultKind::ControllerIsSlow, "controller-is-slow", [1, 1, 4, 2, 0, 0, 3, 0]),
    (FaultKind::ControllerClock, "controller-clock", [0, 0, 0, 1, 0, 0, 1, 0]),
    (FaultKind::ControllerLosesPower, "controller-loses-power", [0, 6, 0, 2, 0, 0, 4, 0]),
    (FaultKind::ControllerLosesDisk, "controller-loses-disk", [0, 2, 0, 1, 0, 0, 2, 0]),
    (FaultKind::QuorumIsLost, "quorum-is-lost", [1, 1, 1, 2, 1, 1, 4, 1]),
    (FaultKind::LateToController, "late-to-controller", [4, 0, 3, 3, 0, 0, 5, 0]),
    (FaultKind::LateInQuorum, "late-in-quorum", [2, 0, 2, 2, 0, 0, 4, 0]),
];

impl Profile {
    /// All fault profiles except `log` and `load`. [`AnyProfile::all`] includes those too.
    pub const ALL: [Profile; 8] = [
        Profile::Elections,
        Profile::Durability,
        Profile::Network,
        Profile::Everything,
        Profile::Groups,
        Profile::Clients,
        Profile::Quorum,
        Profile::Transactions,
    ];

    /// The name of the profile on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Profile::Elections => "elections",
            Profile::Durability => "durability",
            Profile::Network => "network",
            Profile::Everything => "everything",
            Profile::Groups => "groups",
            Profile::Clients => "clients",
            Profile::Quorum => "quorum",
            Profile::Transactions => "transactions",
        }
    }

    /// A one-line description of the faults that this profile injects.
    pub fn about(self) -> &'static str {
        match self {
            Profile::Elections => "brokers are killed, sessions expire, controller requests are delayed",
            Profile::Durability => "machines lose power, disks fail",
            Profile::Network => "network links are partitioned, slowed down or reset",
            Profile::Everything => "all faults of the profiles elections, durability and network",
            Profile::Groups => {
                "group members are killed, are slow, leave and rejoin; the group coordinator changes"
            }
            Profile::Clients => "producers with varied settings are killed and lose their connections",
            Profile::Quorum => "KRaft controllers are killed, are paused or lose their disks",
            Profile::Transactions => {
                "producers commit and abort transactions and fence each other; coordinators change"
            }
        }
    }

    /// Returns the fault profile with this name.
    pub fn parse(name: &str) -> Option<Profile> {
        Profile::ALL.into_iter().find(|profile| profile.name() == name)
    }

    /// Returns the fault kinds of this profile, with their weights.
    pub fn kinds(self) -> Vec<(FaultKind, u32)> {
        let weight = |(.., weights): &Row| weights[self as usize];
        TABLE.iter().filter(|row| weight(row) > 0).map(|row| (row.0, weight(row))).collect()
    }

    /// Returns the KRaft controller fault kinds of this profile, with their weights.
    pub fn controller_kinds(self) -> Vec<(FaultKind, u32)> {
        let weight = |row: &Row| row.2[self as usize];
        OF_CONTROLLERS.iter().filter(|row| weight(row) > 0).map(|row| (row.0, weight(row))).collect()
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
        if self != Profile::Quorum || era.has_quorum() {
            return Ok(());
        }
        Err(Problem::new(format!(
            "Kafka {era} has no KRaft controller quorum, which the profile `quorum` needs"
        ))
        .help("use release 3.3.1 or later, for example `--era 4.4`"))
    }

    /// Returns whether the profile includes power loss.
    pub fn has_power_failures(self) -> bool {
        self.kinds().iter().any(|(kind, _)| *kind == FaultKind::PowerOff)
    }

    /// Returns how often this fault profile may exceed Kafka's durability guarantee, by cutting the power of
    /// `min.insync.replicas` or more brokers. `Some(n)` means in one test run out of n, and `None` means never. Records
    /// lost in those runs are reported, but do not fail the test.
    pub fn beyond_the_contract(self) -> Option<u64> {
        match self {
            Profile::Durability => Some(5),
            Profile::Elections
            | Profile::Network
            | Profile::Everything
            | Profile::Groups
            | Profile::Clients
            | Profile::Quorum
            | Profile::Transactions => None,
        }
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

impl FaultKind {
    /// Returns all fault kinds.
    pub fn all() -> impl Iterator<Item = FaultKind> {
        TABLE.iter().chain(OF_CONTROLLERS).map(|row| row.0)
    }

    /// Returns the group of fault kinds with a similar effect that this kind belongs to.
    pub fn family(self) -> Family {
        match self {
            FaultKind::Kill
            | FaultKind::Pause
            | FaultKind::Shutdown
            | FaultKind::ExpireSession
            | FaultKind::MoveController
            | FaultKind::ElectPreferred
            | FaultKind::Reassign
            | FaultKind::CutFromZooKeeper
            | FaultKind::PowerOff
            | FaultKind::ControllerDies
            | FaultKind::ControllerStandsStill
            | FaultKind::ControllerIsCutOff
            | FaultKind::ControllerLosesPower
            | FaultKind::ControllerLosesDisk
            | FaultKind::QuorumIsLost => Family::Change,
            FaultKind::HoldControl
            | FaultKind::HoldFetch
            | FaultKind::HoldEpochs
            | FaultKind::HoldIsr
            | FaultKind::Delay
            | FaultKind::Drop
            | FaultKind::Cut
            | FaultKind::CutOneWay
            | FaultKind::SlowLink
            | FaultKind::Reset
            | FaultKind::SlowCpu
            | FaultKind::ClientLinkFails
            | FaultKind::LateInTransaction
            | FaultKind::ControllerIsSlow
            | FaultKind::LateToController
            | FaultKind::LateInQuorum => Family::Late,
            FaultKind::SlowDisk
            | FaultKind::DiskFails
            | FaultKind::WrittenBack
            | FaultKind::StepClock
            | FaultKind::SetTopic
            | FaultKind::DeleteRecords
            | FaultKind::MemberDies
            | FaultKind::MemberIsBusy
            | FaultKind::MemberStopsPolling
            | FaultKind::MemberLeaves
            | FaultKind::CoordinatorGoes
            | FaultKind::ProducerDies
            | FaultKind::TransactionCoordinatorGoes
            | FaultKind::ProducerStandsStill
            | FaultKind::ControllerClock => Family::Other,
        }
    }

    /// Returns the name of this kind of fault, such as `controller-dies`. The name is stable, and appears in the report
    /// of which faults the random test runs covered.
    pub fn name(self) -> &'static str {
        TABLE
            .iter()
            .chain(OF_CONTROLLERS)
            .find(|row| row.0 == self)
            .expect("every fault kind has a row in the table of weights")
            .1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_fault_kind_has_one_row_and_is_used_by_a_profile() {
        for (index, row) in TABLE.iter().chain(OF_CONTROLLERS).enumerate() {
            assert_eq!(row.0 as usize, index, "{:?}", row.0);
        }
        for row in TABLE {
            let is_drawn = |profile: Profile| profile.kinds().iter().any(|(kind, _)| *kind == row.0);
            assert!(
                [Profile::Everything, Profile::Groups, Profile::Clients, Profile::Transactions]
                    .into_iter()
                    .any(is_drawn)
            );
        }
        // Check that the fault profile `quorum` can inject every kind of KRaft controller fault.
        assert_eq!(Profile::Quorum.controller_kinds().len(), OF_CONTROLLERS.len());
        for profile in Profile::ALL {
            assert_eq!(Profile::parse(profile.name()), Some(profile));
        }
        let old = Profile::Transactions.check(&Era::parse("0.10.2").unwrap()).unwrap_err().to_string();
        assert!(old.contains("has no transactions"), "{old}");
        assert!(Profile::Transactions.check(&Era::parse("0.11.0.0").unwrap()).is_ok());
    }
}
