//! The table of all kinds of fault.

use super::builder::FaultBuilder;
use super::{addresses, applications, brokers, controllers, network};
use crate::trials::profile::Profile;
use Source::{Addresses, Any, Group, Links, Only, Quorum};

/// A group of fault kinds with a similar effect, such as delaying messages. Generated scenarios combine faults of
/// different groups.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Family {
    /// Faults that delay or drop network messages.
    Late,
    /// Faults that may cause the election of a new partition leader or a new controller.
    Change,
    /// Faults that belong to no other group, such as a slow disk, a clock jump or a killed client.
    Other,
}

/// How often each profile chooses a kind of fault, in the order of [`Profile::ALL`]: `elections`, `durability`,
/// `network`, `everything`, `groups`, `clients`, `quorum`, `transactions`, `log`, `load`, `share`.
type Weights = [u32; Profile::ALL.len()];

/// Chooses the targets and the duration of a fault, and adds its steps. It adds none if the budget forbids the fault.
type Generator = fn(&mut FaultBuilder<'_>);

/// What a kind of fault needs, and what generates it.
enum Source {
    /// Any cluster will do.
    Any(Weights, Generator),
    /// The fault needs a consumer group.
    Group(Weights, Generator),
    /// The fault needs KRaft controllers. A plan chooses these faults separately from the others.
    Quorum(Weights, Generator),
    /// Any cluster will do, but a plan chooses these faults of links separately from the others.
    Links(Weights, Generator),
    /// Like [`Source::Links`], but only for a generated cluster: the user's may have fixed addresses.
    Addresses(Weights, Generator),
    /// The fault needs the settings of one profile, whose module generates it.
    Only(Profile),
}

struct Row {
    kind: FaultKind,
    name: &'static str,
    family: Family,
    source: Source,
}

macro_rules! fault_kinds {
    ($($(#[$comment:meta])* $kind:ident $name:literal $family:ident $source:expr,)*) => {
        /// A kind of fault or operator action.
        #[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
        pub enum FaultKind {
            $($(#[$comment])* $kind,)*
        }

        static TABLE: &[Row] = &[$(Row { kind: FaultKind::$kind, name: $name, family: Family::$family, source: $source },)*];
    };
}

fault_kinds! {
    /// A broker is killed, and restarted after a while.
    Kill "kill" Change Any([6, 4, 2, 4, 2, 5, 4, 4, 10, 6, 4], brokers::kill),
    /// A broker process is paused for a while.
    Pause "pause" Change Any([6, 1, 1, 4, 2, 4, 3, 4, 7, 4, 4], brokers::pause),
    /// A broker goes through a controlled shutdown and is restarted.
    Shutdown "shutdown" Change Any([4, 2, 0, 3, 2, 2, 4, 3, 6, 6, 3], brokers::shut_down),
    /// ZooKeeper expires the session of a running broker.
    ExpireSession "expire-session" Change Any([8, 1, 1, 5, 2, 3, 4, 4, 9, 2, 5], brokers::expire_session),
    /// The `/controller` znode is deleted, so that another broker may become the controller.
    MoveController "move-controller" Change Any([4, 0, 1, 2, 0, 0, 0, 0, 4, 1, 2], brokers::move_controller),
    /// A preferred leader election is triggered for all partitions.
    ElectPreferred "elect-preferred" Change Any([9, 1, 1, 5, 2, 5, 4, 6, 10, 4, 5], brokers::elect_preferred),
    /// A partition is reassigned to other replicas, or its replicas are reordered.
    Reassign "reassign" Change Any([4, 1, 0, 2, 0, 0, 3, 2, 5, 2, 2], brokers::reassign),
    /// A fault that holds back requests between the controller and brokers, such as LeaderAndIsr.
    HoldControl "hold-control" Late Any([5, 0, 2, 3, 0, 0, 0, 0, 5, 0, 3], network::hold_control),
    /// Fetch requests or responses are held back.
    HoldFetch "hold-fetch" Late Any([12, 4, 4, 7, 0, 3, 4, 2, 16, 0, 7], network::hold_fetches),
    /// OffsetsForLeaderEpoch requests or responses are held back.
    HoldEpochs "hold-epochs" Late Any([4, 0, 1, 2, 0, 0, 0, 0, 4, 0, 2], network::hold_epochs),
    /// A fault that holds back a partition leader's ISR updates (AlterPartition or ZooKeeper messages).
    HoldIsr "hold-isr" Late Any([3, 0, 1, 2, 0, 0, 3, 0, 3, 0, 2], network::hold_isr_changes),
    /// Messages from one node to another are delayed.
    Delay "delay" Late Any([3, 0, 5, 3, 2, 5, 2, 2, 3, 0, 3], network::delay),
    /// A fault that drops network messages, and also breaks the connection on which they were sent.
    Drop "drop" Late Any([0, 0, 2, 1, 0, 6, 0, 0, 0, 0, 1], network::lose),
    /// The network is partitioned between two groups of nodes.
    Cut "cut" Late Any([2, 0, 6, 2, 1, 2, 2, 1, 2, 4, 2], network::cut_both_ways),
    /// The network is partitioned in one direction only.
    CutOneWay "cut-one-way" Late Any([0, 0, 5, 2, 0, 1, 1, 0, 0, 2, 2], network::cut_one_way),
    /// A broker cannot reach ZooKeeper.
    CutFromZooKeeper "cut-from-zookeeper" Change
        Any([3, 0, 4, 2, 0, 0, 5, 0, 3, 0, 2], network::cut_from_control_plane),
    /// The latency and jitter of a network link increase for a while.
    SlowLink "slow-link" Late Any([2, 1, 5, 2, 2, 2, 1, 2, 3, 1, 2], network::slow_down),
    /// The network connections between two nodes are reset.
    Reset "reset" Late Any([1, 0, 4, 2, 3, 2, 1, 2, 1, 2, 2], network::reset),
    /// A broker's CPU is slowed down.
    SlowCpu "slow-cpu" Late Any([1, 0, 1, 1, 1, 1, 1, 1, 1, 1, 1], brokers::slow_cpu),
    /// A machine loses power.
    PowerOff "power-off" Change Any([0, 10, 0, 4, 0, 0, 3, 0, 10, 5, 4], brokers::power_off),
    /// A broker's disk is slowed down for a while.
    SlowDisk "slow-disk" Other Any([0, 2, 0, 1, 0, 0, 0, 0, 2, 1, 1], brokers::slow_disk),
    /// A broker's disk fails or becomes full.
    DiskFails "disk-fails" Other Any([0, 2, 0, 1, 0, 0, 0, 0, 2, 0, 1], brokers::fail_disk),
    /// The operating system writes unflushed data to disk.
    WrittenBack "written-back" Other Any([0, 3, 0, 1, 0, 0, 0, 0, 3, 0, 1], brokers::write_back),
    /// A broker's wall clock jumps forwards or backwards, or runs at a wrong speed.
    StepClock "step-clock" Other Any([0, 1, 0, 1, 0, 0, 0, 0, 1, 0, 1], brokers::step_clock),
    /// A topic's settings change.
    SetTopic "set-topic" Other Any([1, 1, 0, 1, 0, 1, 1, 0, 2, 0, 1], brokers::set_topic),
    /// The oldest records of a partition are deleted with a DeleteRecords request.
    DeleteRecords "delete-records" Other Any([2, 2, 0, 2, 0, 7, 0, 1, 4, 0, 2], brokers::delete_records),
    /// A consumer group member is killed and then restarted.
    MemberDies "member-dies" Other Group([0, 0, 0, 0, 6, 0, 0, 0, 0, 0, 0], applications::kill_member),
    /// A consumer group member takes a long time to process each record.
    MemberIsBusy "member-is-busy" Other Group([0, 0, 0, 0, 6, 0, 0, 0, 0, 0, 0], applications::slow_down_member),
    /// A consumer group member does not call `poll` for a while.
    MemberStopsPolling "member-stops-polling" Other
        Group([0, 0, 0, 0, 5, 0, 0, 0, 0, 0, 0], applications::stop_polling),
    /// A group member leaves or subscribes to fewer topics, and later subscribes again.
    MemberLeaves "member-leaves" Other Group([0, 0, 0, 0, 5, 0, 0, 0, 0, 0, 0], applications::leave),
    /// The group coordinator is killed, shut down or paused, or loses its session.
    CoordinatorGoes "coordinator-goes" Other
        Group([0, 0, 0, 0, 6, 0, 0, 0, 0, 0, 0], applications::stop_group_coordinator),
    /// A producer is killed, and restarted.
    ProducerDies "producer-dies" Other Any([0, 0, 0, 0, 0, 3, 0, 4, 0, 0, 0], applications::kill_producer),
    /// A client's connection to a broker is reset, partitioned or slowed down.
    ClientLinkFails "client-link-fails" Late Any([0, 0, 0, 0, 4, 8, 0, 5, 0, 0, 0], applications::fail_link),
    /// The transaction coordinator is killed, shut down or paused, or loses its session.
    TransactionCoordinatorGoes "transaction-coordinator-goes" Other
        Any([0, 0, 0, 0, 0, 0, 0, 8, 0, 0, 0], applications::stop_transaction_coordinator),
    /// Requests or responses of the transaction protocol are delayed or dropped.
    LateInTransaction "late-in-transaction" Late
        Any([0, 0, 0, 0, 0, 0, 0, 14, 0, 0, 0], applications::intercept_transaction),
    /// A producer process is paused for a while.
    ProducerStandsStill "producer-stands-still" Other
        Any([0, 0, 0, 0, 0, 0, 0, 4, 0, 0, 0], applications::pause_producer),
    /// A KRaft controller is killed or shut down, and then restarted.
    ControllerDies "controller-dies" Change Quorum([5, 3, 2, 4, 2, 2, 6, 2, 4, 4, 4], controllers::kill),
    /// A KRaft controller is paused for a while.
    ControllerStandsStill "controller-stands-still" Change
        Quorum([4, 1, 2, 3, 2, 2, 5, 2, 3, 3, 3], controllers::pause),
    /// A KRaft controller is partitioned from the other controllers, from brokers, or from both.
    ControllerIsCutOff "controller-is-cut-off" Change Quorum([3, 0, 6, 4, 1, 1, 6, 1, 4, 4, 4], controllers::cut_off),
    /// The CPU, the disk or the network links of a KRaft controller are slowed down.
    ControllerIsSlow "controller-is-slow" Late Quorum([1, 1, 4, 2, 0, 0, 3, 0, 2, 2, 2], controllers::slow_down),
    /// The wall clock of a KRaft controller runs too fast or too slow.
    ControllerClock "controller-clock" Other Quorum([0, 0, 0, 1, 0, 0, 1, 0, 1, 1, 1], controllers::skew_clock),
    /// The machine of one KRaft controller loses power, or the machines of a majority of the controllers do.
    ControllerLosesPower "controller-loses-power" Change
        Quorum([0, 6, 0, 2, 0, 0, 4, 0, 2, 2, 2], controllers::power_off),
    /// The disk of a KRaft controller is replaced by an empty one.
    ControllerLosesDisk "controller-loses-disk" Change
        Quorum([0, 2, 0, 1, 0, 0, 2, 0, 1, 1, 1], controllers::replace_disk),
    /// A majority of the KRaft controllers are killed or paused, so the metadata quorum is lost.
    QuorumIsLost "quorum-is-lost" Change Quorum([1, 1, 1, 2, 1, 1, 4, 1, 2, 2, 2], controllers::stop_majority),
    /// Messages between a broker and a KRaft controller are held back.
    LateToController "late-to-controller" Late
        Quorum([4, 0, 3, 3, 0, 0, 5, 0, 3, 3, 3], controllers::hold_from_broker),
    /// Messages between KRaft controllers are held back.
    LateInQuorum "late-in-quorum" Late Quorum([2, 0, 2, 2, 0, 0, 4, 0, 2, 2, 2], controllers::hold_from_voter),
    /// Links lose a share of their packets.
    PacketLoss "packet-loss" Late Links([0, 0, 4, 3, 3, 3, 3, 3, 0, 0, 3], network::lose_packets),
    /// One listener of a server is blocked.
    BlockedListener "blocked-listener" Late Links([0, 0, 4, 3, 3, 3, 3, 3, 0, 0, 3], network::block_listener),
    /// A broker or a KRaft controller returns at a new address.
    NewAddress "new-address" Change Addresses([0, 0, 2, 2, 2, 2, 4, 2, 0, 0, 2], addresses::move_one),
    /// All brokers return at new addresses, one after another.
    RollWithNewAddresses "roll-with-new-addresses" Change
        Addresses([0, 0, 3, 3, 2, 3, 2, 2, 0, 0, 2], addresses::roll),
    /// A broker returns at the former address of another.
    ReusedAddress "reused-address" Change Addresses([0, 0, 1, 1, 1, 1, 1, 1, 0, 0, 1], addresses::reuse),
    /// A broker advertises `localhost` to clients for a while.
    WrongListener "wrong-listener" Other
        Addresses([0, 0, 1, 1, 1, 1, 1, 1, 0, 0, 1], addresses::advertise_localhost),
    /// Lookups of names fail for a while, and a broker restarts.
    DnsOutage "dns-outage" Other Addresses([0, 0, 1, 1, 1, 1, 1, 1, 0, 0, 1], addresses::stop_dns),
    /// All wall clocks jump forwards, so that records become older.
    Age "age" Other Only(Profile::Log),
    /// A consumer falls behind, so that records may be deleted before it reads them.
    SlowConsumer "slow-consumer" Other Only(Profile::Log),
    /// A replica is moved to another log directory of its broker.
    MoveReplica "move-replica" Other Only(Profile::Log),
    /// One of a broker's log directories fails or becomes full.
    LogDirFails "log-dir-fails" Other Only(Profile::Log),
    /// A client quota is set.
    Quota "quota" Other Only(Profile::Load),
    /// A broker's thread pool is halved or doubled.
    ResizePool "resize-pool" Other Only(Profile::Load),
    /// A connection limit of all brokers is lowered for a while.
    LimitConnections "limit-connections" Other Only(Profile::Load),
}

impl FaultKind {
    /// Returns all fault kinds.
    pub fn all() -> impl Iterator<Item = FaultKind> {
        TABLE.iter().map(|row| row.kind)
    }

    /// Returns the group of fault kinds with a similar effect that this kind belongs to.
    pub fn family(self) -> Family {
        TABLE[self as usize].family
    }

    /// Returns the stable name of this kind of fault in coverage reports, such as `controller-dies`.
    pub fn name(self) -> &'static str {
        TABLE[self as usize].name
    }
}

impl FaultBuilder<'_> {
    /// Generates the steps of a fault. There are none if the cluster lacks what it needs, or the budget forbids it.
    pub fn make(&mut self, kind: FaultKind) {
        match TABLE[kind as usize].source {
            Group(..) if self.shape.members.is_empty() => {}
            Quorum(..) if self.controllers.is_empty() => {}
            Any(_, generate)
            | Group(_, generate)
            | Quorum(_, generate)
            | Links(_, generate)
            | Addresses(_, generate) => generate(self),
            Only(profile) => unreachable!("the module of the profile `{profile}` generates {kind:?}"),
        }
    }
}

impl Profile {
    /// Returns the profile's faults of brokers and clients, with their weights.
    pub fn kinds(self) -> Vec<(FaultKind, u32)> {
        self.weighted(|source| match source {
            Any(weights, _) | Group(weights, _) => Some(*weights),
            Quorum(..) | Links(..) | Addresses(..) | Only(_) => None,
        })
    }

    /// Returns the profile's faults of KRaft controllers, with their weights.
    pub fn controller_kinds(self) -> Vec<(FaultKind, u32)> {
        self.weighted(|source| if let Quorum(weights, _) = source { Some(*weights) } else { None })
    }

    /// Returns the profile's faults of packets, listeners and addresses, with their weights.
    pub fn network_kinds(self, has_own_cluster: bool) -> Vec<(FaultKind, u32)> {
        self.weighted(|source| match source {
            Links(weights, _) => Some(*weights),
            Addresses(weights, _) if !has_own_cluster => Some(*weights),
            _ => None,
        })
    }

    fn weighted(self, weights: impl Fn(&Source) -> Option<Weights>) -> Vec<(FaultKind, u32)> {
        let kinds = TABLE.iter().filter_map(|row| Some((row.kind, weights(&row.source)?[self as usize])));
        kinds.filter(|(_, weight)| *weight > 0).collect()
    }

    /// Returns those of [`Profile::kinds`] that a plan generates as the table says.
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
        TABLE
            .iter()
            .filter(move |row| matches!(row.source, Only(profile) if profile == self))
            .map(|row| row.kind)
    }

    /// Returns whether plans of the profile may have a fault of brokers or clients.
    pub(crate) fn allows(self, kind: FaultKind) -> bool {
        self.kinds().iter().any(|(own, _)| *own == kind)
    }

    /// Returns whether the profile includes power loss.
    pub fn has_power_failures(self) -> bool {
        self.allows(FaultKind::PowerOff)
    }
}
