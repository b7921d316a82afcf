//! Profiles and kinds of fault. A profile lists the kinds that a trial may contain, and the weight with which each is
//! chosen. There are few profiles, and none is tuned to find one particular bug.

use crate::scenarios::problem::{Problem, list, near};
use kafka::config::{ConfigKind, default_of};
use kafka::era::Era;
use std::fmt;

/// The kinds of fault and the workload with which trials test one area of Kafka.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub enum Profile {
    /// Leader and controller elections. Broker sessions expire, processes are killed or paused, and controller requests
    /// and fetches are delayed.
    Elections,
    /// Machines lose power and disks fail.
    Durability,
    /// Network links are slowed down, delay messages, or are partitioned in one or both directions.
    Network,
    /// The faults of the profiles `elections`, `durability` and `network`.
    #[default]
    Everything,
    /// Members of a consumer group join, leave and process records slowly, and the group coordinator moves.
    Groups,
    /// Producers have varied settings, and clients and their connections fail.
    Clients,
    /// Faults of the KRaft controller quorum. Needs Kafka 3.3 or later.
    Quorum,
    /// Transactional producers and `read_committed` consumers. Needs Kafka 0.11 or later.
    Transactions,
    /// Topics have compaction and short retention, while followers are unavailable and brokers crash.
    Log,
    /// Brokers have slow hardware and few threads, and are sometimes overloaded during faults.
    Load,
    /// Share groups.
    Share,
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
    /// All wall clocks jump forwards, so that records become older.
    Age,
    /// A consumer falls behind, so that records may be deleted before it reads them.
    SlowConsumer,
    /// A replica is moved to another log directory of its broker.
    MoveReplica,
    /// One of a broker's log directories fails or becomes full.
    LogDirFails,
    /// A client quota is set.
    Quota,
    /// A broker's thread pool is halved or doubled.
    ResizePool,
    /// A connection limit of all brokers is lowered for a while.
    LimitConnections,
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

/// A fault kind, its name, and its weight in each profile. The higher the weight, the more often the profile injects
/// the fault. The order of the weights is: `elections`, `durability`, `network`, `everything`, `groups`, `clients`,
/// `quorum`, `transactions`, `log`, `load`.
type Row = (FaultKind, &'static str, [u32; Profile::ALL.len()]);

pub const TABLE: &[Row] = &[
    (FaultKind::Kill, "kill", [6, 4, 2, 4, 2, 5, 4, 4, 10, 6, 4]),
    (FaultKind::Pause, "pause", [6, 1, 1, 4, 2, 4, 3, 4, 7, 4, 4]),
    (FaultKind::Shutdown, "shutdown", [4, 2, 0, 3, 2, 2, 4, 3, 6, 6, 3]),
    (FaultKind::ExpireSession, "expire-session", [8, 1, 1, 5, 2, 3, 4, 4, 9, 2, 5]),
    (FaultKind::MoveController, "move-controller", [4, 0, 1, 2, 0, 0, 0, 0, 4, 1, 2]),
    (FaultKind::ElectPreferred, "elect-preferred", [9, 1, 1, 5, 2, 5, 4, 6, 10, 4, 5]),
    (FaultKind::Reassign, "reassign", [4, 1, 0, 2, 0, 0, 3, 2, 5, 2, 2]),
    (FaultKind::HoldControl, "hold-control", [5, 0, 2, 3, 0, 0, 0, 0, 5, 0, 3]),
    (FaultKind::HoldFetch, "hold-fetch", [12, 4, 4, 7, 0, 3, 4, 2, 16, 0, 7]),
    (FaultKind::HoldEpochs, "hold-epochs", [4, 0, 1, 2, 0, 0, 0, 0, 4, 0, 2]),
    (FaultKind::HoldIsr, "hold-isr", [3, 0, 1, 2, 0, 0, 3, 0, 3, 0, 2]),
    (FaultKind::Delay, "delay", [3, 0, 5, 3, 2, 5, 2, 2, 3, 0, 3]),
    (FaultKind::Drop, "drop", [0, 0, 2, 1, 0, 6, 0, 0, 0, 0, 1]),
    (FaultKind::Cut, "cut", [2, 0, 6, 2, 1, 2, 2, 1, 2, 4, 2]),
    (FaultKind::CutOneWay, "cut-one-way", [0, 0, 5, 2, 0, 1, 1, 0, 0, 2, 2]),
    (FaultKind::CutFromZooKeeper, "cut-from-zookeeper", [3, 0, 4, 2, 0, 0, 5, 0, 3, 0, 2]),
    (FaultKind::SlowLink, "slow-link", [2, 1, 5, 2, 2, 2, 1, 2, 3, 1, 2]),
    (FaultKind::Reset, "reset", [1, 0, 4, 2, 3, 2, 1, 2, 1, 2, 2]),
    (FaultKind::SlowCpu, "slow-cpu", [1, 0, 1, 1, 1, 1, 1, 1, 1, 1, 1]),
    (FaultKind::PowerOff, "power-off", [0, 10, 0, 4, 0, 0, 3, 0, 10, 5, 4]),
    (FaultKind::SlowDisk, "slow-disk", [0, 2, 0, 1, 0, 0, 0, 0, 2, 1, 1]),
    (FaultKind::DiskFails, "disk-fails", [0, 2, 0, 1, 0, 0, 0, 0, 2, 0, 1]),
    (FaultKind::WrittenBack, "written-back", [0, 3, 0, 1, 0, 0, 0, 0, 3, 0, 1]),
    (FaultKind::StepClock, "step-clock", [0, 1, 0, 1, 0, 0, 0, 0, 1, 0, 1]),
    (FaultKind::SetTopic, "set-topic", [1, 1, 0, 1, 0, 1, 1, 0, 2, 0, 1]),
    (FaultKind::DeleteRecords, "delete-records", [2, 2, 0, 2, 0, 7, 0, 1, 4, 0, 2]),
    (FaultKind::MemberDies, "member-dies", [0, 0, 0, 0, 6, 0, 0, 0, 0, 0, 0]),
    (FaultKind::MemberIsBusy, "member-is-busy", [0, 0, 0, 0, 6, 0, 0, 0, 0, 0, 0]),
    (FaultKind::MemberStopsPolling, "member-stops-polling", [0, 0, 0, 0, 5, 0, 0, 0, 0, 0, 0]),
    (FaultKind::MemberLeaves, "member-leaves", [0, 0, 0, 0, 5, 0, 0, 0, 0, 0, 0]),
    (FaultKind::CoordinatorGoes, "coordinator-goes", [0, 0, 0, 0, 6, 0, 0, 0, 0, 0, 0]),
    (FaultKind::ProducerDies, "producer-dies", [0, 0, 0, 0, 0, 3, 0, 4, 0, 0, 0]),
    (FaultKind::ClientLinkFails, "client-link-fails", [0, 0, 0, 0, 4, 8, 0, 5, 0, 0, 0]),
    (
        FaultKind::TransactionCoordinatorGoes,
        "transaction-coordinator-goes",
        [0, 0, 0, 0, 0, 0, 0, 8, 0, 0, 0],
    ),
    (FaultKind::LateInTransaction, "late-in-transaction", [0, 0, 0, 0, 0, 0, 0, 14, 0, 0, 0]),
    (FaultKind::ProducerStandsStill, "producer-stands-still", [0, 0, 0, 0, 0, 0, 0, 4, 0, 0, 0]),
];

/// The kinds of KRaft controller fault, with how often each profile chooses them (relative weights). These faults are
/// generated separately from the other faults.
pub const OF_CONTROLLERS: &[Row] = &[
    (FaultKind::ControllerDies, "controller-dies", [5, 3, 2, 4, 2, 2, 6, 2, 4, 4, 4]),
    (FaultKind::ControllerStandsStill, "controller-stands-still", [4, 1, 2, 3, 2, 2, 5, 2, 3, 3, 3]),
    (FaultKind::ControllerIsCutOff, "controller-is-cut-off", [3, 0, 6, 4, 1, 1, 6, 1, 4, 4, 4]),
    (FaultKind::ControllerIsSlow, "controller-is-slow", [1, 1, 4, 2, 0, 0, 3, 0, 2, 2, 2]),
    (FaultKind::ControllerClock, "controller-clock", [0, 0, 0, 1, 0, 0, 1, 0, 1, 1, 1]),
    (FaultKind::ControllerLosesPower, "controller-loses-power", [0, 6, 0, 2, 0, 0, 4, 0, 2, 2, 2]),
    (FaultKind::ControllerLosesDisk, "controller-loses-disk", [0, 2, 0, 1, 0, 0, 2, 0, 1, 1, 1]),
    (FaultKind::QuorumIsLost, "quorum-is-lost", [1, 1, 1, 2, 1, 1, 4, 1, 2, 2, 2]),
    (FaultKind::LateToController, "late-to-controller", [4, 0, 3, 3, 0, 0, 5, 0, 3, 3, 3]),
    (FaultKind::LateInQuorum, "late-in-quorum", [2, 0, 2, 2, 0, 0, 4, 0, 2, 2, 2]),
];

/// The kinds of fault that only one profile has, each with its name and that profile. The profile's module chooses
/// among them.
const OF_ONE_PROFILE: &[(FaultKind, &str, Profile)] = &[
    (FaultKind::Age, "age", Profile::Log),
    (FaultKind::SlowConsumer, "slow-consumer", Profile::Log),
    (FaultKind::MoveReplica, "move-replica", Profile::Log),
    (FaultKind::LogDirFails, "log-dir-fails", Profile::Log),
    (FaultKind::Quota, "quota", Profile::Load),
    (FaultKind::ResizePool, "resize-pool", Profile::Load),
    (FaultKind::LimitConnections, "limit-connections", Profile::Load),
];

impl Profile {
    /// All profiles.
    pub const ALL: [Profile; 11] = [
        Profile::Elections,
        Profile::Durability,
        Profile::Network,
        Profile::Everything,
        Profile::Groups,
        Profile::Clients,
        Profile::Quorum,
        Profile::Transactions,
        Profile::Log,
        Profile::Load,
        Profile::Share,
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
            Profile::Log => "log",
            Profile::Load => "load",
            Profile::Share => "share",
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
            Profile::Log => {
                "records expire or are compacted; replicas have long outages, brokers crash during compaction"
            }
            Profile::Share => {
                "members of share groups fail or are slow; leaders and share coordinators change"
            }
            Profile::Load => {
                "small machines are overloaded; quotas and throttles apply; brokers crash or are cut off"
            }
        }
    }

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

    /// Returns the fault kinds of this profile, with their weights.
    pub fn kinds(self) -> Vec<(FaultKind, u32)> {
        let weight = |(.., weights): &Row| weights[self as usize];
        TABLE.iter().filter(|row| weight(row) > 0).map(|row| (row.0, weight(row))).collect()
    }

    /// Returns those of [`Profile::kinds`] that the module `faults` generates.
    ///
    /// The profile `log` makes its own changes of topic settings. The profile `load` slows a broker down by changing
    /// its hardware: with the general faults, an operation on its small machines would outlast the run.
    pub fn general_kinds(self) -> Vec<(FaultKind, u32)> {
        let replaced: &[FaultKind] = match self {
            Profile::Log => &[FaultKind::SetTopic],
            Profile::Load => &[FaultKind::SlowCpu, FaultKind::SlowDisk],
            _ => &[],
        };
        self.kinds().into_iter().filter(|(kind, _)| !replaced.contains(kind)).collect()
    }

    /// Returns the kinds of fault that no other profile has. They are not among [`Profile::kinds`].
    pub fn exclusive_kinds(self) -> impl Iterator<Item = FaultKind> {
        OF_ONE_PROFILE.iter().filter(move |(.., profile)| *profile == self).map(|(kind, ..)| *kind)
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

    /// Returns whether the profile includes power loss.
    pub fn has_power_failures(self) -> bool {
        self.kinds().iter().any(|(kind, _)| *kind == FaultKind::PowerOff)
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

impl FaultKind {
    /// Returns all fault kinds.
    pub fn all() -> impl Iterator<Item = FaultKind> {
        FaultKind::named().map(|(kind, _)| kind)
    }

    fn named() -> impl Iterator<Item = (FaultKind, &'static str)> {
        let weighted = TABLE.iter().chain(OF_CONTROLLERS).map(|row| (row.0, row.1));
        weighted.chain(OF_ONE_PROFILE.iter().map(|row| (row.0, row.1)))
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
            | FaultKind::ControllerClock
            | FaultKind::Age
            | FaultKind::SlowConsumer
            | FaultKind::MoveReplica
            | FaultKind::LogDirFails
            | FaultKind::Quota
            | FaultKind::ResizePool
            | FaultKind::LimitConnections => Family::Other,
        }
    }

    /// Returns the name of this kind of fault, such as `controller-dies`. The name is stable, and appears in the report
    /// of which faults the trials covered.
    pub fn name(self) -> &'static str {
        FaultKind::named().find(|(kind, _)| *kind == self).expect("every kind of fault has a row").1
    }
}
